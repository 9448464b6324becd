/*
 * reply_timer.c - see reply_timer.h.
 */
#include "consensus/state/reply_timer.h"

msec reply_timer_deadline(const struct reply_timer *timer, msec since)
{
	msec timeout = REPLY_TIMER_MAX;

	if (timer->pattern == REPLIES_NEVER)
		return since;
	if (timer->pattern == REPLIES_SOMETIMES)
		timeout = msec_min(timeout, REPLY_TIMER_MIN + REPLY_TIMER_FACTOR * timer->slowest);
	return msec_max(since, timer->replied_at) + timeout;
}

void reply_timer_on_timeout(struct reply_timer *timer, uint64_t position)
{
	timer->timed_out = position;
	timer->pattern = timer->replied_at == 0 ? REPLIES_NEVER : REPLIES_SOMETIMES;
}

void reply_timer_on_skip(struct reply_timer *timer)
{
	if (timer->pattern == REPLIES_ALWAYS)
		timer->pattern = REPLIES_SOMETIMES;
}

void reply_timer_on_reply(struct reply_timer *timer, msec now, uint64_t position, msec since)
{
	if (timer->pattern == REPLIES_NEVER)
		timer->pattern = REPLIES_SOMETIMES;
	else if (position == timer->timed_out)
		timer->slowest = REPLY_TIMER_MAX; /* the reply was late, not omitted */
	timer->slowest = msec_max(timer->slowest, now - msec_max(since, timer->replied_at));
	timer->replied_at = now;
}
