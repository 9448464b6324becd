/*
 * values_state.c - see values_state.h.
 */
#include "program/values/values_state.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "program/formats/json_put.h"
#include "core/base/text.h"
#include "stores/collections/lease.h"
#include "stores/values/document.h"

static const char *const job_states[] = {[ENTRY_PLAIN] = "\"ready\"",
	[ENTRY_LEASED] = "\"running\"",
	[ENTRY_DELAYED] = "\"delayed\"",
	[ENTRY_FAILED] = "\"failed\""};

#define LEASED "\"leased\""

bool values_state_is_required(const struct collection_shape *shape)
{
	bool has_key = collection_has(shape->kind, PART_KEY);

	return has_key != collection_has(shape->kind, PART_VALUE) &&
		type_size(shape->type[has_key ? PART_KEY : PART_VALUE]) == 0;
}

void values_state_add(const struct collection_shape *shape, const struct entry_state *state, struct buffer *out)
{
	bool has_state = state->phase != ENTRY_PLAIN || state->attempts > 0 || state->left > 0;

	if (!has_state && !values_state_is_required(shape))
		return;
	json_put_open(out, "mosaik", '{');
	if (shape->kind == COLLECTION_PQUEUE) {
		json_put_raw(out, "state", bytes_of_text(job_states[state->phase]));
		json_put_number(out, "attempts", state->attempts);
		if (state->phase == ENTRY_DELAYED)
			json_put_number(out, "delay_ms", state->left);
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
	for (unsigned i = 0; i <= ENTRY_FAILED; i++) {
		if (text_is(name, job_states[i])) {
			*out = (enum entry_phase)i;
			return true;
		}
	}
	snprintf(problem, VALUES_PROBLEM_SIZE, "\"state\" in \"mosaik\" must be ready, running, delayed or failed");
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

static bool read_job_member(struct bytes name, struct bytes value, struct entry_state *out, char problem[VALUES_PROBLEM_SIZE])
{
	uint64_t attempts;

	if (text_is(name, "state"))
		return read_phase(value, &out->phase, problem);
	if (text_is(name, "delay_ms"))
		return read_number(name, value, LEASE_TTL_MAX, &out->left, problem);
	if (!text_is(name, "attempts"))
		return refuse_member(name, problem);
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

enum error values_state_read(enum collection_kind kind, struct bytes json, struct entry_state *out,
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
	while (is_valid && document_next_member(&json, &name, &value)) {
		if (kind == COLLECTION_PQUEUE)
			is_valid = read_job_member(name, value, out, problem);
		else if (kind == COLLECTION_MAP || kind == COLLECTION_SET)
			is_valid = read_key_member(name, value, out, problem);
		else
			is_valid = refuse_member(name, problem);
	}
	return is_valid ? OK : ERROR_BAD_TEXT;
}
