/*
 * stream_state_internal.h - what the parts of the state machine share.
 *
 *      stream_state.c         creation, queries, and the admission of batches
 *      stream_state_apply.c   commands
 *      stream_state_floor.c   the records that every consumer group has finished
 *      stream_state_items.c   publishers, marks and consumer groups, snapshots and the hash
 */
#ifndef REPLICATED_STREAM_STATE_INTERNAL_H
#define REPLICATED_STREAM_STATE_INTERNAL_H

#include "core/base/checksum.h"
#include "core/base/list.h"
#include "core/base/table.h"
#include "streams/ledger/checkpoint_patch.h"
#include "streams/replica/stream_state.h"

enum stream_item_type {
	STREAM_ITEM_SUMMARY,
	STREAM_ITEM_PUBLISHER,
	STREAM_ITEM_GROUP,
	STREAM_ITEM_FORMS,
	STREAM_ITEM_MARK,
	STREAM_ITEM_IDS,
	STREAM_ITEM_ID_AGES
};

struct known_publisher {
	struct list use;
	struct id id;
	uint64_t number; /* of its next record */
	uint64_t end; /* the offset after its last record */
};

#define STREAM_FLOOR_UNKNOWN UINT64_MAX

/* A patch decodes the group, and any reader of its bytes encodes it again. Neither changes the replicated state. */
struct known_group {
	struct id name;
	uint64_t version;
	struct blob *item; /* NULL: it has the image instead */
	struct checksum sum; /* of the item */
	struct checkpoint_image image;
	uint64_t floor; /* a cache of stream_state_floor.c */
};

struct stream_state {
	struct stream_summary summary;
	struct id_table publishers; /* struct known_publisher * */
	struct list by_use; /* the publishers, least recently used first */
	struct id_table groups; /* struct known_group * */
	struct id_table marks; /* struct blob *: the item */
	struct id digest; /* the XOR of the checksums of all publishers and marks */
	struct id declarer; /* the publisher of the last DECLARE */
	struct form_span forms;
	struct stream_ids ids;
	struct stream_gate gate;
	bool has_held_spool; /* not replicated; see stream_state_take_held_spool */
};

void stream_state_apply(void *self, const struct state_moment *moment, struct bytes encoded, struct buffer *result,
	struct buffer *changes);

/* Adds or updates the publisher as the most recently used one. May evict another. */
void stream_state_put_publisher(struct stream_state *state, const struct known_publisher *publisher);
/* An empty checkpoint deletes the group. false: a new group would exceed the limits. */
bool stream_state_put_group(struct stream_state *state, const struct stream_checkpoint *checkpoint);
/* Returns false, and changes nothing, if the stored checkpoint is malformed or the patch does not fit it. */
bool stream_state_patch_group(struct known_group *group, const struct checkpoint_patch *patch, uint64_t version);
struct stream_checkpoint stream_state_checkpoint_of(struct known_group *group); /* borrowed until the next command */

uint64_t stream_state_find_floor(struct stream_state *state); /* see stream_state_floor; it changes only the cache */
/* Whether the retention allows this PUT_GROUP for a group that does not exist. */
bool stream_state_admits_group(const struct stream_state *state, const struct stream_command *put);

struct stream_mark stream_state_mark(const struct stream_state *state, struct bytes name); /* zero: none */
bool stream_state_has_mark_value(const struct stream_state *state, struct stream_mark mark); /* under any name */
bool stream_state_put_mark(struct stream_state *state, struct stream_mark mark); /* false: there is no room for a new name */
void stream_state_clear_marks(struct stream_state *state);
void stream_state_list_marks(const struct stream_state *state, const struct id *key, struct buffer *answer);

void *stream_state_export(const struct stream_state *state); /* as stream_state_freeze, with the items of a backup */

/* See struct state_ops. */
void *stream_state_freeze(const void *self);
bool stream_state_items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out);
void stream_state_thaw(void *frozen);
void stream_state_clear(void *self);
enum error stream_state_restore(void *self, struct bytes item);
struct id stream_state_hash(const void *self);

#endif
