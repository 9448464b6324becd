/*
 * pqueue_lease.c - the jobs of a pqueue that are leased to workers; see lease.h.
 *
 *      queued --take--> ACTIVE --end--> removed
 *         ^               |  requeue, or release after the lease has expired
 *         +-------<-------+--> BACKOFF --(after the delay)--> queued
 *                         +--> FAILED, after tries_max attempts
 *
 * A job that was pushed with a delay has no lease. It is in `due` (collection_expiry.c), and is queued when that time has come.
 * A governed queue (pqueue_control.h) keeps a backoff there too, beside a QUEUED lease, and no longer enters BACKOFF.
 *
 * A revoked claim is ACTIVE too. When it ends, the changed job is queued as a new one.
 *
 * Watchers see what `ls` shows: a job that is taken is removed, and one that returns is put. Outcomes (change.h) report the
 * rest.
 */
#include "stores/collections/lease.h"
#include "stores/collections/pqueue_internal.h"

#include "core/base/minmax.h"
#include "core/work/attempt_rule.h"
#include "core/work/batch_rule.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_workers.h"
#include "stores/collections/sequence.h"

#define LISTED_MAX (COLLECTION_ANSWER_MAX - 24u)     /* bytes of listed jobs that fit an answer */
#define CLAIMED_EXTRA 96u /* bytes of a result and of a claimed job in it beside its parts, at most */
#define SPAN_CLAIM_EXPIRED UINT32_MAX /* marks a FAILED lease, whose span is otherwise unused */

/* Returns the lowest job, or else the first or last by key of those with the highest priority. */
static const struct tree_entry *next_job(const struct collection *self, bool highest, bool last_key)
{
	uint64_t count = tree_count(&self->order), rank = 0;

	if (count > 0 && highest && last_key) {
		rank = count - 1;
	} else if (count > 0 && highest) {
		struct parts last = pqueue_parts(pqueue_at(self, count - 1));
		struct buffer prefix = {0};

		pqueue_order_prefix(self, last.part[PART_PRIORITY], &prefix);
		rank = tree_rank(&self->order, buffer_bytes(&prefix));
		buffer_fini(&prefix);
	}
	return count > 0 ? pqueue_at(self, rank) : NULL;
}

/* Each shared run raises the limit by one. */
static void set_shared(struct lease *lease, uint8_t shared)
{
	if (lease->tries_max > lease->shared)
		lease->tries_max = (uint32_t)u64_min(attempt_limit(lease->tries_max - lease->shared, shared), UINT32_MAX);
	lease->shared = shared;
}

/* Makes the lease that of the job's next run. */
static void begin_try(const struct collection *self, struct bytes key, struct lease *lease)
{
	struct lease before = {.tries = 0};

	(void)hold_find(self, key, &before);
	lease->tries = before.tries + (before.tries < UINT32_MAX);
	set_shared(lease, before.shared);
}

/* Takes a ready job out of the queue. */
static void grant(struct call *call, const struct parts *parts, const struct lease *lease)
{
	struct parts key = parts_of_key(parts->part[PART_KEY]);

	pqueue_leave(call->self, parts);
	hold_set(call->self, parts->part[PART_KEY], lease);
	call_changed(call, CHANGE_REMOVE, &key);
}

/* Reads a struct lease_take. tries_max is the limit in force. */
static struct lease read_take(struct call *call, enum lease_form form, bool *highest)
{
	struct lease lease = {.state = LEASE_ACTIVE, .form = form, .span = LEASE_DURATION, .holder = cbor_id(&call->in)};

	*highest = cbor_bool(&call->in);
	lease.tries_max = (uint32_t)cbor_uint_up_to(&call->in, UINT32_MAX);
	if (call->policy != NULL)
		lease.tries_max = control_limit(call->policy, lease.tries_max);
	lease.host = cbor_bytes(&call->in);
	if (lease.host.size > LEASE_HOST_MAX)
		cbor_fail(&call->in);
	return lease;
}

/* Sets lease->tries to the job's next attempt, and returns the result of claiming it. */
static struct result offer(const struct call *call, const struct tree_entry *entry, struct lease *lease)
{
	struct bytes key = tree_entry_key(entry);

	begin_try(call->self, key, lease);
	struct result result = pqueue_found(entry, lease->tries | suspect_flag(call->self, key, &lease->holder));

	result.revision = call->policy != NULL ? control_terms(call->policy, lease) : 0;
	return result;
}

static void begin_lease(struct call *call, enum lease_form form)
{
	bool highest;
	struct lease lease = read_take(call, form, &highest);
	bool last_key = form == LEASE_CLAIMED && cbor_bool(&call->in);
	const struct tree_entry *entry;

	if (cbor_end(&call->in) != OK)
		return;
	entry = control_available(call->self) > 0 ? next_job(call->self, highest, last_key) : NULL;
	if (call->is_gated && entry != NULL && tree_get(&call->self->holds, tree_entry_key(entry)) != NULL)
		entry = pqueue_next_new(call->self, highest);
	workers_note(call->self, &lease.holder);
	if (entry == NULL && control_available(call->self) > 0) {
		call_outcome(call, OUTCOME_DONE, 0);
		return;
	}
	if (entry == NULL) {
		call_outcome(call, OUTCOME_NOTHING, tree_count(&call->self->order));
		return;
	}
	const struct parts parts = pqueue_parts(entry);
	const struct result result = offer(call, entry, &lease);

	if (form != LEASE_CLAIMED && !result_fits(&result, STATE_RESULT_MAX)) {
		call_outcome(call, OUTCOME_LARGE, 0);
		return;
	}
	if (call->self->serial != 0) /* the token fits, because result_fits assumes the longest head for each value */
		cbor_put_uint(call->result, pqueue_next_serial(call->self));
	call_answer(call, &result);
	grant(call, &parts, &lease);
}

static void take(struct call *call)
{
	begin_lease(call, LEASE_SINGLE);
}

static void claim(struct call *call)
{
	begin_lease(call, LEASE_CLAIMED);
}

/* Answers the call. Returns whether the holder has a lease on the job, which may be a revoked claim. */
static bool check_holder(struct call *call, struct bytes key, const struct id *holder, struct lease *out)
{
	bool holds;

	if (cbor_end(&call->in) != OK)
		return false;
	holds = hold_is_of(call->self, key, holder, out);
	if (holds && out->form == LEASE_REVOKED)
		call_outcome(call, OUTCOME_MISMATCH, 0);
	else
		call_outcome(call, holds ? OUTCOME_DONE : OUTCOME_NOTHING, holds);
	return holds;
}

void pqueue_renews_for(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in);
	struct id holder = cbor_id(&call->in);
	uint64_t span = cbor_uint_up_to(&call->in, SPAN_CLAIM_EXPIRED - 1);
	struct lease lease;

	if (!check_holder(call, key, &holder, &lease) || lease.form == LEASE_REVOKED)
		return;
	lease.renewals++;
	lease.span = (uint32_t)span;
	hold_set(call->self, key, &lease);
}

/* lease: that of the job's next attempt. */
static bool joins(const struct collection *self, struct work_batch *batch, uint64_t size, struct bytes key,
	const struct lease *lease)
{
	bool is_suspect = tree_get(&self->suspects, key) != NULL;
	uint64_t limit = is_suspect ? 1 : batch_limit(size, lease->tries - 1, lease->tries_max);

	return batch_join(batch, &(struct batch_record){.limit = limit});
}

/* Claims jobs under copies of `lease`, until one cannot join the batch or does not fit the result. */
static void fill_batch(struct call *call, const struct pqueue_more *more, struct lease lease, struct buffer *jobs)
{
	struct work_batch batch = {0};

	(void)joins(call->self, &batch, more->count, more->key, &lease);
	while (control_available(call->self) > 0) {
		struct parts parts = pqueue_parts(next_job(call->self, more->highest, false));
		size_t size = parts.part[PART_PRIORITY].size + parts.part[PART_KEY].size + parts.part[PART_VALUE].size;

		begin_try(call->self, parts.part[PART_KEY], &lease);
		if (jobs->size + size + CLAIMED_EXTRA > STATE_RESULT_MAX ||
			!joins(call->self, &batch, more->count, parts.part[PART_KEY], &lease))
			break;
		control_put_claimed(jobs, &parts, lease.tries, pqueue_next_serial(call->self));
		grant(call, &parts, &lease);
	}
	batch_fini(&batch);
}

void pqueue_claims_more(struct call *call)
{
	struct pqueue_more more = {.key = cbor_bytes(&call->in)};
	struct buffer jobs = {0}, host = {0};
	struct lease lease;

	more.holder = cbor_id(&call->in);
	more.highest = cbor_bool(&call->in);
	more.count = cbor_uint_up_to(&call->in, BATCH_HELD_MAX);
	more.span = (uint32_t)cbor_uint_up_to(&call->in, SPAN_CLAIM_EXPIRED - 1);
	if (cbor_end(&call->in) != OK)
		return;
	if (!hold_is_of(call->self, more.key, &more.holder, &lease) || lease.form != LEASE_CLAIMED) {
		call_outcome(call, OUTCOME_NOTHING, 0);
		return;
	}
	buffer_append(&host, lease.host); /* it must outlive the stored lease */
	lease.host = buffer_bytes(&host);
	lease.renewals++;
	lease.span = more.span;
	hold_set(call->self, more.key, &lease);
	fill_batch(call, &more, lease, &jobs);
	call_found(call, 0, buffer_bytes(&jobs));
	buffer_fini(&jobs);
	buffer_fini(&host);
}

static void finish(struct call *call, struct bytes key, const struct id *holder)
{
	struct parts parts = parts_of_key(key);
	struct lease lease = {.tries = 0};

	(void)hold_find(call->self, key, &lease);
	workers_note(call->self, holder);
	control_count_finished(call->self);
	if (!schedule_on_done(call, key, lease.tries)) {
		struct tree_entry *old = tree_remove(&call->self->tree, key);

		hold_forget(call->self, key);
		suspect_forget(call->self, key);
		schedule_forget(call->self, key);
		done_keep(call, old, lease.tries);
		tree_entry_drop(old);
	}
	call_changed(call, CHANGE_DONE, &parts);
}

static void end(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in);
	struct id holder = cbor_id(&call->in);
	struct lease lease;

	/* A revoked claim stays: the worker must first end the job's child processes, and then calls give_back. */
	if (check_holder(call, key, &holder, &lease) && lease.form != LEASE_REVOKED)
		finish(call, key, &holder);
}

/* Queues a job that is out of the order, unless a lease or a delay still keeps it out. */
static void enter_if_ready(struct call *call, const struct parts *parts)
{
	if (hold_takes_out(call->self, parts->part[PART_KEY]))
		return;
	pqueue_enter(call->self, parts);
	call_changed(call, CHANGE_PUT, parts);
}

static bool is_last_attempt(const struct lease *lease)
{
	return lease->tries_max > 0 && lease->tries >= lease->tries_max;
}

/* Ends a job's lease or backoff. Depending on its attempts and `delay`, the job fails, backs off or is queued. */
static void requeue(struct call *call, struct bytes key, struct lease *lease, uint32_t delay, int status)
{
	const struct tree_entry *entry = tree_get(&call->self->tree, key);
	struct parts parts;

	if (entry == NULL) {
		hold_forget(call->self, key);
		return;
	}
	if (schedule_on_failure(call, key, lease, NULL))
		return;
	parts = pqueue_parts(entry);
	if (lease->form == LEASE_REVOKED) {
		lease->tries = 0; /* a changed job is a new job */
		delay = 0;
	}
	if (status != LEASE_NO_STATUS && !schedule_repeats(call->self, key))
		suspect_forget(call->self, key); /* its worker has survived it */
	else if (suspect_is_excused(call->self, key))
		suspect_set(call->self, key, false);
	lease->form = LEASE_SINGLE;
	lease->renewals++;
	lease->span = delay;
	if (is_last_attempt(lease))
		lease->state = LEASE_FAILED;
	else
		lease->state = delay > 0 ? LEASE_BACKOFF : LEASE_QUEUED;
	control_set_error(call->self, key, bytes_of(NULL, 0));
	if (call->wall != 0 && (lease->state == LEASE_FAILED || (call->policy != NULL && expiry_has(call->self, key))))
		lease->renewals = lease_failure_pack((struct lease_failure){call->wall, status});
	if (lease->state == LEASE_QUEUED && lease->tries == 0)
		hold_remove(call->self, key);
	else
		hold_set(call->self, key, lease);
	if (lease->state == LEASE_FAILED)
		call_changed(call, CHANGE_FAILED, &parts);
	enter_if_ready(call, &parts);
}

static void delay_job(struct call *call, struct bytes key, msec delay)
{
	expiry_forget(call->self, key);
	expiry_begin(call->self, key, (uint64_t)delay);
}

/* Ends an attempt by the queue's policy. A revoked claim has no attempt that could fail. */
static void fail_job(struct call *call, struct bytes key, struct lease *lease, const struct work_failure *failure)
{
	const struct retry_policy terms = {lease->tries_max > 0 ? lease->tries_max : RETRY_UNLIMITED,
		control_policy_of(call).backoff};
	const struct retry_decision decision = retry_decide(&terms, lease->tries, failure);

	if (decision.verdict == RETRY_GIVE_UP) {
		lease->tries_max = lease->tries;
	} else if (decision.delay > 0 && lease->form != LEASE_REVOKED) {
		bool has_jitter = call->has_jitter && failure->delay == MSEC_NEVER;

		delay_job(call, key,
			has_jitter ? attempt_jitter(decision.delay, bytes_get_be64(id_hash(key).byte), lease->tries)
				   : decision.delay);
	}
	if (schedule_on_failure(call, key, lease, failure))
		return;
	requeue(call, key, lease, 0, failure->status);
	if (control_may_have_error(call->self, key))
		control_set_error(call->self, key, failure->error);
}

void pqueue_delay_ends(struct call *call, struct bytes key)
{
	struct parts parts = pqueue_parts(tree_get(&call->self->tree, key));

	if (schedule_on_due(call, key))
		return;
	expiry_forget(call->self, key);
	control_set_error(call->self, key, bytes_of(NULL, 0));
	enter_if_ready(call, &parts);
}

/*
 * A worker that could not reach the queue returns its job late, and the expiry may have used up the last attempt. This applies
 * only to claims: version 0.2 applies the same commands for lease_take, and ignores a late return.
 */
static bool has_failed_under(const struct collection *self, struct bytes key, const struct id *holder, struct lease *out)
{
	return hold_find(self, key, out) && out->state == LEASE_FAILED && id_equal(&out->holder, holder) &&
		out->span == SPAN_CLAIM_EXPIRED && out->tries == out->tries_max;
}

static void give_back(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in);
	struct id holder = cbor_id(&call->in);
	uint64_t delay = cbor_uint_up_to(&call->in, UINT32_MAX);
	bool undone = cbor_bool(&call->in);
	struct lease lease;

	if (cbor_end(&call->in) != OK)
		return;
	if (!check_holder(call, key, &holder, &lease) && !(undone && has_failed_under(call->self, key, &holder, &lease)))
		return;
	lease.tries -= undone;
	if (call->policy != NULL && !undone)
		fail_job(call, key, &lease, &WORK_FAILURE(LEASE_NO_STATUS));
	else
		requeue(call, key, &lease, (uint32_t)delay, LEASE_NO_STATUS);
}

void pqueue_fails(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in);
	struct id holder = cbor_id(&call->in);
	uint64_t delay = cbor_uint_up_to(&call->in, UINT32_MAX), status = cbor_uint_up_to(&call->in, UINT8_MAX);
	struct lease lease;

	if (!check_holder(call, key, &holder, &lease))
		return;
	if (call->policy != NULL)
		fail_job(call, key, &lease, &WORK_FAILURE((int)status));
	else
		requeue(call, key, &lease, (uint32_t)delay, (int)status);
}

void pqueue_fails_with(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in);
	struct id holder = cbor_id(&call->in);
	const struct work_failure failure = control_read_failure(&call->in);
	struct lease lease;

	if (!check_holder(call, key, &holder, &lease))
		return;
	control_begin(call->self);
	fail_job(call, key, &lease, &failure);
}

/* Returns the job without an attempt. */
static void release_job(struct call *call, struct bytes key, struct lease *lease, msec delay)
{
	lease->tries -= lease->tries > 0;
	if (delay > 0 && delay != MSEC_NEVER && lease->form != LEASE_REVOKED && !is_last_attempt(lease))
		delay_job(call, key, delay);
	requeue(call, key, lease, 0, LEASE_NO_STATUS);
}

/* Returns whether the lease held. */
static bool settle(struct call *call, enum pqueue_settlement settlement, struct bytes key, const struct id *holder,
	const struct work_failure *failure)
{
	struct lease lease;

	if (!hold_is_of(call->self, key, holder, &lease))
		return false;
	bool holds = lease.form != LEASE_REVOKED;

	if (settlement == PQUEUE_FAILS_IN_BATCH && holds && schedule_repeats(call->self, key))
		suspect_set(call->self, key, false);
	if (settlement == PQUEUE_EXTENDS && holds && failure->delay != MSEC_NEVER)
		lease.span = (uint32_t)msec_max(lease.span, failure->delay);
	if (settlement == PQUEUE_FAILS_IN_BATCH && !is_last_attempt(&lease) && lease.shared < SHARED_RUNS_MAX)
		set_shared(&lease, lease.shared + 1);
	if (settlement == PQUEUE_RENEWS || settlement == PQUEUE_EXTENDS) {
		lease.renewals += holds;
		hold_set(call->self, key, &lease);
	} else if (settlement == PQUEUE_ACKNOWLEDGES && holds) {
		finish(call, key, holder);
	} else if (settlement == PQUEUE_FAILS || settlement == PQUEUE_FAILS_IN_BATCH) {
		fail_job(call, key, &lease, failure);
	} else {
		release_job(call, key, &lease, settlement == PQUEUE_POSTPONES ? failure->delay : 0);
	}
	return holds;
}

/* Reads the leases of pqueue_lease_put. */
static struct bytes read_leases(struct cbor *in)
{
	struct bytes leases = cbor_bytes(in), unchecked = leases, key;
	struct id holder;

	for (size_t i = 0; i < BATCH_HELD_MAX && control_next_lease(&unchecked, &key, &holder); i++)
		continue;
	if (unchecked.size > 0)
		cbor_fail(in);
	return leases;
}

static void settle_each(struct call *call, enum pqueue_settlement last)
{
	enum pqueue_settlement settlement = (enum pqueue_settlement)cbor_uint_up_to(&call->in, last);
	struct bytes leases = read_leases(&call->in), key;
	const struct work_failure failure = control_read_failure(&call->in);
	struct buffer held = {0};
	uint64_t count = 0;
	struct id holder;

	if (cbor_end(&call->in) != OK)
		return;
	control_begin(call->self);
	while (control_next_lease(&leases, &key, &holder)) {
		bool holds = settle(call, settlement, key, &holder, &failure);

		*buffer_extend(&held, 1) = holds;
		count += holds;
	}
	call_found(call, count, buffer_bytes(&held));
	buffer_fini(&held);
}

void pqueue_settles(struct call *call)
{
	settle_each(call, PQUEUE_RELEASES);
}

/* The jobs of a batch get no jitter, or they would not form its halves. */
void pqueue_amends(struct call *call)
{
	call->has_jitter = false;
	settle_each(call, PQUEUE_EXTENDS);
}

/* Appends the outcome of each. Returns whether all leases held. A revoked claim stays, as in `end`. */
static bool end_each(struct call *call, struct bytes leases, struct buffer *outcomes)
{
	bool all_held = true;
	struct lease lease;
	struct id holder;

	for (struct bytes key; control_next_lease(&leases, &key, &holder);) {
		enum outcome outcome = OUTCOME_NOTHING;

		if (hold_is_of(call->self, key, &holder, &lease))
			outcome = lease.form == LEASE_REVOKED ? OUTCOME_MISMATCH : OUTCOME_DONE;
		if (outcome == OUTCOME_DONE)
			finish(call, key, &holder);
		*buffer_extend(outcomes, 1) = (uint8_t)outcome;
		all_held &= outcome == OUTCOME_DONE;
	}
	return all_held;
}

/* Appends the token and the result of each claim. */
static void claim_each(struct call *call, struct lease lease, bool highest, uint64_t count, struct buffer *claims)
{
	struct buffer one = {0};

	for (bool is_alone = false; count > 0 && !is_alone && control_available(call->self) > 0; count--) {
		const struct tree_entry *entry = next_job(call->self, highest, false);
		const struct parts parts = pqueue_parts(entry);
		const struct result result = offer(call, entry, &lease);
		size_t room = u64_less(STATE_RESULT_MAX - BATCH_HELD_MAX - CLAIMED_EXTRA, claims->size);

		is_alone = (result.count & WORKER_SUSPECT) != 0 || !result_fits(&result, room);
		if (is_alone && claims->size > 0)
			break;
		buffer_clear(&one);
		cbor_put_uint(&one, pqueue_next_serial(call->self));
		result_put(&one, &result, room);
		sequence_put(claims, buffer_bytes(&one));
		lease.renewals = !is_last_attempt(&lease);
		grant(call, &parts, &lease);
		pqueue_advance_holder(&lease.holder, 1);
	}
	buffer_fini(&one);
}

/* After a lease that did not hold, the worker must first return its job, which may be the next one in the order. */
void pqueue_exchanges(struct call *call)
{
	struct bytes leases = read_leases(&call->in);
	uint64_t count = cbor_uint_up_to(&call->in, BATCH_HELD_MAX);
	bool highest;
	const struct lease lease = read_take(call, LEASE_CLAIMED, &highest);
	struct buffer outcomes = {0}, claims = {0};

	if (cbor_end(&call->in) != OK)
		return;
	if (end_each(call, leases, &outcomes) && count > 0) {
		workers_note(call->self, &lease.holder);
		claim_each(call, lease, highest, count, &claims);
	}
	call_answer(call,
		&(struct result){.outcome = call->self->mode == QUEUE_ON_HOLD ? OUTCOME_NOTHING : OUTCOME_DONE,
			.count = tree_count(&call->self->order),
			.value = {buffer_bytes(&outcomes), buffer_bytes(&claims)},
			.values = 2});
	buffer_fini(&outcomes);
	buffer_fini(&claims);
}

static void release(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in);
	struct id holder = cbor_id(&call->in);
	uint64_t renewals = cbor_uint(&call->in);
	struct lease lease;
	bool is_expired;

	if (cbor_end(&call->in) != OK)
		return;
	is_expired = hold_find(call->self, key, &lease) && (lease.state == LEASE_ACTIVE || lease.state == LEASE_BACKOFF) &&
		id_equal(&lease.holder, &holder) && lease.renewals == renewals;
	call_outcome(call, is_expired ? OUTCOME_DONE : OUTCOME_NOTHING, is_expired);
	if (!is_expired)
		return;
	if (call->is_gated)
		workers_excuse(call->self, &holder);
	if (lease.form == LEASE_CLAIMED && lease.tries > 0 &&
		((lease.tries_max > 0 && lease.renewals == 0) || suspect_is_excused(call->self, key)))
		lease.tries--; /* the job has not started (see lease_claim), or another may have killed the worker */
	requeue(call, key, &lease, lease.form == LEASE_CLAIMED && is_last_attempt(&lease) ? SPAN_CLAIM_EXPIRED : 0,
		LEASE_NO_STATUS);
}

/* The complete command that queues many jobs. `queue` returns whether it has queued one. */
static void queue_many(struct call *call, bool (*queue)(struct call *call, struct bytes key))
{
	uint64_t count = 0;
	struct parts parts;
	struct walk keys;

	if (!call_reads_many(call, WITH_KEY, &keys))
		return;
	while (walk_next(&keys, &parts))
		count += queue(call, parts.part[PART_KEY]);
	call_outcome(call, count > 0 ? OUTCOME_DONE : OUTCOME_NOTHING, count);
}

static bool queue_failed(struct call *call, struct bytes key)
{
	struct lease lease;

	if (!hold_find(call->self, key, &lease) || lease.state != LEASE_FAILED)
		return false;
	lease.tries = 0;
	requeue(call, key, &lease, 0, LEASE_NO_STATUS);
	return true;
}

static void retry(struct call *call)
{
	queue_many(call, queue_failed);
}

bool pqueue_awaits_retry(const struct collection *self, struct bytes key)
{
	struct lease lease;

	return hold_find(self, key, &lease) &&
		(lease.state == LEASE_BACKOFF || (lease.state == LEASE_QUEUED && expiry_has(self, key)));
}

static bool queue_waiting(struct call *call, struct bytes key)
{
	struct lease lease;

	if (!pqueue_awaits_retry(call->self, key) || !hold_find(call->self, key, &lease))
		return false;
	expiry_forget(call->self, key);
	requeue(call, key, &lease, 0, LEASE_NO_STATUS);
	return true;
}

void pqueue_retries_now(struct call *call)
{
	queue_many(call, queue_waiting);
}

static bool queue_running(struct call *call, struct bytes key)
{
	struct lease lease;

	if (!hold_find(call->self, key, &lease) || lease.state != LEASE_ACTIVE)
		return false;
	release_job(call, key, &lease, 0);
	return true;
}

void pqueue_ends_leases(struct call *call)
{
	queue_many(call, queue_running);
}

uint64_t pqueue_running(const struct collection *self)
{
	return self->held.of_tag[LEASE_ACTIVE] + self->held.of_tag[HOLD_TAG_CLAIMED] + self->held.of_tag[HOLD_TAG_REVOKED];
}

command_function *const pqueue_hold_commands[HOLD_OPS_END - HOLD_PUT] = {
	[HOLD_RENEW - HOLD_PUT] = hold_renews,
	[HOLD_RELEASE - HOLD_PUT] = release,
	[HOLD_END - HOLD_PUT] = end,
	[HOLD_TAKE - HOLD_PUT] = take,
	[HOLD_BACK - HOLD_PUT] = give_back,
	[HOLD_CLAIM - HOLD_PUT] = claim,
	[HOLD_PASS - HOLD_PUT] = expiry_passes,
	[HOLD_PUSH_JOBS - HOLD_PUT] = pqueue_pushes_jobs,
	[HOLD_RETRY - HOLD_PUT] = retry,
};

enum held_list { LIST_TAKEN, LIST_FAILED, LIST_FAILURES, LIST_ERRORS, LIST_DELAYED };

static void put_number(struct buffer *found, uint64_t number)
{
	uint8_t stored[TYPE_NUMBER_SIZE];

	type_put_u64(number, stored);
	sequence_put(found, bytes_of(stored, sizeof stored));
}

/* Appends a job to a list. Returns false if it does not fit. The first job always fits, if need be without host and error. */
static bool list_job(const struct collection *self, enum held_list list, const struct parts *parts, const struct lease *lease,
	struct buffer *found)
{
	struct bytes host = lease->host, error = control_error(self, parts->part[PART_KEY]);
	size_t numbers = 1U + (list >= LIST_FAILURES) + (list == LIST_DELAYED);
	size_t size = found->size + numbers * (1 + TYPE_NUMBER_SIZE);

	for (unsigned part = 0; part < PARTS; part++)
		size += sequence_size(parts->part[part]);
	if (size + sequence_size(host) + (list >= LIST_ERRORS ? sequence_size(error) : 0) > LISTED_MAX) {
		if (found->size > 0)
			return false;
		host.size = error.size = 0;
	}
	for (unsigned part = 0; part < PARTS; part++)
		sequence_put(found, parts->part[part]);
	sequence_put(found, host);
	put_number(found, lease->tries);
	if (list >= LIST_FAILURES)
		put_number(found, lease->renewals);
	if (list >= LIST_ERRORS)
		sequence_put(found, error);
	if (list == LIST_DELAYED)
		put_number(found, expiry_wall(self, parts->part[PART_KEY]));
	return true;
}

/* The keys that have a certain kind of lease or a delay, in ascending order. */
struct held_keys {
	struct tree_cursor cursor[2];
	unsigned marks[2];
	const struct tree_entry *next[2];
};

static void advance(struct held_keys *keys, size_t i)
{
	keys->next[i] = keys->marks[i] != 0 ? tree_next_marked(&keys->cursor[i], keys->marks[i]) : NULL;
}

static bool next_held(struct held_keys *keys, struct bytes *out)
{
	const struct tree_entry *held = keys->next[0], *delayed = keys->next[1];

	if (held == NULL && delayed == NULL)
		return false;
	int order = delayed == NULL ? -1 : held == NULL ? 1 : bytes_compare(tree_entry_key(held), tree_entry_key(delayed));

	*out = tree_entry_key(order <= 0 ? held : delayed);
	if (order <= 0)
		advance(keys, 0);
	if (order >= 0)
		advance(keys, 1);
	return true;
}

/* after: the last key that was listed; NULL: none. */
static void list_held(const struct collection *self, enum held_list list, const struct bytes *after, struct buffer *answer)
{
	bool failed = list != LIST_TAKEN && list != LIST_DELAYED, has_more = false;
	unsigned marks = failed ? TREE_MARK(LEASE_FAILED) : list == LIST_DELAYED ? TREE_MARK(LEASE_BACKOFF) : HOLDS_THAT_EXPIRE;
	struct held_keys keys = {.marks = {marks, failed ? 0 : TREE_ALL_MARKS}};
	struct buffer found = {0};
	struct bytes key;

	for (size_t i = 0; i < 2; i++) {
		const struct tree *tree = i == 0 ? &self->holds : &self->due;

		keys.cursor[i] = tree_seek(tree, after ? tree_rank(tree, *after) + (tree_get(tree, *after) != NULL) : 0);
		advance(&keys, i);
	}
	while (!has_more && next_held(&keys, &key)) {
		const struct tree_entry *entry = tree_get(&self->tree, key);
		struct lease lease = {.state = LEASE_QUEUED};
		struct parts parts;

		(void)hold_find(self, key, &lease);
		if (entry == NULL || (lease.state == LEASE_FAILED) != failed)
			continue;
		parts = pqueue_parts(entry);
		has_more = found.size > COLLECTION_ENTRY_MAX / 2 || !list_job(self, list, &parts, &lease, &found);
	}
	/* The details of the largest job may exceed COLLECTION_ANSWER_MAX by a few bytes. */
	result_put(answer,
		&(struct result){.outcome = OUTCOME_DONE, .count = has_more, .value = {buffer_bytes(&found)}, .values = 1},
		SIZE_MAX);
	buffer_fini(&found);
}

/* [failed, the last key that was listed]; the empty key means the start, and null means the empty key. */
void pqueue_query_held(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	bool failed = cbor_bool(in), has_after;
	struct bytes after = call_optional(in, &has_after);

	if (cbor_end(in) == OK)
		list_held(self, failed ? LIST_FAILED : LIST_TAKEN, after.size > 0 || !has_after ? &after : NULL, answer);
}

/* [the last key that was listed, or null] */
static void query_details(const struct collection *self, enum held_list list, struct cbor *in, struct buffer *answer)
{
	bool has_after;
	struct bytes after = call_optional(in, &has_after);

	if (cbor_end(in) == OK)
		list_held(self, list, has_after ? &after : NULL, answer);
}

void pqueue_query_failures(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	query_details(self, LIST_FAILURES, in, answer);
}

void pqueue_query_errors(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	query_details(self, LIST_ERRORS, in, answer);
}

void pqueue_query_delayed(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	query_details(self, LIST_DELAYED, in, answer);
}

/* [holder]. The key cannot select the job, because it may itself be too long for the result of the claim. */
void pqueue_query_claimed(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	struct id holder = cbor_id(in);
	struct tree_cursor cursor = tree_seek(&self->holds, 0);
	const struct retry_policy policy = control_policy(self, control_own_policy(self));
	struct result result = {.outcome = OUTCOME_NOTHING};
	const struct tree_entry *entry;
	struct lease lease;

	if (cbor_end(in) != OK)
		return;
	while (result.outcome == OUTCOME_NOTHING && (entry = tree_next_marked(&cursor, TREE_MARK(HOLD_TAG_CLAIMED))) != NULL)
		if (hold_is_of(self, tree_entry_key(entry), &holder, &lease))
			result = pqueue_found(tree_get(&self->tree, tree_entry_key(entry)),
				lease.tries | suspect_flag(self, tree_entry_key(entry), &holder));
	if (result.outcome == OUTCOME_DONE && self->mode != QUEUE_UNGOVERNED)
		result.revision = control_terms(&policy, &lease);
	answer_put(answer, &result);
}
