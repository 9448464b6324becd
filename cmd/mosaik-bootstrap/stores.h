/*
 * stores.h - the stores that a bootstrap node serves, each a member of its group: --serve.
 *
 *     line ---> opened ---> served ---> the line is gone: leaves its group, and keeps its data
 *       ^          | cannot be: told, and tried again
 *       +----------+
 *
 * All have the node's key, and their data in one folder. When the node stops, they stay members: their votes are waited for, and nothing
 * has to be copied when they come back.
 */
#ifndef BOOTSTRAP_STORES_H
#define BOOTSTRAP_STORES_H

#include "cmd/session/session.h"

struct stores;

/* data: the folder, borrowed. Nothing is served yet. */
struct stores *stores_new(struct session *session, const char *data);
/* What is to be served from now on. A line that is wrong ends the process. */
void stores_name(struct stores *stores, const struct texts *lines);
/* Opens what was named, each in a thread of its own, and leaves what is named no more. */
void stores_begin(struct stores *stores);
/* Each that is named is served, or could not be opened yet. */
bool stores_are_tried(const struct stores *stores);
/* To be called for every fact of the node. Returns whether it was about a store. stores: NULL, here and below, if there are none. */
bool stores_hear(struct stores *stores, msec now, const struct node_fact *fact);
void stores_turn(struct stores *stores, msec now);
msec stores_deadline(const struct stores *stores);
/*
 * Begins to stop: whoever leads hands over, and what clients have asked is answered. Returns whether that is done, at most STORES_STOP later;
 * until then it is to be called once a turn.
 */
#define STORES_STOP 1000
bool stores_stop(struct stores *stores, msec now);
void stores_stats(struct stores *stores);
void stores_close(struct stores *stores); /* for session_options.closing */

#endif
