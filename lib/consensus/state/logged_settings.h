/*
 * logged_settings.h - the settings that a store keeps in its own log and snapshots.
 *
 * Two kinds of entries change them. A client's edit is a command (settings_wire.h), and replaces what it names. ENTRY_SETTINGS
 * comes from the leader of a placed store, and only adds settings that the log lacks, so it never undoes an edit. It is no
 * command, so a new store keeps the position 0.
 *
 *      in a snapshot   [settings, index, edits]
 */
#ifndef STATE_LOGGED_SETTINGS_H
#define STATE_LOGGED_SETTINGS_H

#include "consensus/state/state.h"
#include "consensus/state/store_settings.h"

/* All zero: the log has no settings. */
struct logged_settings {
	struct store_settings values; /* without the retention, which is part of a stream's state */
	uint64_t index; /* of the entry that last changed them */
	uint64_t edits; /* how many of the history's commands were edits, including rejected ones */
	uint64_t named_at[SETTINGS]; /* the index of the last entry that named each; 0: none since the loaded snapshot */
};

bool logged_settings_is_edit(const struct state *state, struct bytes command); /* false if the state has no settings */
/* Both pass the change on to the state. Invalid settings change nothing. index: of the entry. */
void logged_settings_edit(struct logged_settings *logged, const struct state *state, uint64_t index, struct bytes command,
	struct buffer *result);
void logged_settings_add(struct logged_settings *logged, const struct state *state, uint64_t index, struct bytes payload);

bool logged_settings_are_empty(const struct logged_settings *logged); /* a snapshot omits them */
void logged_settings_put(struct buffer *out, const struct logged_settings *logged);
/* Also configures the state, which must be empty. Fails `in` if the state rejects them. */
void logged_settings_get(struct cbor *in, const struct state *state, struct logged_settings *out);

#endif
