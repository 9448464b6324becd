/*
 * reply_timer.h - how long a member waits for an external state machine's reply to a command.
 *
 * Replies are optional, so a missing reply can only be detected by a later reply or by a timeout. The timeout adapts, so that
 * a state machine that omits replies does not delay every proposal by REPLY_TIMER_MAX.
 */
#ifndef REPLICA_REPLY_TIMER_H
#define REPLICA_REPLY_TIMER_H

#include <stdint.h>

#include "core/base/time.h"

#define REPLY_TIMER_MAX 2000 /* msec */
#define REPLY_TIMER_MIN 250  /* msec */
#define REPLY_TIMER_FACTOR 8

enum reply_pattern {
	REPLIES_ALWAYS,    /* the timeout is REPLY_TIMER_MAX */
	REPLIES_SOMETIMES, /* REPLY_TIMER_MIN, plus REPLY_TIMER_FACTOR times the slowest reply; at most REPLY_TIMER_MAX */
	REPLIES_NEVER,     /* no timeout: the member does not wait */
};

/* Zero is the state of a state machine that has just started. */
struct reply_timer {
	enum reply_pattern pattern;
	msec replied_at;    /* of the last reply; 0: none */
	msec slowest;       /* the longest time that a reply took */
	uint64_t timed_out; /* position of the last command whose timeout expired */
};

/* Returns when to stop waiting for the reply to a command that was passed on at `since`. Each reply restarts the timeout. */
msec reply_timer_deadline(const struct reply_timer *timer, msec since);

void reply_timer_on_timeout(struct reply_timer *timer, uint64_t position);
/* A command has no reply, because the reply to a later one has arrived. */
void reply_timer_on_skip(struct reply_timer *timer);
/* since: when the command was passed on, or `now` if its reply was not awaited. */
void reply_timer_on_reply(struct reply_timer *timer, msec now, uint64_t position, msec since);

#endif
