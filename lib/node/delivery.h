/*
 * delivery.h - serves the consumers of a replicated stream from one of its replicas.
 *
 * Every replica lists the stream in its catalog entry. While it leads, it also runs a producer (protocol/leader.h). The replica
 * reports what is committed, and carries out the requests of `delivery_ops`. Those functions must not call back. A request may
 * be dropped: reads and checkpoints are repeated, and a consumer whose barrier or search fails connects again.
 */
#ifndef NODE_DELIVERY_H
#define NODE_DELIVERY_H

#include "node/node.h"
#include "streams/protocol/leader.h"
#include "streams/records/retention_clock.h"
#include "mesh/discovery/replica_note.h"

struct stream_delivery;

struct delivery_ops {
	/* Answer with delivery_supply or delivery_on_damage. */
	void (*read)(void *self, uint64_t offset, enum read_demand demand);
	void (*barrier)(void *self, uint64_t token); /* starts a linearizable read; answer with delivery_on_barrier */
	/* Proposes a checkpoint or patch. It applies only in this term, and to the stored version `expected` (0: none). */
	void (*put_group)(void *self, const struct stored_group *group, uint64_t expected);
	uint64_t (*offset_at)(void *self, msec age, msec date); /* see producer_sought; may be STREAM_OFFSET_UNKNOWN */
	struct backlog_size (*measure)(void *self, msec now, uint64_t offset);
	void (*reply)(void *self, uint64_t request, struct bytes reply); /* to delivery_on_request; empty: resend it */
};

struct delivery_options { /* the pointers are borrowed until delivery_free */
	struct node *node;
	const char *name;
	struct id group; /* the id of the Raft group */
	struct peer_rule accept; /* for consumers; zero: all */
	struct retry_policy retry; /* of consumer groups; without attempts, there is no limit */
	const struct delivery_ops *ops;
	void *self;
};

struct stream_delivery *delivery_new(const struct delivery_options *options, msec now); /* NULL: the node has that stream */
void delivery_free(struct stream_delivery *delivery, msec now); /* before the node is freed; accepts NULL */

/*
 * Call it when this replica leads and has applied an entry of its term, and again if the runs change. log: the committed
 * `first`, `next` and runs; copied. Then call delivery_on_group for every stored consumer group.
 */
void delivery_lead(struct stream_delivery *delivery, msec now, uint64_t term, const struct past *log);
void delivery_follow(struct stream_delivery *delivery, msec now); /* it does not lead; may be repeated */

/* The rest does nothing unless this replica leads. Report the first five as they are applied, in log order. */

/* Takes the blob; see leader_write. The records need not be in the journal yet. */
void delivery_on_batch(struct stream_delivery *delivery, msec now, struct supply batch);
bool delivery_skip_batch(struct stream_delivery *delivery, msec now, uint64_t count); /* see leader_skip */
void delivery_on_trim(struct stream_delivery *delivery, msec now, uint64_t first);
void delivery_on_group(struct stream_delivery *delivery, msec now, const struct stored_group *group);
bool delivery_on_version(struct stream_delivery *delivery, msec now, const struct stored_group *group); /* as in leader.h */
void delivery_limit_cache(struct stream_delivery *delivery, uint64_t size); /* bytes, above 0; from the next batch on */
/* From the settings; its unset parts come from options.retry. Call it in every turn, before delivery_turn. */
void delivery_set_retry(struct stream_delivery *delivery, struct retry_policy policy);
void delivery_require_groups(struct stream_delivery *delivery, msec now, bool is_required); /* see leader.h */
void delivery_set_capabilities(struct stream_delivery *delivery, uint64_t skills); /* see leader_set_capabilities */

void delivery_set_forms(struct stream_delivery *delivery, msec now, struct form_span forms); /* see leader_set_forms */
/* For a page that starts at this offset. With DEMAND_NONE, it need not be supplied. */
enum read_demand delivery_demand(const struct stream_delivery *delivery, uint64_t offset);
/* Takes the blob. A part without one is ignored, so readers wait at records that are damaged or not synced yet. */
void delivery_supply(struct stream_delivery *delivery, msec now, struct supply part);
void delivery_on_damage(struct stream_delivery *delivery, msec now, struct range lost); /* no voter has these records */
void delivery_on_barrier(struct stream_delivery *delivery, msec now, uint64_t token); /* it has succeeded */
/* body: that of a replica/stream_request.h, as in group_operation.h, stream_lease.h or stage_wire.h; borrowed. */
void delivery_on_request(struct stream_delivery *delivery, msec now, uint64_t request, struct bytes body);

/* Returns whether the fact was about this stream; its message is then dropped. */
bool delivery_on_fact(struct stream_delivery *delivery, msec now, const struct streams_fact *fact);
void delivery_turn(struct stream_delivery *delivery, msec now); /* in every turn, after the facts */
bool delivery_is_busy(const struct stream_delivery *delivery); /* see leader_is_busy */
msec delivery_due(const struct stream_delivery *delivery);
/* Their messages may need a turn, although they cause no fact. */
bool delivery_has_consumers(const struct stream_delivery *delivery);
/* Asserts the invariants. committed_end: the next offset of the stream; NULL: this replica does not lead. */
void delivery_check(const struct stream_delivery *delivery, const uint64_t *committed_end);

#endif
