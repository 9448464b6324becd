/*
 * handler_append.c - commits one batch to a replicated stream. The stream drops duplicates, so a failover resends it.
 *
 * A request that names no publisher borrows an idle one. A new one for each request would soon evict all others from the
 * stream's table.
 *
 * A request with `as` first reads that publisher's mark, and sends the records above it. A mismatch repeats both steps.
 *
 * Lines that exceed one batch are committed in parts, each after the result of the one before.
 *
 * If the stream knows some ids of a batch, it names them, and the next try omits their records.
 */
#include "program/formats/json_put.h"
#include "program/api/api_lines.h"
#include "program/api/api_operands.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "core/base/minmax.h"
#include "core/wire/skill.h"
#include "io/keys/key.h"
#include "streams/replica/stream_command.h"

#define RETRY_DELAY 100 /* msec */
#define NO_OFFSET UINT64_MAX

struct spare_publisher {
	struct id id; /* zero: none is borrowed */
	uint64_t next; /* above all numbers that it has used, in any stream */
};

struct append_task {
	struct spare_publisher spare;
	uint64_t after; /* for the spare: an offset from before any try that may have been applied */
	msec retry_at; /* 0: the channel has not failed */
	struct buffer records; /* of the present part */
	uint64_t count; /* of those records */
	struct {
		uint64_t index; /* of the present one */
		struct bytes rest; /* the lines after it */
		uint64_t stored; /* records of the earlier ones */
		uint64_t offset; /* of the first record; NO_OFFSET: a failover has hidden it */
	} parts;
	enum { RECORDS_ARE_UNSENT, RECORDS_ARE_COMPRESSED, RECORDS_ARE_PLAIN } form; /* of the last try */

	/* Only with ids: */
	struct buffer ids, known; /* the list and the mask of the present part */
	uint64_t duplicates; /* skipped records of the finished parts */

	/* Only with `as`: */
	struct buffer name, field;
	enum { MARK_IS_DUE, MARK_IS_READ } phase;
	uint64_t mark;
	struct numbered_part skipped, all;
};

static void choose_publisher(struct task *task, struct stream_command *append)
{
	const struct api_value *member = task->request.member;
	struct append_task *state = task->state;
	struct spare_publisher *spare = &state->spare;

	if (member[API_PUBLISHER].name) {
		/* `confirmed` stays 0, so that a request which overtakes an earlier one is refused. */
		append->id = id_hash(member[API_PUBLISHER].json);
		append->batch.first = member[API_NUMBER].number;
		append->offset = member[API_AFTER].number;
		return;
	}
	if (id_is_zero(&spare->id) && !queue_take(&task->runner->publishers, spare, sizeof *spare))
		key_entropy(&spare->id, sizeof spare->id);
	append->id = spare->id;
	append->confirmed = append->batch.first = spare->next;
	append->offset = state->after;
}

static bool is_named(const struct task *task)
{
	return task->request.member[API_AS].name != NULL;
}

static bool has_id_member(const struct task *task)
{
	return task->request.member[API_ID].name || task->request.member[API_ID_BY].name;
}

/* A retry has the same parts, so each gets an id of its own. */
static void identify_part(const struct task *task, struct append_task *state)
{
	uint8_t index[sizeof state->parts.index];

	bytes_put_be64(index, state->parts.index);
	buffer_clear(&state->ids);
	record_id_append(&state->ids, record_id_derive(task->request.id, bytes_of(index, sizeof index)));
}

/* Until the end of an upgrade, a key is ignored, and a member with an id is refused. */
static void on_old_stream(struct task *task, struct append_task *state)
{
	buffer_clear(&state->ids);
	buffer_clear(&task->request.key);
	if (has_id_member(task))
		task_fail(task, ERROR_OLDER_MEMBER);
}

static bool read_operands(struct task *task, struct append_task *state)
{
	const struct api_value *member = task->request.member;

	if (api_route_media(task->request.route) == API_TAKES_LINES) {
		state->parts.rest = member[API_RECORDS].json;
		state->count = api_lines_take_part(&state->parts.rest, &state->records);
		return true;
	}
	state->count = member[API_DATA].name ? 1 : member[API_RECORDS].number;
	if (!api_operands_records(&task->request, &state->records, &task->error))
		return false;
	if (has_id_member(task))
		return api_operands_ids(&task->request, buffer_bytes(&state->records), &state->ids, &task->error);
	if (!is_named(task))
		return true;
	if (!api_operands_publisher(&task->request, &state->name, &task->error) ||
		!api_operands_number_field(&task->request, buffer_bytes(&state->records), &state->field, &task->error))
		return false;
	state->all = numbering_up_to(buffer_bytes(&state->field), buffer_bytes(&state->records), NUMBERING_MAX);
	state->mark = member[API_AFTER_MARK].number;
	return true;
}

static void start(struct task *task)
{
	struct append_task *state = task->state;

	state->phase = MARK_IS_DUE;
	if (state->records.size == 0 && !read_operands(task, state))
		task_finish(task);
	else if ((has_id_member(task) || task->request.key.size > 0) &&
		!channel_has_capabilities(task->user.channel, SKILL_V0_9))
		on_old_stream(task, state);
}

static bool may_compress(const struct task *task, const struct append_task *state)
{
	return state->form != RECORDS_ARE_PLAIN && !task->request.member[API_NO_COMPRESS].name;
}

static void send_batch(struct task *task, struct append_task *state)
{
	struct catalog_client *catalog = task->runner->channels.catalog;
	char host[ENTRY_HOST_MAX + 1];
	struct blob *origin = stamp_origin_new(&catalog->session.identity.public_key,
		session_host_name(&catalog->common, host));
	struct stream_command append = {.kind = is_named(task) ? STREAM_APPEND_NUMBERED : STREAM_APPEND,
		.expected = state->mark,
		.mark = {buffer_bytes(&state->name), state->all.last}};
	struct buffer compressed = {}, reduced = {};

	append.batch = (struct stream_batch){.count = state->count - state->skipped.count,
		.produced = runtime_wall(catalog->runtime),
		.origin = blob_bytes(origin),
		.records = bytes_of(state->records.data + state->skipped.size, state->records.size - state->skipped.size)};
	if (!is_named(task))
		choose_publisher(task, &append);
	if (task->request.key.size > 0)
		identify_part(task, state);
	if (state->ids.size > 0)
		stream_command_add_ids(&append, buffer_bytes(&state->ids), buffer_bytes(&state->known), &reduced);
	state->form = may_compress(task, state) && stream_batch_compress(&append.batch, &compressed) ? RECORDS_ARE_COMPRESSED
												     : RECORDS_ARE_PLAIN;
	stream_command_encode(&append, &task->command);
	buffer_fini(&compressed);
	buffer_fini(&reduced);
	blob_drop(origin);
	task_call(task, (struct client_request){.kind = REQUEST_PROPOSE, .is_idempotent = true});
}

static void step(struct task *task)
{
	struct append_task *state = task->state;
	msec deadline = task->deadline;

	if (state->retry_at == 0 && is_named(task) && state->phase == MARK_IS_DUE) {
		handler_mark_query(task);
	} else if (state->retry_at == 0) {
		send_batch(task, state);
	} else if (task_now(task) < state->retry_at) {
		task_wake_at(task, state->retry_at);
	} else {
		state->retry_at = 0;
		task_reconnect(task);
		task->deadline = deadline;
	}
}

/* A late retry could outlast the deadline, which would make the outcome of a refused batch unknown. */
static void on_failure(struct task *task, struct append_task *state, enum error reason)
{
	const char *limits = state->ids.size > 0 ? "its quota or its limit of ids (see 'dedup')" : "its quota";

	if (reason == ERROR_OLDER_MEMBER && state->ids.size > 0) {
		on_old_stream(task, state);
	} else if (reason == ERROR_NO_CAPACITY && task->effect == API_NOT_APPLIED) {
		api_fail(&task->error, 503, "full", "the stream has reached %s, or the disks of its replicas are full", limits);
		task_finish(task);
	} else if (reason == ERROR_NO_CAPACITY && state->parts.index > 0) {
		api_fail(&task->error, 504, "indeterminate",
			"the stream has reached %s, or the disks of its replicas are full, after at least %llu lines", limits,
			(unsigned long long)state->parts.stored);
		task_finish(task);
	} else if ((reason == ERROR_NOT_LEADER || reason == ERROR_GRACEFUL) &&
		task_now(task) < task->deadline - task->runner->timeout / 2) {
		state->retry_at = task_now(task) + RETRY_DELAY;
	} else {
		task_fail(task, reason);
	}
}

static uint64_t first_offset(const struct append_task *state, const struct stream_result *result)
{
	if (state->parts.index > 0)
		return state->parts.offset;
	return result->added == state->count || (state->ids.size > 0 && result->added > 0) ? result->next - result->added
											   : NO_OFFSET;
}

/* If an earlier try was applied, its result is lost, and only the omitted records are known to be duplicates. */
static uint64_t duplicates_in(const struct append_task *state, const struct stream_result *result)
{
	if (state->ids.size == 0)
		return 0;
	if (result->number == result->number_before)
		return record_mask_count(buffer_bytes(&state->known));
	return state->count - u64_min(result->added, state->count);
}

static void begin_next_part(struct task *task, struct append_task *state, const struct stream_result *result)
{
	state->parts.offset = first_offset(state, result);
	state->parts.stored += state->count;
	state->duplicates += duplicates_in(state, result);
	state->parts.index++;
	state->spare.next += state->count;
	state->after = result->next;
	state->form = RECORDS_ARE_UNSENT;
	buffer_clear(&state->records);
	state->count = api_lines_take_part(&state->parts.rest, &state->records);
	task->effect = API_MAYBE_APPLIED;
	task_extend(task);
}

static void put_result(struct task *task, const struct stream_result *result)
{
	const struct append_task *state = task->state;
	uint64_t duplicates = state->duplicates + duplicates_in(state, result);

	json_put_open(&task->output, NULL, '{');
	if (first_offset(state, result) != NO_OFFSET)
		json_put_number(&task->output, "offset", first_offset(state, result));
	json_put_number(&task->output, "added",
		task->request.member[API_PUBLISHER].name ? result->added : state->parts.stored + state->count - duplicates);
	json_put_number(&task->output, "next", result->next);
	if (state->ids.size > 0)
		json_put_number(&task->output, "skipped", duplicates);
	if (task->request.member[API_PUBLISHER].name)
		json_put_number(&task->output, "number", result->number);
	json_put_close(&task->output, "}\n");
}

static void finish_numbered(struct task *task, const struct append_task *state, uint64_t next, uint64_t added)
{
	json_put_open(&task->output, NULL, '{');
	if (added > 0)
		json_put_number(&task->output, "offset", next - added);
	json_put_number(&task->output, "added", added);
	json_put_number(&task->output, "next", next);
	json_put_number(&task->output, "skipped", state->skipped.count);
	json_put_number(&task->output, "mark", state->mark);
	json_put_digits(&task->output, "mark_str", state->mark);
	json_put_close(&task->output, "}\n");
	task_finish(task);
}

static void on_mark(struct task *task, struct append_task *state, struct bytes answer)
{
	uint64_t known = state->mark;
	struct stream_marks marks;

	if (stream_marks_decode(answer, &marks) != OK) {
		task_fail(task, ERROR_MALFORMED);
		return;
	}
	state->phase = MARK_IS_READ;
	state->mark = stream_marks_take(&marks).number;
	state->skipped = numbering_up_to(buffer_bytes(&state->field), buffer_bytes(&state->records), state->mark);
	if (state->mark < known)
		api_fail(&task->error, 409, "mismatch", "the mark is only %llu; publish again from there",
			(unsigned long long)state->mark);
	if (state->mark < known || state->skipped.count == state->all.count)
		finish_numbered(task, state, marks.next, 0);
}

static void on_numbered_result(struct task *task, struct append_task *state, struct bytes answer)
{
	struct stream_result result;

	if (stream_result_decode(answer, &result) != OK || result.kind == STREAM_INVALID) {
		task_fail(task, ERROR_MALFORMED);
	} else if (result.kind == STREAM_APPLIED) {
		state->mark = state->all.last;
		finish_numbered(task, state, result.next, result.added);
	} else if (result.kind == STREAM_OVER_LIMIT) {
		api_fail(&task->error, 409, "full", "the stream " STREAM_MARKS_ARE_FULL, STREAM_MARKS_MAX);
		task_finish(task);
	} else {
		state->phase = MARK_IS_DUE;
	}
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct append_task *state = task->state;
	struct stream_result result;

	if (task->user.call.sends > 1)
		task->effect = API_MAYBE_APPLIED;
	if (state->form == RECORDS_ARE_COMPRESSED && stream_result_refuses_compression(answer->reason, answer->bytes)) {
		state->form = RECORDS_ARE_PLAIN;
		return;
	}
	if (answer->reason != OK) {
		on_failure(task, state, answer->reason);
		return;
	}
	if (is_named(task)) {
		(state->phase == MARK_IS_DUE ? on_mark : on_numbered_result)(task, state, answer->bytes);
		return;
	}
	if (stream_result_decode(answer->bytes, &result) != OK || result.kind == STREAM_INVALID) {
		task_explain(task, ERROR_MALFORMED);
	} else if (result.kind == STREAM_APPLIED && state->parts.rest.size > 0) {
		begin_next_part(task, state, &result);
		return;
	} else if (result.kind == STREAM_APPLIED) {
		put_result(task, &result);
	} else if (result.kind == STREAM_OTHER_IDS) {
		buffer_clear(&state->known);
		buffer_append(&state->known, result.known);
		return;
	} else if (result.kind == STREAM_OVER_LIMIT) {
		on_failure(task, state, ERROR_NO_CAPACITY);
		return;
	} else if (result.kind == STREAM_OUT_OF_ORDER) {
		put_result(task, &result);
		api_fail(&task->error, 409, "mismatch", "the stream expects number %llu from this publisher",
			(unsigned long long)result.number);
	} else if (result.kind == STREAM_EVICTED && !id_is_zero(&state->spare.id) && task->effect == API_NOT_APPLIED) {
		state->after = result.next;
		return;
	} else if (result.kind == STREAM_EVICTED && state->parts.index == 0) {
		task->effect = API_MAYBE_APPLIED;
		api_fail(&task->error, 410, "indeterminate",
			"the stream has forgotten publishers since 'after', so it cannot recognise a retry");
	} else if (task->effect == API_MAYBE_APPLIED) {
		task_explain(task, ERROR_INDETERMINATE);
	} else {
		api_fail(&task->error, 503, "busy", "the stream is starting or being restored");
	}
	task_finish(task);
}

static void fini(struct task *task)
{
	struct append_task *state = task->state;
	struct spare_publisher *spare = &state->spare;

	buffer_fini(&state->records);
	buffer_fini(&state->ids);
	buffer_fini(&state->known);
	buffer_fini(&state->name);
	buffer_fini(&state->field);
	spare->next += state->count;
	if (!id_is_zero(&spare->id))
		*(struct spare_publisher *)queue_put(&task->runner->publishers, sizeof *spare) = *spare;
}

const struct task_handler handler_append = {.size = sizeof(struct append_task),
	.start = start,
	.step = step,
	.on_answer = on_answer,
	.takes_failures = true,
	.fini = fini};
