/*
 * job_pool.c - see job_pool.h.
 *
 * An empty claim is a log entry too. So the pool has one request for jobs in flight, sent when ready_jobs.h allows.
 * For batches without exchanges it sends a burst of claims, which doubles while they all find a job.
 */
#include "stores/jobs/job_pool_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/work/attempt_rule.h"
#include "stores/collections/pqueue_workers.h"
#include "stores/outcomes/outcome_wire.h"

#define START_PAUSE 1000   /* msec without a claim after a command could not be started */
#define YIELD_PAUSE 500    /* the same after a claim has yielded */
#define ACK_LINGER 5       /* msec that an acknowledgement may wait for the answer to an exchange, to join the next one */
/* A replica drops a client that has 16 MiB of unread answers. These limits keep them at half of that. */
#define CLAIMS_MAX 128
#define FETCHES_MAX 8

static_assert(READY_JOBS_BACKOFF_MAX < YIELD_PAUSE, "a healthy worker claims before a failing one");

void job_pool_init(struct job_pool *pool, const struct job_pool_options *options)
{
	ASSERT(options->slots > options->spare);
	*pool = (struct job_pool){.options = *options};
	ready_jobs_assume(&pool->ready);
	pool->aborted_at = pool->batch_at = pool->check_at = pool->give_up_at = pool->idle_at = pool->unused_at = MSEC_NEVER;
	pool->poll_at = MSEC_NEVER;
	pool->slot = memory_new(options->slots * sizeof *pool->slot);
}

void job_pool_fini(struct job_pool *pool)
{
	for (size_t i = 0; i < pool->options.slots; i++) {
		for (unsigned part = 0; part < PARTS; part++)
			buffer_fini(&pool->slot[i].part[part]);
		buffer_fini(&pool->slot[i].error);
		buffer_fini(&pool->slot[i].result);
	}
	memory_free(pool->slot);
}

size_t job_pool_count(const struct job_pool *pool, enum job_state first, enum job_state last)
{
	size_t count = 0;

	for (size_t i = 0; i < pool->options.slots; i++)
		count += pool->slot[i].state >= first && pool->slot[i].state <= last;
	return count;
}

/* The answer to a request of the previous state is ignored. */
void job_slot_enter(struct job_slot *slot, enum job_state state)
{
	slot->state = state;
	slot->ticket = 0;
	slot->form = JOB_SENT_ALONE;
	slot->send_at = 0;
	slot->was_repeated = false;
}

static void conclude(struct job_slot *slot, enum job_verdict verdict, enum job_state state)
{
	slot->verdict = verdict;
	job_slot_enter(slot, state);
}

/* ---- requests ---- */

/* A steady trickle of jobs must not delay a batch that only awaits its first renewals. */
static bool blocks_claims(const struct job_pool *pool, const struct job_slot *slot)
{
	if (pool->options.batch.size > 0 && pool->window == 0 && slot->state == JOB_WAITING && slot->timing.needs_renewal)
		return true;
	return slot->state == JOB_CLAIMING || slot->state == JOB_FETCHING || (slot->state != JOB_FREE && slot->is_suspect) ||
		(slot->state == JOB_WAITING && breaker_is_open(&pool->breaker));
}

uint64_t job_pool_claims_left(const struct job_pool *pool)
{
	uint64_t most = pool->options.jobs_max;

	return most > 0 ? u64_less(most, pool->started + job_pool_count(pool, JOB_WAITING, JOB_WAITING)) : UINT64_MAX;
}

/* At the end of the idle time, a claim confirms that the queue is empty. */
msec job_pool_next_claim_at(const struct job_pool *pool)
{
	bool may_have_jobs = ready_jobs_may_exist(&pool->ready);
	size_t waiting = 0; /* bytes */

	if (pool->phase != JOB_POOL_WORKING || pool->asks_reason || (!may_have_jobs && pool->idle_at == MSEC_NEVER))
		return MSEC_NEVER;
	for (size_t i = 0; i < pool->options.slots; i++) {
		if (blocks_claims(pool, &pool->slot[i]))
			return MSEC_NEVER;
		waiting += pool->slot[i].state == JOB_WAITING ? pool->slot[i].part[PART_VALUE].size : 0;
	}
	if (waiting >= BATCH_BYTES_MAX || job_pool_claims_left(pool) == 0 || job_pool_room(pool) == 0)
		return MSEC_NEVER;
	return msec_max(pool->claim_at, may_have_jobs ? breaker_resume_at(&pool->breaker, false) : pool->idle_at);
}

/* Returns how many claims are due now. */
static size_t burst_of(const struct job_pool *pool, msec now)
{
	if (now < job_pool_next_claim_at(pool))
		return 0;
	if (pool->window <= 1 || breaker_is_open(&pool->breaker) || job_pool_exchanges(pool))
		return 1;
	return u64_min(u64_min(pool->window, job_pool_room(pool)), job_pool_claims_left(pool));
}

static bool may_fetch(const struct job_pool *pool)
{
	size_t count = 0;

	for (size_t i = 0; i < pool->options.slots; i++)
		count += pool->slot[i].state == JOB_FETCHING && pool->slot[i].ticket != 0;
	return count < FETCHES_MAX;
}

static enum worker_yield yield_of(const struct job_pool *pool, msec now)
{
	if (!breaker_is_open(&pool->breaker) || now >= breaker_probe_at(&pool->breaker))
		return YIELD_NOTHING;
	return now < breaker_resume_at(&pool->breaker, true) ? YIELD_ALL : YIELD_RETRIES;
}

/* The queue cannot see idle workers, so a failing worker gives them a head start. */
static msec pause_after_change(const struct job_pool *pool)
{
	struct id random = id_derive(&pool->options.take.holder, bytes_of(&pool->claims, sizeof pool->claims));

	return breaker_is_open(&pool->breaker) ? YIELD_PAUSE : ready_jobs_backoff(&pool->ready, bytes_get_be64(random.byte));
}

static void start_timers(struct job_pool *pool, msec now)
{
	if (pool->was_empty && ready_jobs_may_exist(&pool->ready)) {
		pool->was_empty = false;
		pool->claim_at = msec_max(pool->claim_at, now + pause_after_change(pool));
	}
	if (pool->options.idle == 0 || job_pool_count(pool, JOB_WAITING, JOB_RETURNING) > 0)
		pool->idle_at = MSEC_NEVER;
	else if (pool->idle_at == MSEC_NEVER)
		pool->idle_at = msec_after(now, pool->options.idle);
	if (pool->options.idle > 0 && pool->unused_at == MSEC_NEVER && job_pool_count(pool, JOB_RUNNING, JOB_RUNNING) == 0)
		pool->unused_at = msec_after(now, pool->options.idle);
}

struct lease_take job_pool_begin_claim(struct job_pool *pool, msec now, struct job_slot *slot)
{
	struct lease_take take = pool->options.take;

	pqueue_advance_holder(&take.holder, ++pool->claims);
	pqueue_tag_holder(&take.holder, yield_of(pool, now));
	job_slot_enter(slot, JOB_CLAIMING);
	slot->holder = take.holder;
	slot->claim = pool->claims;
	slot->version = 0;
	lease_client_init(&slot->timing, true, now);
	ready_jobs_on_claim(&pool->ready);
	pool->was_empty = false;
	return take;
}

/* A free slot that follows another free one has no other answer, which saves a pass over the slots. */
static enum job_request request_jobs(struct job_pool *pool, msec now, struct job_slot *slot, struct buffer *out)
{
	if (pool->burst == 0 && (slot == pool->slot || slot[-1].state != JOB_FREE))
		pool->burst = burst_of(pool, now);
	if (pool->burst == 0)
		return JOB_REQUEST_NONE;
	pool->burst--;
	if (job_pool_exchanges(pool)) {
		job_pool_put_exchange(pool, now, slot, out);
		return JOB_REQUEST_COMMAND;
	}
	const struct lease_take take = job_pool_begin_claim(pool, now, slot);

	lease_claim(out, &take, pool->options.last_key);
	return JOB_REQUEST_COMMAND;
}

static enum job_request acknowledge(struct job_pool *pool, msec now, struct job_slot *slot, struct buffer *out)
{
	const struct bytes key = buffer_bytes(&slot->part[PART_KEY]);

	if (slot->result.size > 0)
		outcome_finish(out,
			&(struct job_finish){.key = key, .holder = slot->holder, .result = buffer_bytes(&slot->result)});
	else if (!job_pool_joins_exchange(pool, slot))
		lease_end(out, key, &slot->holder);
	else if (now < job_pool_next_claim_at(pool))
		job_pool_put_exchange(pool, now, NULL, out);
	else
		return JOB_REQUEST_NONE; /* a free slot sends it with its claim */
	return JOB_REQUEST_COMMAND;
}

/* Returns when a waiting slot must ask whether the queue is paused. */
static msec next_check_at(const struct job_pool *pool)
{
	msec at = msec_min(pool->check_at, pool->poll_at);

	for (size_t i = 0; at != MSEC_NEVER && i < pool->options.slots; i++)
		if (pool->slot[i].form == JOB_SENT_PAUSE_CHECK)
			return MSEC_NEVER;
	return at;
}

static bool must_ask_reason(const struct job_pool *pool, const struct job_slot *slot)
{
	return pool->asks_reason && pool->phase == JOB_POOL_WORKING && slot == pool->slot && slot->state == JOB_FREE;
}

static void put_settlement(const struct job_slot *slot, struct buffer *out)
{
	struct buffer lease = {0};

	pqueue_lease_put(&lease, buffer_bytes(&slot->part[PART_KEY]), &slot->holder);
	pqueue_settle(out, slot->settlement, buffer_bytes(&lease), &slot->failure);
	buffer_fini(&lease);
}

static void put_return(const struct job_pool *pool, struct job_slot *slot, struct buffer *out)
{
	struct bytes key = buffer_bytes(&slot->part[PART_KEY]);

	if (!pool->member_has_0_9 || slot->backoff == 0)
		slot->settlement = PQUEUE_FAILS;
	if (slot->verdict != JOB_FAILED)
		lease_requeue(out, key, &slot->holder, 0, true);
	else if (slot->settlement != PQUEUE_FAILS)
		put_settlement(slot, out);
	else if (slot->backoff > 0)
		pqueue_fail_with(out, key, &slot->holder, &slot->failure);
	else if (slot->failure.status >= 0)
		lease_fail(out, key, &slot->holder, job_backoff(slot->attempt), (uint8_t)slot->failure.status);
	else
		lease_requeue(out, key, &slot->holder, job_backoff(slot->attempt), false);
}

enum job_request job_pool_request(struct job_pool *pool, msec now, struct job_slot *slot, struct buffer *out)
{
	struct bytes key = buffer_bytes(&slot->part[PART_KEY]);

	if (slot == pool->slot)
		start_timers(pool, now);
	if (slot->state == JOB_WAITING && (slot->timing.is_lost || pool->phase != JOB_POOL_WORKING))
		conclude(slot, JOB_UNDONE, JOB_RETURNING);
	if (slot->ticket != 0 || now < slot->send_at)
		return JOB_REQUEST_NONE;
	if (slot->state == JOB_WAITING && now >= next_check_at(pool)) {
		slot->form = JOB_SENT_PAUSE_CHECK;
		pqueue_get_pause(out);
		return JOB_REQUEST_QUERY;
	}
	if (must_ask_reason(pool, slot)) {
		slot->form = JOB_SENT_IDLE_CHECK;
		pqueue_get_idle_reason(out);
		return JOB_REQUEST_QUERY;
	}
	switch (slot->state) {
	case JOB_FREE:
		return request_jobs(pool, now, slot, out);
	case JOB_FETCHING:
		if (!may_fetch(pool))
			break;
		lease_get_claimed(out, &slot->holder);
		return JOB_REQUEST_QUERY;
	case JOB_WAITING:
	case JOB_RUNNING:
		if (lease_client_next(&slot->timing, now) == LEASE_CLIENT_WAIT)
			break;
		lease_renew(out, key, &slot->holder);
		return JOB_REQUEST_COMMAND;
	case JOB_ACKNOWLEDGING:
		return acknowledge(pool, now, slot, out);
	case JOB_RETURNING:
		put_return(pool, slot, out);
		return JOB_REQUEST_COMMAND;
	case JOB_CLAIMING:
	case JOB_SWEEPING:
		break;
	}
	return JOB_REQUEST_NONE;
}

static void end_request(struct job_slot *slot)
{
	slot->ticket = 0;
	slot->form = JOB_SENT_ALONE;
}

/* The queue may refuse an exchange only because of its claims, so single requests follow. */
static void on_no_effect(struct job_pool *pool, msec now, struct job_slot *slot)
{
	pool->is_governed &= slot->form != JOB_SENT_IN_EXCHANGE;
	if (slot->form == JOB_SENT_PAUSE_CHECK) {
		pool->check_at = pool->check_at != MSEC_NEVER ? now + LEASE_CLIENT_RETRY : MSEC_NEVER;
		pool->poll_at = MSEC_NEVER;
	}
	end_request(slot);
	if (slot->state == JOB_CLAIMING) {
		job_slot_enter(slot, JOB_FREE);
		ready_jobs_assume(&pool->ready);
		pool->window = pool->burst = 0;
		pool->claim_at = now + LEASE_CLIENT_RETRY;
	} else if (slot->state == JOB_WAITING || slot->state == JOB_RUNNING) {
		lease_client_unsent(&slot->timing, now);
	} else {
		slot->send_at = now + LEASE_CLIENT_RETRY;
	}
}

static void on_unknown(struct job_pool *pool, msec now, struct job_slot *slot)
{
	end_request(slot);
	slot->was_repeated = true;
	if (slot->state == JOB_CLAIMING) {
		job_slot_enter(slot, JOB_FETCHING);
		ready_jobs_assume(&pool->ready);
	} else if (slot->state == JOB_WAITING || slot->state == JOB_RUNNING) {
		lease_client_unanswered(&slot->timing, now);
	}
}

static void set_ticket(struct job_pool *pool, msec now, struct job_slot *slot, uint64_t ticket)
{
	slot->ticket = ticket;
	if (ticket == 0)
		on_no_effect(pool, now, slot);
}

void job_pool_sent(struct job_pool *pool, msec now, struct job_slot *slot, uint64_t ticket)
{
	if (slot->form != JOB_SENT_IN_EXCHANGE) {
		set_ticket(pool, now, slot, ticket);
		return;
	}
	for (slot = pool->slot; slot < pool->slot + pool->options.slots; slot++)
		if (slot->form == JOB_SENT_IN_EXCHANGE && slot->ticket == 0)
			set_ticket(pool, now, slot, ticket);
}

/* ---- answers ---- */

static void fail(struct job_pool *pool, enum error fault)
{
	pool->fault = fault;
	job_pool_drain(pool);
}

static void store_terms(const struct job_pool *pool, struct job_slot *slot, const struct result *result)
{
	struct pqueue_terms terms;

	if (!pqueue_terms_read(result, &terms))
		terms = (struct pqueue_terms){.attempts_max = pool->options.take.tries_max};
	slot->attempts_max = terms.attempts_max;
	slot->backoff = terms.backoff;
	if (terms.attempts_max > 0 && (slot->form != JOB_SENT_IN_EXCHANGE || slot->attempt >= terms.attempts_max))
		lease_client_require_renewal(&slot->timing);   /* see lease_claim and pqueue_exchange */
}

static bool store_job(const struct job_pool *pool, struct job_slot *slot, const struct result *result)
{
	if (result->outcome != OUTCOME_DONE || result->values != PARTS)
		return false;
	for (unsigned part = 0; part < PARTS; part++) {
		if (!type_holds(pool->options.shape.type[part], result->value[part]))
			return false;
		buffer_assign(&slot->part[part], result->value[part]);
	}
	slot->attempt = result->count & ~WORKER_SUSPECT;
	slot->is_suspect = (result->count & WORKER_SUSPECT) != 0;
	store_terms(pool, slot, result);
	return true;
}

/* A suspect must be the only job of its pool, so the pool keeps only the first one of a burst. */
static void admit(struct job_pool *pool, msec now, struct job_slot *slot)
{
	for (size_t i = 0; slot->is_suspect && i < pool->options.slots; i++) {
		if (pool->slot[i].state == JOB_WAITING && pool->slot[i].is_suspect) {
			conclude(slot, JOB_UNDONE, JOB_RETURNING);
			return;
		}
	}
	job_slot_enter(slot, JOB_WAITING);
	pool->is_governed = slot->backoff > 0;
	pool->has_waited = false;
	slot->claimed_at = now;
	slot->batch_limit = job_pool_batch_limit(pool, slot);
}

/* slot: the claim that has just been resolved. */
static void update_window(struct job_pool *pool, const struct job_slot *slot, bool was_fetched)
{
	if (slot->state == JOB_WAITING && !slot->is_suspect)
		pool->window = u64_min(was_fetched ? 1 : pool->window + 1, u64_min(pool->options.batch.size, CLAIMS_MAX));
	else if (slot->state != JOB_FETCHING)
		pool->window = 0;
}

/* A queue that has only the commands of 0.7 does not report its limit. */
static bool may_be_last_retry(const struct job_slot *slot)
{
	return slot->attempt > 1 && (slot->backoff == 0 || (slot->attempts_max > 0 && slot->attempt >= slot->attempts_max));
}

void job_pool_on_empty(struct job_pool *pool, msec now, uint64_t withheld)
{
	ready_jobs_on_empty(&pool->ready, withheld);
	pool->asks_reason |= now >= pool->idle_at && !ready_jobs_may_exist(&pool->ready);
	pool->reason = withheld > 0 ? IDLE_ON_HOLD : IDLE_UNKNOWN; /* all that version 0.8 reports */
	pool->was_empty = true;
}

/* Handles the answer in CLAIMING or FETCHING. */
static void on_job(struct job_pool *pool, msec now, struct job_slot *slot, const struct result *result)
{
	bool was_fetched = slot->state == JOB_FETCHING;

	if (result->outcome != OUTCOME_NOTHING)
		ready_jobs_assume(&pool->ready);
	if (result->outcome == OUTCOME_NOTHING) {
		job_pool_on_empty(pool, now, result->count);
		job_slot_enter(slot, JOB_FREE);
	} else if (result->outcome == OUTCOME_DONE && result->values == 0 && !result->left_out) {
		job_slot_enter(slot, JOB_FREE);
		pool->claim_at = now + YIELD_PAUSE;
	} else if (result->left_out && slot->state == JOB_CLAIMING) {
		job_slot_enter(slot, JOB_FETCHING);
	} else if (!store_job(pool, slot, result)) {
		job_slot_enter(slot, JOB_FREE);
		fail(pool, ERROR_MALFORMED);
	} else if (slot->version == 0) {
		conclude(slot, JOB_UNDONE, JOB_RETURNING);   /* it has no fencing token, so it must be claimed again */
	} else if (pool->options.rejects && slot->backoff == 0) {
		conclude(slot, JOB_UNDONE, JOB_RETURNING);
		fail(pool, ERROR_OLDER_MEMBER);
	} else if (now >= breaker_probe_at(&pool->breaker) && may_be_last_retry(slot)) {
		conclude(slot, JOB_UNDONE, JOB_RETURNING);
		pool->breaker.failed_at = now; /* the next claim gets the job only if no worker is healthy */
	} else {
		admit(pool, now, slot);
	}
	update_window(pool, slot, was_fetched);
}

void job_pool_on_result(struct job_pool *pool, msec now, struct job_slot *slot, const struct result *result)
{
	/* While the lease cannot have expired, only an earlier copy of the acknowledgement or return can have ended it. */
	bool was_ended = result->outcome == OUTCOME_NOTHING && slot->was_repeated &&
		lease_client_phase(&slot->timing, now) == LEASE_CLIENT_RUN;

	slot->ticket = 0;
	slot->outcome = was_ended ? OUTCOME_DONE : result->outcome;
	if (slot->state == JOB_CLAIMING || slot->state == JOB_FETCHING)
		on_job(pool, now, slot, result);
	else if (slot->state == JOB_ACKNOWLEDGING && slot->outcome == OUTCOME_NOTHING && slot->was_repeated)
		conclude(slot, JOB_UNCERTAIN, JOB_SWEEPING);
	else if (slot->state == JOB_ACKNOWLEDGING)
		conclude(slot, slot->outcome == OUTCOME_DONE ? JOB_DONE : JOB_LOST, JOB_SWEEPING);
	else if (slot->state == JOB_RETURNING)
		job_slot_enter(slot, JOB_FREE);
	else
		lease_client_answered(&slot->timing, now, result->outcome == OUTCOME_DONE);
}

/* The waiting jobs return to a paused queue. */
static void on_pause_checked(struct job_pool *pool, struct job_slot *asker, bool is_paused)
{
	end_request(asker);
	pool->has_waited = false;
	pool->check_at = pool->poll_at = MSEC_NEVER;
	for (struct job_slot *slot = pool->slot; is_paused && slot < pool->slot + pool->options.slots; slot++)
		if (slot->state == JOB_WAITING)
			conclude(slot, JOB_UNDONE, JOB_RETURNING);
}

/* A job may have become ready since the empty claim, or another claim of its burst may have got one. */
static void on_idle_checked(struct job_pool *pool, msec now, enum idle_reason reason)
{
	end_request(pool->slot);
	pool->asks_reason = false;
	pool->reason = reason;
	if (reason == IDLE_WITHHELD)
		ready_jobs_assume(&pool->ready);
	else if (pool->phase == JOB_POOL_WORKING && now >= pool->idle_at && job_pool_is_at_rest(pool))
		pool->phase = JOB_POOL_IDLED;
}

/* Returns false if the result is malformed. slot: any one with the ticket. */
static bool on_success(struct job_pool *pool, msec now, struct job_slot *slot, struct bytes encoded)
{
	struct result result;

	if (result_decode(encoded, &result) != OK)
		return false;
	if (slot->form == JOB_SENT_IN_EXCHANGE)
		return job_pool_on_exchange(pool, now, slot->ticket, &result);
	if (slot->form == JOB_SENT_PAUSE_CHECK)
		on_pause_checked(pool, slot, result.outcome == OUTCOME_DONE);
	else
		job_pool_on_result(pool, now, slot, &result);
	return true;
}

void job_pool_on_answer(struct job_pool *pool, msec now, const struct job_answer *answer)
{
	bool is_unknown = answer->reason == ERROR_TIMEOUT || answer->reason == ERROR_INDETERMINATE;
	struct job_slot *end = pool->slot + pool->options.slots, *asker = NULL;

	for (struct job_slot *slot = pool->slot; slot < end && answer->ticket != 0; slot++) {
		if (slot->ticket != answer->ticket)
			continue;
		asker = slot;
		slot->was_repeated |= answer->was_repeated;
		slot->answer_version = answer->version;
		if (slot->state == JOB_CLAIMING)
			slot->version = answer->reason == OK ? answer->version : 0;
	}
	if (asker && asker->form == JOB_SENT_IDLE_CHECK && (answer->reason == OK || answer->reason == ERROR_MALFORMED)) {
		on_idle_checked(pool, now, answer->reason == OK ? pqueue_idle_reason_read(answer->result) : pool->reason);
		return;
	}
	if (asker && answer->reason == ERROR_OLDER_MEMBER)
		asker->settlement = PQUEUE_FAILS;
	if (!asker || (answer->reason == OK && on_success(pool, now, asker, answer->result)))
		return;
	for (struct job_slot *slot = pool->slot; slot < end; slot++)
		if (slot->ticket == answer->ticket)
			(is_unknown ? on_unknown : on_no_effect)(pool, now, slot);
	if (answer->reason == OK)
		fail(pool, ERROR_MALFORMED);
}

void job_pool_on_failover(struct job_pool *pool, msec now, uint64_t resent)
{
	ready_jobs_assume(&pool->ready);
	for (struct job_slot *slot = pool->slot; slot < pool->slot + pool->options.slots; slot++)
		if (slot->ticket != 0 && (slot->ticket > resent || slot->state != JOB_CLAIMING))
			on_unknown(pool, now, slot);
}

void job_pool_on_change(struct job_pool *pool, struct bytes change)
{
	bool had_jobs = ready_jobs_may_exist(&pool->ready);

	ready_jobs_on_change(&pool->ready, change);
	pool->was_empty |= had_jobs && !ready_jobs_may_exist(&pool->ready);
}

/* ---- commands ---- */

/* Processes of an attempt whose lease has ended may still run here. */
static bool has_running_twin(const struct job_pool *pool, const struct job_slot *slot)
{
	for (size_t i = 0; i < pool->options.slots; i++) {
		const struct job_slot *other = &pool->slot[i];

		if (other->state >= JOB_RUNNING && other->state <= JOB_SWEEPING &&
			bytes_equal(buffer_bytes(&other->part[PART_KEY]), buffer_bytes(&slot->part[PART_KEY])))
			return true;
	}
	return false;
}

bool job_pool_may_run(const struct job_pool *pool, msec now, const struct job_slot *slot, msec slack)
{
	if (slot->state != JOB_WAITING || pool->phase != JOB_POOL_WORKING || slot->timing.is_lost ||
		!lease_client_may_begin(&slot->timing, now - slack) || has_running_twin(pool, slot))
		return false;
	if (pool->options.spare > 0 &&
		job_pool_count(pool, JOB_RUNNING, JOB_SWEEPING) >= pool->options.slots - pool->options.spare)
		return false;
	return !slot->is_suspect || job_pool_count(pool, JOB_CLAIMING, JOB_RETURNING) == 1;
}

void job_pool_run(struct job_pool *pool, msec now, struct job_slot *slot)
{
	pool->breaker.failed_at = now;   /* the next pause starts now, so that a long job does not block the other slots */
	pool->idle_at = pool->unused_at = MSEC_NEVER;
	slot->state = JOB_RUNNING;
	buffer_clear(&slot->result);
	slot->timeout_at = pool->options.timeout > 0 ? msec_after(now, pool->options.timeout) : MSEC_NEVER;
	if (++pool->started == pool->options.jobs_max)
		job_pool_drain(pool);
}

bool job_pool_start(struct job_pool *pool, msec now, struct job_slot *slot)
{
	if (!job_pool_may_run(pool, now, slot, 0))
		return false;
	job_pool_run(pool, now, slot);
	return true;
}

msec job_pool_stop_at(const struct job_pool *pool, const struct job_slot *slot)
{
	msec at = msec_min(pool->aborted_at, slot->timeout_at);

	for (; slot != NULL; slot = slot->next)
		at = msec_min(at, lease_client_stop_at(&slot->timing));
	return at;
}

bool job_pool_has_timed_out(const struct job_pool *pool, msec now, const struct job_slot *slot)
{
	return now >= slot->timeout_at && job_pool_stop_at(pool, slot) == slot->timeout_at;
}

/* Retries of bad jobs do not lengthen the pause. */
static void note_failure(struct job_pool *pool, msec now, const struct job_slot *slot)
{
	struct id job = id_hash(buffer_bytes(&slot->part[PART_KEY]));

	if (slot->attempt == 1 || !breaker_is_open(&pool->breaker))
		(void)breaker_fail(&pool->breaker, now, bytes_get_be64(job.byte));
}

static void store_failure(struct job_slot *slot, const struct work_failure *failure)
{
	if (failure->status == WORK_POSTPONED)
		slot->settlement = PQUEUE_POSTPONES;
	else
		slot->settlement = slot->is_follower || slot->next != NULL ? PQUEUE_FAILS_IN_BATCH : PQUEUE_FAILS;
	slot->failure = slot->backoff > 0 ? *failure : WORK_FAILURE(failure->status);
	buffer_assign(&slot->error, work_error_cut(slot->failure.error));
	slot->failure.error = buffer_bytes(&slot->error);
}

size_t job_result_max(const struct job_slot *slot)
{
	return outcome_result_max(slot->part[PART_PRIORITY].size + slot->part[PART_KEY].size + slot->part[PART_VALUE].size);
}

void job_set_result(struct job_slot *slot, struct bytes result)
{
	ASSERT(slot->state == JOB_RUNNING && result.size <= job_result_max(slot));
	buffer_assign(&slot->result, result);
}

/* The command's status and verdict only reflect the signal that stopped it, but its text may show where it hung. */
static struct work_failure timeout_failure(const struct work_failure *stopped)
{
	struct work_failure failure = WORK_FAILURE(JOB_TIMEOUT_STATUS);

	if (stopped != NULL)
		failure.error = stopped->error;
	return failure;
}

void job_pool_on_exit(struct job_pool *pool, msec now, struct job_slot *slot, enum job_exit how,
	const struct work_failure *failure)
{
	bool counts = how == JOB_EXIT_TIMEOUT || (how == JOB_EXIT_FAILURE && pool->phase != JOB_POOL_ABORTING);
	const struct work_failure cause = how == JOB_EXIT_FAILURE ? *failure : timeout_failure(failure);
	const struct work_failure of_each = batch_failure(cause, job_batch_count(slot));
	const msec ack_at = job_pool_exchanges(pool) && job_pool_count(pool, JOB_CLAIMING, JOB_CLAIMING) > 0 ? now + ACK_LINGER
													     : 0;

	ASSERT(slot->state == JOB_RUNNING);
	if (counts && !cause.is_rejected && cause.status != WORK_POSTPONED) /* otherwise the worker is healthy */
		note_failure(pool, now, slot);
	else if (how == JOB_EXIT_SUCCESS)
		breaker_succeed(&pool->breaker);
	if (how == JOB_EXIT_NOT_STARTED)
		pool->claim_at = now + START_PAUSE;
	if (how == JOB_EXIT_NO_READER)
		job_pool_drain(pool);
	for (; slot != NULL; slot = slot->next) {
		if (counts)
			store_failure(slot, &of_each);
		if (how == JOB_EXIT_SUCCESS) {
			job_slot_enter(slot, JOB_ACKNOWLEDGING);
			slot->send_at = ack_at;
		} else {
			conclude(slot, counts ? JOB_FAILED : JOB_UNDONE, JOB_SWEEPING);
		}
	}
}

void job_pool_on_swept(struct job_slot *slot)
{
	for (struct job_slot *next; slot != NULL; slot = next) {
		ASSERT(slot->state == JOB_SWEEPING);
		next = slot->next;
		slot->next = NULL;
		slot->is_follower = false;
		job_slot_enter(slot, slot->verdict == JOB_DONE ? JOB_FREE : JOB_RETURNING);
	}
}

bool job_is_repeat(const struct job_slot *slot)
{
	return slot->attempt > 1 || slot->is_suspect;
}

struct retry_decision job_decide(const struct job_slot *slot)
{
	const struct retry_policy terms = {slot->attempts_max, {slot->backoff, slot->backoff}};
	const struct retry_policy policy = retry_policy_merge(terms, retry_policy_of_queues);

	return retry_decide(&policy, slot->attempt, &slot->failure);
}

uint32_t job_backoff(uint64_t attempt)
{
	return (uint32_t)retry_decide(&retry_policy_of_queues, attempt, &WORK_FAILURE(LEASE_NO_STATUS)).delay;
}

/* ---- stopping ---- */

void job_pool_drain(struct job_pool *pool)
{
	if (pool->phase == JOB_POOL_WORKING)
		pool->phase = JOB_POOL_DRAINING;
}

void job_pool_abort(struct job_pool *pool, msec now)
{
	pool->aborted_at = msec_min(pool->aborted_at, now);
	pool->phase = JOB_POOL_ABORTING;
}

bool job_pool_on_outage(struct job_pool *pool, msec now)
{
	if (pool->phase != JOB_POOL_WORKING || now < pool->unused_at)
		return false;
	job_pool_drain(pool);
	return true;
}

bool job_pool_is_at_rest(const struct job_pool *pool)
{
	return job_pool_count(pool, JOB_FREE, JOB_FREE) == pool->options.slots && !must_ask_reason(pool, pool->slot);
}

static bool has_processes(const struct job_pool *pool)
{
	bool is_done;

	for (size_t i = 0; i < pool->options.slots; i++)
		if (pool->slot[i].state == JOB_RUNNING || job_batch_is_sweeping(&pool->slot[i], &is_done))
			return true;
	return false;
}

bool job_pool_is_over(struct job_pool *pool, msec now)
{
	if (pool->phase == JOB_POOL_WORKING)
		return false;
	if (has_processes(pool))
		pool->give_up_at = MSEC_NEVER;
	else if (pool->give_up_at == MSEC_NEVER)
		pool->give_up_at = now + JOB_POOL_PATIENCE;
	return job_pool_is_at_rest(pool) || now >= pool->give_up_at;
}

msec job_pool_deadline(const struct job_pool *pool)
{
	msec at = msec_min(pool->give_up_at, pool->batch_at), check_at = next_check_at(pool);
	bool fetches = may_fetch(pool);

	at = msec_min(at, job_pool_next_claim_at(pool));
	if (must_ask_reason(pool, pool->slot) && pool->slot->ticket == 0)
		at = msec_min(at, pool->slot->send_at);
	for (size_t i = 0; i < pool->options.slots; i++) {
		const struct job_slot *slot = &pool->slot[i];

		if (slot->ticket != 0 || slot->state == JOB_FREE || slot->state == JOB_SWEEPING ||
			(slot->state == JOB_FETCHING && !fetches))
			continue;
		if (slot->state == JOB_WAITING)
			at = msec_min(at, check_at);
		if (slot->state != JOB_WAITING && slot->state != JOB_RUNNING)
			at = msec_min(at, slot->send_at);
		else if (!slot->timing.is_lost)
			at = msec_min(at, slot->timing.next_at);
		else if (slot->state == JOB_WAITING)
			at = msec_min(at, slot->timing.lost_at);   /* it must be returned */
	}
	return at;
}
