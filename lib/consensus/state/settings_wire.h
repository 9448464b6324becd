/*
 * settings_wire.h - the query that reads the settings of a store, and the command that edits them.
 *
 * They are the same for collections and streams, whose own queries and commands never use the number 255.
 *
 *      query   [255]               answer  [settings, founding capacity, replica quota, generation, entries, bytes, index,
 *                                           is editable, is on hold]
 *      edit    [255, settings]     result  [255, index]; the index is 0 if the store has rejected the settings
 *
 * An edit needs SKILL_V0_8, and the permission `serve`. It is not idempotent: a second copy could undo a later edit.
 */
#ifndef STATE_SETTINGS_WIRE_H
#define STATE_SETTINGS_WIRE_H

#include "consensus/state/store_settings.h"

struct store_info {
	/* Those in force. It names all of the kind, except those that only a placed store has, and a default --replicas. */
	struct store_settings settings;
	uint64_t founding_capacity; /* on which the group id depends; 0: none */
	uint64_t replica_quota; /* bytes; the own --quota of the served replica that answered; 0: none */
	uint64_t generation; /* 0: the store is served */
	uint64_t entries; /* of a queue: all jobs that count toward its capacity */
	uint64_t bytes; /* of a collection: what counts toward its quota; of a stream: its records */
	uint64_t index; /* of the log entry that last changed the settings; 0: none has */
	bool is_editable; /* false only from a replica of 0.8 that has not had its `end-upgrade` */
	bool is_on_hold; /* a queue that is paused; encoded only if true */
};

/* For `describe` in state.h: keeps the settings of this kind, and gives the unnamed ones their defaults. */
void store_info_complete(struct store_info *info, const char *kind);

/* The encoders append. The decoders return ERROR_MALFORMED, and then leave *out unchanged. */
void settings_query_encode(struct buffer *out);
bool settings_is_query(struct bytes query);
void store_info_encode(const struct store_info *info, struct buffer *out);
MUST_CHECK enum error store_info_decode(struct bytes encoded, struct store_info *out);

void settings_edit_encode(const struct store_settings *edit, struct buffer *out);
bool settings_is_edit(struct bytes command); /* looks only at its start */
MUST_CHECK enum error settings_edit_decode(struct bytes command, struct store_settings *out);
void settings_result_encode(uint64_t index, struct buffer *out);
/* ERROR_NOT_ALLOWED: the store has rejected the settings, and is unchanged. */
MUST_CHECK enum error settings_result_decode(struct bytes result, uint64_t *index);

#endif
