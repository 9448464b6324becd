/*
 * send_ahead.h - how many records a persistent command may have at a time.
 *
 * A record that was written to a command cannot be taken back, so it delays a stop. A command therefore gets no more records
 * than it has just finished in one SEND_AHEAD_PERIOD, and always at least one.
 */
#ifndef JOBS_SEND_AHEAD_H
#define JOBS_SEND_AHEAD_H

#include <stdint.h>

#include "core/base/time.h"

#define SEND_AHEAD_PERIOD 100 /* msec */

/* The recent pace of one command. Zero-initialised is valid. Times must not be negative, and must not decrease. */
struct send_ahead {
	msec period; /* the time of the last finished record, divided by SEND_AHEAD_PERIOD */
	uint64_t finished; /* records in that period */
	uint64_t finished_before; /* records in the period before it */
};

/* Counts a record that the command has finished, with any result. */
void send_ahead_count(struct send_ahead *pace, msec now);
/* Returns the limit of unanswered records, including the running one: from 1 to `most`, which must not be 0. */
uint64_t send_ahead_limit(const struct send_ahead *pace, msec now, uint64_t most);

#endif
