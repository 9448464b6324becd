/*
 * pqueue_control.c - see pqueue_control.h.
 *
 *      errors   key of a job that has failed or awaits its retry  ->  its error text, which is not empty
 *
 * In a snapshot, these items follow those of pqueue_gated.c, unless the mode is QUEUE_UNGOVERNED:
 *
 *      [null, is on hold, null, finished]
 *      [null, error, key, 0]                   for each error
 */
#include "stores/collections/pqueue_control.h"

#include "consensus/state/store_settings.h"
#include "stores/collections/lease.h"
#include "stores/collections/pqueue_internal.h"
#include "stores/collections/sequence.h"

#define BACKOFF_BITS 32 /* the revision of a claim's result has the limit above the backoff */
#define PHASE_BITS 8 /* the count of a status has the time above the phase */

/* ---- on the wire ---- */

static void put_governed(struct buffer *out, enum job_op op, const struct retry_policy *fallback, struct bytes command)
{
	command_head(out, op, 4);
	cbor_put_uint(out, fallback->attempts);
	cbor_put_uint(out, (uint64_t)fallback->backoff.first);
	cbor_put_uint(out, (uint64_t)fallback->backoff.last);
	cbor_put_bytes(out, command);
}

void pqueue_governed(struct buffer *out, const struct retry_policy *fallback, struct bytes command)
{
	put_governed(out, JOB_GOVERNED, fallback, command);
}

void pqueue_jittered(struct buffer *out, const struct retry_policy *fallback, struct bytes command)
{
	put_governed(out, JOB_JITTERED, fallback, command);
}

bool pqueue_terms_read(const struct result *result, struct pqueue_terms *out)
{
	*out = (struct pqueue_terms){(uint32_t)(result->revision >> BACKOFF_BITS), (uint32_t)result->revision};
	return out->backoff > 0 && out->backoff <= RETRY_DELAY_MAX;
}

/* status + 1 (0: none), is rejected, delay + 1 (0: the policy's delay), error */
static void put_failure(struct buffer *out, const struct work_failure *failure, size_t other_bytes)
{
	struct bytes error = work_error_cut(failure->error);
	msec delay = failure->delay == MSEC_NEVER ? -1 : msec_min(msec_max(failure->delay, 0), RETRY_DELAY_MAX);

	cbor_put_uint(out, failure->status < 0 ? 0 : (uint8_t)failure->status + 1U);
	cbor_put_bool(out, failure->is_rejected);
	cbor_put_uint(out, (uint64_t)(delay + 1));
	cbor_put_bytes(out, other_bytes + error.size <= COLLECTION_ENTRY_MAX ? error : bytes_of(NULL, 0));
}

void pqueue_fail_with(struct buffer *out, struct bytes key, const struct id *holder, const struct work_failure *failure)
{
	command_head(out, JOB_FAIL_WITH, 6);
	cbor_put_bytes(out, key);
	cbor_put_id(out, holder);
	put_failure(out, failure, key.size);
}

struct work_failure control_read_failure(struct cbor *in)
{
	struct work_failure failure = {.status = (int)cbor_uint_up_to(in, UINT8_MAX + 1) - 1};

	failure.is_rejected = cbor_bool(in);
	msec delay = (msec)cbor_uint_up_to(in, RETRY_DELAY_MAX + 1);

	failure.delay = delay > 0 ? delay - 1 : MSEC_NEVER;
	failure.error = cbor_bytes(in);
	if (failure.error.size > WORK_ERROR_MAX)
		cbor_fail(in);
	return failure;
}

void pqueue_retry_now(struct buffer *out, struct bytes keys)
{
	command_with_bytes(out, JOB_RETRY_NOW, keys);
}

void pqueue_end_leases(struct buffer *out, struct bytes keys)
{
	command_with_bytes(out, JOB_END_LEASES, keys);
}

void pqueue_claim_more(struct buffer *out, const struct pqueue_more *more)
{
	command_head(out, JOB_CLAIM_MORE, 5);
	cbor_put_bytes(out, more->key);
	cbor_put_id(out, &more->holder);
	cbor_put_bool(out, more->highest);
	cbor_put_uint(out, more->count);
	cbor_put_uint(out, more->span);
}

/* A job is four items of a sequence: its parts, and then the attempt and the token with 8 bytes each. */
void control_put_claimed(struct buffer *jobs, const struct parts *parts, uint64_t attempt, uint64_t token)
{
	uint8_t numbers[2 * sizeof(uint64_t)];

	bytes_put_be64(numbers, attempt);
	bytes_put_be64(numbers + sizeof attempt, token);
	for (unsigned part = 0; part < PARTS; part++)
		sequence_put(jobs, parts->part[part]);
	sequence_put(jobs, bytes_of(numbers, sizeof numbers));
}

bool pqueue_claimed_next(struct bytes *rest, struct pqueue_claimed *out)
{
	struct bytes numbers;

	for (unsigned part = 0; part < PARTS; part++)
		if (!sequence_next(rest, &out->part[part]))
			return false;
	if (!sequence_next(rest, &numbers) || numbers.size != 2 * sizeof(uint64_t))
		return false;
	out->attempt = bytes_get_be64(numbers.data);
	out->token = bytes_get_be64(numbers.data + sizeof(uint64_t));
	return true;
}

void pqueue_lease_put(struct buffer *leases, struct bytes key, const struct id *holder)
{
	sequence_put(leases, key);
	sequence_put(leases, bytes_of(holder->byte, ID_SIZE));
}

bool control_next_lease(struct bytes *rest, struct bytes *key, struct id *holder)
{
	struct bytes after = *rest, id;

	if (!sequence_next(&after, key) || !sequence_next(&after, &id) || id.size != ID_SIZE)
		return false;
	(void)bytes_move_to(&id, holder->byte);
	*rest = after;
	return true;
}

void pqueue_settle(struct buffer *out, enum pqueue_settlement settlement, struct bytes leases,
	const struct work_failure *failure)
{
	command_head(out, settlement > PQUEUE_RELEASES ? JOB_AMEND : JOB_SETTLE, 6);
	cbor_put_uint(out, settlement);
	cbor_put_bytes(out, leases);
	put_failure(out, failure, leases.size);
}

void pqueue_exchange(struct buffer *out, struct bytes leases, const struct lease_take *take, uint64_t count)
{
	command_head(out, JOB_EXCHANGE, 6);
	cbor_put_bytes(out, leases);
	cbor_put_uint(out, count);
	cbor_put_id(out, &take->holder);
	cbor_put_bool(out, take->highest);
	cbor_put_uint(out, take->tries_max);
	cbor_put_bytes(out, take->host);
}

bool pqueue_exchanged_next(struct bytes *rest, uint64_t *token, struct result *out)
{
	struct bytes claim;

	if (!sequence_next(rest, &claim))
		return false;
	*token = pqueue_take_token(&claim);
	return result_decode(claim, out) == OK;
}

void pqueue_pause(struct buffer *out)
{
	command_head(out, JOB_PAUSE, 0);
}

void pqueue_resume(struct buffer *out)
{
	command_head(out, JOB_RESUME, 0);
}

void pqueue_get_pause(struct buffer *out)
{
	command_head(out, PQUEUE_PAUSE, 0);
}

void pqueue_get_status(struct buffer *out, struct bytes key)
{
	command_with_bytes(out, PQUEUE_STATUS, key);
}

bool pqueue_status_read(const struct result *result, struct pqueue_status *out)
{
	uint64_t phase = result->count & ((1U << PHASE_BITS) - 1);

	if (phase >= PQUEUE_PHASES)
		return false;
	*out = (struct pqueue_status){(enum pqueue_phase)phase, (msec)(result->count >> PHASE_BITS)};
	return true;
}

void pqueue_list_errors(struct buffer *out, const struct bytes *after)
{
	command_head(out, PQUEUE_ERRORS, 1);
	command_optional(out, after != NULL, after != NULL ? *after : bytes_of(NULL, 0));
}

void pqueue_list_delayed(struct buffer *out, const struct bytes *after)
{
	command_head(out, PQUEUE_DELAYED, 1);
	command_optional(out, after != NULL, after != NULL ? *after : bytes_of(NULL, 0));
}

void pqueue_get_idle_reason(struct buffer *out)
{
	command_head(out, PQUEUE_IDLE, 0);
}

enum idle_reason pqueue_idle_reason_read(struct bytes answer)
{
	struct result result;

	if (result_decode(answer, &result) != OK || result.values != 1 || result.value[0].size != 1)
		return IDLE_UNKNOWN;
	return result.value[0].data[0] <= IDLE_ON_HOLD ? (enum idle_reason)result.value[0].data[0] : IDLE_UNKNOWN;
}

void pqueue_count(struct buffer *out, enum pqueue_selection selection)
{
	command_head(out, PQUEUE_COUNT, 1);
	cbor_put_uint(out, selection);
}

/* ---- the policy ---- */

struct retry_policy control_own_policy(const struct collection *self)
{
	const struct store_settings *own = self->group.own_settings;
	struct retry_policy policy = own ? store_settings_retry_policy(own) : (struct retry_policy){0};

	if (policy.attempts == retry_policy_of_queues.attempts)
		policy.attempts = 0;
	if (backoff_range_equal(policy.backoff, retry_policy_of_queues.backoff))
		policy.backoff = (struct backoff_range){0};
	return policy;
}

struct retry_policy control_policy(const struct collection *self, struct retry_policy fallback)
{
	return retry_policy_merge(self->policy, retry_policy_merge(fallback, retry_policy_of_queues));
}

struct retry_policy control_policy_of(const struct call *call)
{
	return call->policy != NULL ? *call->policy : control_policy(call->self, (struct retry_policy){0});
}

uint32_t control_limit(const struct retry_policy *policy, uint32_t requested)
{
	uint64_t limit = requested > 0 ? requested : policy->attempts;

	return limit < PQUEUE_UNLIMITED ? (uint32_t)limit : 0;
}

uint64_t control_terms(const struct retry_policy *policy, const struct lease *lease)
{
	const struct retry_policy endless = {RETRY_UNLIMITED, policy->backoff};
	msec backoff = retry_decide(&endless, lease->tries, &WORK_FAILURE(LEASE_NO_STATUS)).delay;

	return (uint64_t)lease->tries_max << BACKOFF_BITS | (uint64_t)backoff;
}

void control_begin(struct collection *self)
{
	if (self->mode == QUEUE_UNGOVERNED)
		self->mode = QUEUE_GOVERNED;
}

void control_governs(struct call *call)
{
	struct retry_policy policy = {.attempts = cbor_uint(&call->in)};
	struct call inner = {.self = call->self,
		.result = call->result,
		.changes = call->changes,
		.has_jitter = call->has_jitter,
		.policy = &policy};

	policy.backoff.first = (msec)cbor_uint_up_to(&call->in, RETRY_DELAY_MAX);
	policy.backoff.last = (msec)cbor_uint_up_to(&call->in, RETRY_DELAY_MAX);
	uint64_t op = command_open(&inner.in, cbor_bytes(&call->in));

	if ((op != JOB_STAMP && op != JOB_GATED) || (policy.backoff.first > 0 && !backoff_range_is_valid(policy.backoff)))
		cbor_fail(&call->in);
	if (cbor_end(&call->in) != OK)
		return;
	policy = control_policy(call->self, policy);
	command_of(call->self->kind, op)(&inner);
	if (cbor_end(&inner.in) == OK)
		control_begin(call->self);
	else
		cbor_fail(&call->in);
}

void control_jitters(struct call *call)
{
	call->has_jitter = true;
	control_governs(call);
}

/* ---- the pause ---- */

static bool set_mode(struct call *call, enum queue_mode mode)
{
	bool changes = (call->self->mode == QUEUE_ON_HOLD) != (mode == QUEUE_ON_HOLD);

	if (cbor_end(&call->in) != OK)
		return false;
	call->self->mode = mode;
	call_outcome(call, changes ? OUTCOME_DONE : OUTCOME_NOTHING, 0);
	return changes;
}

void control_pauses(struct call *call)
{
	(void)set_mode(call, QUEUE_ON_HOLD);
}

void control_resumes(struct call *call)
{
	if (!set_mode(call, QUEUE_GOVERNED) || tree_count(&call->self->order) == 0)
		return;
	struct parts next = pqueue_parts(pqueue_at(call->self, 0));

	call_changed(call, CHANGE_PUT, &next);
}

uint64_t control_available(const struct collection *self)
{
	return self->mode == QUEUE_ON_HOLD ? 0 : tree_count(&self->order);
}

void control_count_finished(struct collection *self)
{
	self->finished += self->mode != QUEUE_UNGOVERNED;
}

/* ---- errors ---- */

void control_set_error(struct collection *self, struct bytes key, struct bytes error)
{
	if (error.size > 0)
		tree_entry_drop(tree_put(&self->errors, key, error));
	else if (self->errors.root != NULL)
		tree_entry_drop(tree_remove(&self->errors, key));
}

struct bytes control_error(const struct collection *self, struct bytes key)
{
	const struct tree_entry *entry = tree_get(&self->errors, key);

	return entry != NULL ? tree_entry_value(entry) : bytes_of(NULL, 0);
}

bool control_may_have_error(const struct collection *self, struct bytes key)
{
	struct lease lease;

	return self->mode != QUEUE_UNGOVERNED && hold_find(self, key, &lease) &&
		(lease.state == LEASE_FAILED || (lease.state == LEASE_QUEUED && expiry_has(self, key)));
}

/* ---- queries ---- */

void control_query_pause(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	if (cbor_end(in) == OK)
		answer_outcome(answer, self->mode == QUEUE_ON_HOLD ? OUTCOME_DONE : OUTCOME_NOTHING, pqueue_running(self));
}

/* A revoked claim counts only if its key has a job that is not delayed. Those are rare, so they need no counter. */
static uint64_t count_running(const struct collection *self)
{
	struct tree_cursor cursor = tree_seek(&self->holds, 0);
	uint64_t count = pqueue_running(self);

	for (uint64_t revoked = self->held.of_tag[HOLD_TAG_REVOKED]; revoked > 0; revoked--) {
		struct bytes key = tree_entry_key(tree_next_marked(&cursor, TREE_MARK(HOLD_TAG_REVOKED)));

		count -= tree_get(&self->tree, key) == NULL || expiry_has(self, key);
	}
	return count;
}

uint64_t control_count(const struct collection *self, enum pqueue_selection selection)
{
	uint64_t failed = self->held.of_tag[LEASE_FAILED], taken = tree_count(&self->tree) - tree_count(&self->order) - failed;

	if (selection == PQUEUE_DONE_JOBS)
		return tree_count(&self->done.entries);
	if (selection == PQUEUE_FAILED_JOBS)
		return failed;
	if (selection == PQUEUE_RUNNING_JOBS)
		return count_running(self);
	return selection == PQUEUE_DELAYED_JOBS ? taken - count_running(self) : taken;
}

/* The count of the result stays 0, because any other would keep a snapshot open for a next page. */
void control_query_count(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	enum pqueue_selection selection = (enum pqueue_selection)cbor_uint_up_to(in, PQUEUE_DONE_JOBS);
	uint8_t count[TYPE_NUMBER_SIZE];

	if (cbor_end(in) != OK)
		return;
	type_put_u64(control_count(self, selection), count);
	answer_put(answer, &(struct result){.outcome = OUTCOME_DONE, .value = {bytes_of(count, sizeof count)}, .values = 1});
}

/* Without a ready job, each job that was attempted before, and has neither failed nor a worker, is in its backoff. */
static enum idle_reason reason_without_hold(const struct collection *self)
{
	if (tree_count(&self->order) > 0)
		return IDLE_WITHHELD;
	if (self->held.of_tag[LEASE_QUEUED] + self->held.of_tag[LEASE_BACKOFF] > 0)
		return IDLE_BACKOFF;
	if (count_running(self) > 0)
		return IDLE_RUNNING;
	if (tree_count(&self->tree) > self->held.of_tag[LEASE_FAILED])
		return IDLE_DELAYED;
	return tree_count(&self->tree) > 0 ? IDLE_FAILED : IDLE_EMPTY;
}

void control_query_idle(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	uint8_t reason = self->mode == QUEUE_ON_HOLD ? idle_reason_on_hold(reason_without_hold(self))
						     : reason_without_hold(self);

	if (cbor_end(in) == OK)
		answer_put(answer, &(struct result){.outcome = OUTCOME_DONE, .value = {bytes_of(&reason, 1)}, .values = 1});
}

static enum pqueue_phase phase_of(const struct collection *self, struct bytes key)
{
	struct lease lease = {.state = LEASE_QUEUED};

	(void)hold_find(self, key, &lease);
	if (lease.state == LEASE_FAILED)
		return PQUEUE_HAS_FAILED;
	if (lease.state == LEASE_BACKOFF || expiry_has(self, key))
		return PQUEUE_IS_DELAYED;
	return lease.state == LEASE_ACTIVE ? PQUEUE_IS_RUNNING : PQUEUE_IS_READY;
}

struct result control_status(const struct collection *self, struct bytes key)
{
	const struct tree_entry *entry = tree_get(&self->tree, key);
	struct parts done;

	if (entry != NULL)
		return pqueue_found(entry, expiry_wall(self, key) << PHASE_BITS | phase_of(self, key));
	if (!done_find(self, key, &done))
		return (struct result){.outcome = OUTCOME_NOTHING};
	return (struct result){.outcome = OUTCOME_DONE,
		.count = PQUEUE_IS_DONE,
		.value = {done.part[PART_PRIORITY], key, done.part[PART_VALUE]},
		.values = PARTS};
}

void control_query_status(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	const struct result result = control_status(self, cbor_bytes(in));

	if (cbor_end(in) == OK)
		answer_put(answer, &result);
}

/* ---- snapshots ---- */

uint64_t control_count_items(const struct collection *self)
{
	return self->mode == QUEUE_UNGOVERNED ? 0 : 1 + tree_count(&self->errors);
}

void control_put_item(const struct collection *self, uint64_t rank, struct buffer *item)
{
	if (rank == 0) {
		cbor_put_bool(item, self->mode == QUEUE_ON_HOLD);
		cbor_put_null(item);
		cbor_put_uint(item, self->finished);
		return;
	}
	const struct tree_entry *error = tree_at(&self->errors, rank - 1);

	cbor_put_bytes(item, tree_entry_value(error));
	cbor_put_bytes(item, tree_entry_key(error));
	cbor_put_uint(item, 0);
}

static enum error add_error(struct collection *self, struct cbor *in)
{
	struct bytes error = cbor_bytes(in);
	struct bytes key = cbor_bytes(in);

	(void)cbor_uint_up_to(in, 0);
	if (cbor_end(in) != OK || error.size == 0 || error.size > WORK_ERROR_MAX || !control_may_have_error(self, key) ||
		tree_rank(&self->errors, key) < tree_count(&self->errors))
		return ERROR_MALFORMED;
	control_set_error(self, key, error);
	return OK;
}

enum error control_add_item(struct collection *self, struct cbor *in)
{
	if (self->mode != QUEUE_UNGOVERNED)
		return add_error(self, in);
	bool is_on_hold = cbor_bool(in);

	cbor_null(in);
	uint64_t finished = cbor_uint_up_to(in, INT64_MAX);

	if (cbor_end(in) != OK)
		return ERROR_MALFORMED;
	self->mode = is_on_hold ? QUEUE_ON_HOLD : QUEUE_GOVERNED;
	self->finished = finished;
	return OK;
}

struct id control_hash(const struct collection *self, struct id digest)
{
	if (self->mode == QUEUE_UNGOVERNED)
		return digest;
	const struct id errors = tree_digest(&self->errors);
	uint8_t rest[1 + sizeof(uint64_t)] = {self->mode == QUEUE_ON_HOLD};

	bytes_put_be64(rest + 1, self->finished);
	digest = id_derive(&digest, bytes_of(errors.byte, ID_SIZE));
	return id_derive(&digest, bytes_of(rest, sizeof rest));
}
