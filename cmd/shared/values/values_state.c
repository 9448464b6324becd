/*
 * values_state.c - see values_state.h.
 */
#include "cmd/shared/values/values_state.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/shared/formats/json_put.h"
#include "stores/collections/lease.h"
#include "stores/values/document.h"

static const char *const job_states[] = {[ENTRY_PLAIN] = "\"ready\"",
	[ENTRY_LEASED] = "\"running\"",
	[ENTRY_DELAYED] = "\"delayed\"",
	[ENTRY_FAILED] = "\"failed\""};

#define LEASED "\"leased\""

void values_state_add(enum collection_kind kind, const struct entry_state *state, struct buffer *out)
{
	if (state->phase == ENTRY_PLAIN && state->attempts == 0 && state->left == 0)
		return;
	json_put_open(out, "mosaik", '{');
	if (kind == COLLECTION_PQUEUE) {
		json_put_raw(out, "state", bytes_of_text(job_states[state->phase]));
		json_put_number(out, "attempts", state->attempts);
		if (state->phase == ENTRY_DELAYED)
			json_put_number(out, "delay_ms", state->left);
	} else if (state->phase == ENTRY_LEASED) {
		json_put_raw(out, "state", bytes_of_text(LEASED));
	} else {
		json_put_number(out, "ttl_ms", state->left);
	}
	json_put_close(out, "}");
}

/* An absent member leaves *out unchanged. */
static bool read_number(struct bytes object, const char *name, uint64_t most, uint64_t *out, char problem[VALUES_PROBLEM_SIZE])
{
	struct buffer stored = {0};
	struct bytes text;
	bool is_valid;

	if (!document_member(object, name, &text))
		return true;
	is_valid = type_from_text(TYPE_U64, text, &stored) == OK && bytes_get_be64(stored.data) <= most;
	if (is_valid)
		*out = bytes_get_be64(stored.data);
	else
		snprintf(problem, VALUES_PROBLEM_SIZE, "\"%s\" in \"mosaik\" must be a whole number from 0 to %" PRIu64, name,
			most);
	buffer_fini(&stored);
	return is_valid;
}

static bool read_phase(struct bytes name, enum entry_phase *out, char problem[VALUES_PROBLEM_SIZE])
{
	for (unsigned i = 0; i <= ENTRY_FAILED; i++) {
		if (bytes_equal(name, bytes_of_text(job_states[i]))) {
			*out = (enum entry_phase)i;
			return true;
		}
	}
	snprintf(problem, VALUES_PROBLEM_SIZE, "\"state\" in \"mosaik\" must be ready, running, delayed, failed or leased");
	return false;
}

static bool read_state(enum collection_kind kind, struct bytes object, struct entry_state *out, bool *is_dropped,
	char problem[VALUES_PROBLEM_SIZE])
{
	struct bytes name = bytes_of_text(job_states[ENTRY_PLAIN]);
	struct entry_state job = {0}, key = {0};
	uint64_t attempts = 0, ttl = UINT64_MAX;
	bool has_leases = kind == COLLECTION_MAP || kind == COLLECTION_SET;

	if (object.data[0] != '{') {
		snprintf(problem, VALUES_PROBLEM_SIZE, "its member \"mosaik\" is not an object");
		return false;
	}
	if (document_member(object, "state", &name) && bytes_equal(name, bytes_of_text(LEASED)))
		key.phase = ENTRY_LEASED;
	else if (!read_phase(name, &job.phase, problem))
		return false;
	if (!read_number(object, "attempts", UINT32_MAX, &attempts, problem) ||
		!read_number(object, "delay_ms", LEASE_TTL_MAX, &job.left, problem) ||
		!read_number(object, "ttl_ms", LEASE_TTL_MAX, &ttl, problem))
		return false;
	job.attempts = (uint32_t)attempts;
	if (ttl != UINT64_MAX)
		key.left = ttl > 0 ? ttl : 1; /* 0 would mean that the key never expires */
	*is_dropped = (!has_leases && (key.phase != ENTRY_PLAIN || key.left > 0)) ||
		(kind != COLLECTION_PQUEUE && (job.phase != ENTRY_PLAIN || job.attempts > 0 || job.left > 0));
	if (has_leases || kind == COLLECTION_PQUEUE)
		*out = has_leases ? key : job;
	return true;
}

enum error values_state_read(enum collection_kind kind, struct bytes line, struct entry_state *out, bool *is_dropped,
	char problem[VALUES_PROBLEM_SIZE])
{
	struct document_fault fault;
	struct buffer object = {0};
	struct bytes member;
	bool is_valid = true;

	*out = (struct entry_state){0};
	*is_dropped = false;
	/* Most lines have no such member, and need not be parsed again. */
	if (line.size == 0 || !memmem(line.data, line.size, "\"mosaik\"", strlen("\"mosaik\"")))
		return OK;
	if (document_read(line, DOCUMENT_AS_GIVEN, &object, &fault) &&
		document_member(buffer_bytes(&object), "mosaik", &member) && !bytes_equal(member, bytes_of_text("null")))
		is_valid = read_state(kind, member, out, is_dropped, problem);
	buffer_fini(&object);
	return is_valid ? OK : ERROR_BAD_TEXT;
}
