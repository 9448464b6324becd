/*
 * takeover.h - lets the daemon serve stores that `serve --data` or `join --data` wrote.
 *
 * A store belongs to the node key that wrote it, and its owner is never rewritten. If one key owns all the stores that the
 * daemon is to serve, the daemon adopts that key and remains the same member. Otherwise it joins as a new member. The old copy
 * is quarantined first, but only after a leader of its history has answered, because it may be the only copy.
 */
#ifndef BOOTSTRAP_TAKEOVER_H
#define BOOTSTRAP_TAKEOVER_H

#include "program/host/participant.h"

/*
 * Creates the daemon's key file `key` from the key of `serve` in `data`, if the file does not exist and one such key owns all
 * the existing stores that the --serve lines name. An invalid line ends the process.
 */
void takeover_key(const struct common *common, const struct texts *lines, const char *data, const char *key);

/* takeover_must_wait and takeover_new block. They are needed only if data_key_has_other finds a key. */

/* Returns whether a `serve` or `join` still has the store open, so that its owner cannot be read yet. Reports that. */
bool takeover_must_wait(const struct session *session, const struct participant_options *options);

struct takeover;

/*
 * Starts to look for the leader of a store that a key of `serve` owns. Returns NULL if the store has any other owner. The
 * options are copied, and their texts are borrowed until takeover_free.
 */
struct takeover *takeover_new(struct session *session, const struct participant_options *options);
void takeover_free(struct takeover *takeover);   /* accepts NULL */

/* Call it for every fact of the node. Returns whether it consumed the fact. */
bool takeover_on_fact(struct takeover *takeover, const struct node_fact *fact);

/* Returns true when the old copy has been quarantined. The store can then be opened. */
bool takeover_turn(struct takeover *takeover, msec now);
bool takeover_had_history(const struct takeover *takeover);
msec takeover_deadline(const struct takeover *takeover);

#endif
