/*
 * pqueue_outcome.c - the done jobs of a pqueue, and the commands and queries of outcomes/outcome_wire.h.
 *
 * A key is either in `tree` or in `done`, so done jobs affect no claim, count or capacity. In snapshots and backups, the
 * records follow the entries as items [null, key, value of job_table.h]: first the plans, and then the done jobs.
 */
#include "stores/collections/pqueue_internal.h"

#include "consensus/state/store_settings.h"
#include "core/base/minmax.h"
#include "stores/collections/lease.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_stamp.h"
#include "stores/collections/sequence.h"

#define SWEEP_TIMEOUT 5000 /* msec until the leader repeats a sweep that was not applied */
#define SWEEP_GAP 200 /* msec between two sweeps for done jobs, unless the first has left some */
#define SWEEP_JOB_BYTES 1024 /* a record counts as one more job for each such amount */

static_assert(JOB_TIME_MAX == PQUEUE_WALL_MAX && JOB_NO_STATUS == LEASE_NO_STATUS, "records hold these values unchanged");

/* ---- done jobs ---- */

static struct parts parts_of_done(struct bytes key, const struct stored_job *job)
{
	return (struct parts){.mask = pqueue_kind.mask,
		.part = {[PART_PRIORITY] = job->priority, [PART_KEY] = key, [PART_VALUE] = job->value}};
}

static void put_done(struct collection *self, const struct parts *parts, const struct job_record *record)
{
	job_table_put(&self->done, parts->part[PART_KEY],
		&(struct stored_job){*record, parts->part[PART_PRIORITY], parts->part[PART_VALUE]});
}

void done_keep(struct call *call, const struct tree_entry *entry, uint32_t attempts)
{
	if (call->self->keep_done == 0)
		return;
	const struct parts parts = pqueue_parts(entry);

	put_done(call->self, &parts,
		&(struct job_record){.ending = JOB_ENDED_DONE, .attempts = attempts, .text = call->job_result});
}

void done_load(struct call *call, const struct parts *parts, const struct job_record *record)
{
	const struct parts key = parts_of_key(parts->part[PART_KEY]);

	tree_entry_drop(pqueue_take(call, parts->part[PART_KEY]));
	put_done(call->self, parts, record);
	call_changed(call, CHANGE_DONE, &key);
}

bool done_find(const struct collection *self, struct bytes key, struct parts *out)
{
	struct stored_job job;

	if (!job_table_get(&self->done, key, &job))
		return false;
	*out = parts_of_done(key, &job);
	return true;
}

/* ---- commands ---- */

/* Returns OUTCOME_DONE if the queue accepts all records. */
static enum outcome judge_records(const struct collection *self, struct bytes records)
{
	enum outcome outcome = OUTCOME_DONE;
	struct job_record record;
	struct bytes encoded;

	do {
		if (!sequence_next(&records, &encoded) || !job_record_read(encoded, &record) ||
			(job_record_is_set(&record) && !job_record_is_valid(&record)))
			return OUTCOME_MALFORMED;
		if (job_record_is_set(&record) && !job_record_is_plan(&record) && self->keep_done == 0)
			outcome = OUTCOME_RANGE;
	} while (records.size > 0);
	return outcome;
}

struct job_record outcome_next_record(struct call *call)
{
	struct bytes rest = call->records, encoded;
	struct job_record record = {0};

	if (sequence_next(&rest, &encoded) && job_record_read(encoded, &record) && rest.size > 0)
		call->records = rest;
	return record;
}

static void push(struct call *call)
{
	struct call inner = {.self = call->self, .result = call->result, .changes = call->changes, .is_gated = true};
	struct bytes stored = cbor_bytes(&call->in);
	uint64_t now = stored.size == sizeof now ? bytes_get_be64(stored.data) : 0;

	inner.records = cbor_bytes(&call->in);
	uint64_t op = command_open(&inner.in, cbor_bytes(&call->in));
	enum outcome outcome = judge_records(call->self, inner.records);

	if (now < PQUEUE_WALL_MIN || now > PQUEUE_WALL_MAX || outcome == OUTCOME_MALFORMED ||
		(op != JOB_PUSH_WITH && op != JOB_ADD))
		cbor_fail(&call->in);
	if (cbor_end(&call->in) != OK)
		return;
	if (outcome != OUTCOME_DONE) {
		call_outcome(call, outcome, 0);
		return;
	}
	uint64_t serial = call->self->serial;

	inner.wall = (msec)now;
	if (op == JOB_ADD) /* as a stamp does */
		call->self->serial = u64_max(serial, now * PQUEUE_SERIALS_PER_MSEC);
	command_of(call->self->kind, op)(&inner);
	if (cbor_end(&inner.in) == OK)
		return;
	call->self->serial = serial;
	cbor_fail(&call->in);
}

/* Its last arguments are those of HOLD_END. */
static void finish(struct call *call)
{
	bool must_keep = cbor_bool(&call->in);

	call->job_result = cbor_bytes(&call->in);
	struct cbor rest = call->in;
	struct bytes key = cbor_bytes(&rest);
	const struct id holder = cbor_id(&rest);
	const struct tree_entry *entry = tree_get(&call->self->tree, key);
	struct lease lease;
	bool holds = entry != NULL && hold_is_of(call->self, key, &holder, &lease) && lease.form != LEASE_REVOKED;
	bool is_large = holds &&
		call->job_result.size > outcome_result_max(key.size + pqueue_parts(entry).part[PART_PRIORITY].size +
						pqueue_parts(entry).part[PART_VALUE].size);

	if (cbor_end(&rest) == OK && holds && (is_large || (must_keep && call->self->keep_done == 0))) {
		call->in = rest;
		call_outcome(call, is_large ? OUTCOME_LARGE : OUTCOME_RANGE, 0);
	} else {
		command_of(call->self->kind, HOLD_END)(call);
	}
}

/* Returns when the first done job needs a sweep, in msec since 1970. */
static msec done_due_at(const struct collection *self)
{
	msec first = job_table_first_time(&self->done);

	return first == 0 || first == MSEC_NEVER ? first : first + self->keep_done;
}

/* Handles the first record of a table. Returns its cost in jobs. */
static uint64_t sweep_first(struct call *call, struct job_table *table, msec earliest, msec latest, struct buffer *key)
{
	struct stored_job job = {0};

	job_table_first_key(table, key);
	(void)job_table_get(table, buffer_bytes(key), &job);
	uint64_t cost = 1 + (key->size + job.priority.size + job.value.size + job.record.text.size) / SWEEP_JOB_BYTES;

	if (job_table_first_time(table) == 0) {
		job.record.ended_at = latest;
		job_table_put(table, buffer_bytes(key), &job);
	} else if (table == &call->self->plans) {
		schedule_begin_period(call, buffer_bytes(key), earliest);
	} else {
		tree_entry_drop(job_table_remove(table, buffer_bytes(key)));
	}
	return cost;
}

static void sweep(struct call *call)
{
	struct collection *self = call->self;
	msec earliest = (msec)cbor_uint_up_to(&call->in, PQUEUE_WALL_MAX);
	msec latest = (msec)cbor_uint_up_to(&call->in, PQUEUE_WALL_MAX);
	uint64_t count = 0, cost = 0;
	struct buffer key = {0};

	if (earliest < PQUEUE_WALL_MIN || earliest > latest)
		cbor_fail(&call->in);
	if (cbor_end(&call->in) != OK)
		return;
	for (; cost < OUTCOME_SWEEP_JOBS && job_table_first_time(&self->plans) <= earliest; count++)
		cost += sweep_first(call, &self->plans, earliest, latest, &key);
	for (; cost < OUTCOME_SWEEP_JOBS && done_due_at(self) <= earliest; count++)
		cost += sweep_first(call, &self->done, earliest, latest, &key);
	buffer_fini(&key);
	self->clock.sweep_sent_at = 0;
	self->clock.sweeps_done_from = cost < OUTCOME_SWEEP_JOBS ? self->now + SWEEP_GAP : 0;
	call_outcome(call, count > 0 ? OUTCOME_DONE : OUTCOME_NOTHING, count);
}

command_function *outcome_command(uint64_t op)
{
	static command_function *const commands[] = {push, finish, sweep};

	if (op == OUTCOME_OP_BEGIN_RESTORE)
		return staging_command(STAGING_BEGIN);
	return op >= OUTCOME_OP_PUSH && op <= OUTCOME_OP_SWEEP ? commands[op - OUTCOME_OP_PUSH] : NULL;
}

/* ---- the member's part ---- */

/* The founders of a placed queue know `keep-done` a moment before its log does. A job that ended then would be forgotten. */
static bool awaits_setting(const struct collection *self)
{
	return !self->is_keep_done_logged && self->group.own_settings != NULL && self->group.own_settings->keep_done > 0;
}

enum error outcome_prepare(const struct collection *self, msec now, struct bytes command, struct buffer *out)
{
	struct cbor in;
	uint64_t op = command_open(&in, command);

	if (op == HOLD_CLAIM || op == PQUEUE_TAKE_MIN || op == PQUEUE_TAKE_MAX || op == OUTCOME_OP_BEGIN_RESTORE)
		return awaits_setting(self) ? ERROR_BUSY : OK;
	if (op != OUTCOME_OP_PUSH)
		return OK;
	(void)cbor_bytes(&in);
	struct bytes records = cbor_bytes(&in), inner = cbor_bytes(&in);

	if (!expiry_has_wall(self) || awaits_setting(self))
		return ERROR_BUSY;
	outcome_push(out, now + self->group.earliest_ahead, records, inner);
	return OK;
}

static msec on_own_clock(const struct collection *self, msec wall)
{
	return wall == MSEC_NEVER ? wall : msec_max(wall - self->group.earliest_ahead, 0);
}

msec outcome_due_at(const struct collection *self)
{
	if ((self->plans.entries.root == NULL && self->done.entries.root == NULL) || !expiry_has_wall(self))
		return MSEC_NEVER;
	if (self->clock.sweep_sent_at != 0)
		return self->clock.sweep_sent_at + SWEEP_TIMEOUT;
	return msec_min(on_own_clock(self, job_table_first_time(&self->plans)),
		msec_max(on_own_clock(self, done_due_at(self)), self->clock.sweeps_done_from));
}

bool outcome_due(struct collection *self, msec now, struct buffer *command)
{
	if (now < outcome_due_at(self))
		return false;
	outcome_sweep(command, now + self->group.earliest_ahead, now + self->group.latest_ahead);
	self->clock.sweep_sent_at = msec_max(now, 1);
	return true;
}

/* ---- queries ---- */

struct job_record outcome_stored_record(const struct collection *self, struct bytes key)
{
	struct stored_job job = {0};

	(void)(job_table_get(&self->plans, key, &job) || job_table_get(&self->done, key, &job));
	return job.record;
}

void outcome_describe_failure(const struct collection *self, struct bytes key, struct job_record *out)
{
	struct lease lease;

	if (!hold_find(self, key, &lease) || lease.state == LEASE_ACTIVE || lease.tries == 0)
		return;
	const struct lease_failure failure = lease_failure_unpack(lease.renewals);

	out->ending = JOB_ENDED_FAILED;
	out->ended_at = msec_min(failure.wall, JOB_TIME_MAX);
	out->status = failure.status <= UINT8_MAX ? failure.status : JOB_NO_STATUS;
	out->attempts = lease.tries;
	out->text = control_error(self, key);
}

static void query_job(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	struct bytes key = cbor_bytes(in);
	struct buffer parts = {0}, encoded = {0};

	if (cbor_end(in) != OK)
		return;
	struct result result = control_status(self, key);
	struct job_record record = outcome_stored_record(self, key);

	if (!job_record_is_set(&record))
		outcome_describe_failure(self, key, &record);
	job_record_put(&encoded, &record);
	for (size_t i = 0; i < result.values; i++)
		sequence_put(&parts, result.value[i]);
	result.value[0] = buffer_bytes(&parts);
	result.value[1] = buffer_bytes(&encoded);
	result.values = result.outcome == OUTCOME_DONE ? 2 : 0;
	result.revision = (uint64_t)self->keep_done;
	result_put(answer, &result, SIZE_MAX); /* the largest job leaves no room for its record in COLLECTION_ANSWER_MAX */
	buffer_fini(&parts);
	buffer_fini(&encoded);
}

static void list_job(const struct tree_entry *entry, struct buffer *found)
{
	uint8_t attempts[TYPE_NUMBER_SIZE];
	struct stored_job job = {0};

	(void)job_table_decode(tree_entry_value(entry), &job);
	type_put_u64(job.record.attempts, attempts);
	sequence_put(found, job.priority);
	sequence_put(found, tree_entry_key(entry));
	sequence_put(found, job.value);
	sequence_put(found, bytes_of(NULL, 0));
	sequence_put(found, bytes_of(attempts, sizeof attempts));
}

static void query_done(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	const struct tree *done = &self->done.entries;
	struct page page = page_new(self, 0);
	bool has_after;
	struct bytes after = call_optional(in, &has_after);

	if (cbor_end(in) != OK)
		return;
	struct tree_cursor cursor = tree_seek(done, has_after ? tree_rank(done, after) + (tree_get(done, after) != NULL) : 0);
	const struct tree_entry *entry;

	for (size_t size = 0; (entry = tree_next(&cursor)) != NULL; list_job(entry, &page.entries)) {
		size += tree_entry_size(entry) + JOB_RECORD_OVERHEAD;
		if (page.entries.size > 0 && size > page.size_max)
			break;
	}
	page_answer(&page, entry != NULL, answer);
}

query_function *outcome_query(uint64_t op)
{
	return op == OUTCOME_QUERY_JOB ? query_job : op == OUTCOME_QUERY_DONE ? query_done : NULL;
}

/* ---- content ---- */

static bool may_hold(const struct collection *self, struct bytes key, const struct stored_job *job)
{
	bool is_plan = job_record_is_plan(&job->record);

	if (is_plan != (tree_get(&self->tree, key) != NULL))
		return false;
	return is_plan ||
		(type_holds(self->shape.type[PART_PRIORITY], job->priority) && type_holds(self->shape.type[PART_KEY], key) &&
			type_holds(self->shape.type[PART_VALUE], job->value) &&
			job->priority.size + key.size + job->value.size <= COLLECTION_ENTRY_MAX);
}

enum error outcome_restore(struct collection *self, struct bytes key, struct bytes stored)
{
	struct stored_job job;

	if (self->kind != &pqueue_kind || self->holds.root != NULL || self->due.root != NULL ||
		!job_table_decode(stored, &job) || !may_hold(self, key, &job))
		return ERROR_MALFORMED;
	struct job_table *table = job_record_is_plan(&job.record) ? &self->plans : &self->done;

	if (tree_rank(&table->entries, key) < tree_count(&table->entries) ||
		(table == &self->plans && self->done.entries.root != NULL))
		return ERROR_MALFORMED;
	job_table_put(table, key, &job);
	return OK;
}

struct id outcome_hash(const struct collection *self, struct id digest)
{
	if (self->plans.entries.root == NULL && self->done.entries.root == NULL)
		return digest;
	const struct id plans = tree_digest(&self->plans.entries), done = tree_digest(&self->done.entries);

	digest = id_derive(&digest, bytes_of(plans.byte, ID_SIZE));
	return id_derive(&digest, bytes_of(done.byte, ID_SIZE));
}

static void check_table(const struct collection *self, const struct job_table *table)
{
	struct tree_cursor cursor = tree_seek(&table->entries, 0);
	struct stored_job job;

	job_table_check(table);
	for (const struct tree_entry *entry; (entry = tree_next(&cursor)) != NULL;) {
		ASSERT(job_table_decode(tree_entry_value(entry), &job) && may_hold(self, tree_entry_key(entry), &job));
		ASSERT(job_record_is_plan(&job.record) == (table == &self->plans));
	}
}

void outcome_check(const struct collection *self)
{
	check_table(self, &self->plans);
	check_table(self, &self->done);
}
