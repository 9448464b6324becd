/*
 * values_state.c - see values_state.h.
 */
#include "program/values/values_state.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "program/formats/json_put.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "stores/collections/lease.h"
#include "stores/values/document.h"

static const char *const job_states[] = {[ENTRY_PLAIN] = "\"ready\"",
	[ENTRY_LEASED] = "\"running\"",
	[ENTRY_DELAYED] = "\"delayed\"",
	[ENTRY_FAILED] = "\"failed\"",
	[ENTRY_DONE] = "\"done\""};

#define LEASED "\"leased\""

bool values_state_is_required(const struct collection_shape *shape)
{
	bool has_key = collection_has(shape->kind, PART_KEY);

	return has_key != collection_has(shape->kind, PART_VALUE) &&
		type_size(shape->type[has_key ? PART_KEY : PART_VALUE]) == 0;
}

static void put_time(const char *name, msec time, struct buffer *out)
{
	if (time != 0)
		json_put_number(out, name, (uint64_t)time);
}

static void put_record(const struct job_record *record, struct buffer *out)
{
	bool is_done = record->ending == JOB_ENDED_DONE;

	put_time("at", record->at, out);
	put_time("every_ms", record->every, out);
	put_time("next_at", record->every > 0 ? record->next_at : 0, out);
	if (record->ending == JOB_HAS_NOT_ENDED)
		return;
	if (record->every > 0)
		json_put_raw(out, "last_run", bytes_of_text(job_states[is_done ? ENTRY_DONE : ENTRY_FAILED]));
	put_time("finished_at", record->ended_at, out);
	if (!is_done && record->status != JOB_NO_STATUS)
		json_put_number(out, "status", (uint64_t)record->status);
	if (record->text.size > 0) {
		json_put_name(out, NULL);
		values_member(is_done ? "result" : "last_error", TYPE_BYTES, record->text, out);
	}
}

void values_state_add(const struct collection_shape *shape, const struct entry_state *state, struct buffer *out)
{
	bool has_state = state->phase != ENTRY_PLAIN || state->attempts > 0 || state->left > 0 ||
		job_record_is_set(&state->record);

	if (!has_state && !values_state_is_required(shape))
		return;
	json_put_open(out, "mosaik", '{');
	if (shape->kind == COLLECTION_PQUEUE) {
		json_put_raw(out, "state", bytes_of_text(job_states[state->phase]));
		json_put_number(out, "attempts", state->attempts);
		if (state->phase == ENTRY_DELAYED &&
			!(job_record_is_plan(&state->record) && state->record.phase == PLAN_WAITING))
			json_put_number(out, "delay_ms", state->left);
		put_record(&state->record, out);
	} else if (state->phase == ENTRY_LEASED) {
		json_put_raw(out, "state", bytes_of_text(LEASED));
	} else if (has_state) {
		json_put_number(out, "ttl_ms", state->left);
	}
	json_put_close(out, "}");
}

static bool read_number(struct bytes name, struct bytes text, uint64_t most, uint64_t *out, char problem[VALUES_PROBLEM_SIZE])
{
	struct buffer stored = {0};
	bool is_valid = type_from_text(TYPE_U64, text, &stored) == OK && bytes_get_be64(stored.data) <= most;

	if (is_valid)
		*out = bytes_get_be64(stored.data);
	else
		snprintf(problem, VALUES_PROBLEM_SIZE, "\"%.*s\" in \"mosaik\" must be a whole number from 0 to %" PRIu64,
			(int)name.size, (const char *)name.data, most);
	buffer_fini(&stored);
	return is_valid;
}

static bool read_phase(struct bytes name, enum entry_phase *out, char problem[VALUES_PROBLEM_SIZE])
{
	for (unsigned i = 0; i <= ENTRY_DONE; i++) {
		if (text_is(name, job_states[i])) {
			*out = (enum entry_phase)i;
			return true;
		}
	}
	snprintf(problem, VALUES_PROBLEM_SIZE, "\"state\" in \"mosaik\" must be ready, running, delayed, failed or done");
	return false;
}

static bool refuse_member(struct bytes name, char problem[VALUES_PROBLEM_SIZE])
{
	char shown[VALUES_SHOWN_SIZE];

	values_quote(name, shown);
	snprintf(problem, VALUES_PROBLEM_SIZE,
		"\"%s\" in \"mosaik\" would be dropped (remove the state with jq -c 'del(.mosaik)')", shown);
	return false;
}

static bool read_time(struct bytes name, struct bytes value, msec *out, char problem[VALUES_PROBLEM_SIZE])
{
	uint64_t time = 0;
	bool is_valid = read_number(name, value, JOB_TIME_MAX, &time, problem);

	*out = (msec)time;
	return is_valid;
}

static bool read_record_member(struct bytes name, struct bytes value, struct job_record *out, struct buffer *text,
	char problem[VALUES_PROBLEM_SIZE])
{
	uint64_t status = 0;

	if (text_is(name, "at") || text_is(name, "every_ms"))
		return read_time(name, value, text_is(name, "at") ? &out->at : &out->every, problem);
	if (text_is(name, "next_at") || text_is(name, "finished_at"))
		return read_time(name, value, text_is(name, "next_at") ? &out->next_at : &out->ended_at, problem);
	if (text_is(name, "status")) {
		bool is_valid = read_number(name, value, UINT8_MAX, &status, problem);

		out->status = (int)status;
		return is_valid;
	}
	if (text_is(name, "last_run") && (text_is(value, job_states[ENTRY_DONE]) || text_is(value, job_states[ENTRY_FAILED]))) {
		out->ending = text_is(value, job_states[ENTRY_DONE]) ? JOB_ENDED_DONE : JOB_ENDED_FAILED;
		return true;
	}
	if ((text_is(name, "result") || text_is(name, "last_error")) && document_text(value, text))
		return true;
	return ((text_is(name, "result_b64") || text_is(name, "last_error_b64")) && value.data[0] == '"' &&
		       base64_decode(bytes_of(value.data + 1, value.size - 2), text)) ||
		refuse_member(name, problem);
}

/* Derives the parts of the record that have no member. */
static bool complete_record(struct entry_state *state, struct bytes text, char problem[VALUES_PROBLEM_SIZE])
{
	struct job_record *record = &state->record;
	bool is_done = state->phase == ENTRY_DONE, is_waiting = state->phase == ENTRY_DELAYED && state->left == 0;
	bool has_ending = text.size > 0 || record->ended_at != 0 || record->status != JOB_NO_STATUS;

	record->text = text;
	if (is_done) {
		record->ending = JOB_ENDED_DONE;
		record->attempts = state->attempts;
	}
	if (record->every > 0 && !is_waiting)
		record->phase = PLAN_STARTED;
	if ((!job_record_is_set(record) || (job_record_is_valid(record) && is_done != job_record_is_plan(record))) &&
		(!has_ending || record->ending != JOB_HAS_NOT_ENDED) && (record->next_at == 0 || record->every > 0))
		return true;
	snprintf(problem, VALUES_PROBLEM_SIZE, "\"mosaik\" has a schedule or an outcome that no job can have");
	return false;
}

static bool read_job_member(struct bytes name, struct bytes value, struct entry_state *out, struct buffer *text,
	char problem[VALUES_PROBLEM_SIZE])
{
	uint64_t attempts;

	if (text_is(name, "state"))
		return read_phase(value, &out->phase, problem);
	if (text_is(name, "delay_ms"))
		return read_number(name, value, LEASE_TTL_MAX, &out->left, problem);
	if (!text_is(name, "attempts"))
		return read_record_member(name, value, &out->record, text, problem);
	if (!read_number(name, value, UINT32_MAX, &attempts, problem))
		return false;
	out->attempts = (uint32_t)attempts;
	return true;
}

static bool read_key_member(struct bytes name, struct bytes value, struct entry_state *out, char problem[VALUES_PROBLEM_SIZE])
{
	if (text_is(name, "state") && text_is(value, LEASED)) {
		out->phase = ENTRY_LEASED;
		return true;
	}
	if (!text_is(name, "ttl_ms"))
		return refuse_member(name, problem);
	if (!read_number(name, value, LEASE_TTL_MAX, &out->left, problem))
		return false;
	out->left += out->left == 0; /* 0 would mean that the key never expires */
	return true;
}

enum error values_state_read(enum collection_kind kind, struct bytes json, struct entry_state *out, struct buffer *text,
	char problem[VALUES_PROBLEM_SIZE])
{
	struct bytes name, value;
	bool is_valid = true;

	*out = (struct entry_state){0};
	if (json.size == 0 || text_is(json, "null"))
		return OK;
	if (json.data[0] != '{') {
		snprintf(problem, VALUES_PROBLEM_SIZE, "its member \"mosaik\" is not an object");
		return ERROR_BAD_TEXT;
	}
	buffer_clear(text);
	out->record.status = JOB_NO_STATUS;
	while (is_valid && document_next_member(&json, &name, &value)) {
		if (kind == COLLECTION_PQUEUE)
			is_valid = read_job_member(name, value, out, text, problem);
		else if (kind == COLLECTION_MAP || kind == COLLECTION_SET)
			is_valid = read_key_member(name, value, out, problem);
		else
			is_valid = refuse_member(name, problem);
	}
	return is_valid && complete_record(out, buffer_bytes(text), problem) ? OK : ERROR_BAD_TEXT;
}

enum error values_state_delay(struct bytes ready_at, msec wall, struct entry_state *state, char problem[VALUES_PROBLEM_SIZE])
{
	uint64_t time;

	if (ready_at.size == 0 || text_is(ready_at, "null"))
		return OK;
	if (!text_number(ready_at, LEASE_TTL_MAX, &time)) {
		snprintf(problem, VALUES_PROBLEM_SIZE, "\"ready_at\" must be null, or a time in milliseconds since 1970");
		return ERROR_BAD_TEXT;
	}
	if ((msec)time > wall && state->phase == ENTRY_PLAIN && !job_record_is_set(&state->record)) {
		state->phase = ENTRY_DELAYED;
		state->left = time - (uint64_t)wall;
	}
	return OK;
}
