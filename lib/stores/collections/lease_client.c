/*
 * lease_client.c - see lease_client.h.
 */
#include "stores/collections/lease_client.h"

#include "stores/collections/lease.h"

#define KILL_BEFORE 500          /* msec from SIGKILL to the end of the lease */

void lease_client_init(struct lease_client *holder, bool is_job, msec sent_at)
{
	*holder = (struct lease_client){.is_job = is_job, .renewed_at = sent_at, .next_at = sent_at + LEASE_RENEW_EVERY};
}

void lease_client_require_renewal(struct lease_client *holder)
{
	holder->needs_renewal = true;
	holder->next_at = holder->renewed_at;
}

bool lease_client_may_begin(const struct lease_client *holder, msec now)
{
	return !holder->is_job || (!holder->needs_renewal && now < holder->renewed_at + LEASE_RENEW_EVERY);
}

enum lease_client_action lease_client_next(struct lease_client *holder, msec now)
{
	if (holder->in_flight || holder->is_lost || now < holder->next_at)
		return LEASE_CLIENT_WAIT;
	holder->in_flight = true;
	holder->requested_at = now;
	return holder->needs_put ? LEASE_CLIENT_PUT : LEASE_CLIENT_RENEW;
}

void lease_client_unsent(struct lease_client *holder, msec now)
{
	holder->in_flight = false;
	holder->next_at = now + LEASE_CLIENT_RETRY;
}

void lease_client_unanswered(struct lease_client *holder, msec now)
{
	holder->in_flight = false;
	holder->next_at = now;
}

void lease_client_answered(struct lease_client *holder, msec now, bool is_done)
{
	holder->in_flight = false;
	if (is_done) {
		holder->renewed_at = holder->requested_at;
		holder->next_at = holder->requested_at + LEASE_RENEW_EVERY;
		holder->needs_put = holder->needs_renewal = holder->is_refused = false;
	} else if (holder->is_job || holder->is_refused) {
		holder->is_lost = true;
		holder->lost_at = now;
	} else {
		holder->is_refused = holder->needs_put;
		holder->needs_put = !holder->needs_put;
		holder->next_at = now;
	}
}

msec lease_client_stop_at(const struct lease_client *holder)
{
	msec at = holder->renewed_at + LEASE_DURATION - KILL_BEFORE - LEASE_CLIENT_GRACE;

	if (!holder->is_job)
		return MSEC_NEVER;
	return holder->is_lost ? msec_min(at, holder->lost_at) : at;
}

enum lease_client_phase lease_client_phase(const struct lease_client *holder, msec now)
{
	msec stop_at = lease_client_stop_at(holder);

	if (now < stop_at)
		return LEASE_CLIENT_RUN;
	return now < stop_at + LEASE_CLIENT_GRACE ? LEASE_CLIENT_STOP : LEASE_CLIENT_KILL;
}
