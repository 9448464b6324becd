/*
 * intake.h - handles the node's facts: hands records to stdout or to commands, and reports gaps, ends and lost producers.
 */
#ifndef CONSUME_INTAKE_H
#define CONSUME_INTAKE_H

#include "cmd/mosaik-consume/consume.h"

/* Reads facts until stdout or the commands are busy. Returns true if there may be more once the output is flushed. Returns
 * false if there are no more now, or if a command must exit first. */
bool intake_pull(struct consume *consume);

/* Gives the runner the next prefetched record if a command can start, and returns whether it did. Returns prefetched records
 * that must not start to their producers. */
bool intake_take_prefetched(struct consume *consume);
bool intake_wants_records(const struct consume *consume); /* of a group member with a command: it can start or prefetch one */

/* Finishes with the exit status for the gaps and losses so far, and prints the error unless the status is 0. */
void intake_conclude(struct consume *consume);
/* Returns 65 in place of 0 or 1 if records were missed or are wrong, and prints the error then. */
int intake_check_exit(const struct consume *consume, int status);

#endif
