/*
 * lease_client.c - see lease_client.h.
 */
#include "collections/lease_client.h"

#include "collections/lease.h"

#define KILL_BEFORE 500          /* msec from SIGKILL to the end of the lease */

void holder_init(struct holder *holder, bool is_item, msec sent_at)
{
	*holder = (struct holder){.is_item = is_item, .renewed_at = sent_at, .next_at = sent_at + HOLD_RENEW_EVERY};
}

bool holder_may_begin(const struct holder *holder, msec now)
{
	return !holder->is_item || now < holder->renewed_at + HOLD_RENEW_EVERY;
}

enum holder_wish holder_next(struct holder *holder, msec now)
{
	if (holder->asks || holder->is_over || now < holder->next_at)
		return HOLDER_WAITS;
	holder->asks = true;
	holder->asked_at = now;
	return holder->returns ? HOLDER_PUTS : HOLDER_RENEWS;
}

void holder_unsent(struct holder *holder, msec now)
{
	holder->asks = false;
	holder->next_at = now + HOLDER_SOON;
}

void holder_unanswered(struct holder *holder, msec now)
{
	holder->asks = false;
	holder->next_at = now;
}

void holder_answered(struct holder *holder, msec now, bool is_done)
{
	holder->asks = false;
	if (is_done) {
		holder->renewed_at = holder->asked_at;
		holder->next_at = holder->asked_at + HOLD_RENEW_EVERY;
		holder->returns = holder->is_refused = false;
	} else if (holder->is_item || holder->is_refused) {
		holder->is_over = true;
		holder->over_at = now;
	} else {
		holder->is_refused = holder->returns;
		holder->returns = !holder->returns;
		holder->next_at = now;
	}
}

msec holder_stop_at(const struct holder *holder)
{
	msec at = holder->renewed_at + HOLD_SPAN - KILL_BEFORE - HOLDER_GRACE;

	if (!holder->is_item)
		return MSEC_NEVER;
	return holder->is_over ? msec_min(at, holder->over_at) : at;
}

enum holder_work holder_work(const struct holder *holder, msec now)
{
	msec stop_at = holder_stop_at(holder);

	if (now < stop_at)
		return HOLDER_WORKS;
	return now < stop_at + HOLDER_GRACE ? HOLDER_ENDS : HOLDER_IS_LATE;
}
