/*
 * pqueue_intake.c - see pqueue_intake.h.
 */
#include "stores/collections/pqueue_intake.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/wire/skill.h"
#include "stores/collections/lease.h"
#include "stores/collections/pqueue_internal.h"
#include "stores/collections/pqueue_stamp.h"
#include "stores/collections/sequence.h"

#define ADD_CONDITIONS (PQUEUE_IF_ABSENT | PQUEUE_NO_EVICT)
#define PUSH_CONDITIONS (ADD_CONDITIONS | PQUEUE_ABSENT_OR_EQUAL)

struct pqueue_intake {
	uint64_t conditions;
	struct pqueue_report report;
	struct buffer names;
};

/* ---- on the wire ---- */

void pqueue_push_with(struct buffer *out, unsigned conditions, struct bytes push)
{
	command_head(out, JOB_PUSH_WITH, 2);
	cbor_put_uint(out, conditions);
	cbor_put_bytes(out, push);
}

void pqueue_add(struct buffer *out, const struct pqueue_addition *addition)
{
	command_head(out, JOB_ADD, 4);
	cbor_put_uint(out, addition->conditions);
	cbor_put_bytes(out, addition->priority);
	cbor_put_uint(out, addition->delay);
	cbor_put_bytes(out, addition->values);
}

/* The log has a push either as its client sent it, or inside pqueue_gated. */
uint64_t pqueue_conditions_need(struct bytes command)
{
	struct cbor in;
	uint64_t op = command_open(&in, command);

	if (op == JOB_GATED) {
		(void)cbor_uint(&in);
		op = command_open(&in, cbor_bytes(&in));
	}
	return op == JOB_PUSH_WITH && (cbor_uint(&in) & PQUEUE_ABSENT_OR_EQUAL) ? SKILL_V0_8 : 0;
}

bool pqueue_report_read(const struct result *result, struct pqueue_report *out)
{
	struct pqueue_report report = {.stored = result->count, .names = result->value[0]};
	struct cbor in;
	size_t numbers;

	if (result->values != 2)
		return false;
	numbers = cbor_init_list(&in, result->value[1], 4);
	report.skipped = cbor_uint(&in);
	report.evicted = cbor_uint(&in);
	report.first_serial = cbor_uint(&in);
	report.differing = numbers == 4 ? cbor_uint(&in) : 0;
	if (cbor_end(&in) != OK)
		return false;
	*out = report;
	return true;
}

/* Also frees the intake. */
static void answer_report(struct call *call, struct pqueue_intake *intake, uint64_t offered)
{
	const struct pqueue_report *report = &intake->report;
	struct result result = {.outcome = OUTCOME_DONE, .count = report->stored, .values = 2};
	struct buffer numbers = {0};

	if (report->stored == 0 && report->differing > 0)
		result.outcome = OUTCOME_MISMATCH;
	else if (report->stored == 0)
		result.outcome = offered > report->skipped ? OUTCOME_FULL : OUTCOME_NOTHING;
	cbor_put_array(&numbers, report->differing > 0 ? 4 : 3);
	cbor_put_uint(&numbers, report->skipped);
	cbor_put_uint(&numbers, report->evicted);
	cbor_put_uint(&numbers, report->first_serial);
	if (report->differing > 0)
		cbor_put_uint(&numbers, report->differing);
	result.value[0] = buffer_bytes(&intake->names);
	result.value[1] = buffer_bytes(&numbers);
	ASSERT(result_fits(&result, STATE_RESULT_MAX));
	call_answer(call, &result);
	buffer_fini(&numbers);
	buffer_fini(&intake->names);
}

/* ---- one job ---- */

static void put_name(struct buffer *names, struct bytes key)
{
	sequence_put(names, bytes_of(key.data, u64_min(key.size, PQUEUE_NAME_SIZE_MAX)));
}

/* Returns whether the job was stored. */
static bool offer(struct call *call, struct pqueue_intake *intake, const struct parts *parts,
	const struct pqueue_job_state *state)
{
	const struct collection *self = call->self;
	bool is_full = pqueue_room(call) != QUEUE_HAS_ROOM;
	const struct tree_entry *present = intake->conditions != 0 ? tree_get(&self->tree, parts->part[PART_KEY]) : NULL;
	struct tree_entry *old;
	enum pushed pushed;
	const struct job_record record = outcome_next_record(call);
	struct parts done;

	if (((intake->conditions & PQUEUE_IF_ABSENT) && (present || done_find(self, parts->part[PART_KEY], &done))) ||
		schedule_is_same(self, parts, &record)) {
		intake->report.skipped++;
		return false;
	}
	if (present && (intake->conditions & PQUEUE_ABSENT_OR_EQUAL) &&
		!collection_same_value(self, pqueue_parts(present).part[PART_VALUE], parts->part[PART_VALUE])) {
		intake->report.differing++;
		return false;
	}
	if (schedule_forbids(call, parts->part[PART_KEY], state->delay, &record)) {
		intake->report.differing++;
		return false;
	}
	if (job_record_is_set(&record) && !job_record_is_plan(&record)) {
		done_load(call, parts, &record);
		intake->report.stored++;
		return true;
	}
	if (is_full && !present && (intake->conditions & PQUEUE_NO_EVICT))
		return false;
	pushed = job_record_is_plan(&record) ? schedule_push(call, parts, *state, record, &old)
					     : pqueue_push_one(call, parts, state, &old);
	if (pushed == PUSHED_NEW && old != NULL && intake->report.evicted++ < PQUEUE_NAMED_MAX)
		put_name(&intake->names, tree_entry_key(old));
	tree_entry_drop(old);
	intake->report.stored += pushed != PUSHED_NOT;
	return pushed != PUSHED_NOT;
}

/* ---- pushes ---- */

bool pqueue_is_push(uint64_t op)
{
	return op == PQUEUE_PUSH || op == PQUEUE_PUSH_MANY || op == HOLD_PUSH_JOBS;
}

/* Returns the jobs of a push. The arguments of PQUEUE_PUSH are encoded like a sequence with one job. */
static struct walk open_push(struct bytes push, uint64_t *op)
{
	struct walk jobs = {.mask = pqueue_kind.mask};
	struct cbor in;

	*op = command_open(&in, push);
	if (*op == PQUEUE_PUSH) {
		jobs.rest = bytes_of(push.data + in.at, push.size - in.at);
		for (unsigned part = 0; part < PARTS; part++)
			(void)cbor_bytes(&in);
	} else {
		jobs.rest = cbor_bytes(&in);
	}
	jobs.broken = !pqueue_is_push(*op) || cbor_end(&in) != OK;
	return jobs;
}

static bool next_job(struct walk *jobs, uint64_t op, struct parts *parts, struct pqueue_job_state *state)
{
	return op == HOLD_PUSH_JOBS ? pqueue_walk_job(jobs, parts, state) : walk_next(jobs, parts);
}

bool pqueue_may_delay_or_evict(const struct collection *self, struct bytes command)
{
	struct pqueue_job_state state = {0};
	struct parts parts;
	struct cbor in;
	uint64_t op = command_open(&in, command);

	if (op != JOB_ADD && op != JOB_PUSH_WITH && !pqueue_is_push(op))
		return false;
	if (self->capacity > 0)
		return true;
	if (!pqueue_is_push(op)) {
		(void)cbor_uint(&in);
		command = cbor_bytes(&in);   /* the wrapped push, or the priority that precedes a delay */
	}
	if (op == JOB_ADD)
		return cbor_uint(&in) > 0;
	for (struct walk jobs = open_push(command, &op); op == HOLD_PUSH_JOBS && pqueue_walk_job(&jobs, &parts, &state);)
		if (state.delay > 0)
			return true;
	return false;
}

void pqueue_pushes_with(struct call *call)
{
	struct pqueue_intake intake = {.conditions = cbor_uint_up_to(&call->in, PUSH_CONDITIONS)};
	struct pqueue_job_state state = {0};
	uint64_t count = 0, op;
	struct walk jobs = open_push(cbor_bytes(&call->in), &op), check = jobs;
	struct buffer refused = {0};
	struct parts parts;

	if (cbor_end(&call->in) != OK)
		return;
	for (; next_job(&check, op, &parts, &state); count++)
		if (!call_accepts(call, &parts))
			return;
	if (check.broken) {
		cbor_fail(&call->in);
		return;
	}
	while (next_job(&jobs, op, &parts, &state)) {
		uint64_t skipped = intake.report.skipped;

		if (!offer(call, &intake, &parts, &state) && intake.report.skipped == skipped && op != PQUEUE_PUSH &&
			count <= PQUEUE_NAMED_MAX)
			put_name(&refused, parts.part[PART_KEY]);
	}
	if (refused.size > 0)
		buffer_append(&intake.names, buffer_bytes(&refused));
	buffer_fini(&refused);
	answer_report(call, &intake, count);
}

/* ---- generated keys ---- */

static struct bytes key_of(const struct collection *self, uint64_t serial, struct buffer *room)
{
	buffer_clear(room);
	pqueue_serial_key(self->shape.type[PART_KEY], serial, room);
	return buffer_bytes(room);
}

/* Returns the first of `count` consecutive serial numbers. A pushed or loaded job may have the key of a future one. */
static uint64_t reserve_keys(struct collection *self, uint64_t count, struct buffer *room)
{
	for (uint64_t unused = 0; unused < count;)
		unused = tree_get(&self->tree, key_of(self, pqueue_next_serial(self), room)) == NULL ? unused + 1 : 0;
	return self->serial + 1 - count;
}

static void add_values(struct call *call, const struct pqueue_addition *addition, struct buffer *key)
{
	struct pqueue_intake intake = {.conditions = addition->conditions};
	struct parts job = {.mask = pqueue_kind.mask, .part = {[PART_PRIORITY] = addition->priority}};
	struct bytes rest = addition->values;
	uint64_t count = 0;

	job.part[PART_KEY] = key_of(call->self, u64_max(call->self->serial, PQUEUE_WALL_MAX * PQUEUE_SERIALS_PER_MSEC), key);
	for (; sequence_next(&rest, &job.part[PART_VALUE]); count++)
		if (!call_accepts(call, &job))
			return;
	intake.report.first_serial = reserve_keys(call->self, count, key);
	for (rest = addition->values; sequence_next(&rest, &job.part[PART_VALUE]);) {
		job.part[PART_KEY] = key_of(call->self, intake.report.first_serial + intake.report.stored, key);
		if (!offer(call, &intake, &job, &(struct pqueue_job_state){.delay = addition->delay}))
			break;
	}
	answer_report(call, &intake, count);
}

void pqueue_adds(struct call *call)
{
	struct pqueue_addition addition = {.conditions = (unsigned)cbor_uint_up_to(&call->in, ADD_CONDITIONS)};
	struct buffer key = {0};
	struct walk values;

	addition.priority = cbor_bytes(&call->in);
	addition.delay = cbor_uint_up_to(&call->in, LEASE_TTL_MAX);
	if (!call_reads_many(call, WITH_VALUE, &values))
		return;
	addition.values = values.rest;
	if (call->self->shape.type[PART_KEY] == TYPE_BOOL)
		call_outcome(call, OUTCOME_TYPE, 0);
	else
		add_values(call, &addition, &key);
	buffer_fini(&key);
}
