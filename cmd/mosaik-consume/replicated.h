/* replicated.h - the messages and exit statuses that only a replicated stream causes. */
#ifndef CONSUME_REPLICATED_H
#define CONSUME_REPLICATED_H

#include "cmd/mosaik-consume/consume.h"

/* Sees every fact of the stream except batches. Returns true if the fact needs no further handling. */
bool replicated_on_fact(struct consume *consume, struct consume_source *source, const struct streams_fact *fact);
/* Warns about a stream that has lost its leader, and fails after -w. */
void replicated_turn(struct consume *consume, msec now);
msec replicated_deadline(const struct consume *consume);
bool replicated_awaits_leader(const struct consume *consume);
/* Warns a group member whose exit status would hide that it has no leader. */
void replicated_warn_at_exit(const struct consume *consume, int status);
/* For --idle: silence may be a lost leader. Returns false if it has started a check, after which --idle expires again. */
bool replicated_confirms_idle(struct consume *consume, msec now);
void replicated_restart_idle(struct consume *consume, msec now); /* after that check, it expires within a second */

#endif
