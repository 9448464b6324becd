/*
 * idle_reason.h - why a worker gets no job of a queue, or no record of a consumer group.
 */
#ifndef WORK_IDLE_REASON_H
#define WORK_IDLE_REASON_H

#include <stdint.h>

/* The numbers are on the wire. Of several reasons, the highest applies. */
enum idle_reason : uint8_t {
	IDLE_UNKNOWN, /* version 0.8 reports none */
	IDLE_EMPTY,
	IDLE_FAILED, /* what is left has failed for good, or is blocked by that */
	IDLE_DELAYED, /* work has an explicit delay, and has never failed */
	IDLE_RUNNING, /* workers have what is left, or block it */
	IDLE_BACKOFF, /* work waits for its next attempt */
	IDLE_WITHHELD, /* work is ready, but this worker did not get it */
	IDLE_ON_HOLD /* an operator's pause holds back work that is ready or in a backoff */
};

/* Whether a worker that stops for this reason leaves work undone. */
static inline bool idle_reason_has_work(enum idle_reason reason)
{
	return reason >= IDLE_BACKOFF;
}

/* Returns `reason` for a queue or group that is paused. */
static inline enum idle_reason idle_reason_on_hold(enum idle_reason reason)
{
	return idle_reason_has_work(reason) ? IDLE_ON_HOLD : reason;
}

const char *idle_reason_name(enum idle_reason reason); /* a stable word, such as "on-hold" */
const char *idle_reason_text(enum idle_reason reason); /* a clause for a message */

#endif
