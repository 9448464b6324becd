/*
 * ordered.h - what a member reports about the mode of its consumer group: refusals, blocked keys and pauses.
 */
#ifndef CONSUME_ORDERED_H
#define CONSUME_ORDERED_H

#include "cmd/mosaik-consume/consume.h"

/* Returns true if the fact is a refusal of the mode, which ends the program. */
bool ordered_on_fact(struct consume *consume, struct consume_source *source, const struct streams_fact *fact);
void ordered_check_key(const struct consume *consume, const struct streams_fact *batch); /* warns of a misspelt --order-by */
void ordered_turn(struct consume *consume); /* warns when a key is blocked or the group pauses */
bool ordered_is_pending(const struct consume *consume); /* records wait for a retry, a lease or another member */
void ordered_warn_waiting(const struct consume *consume); /* before an exit that would suggest an empty stream */
bool ordered_report_stuck(const struct consume *consume); /* prints an error, and returns true, if records need an operator */

#endif
