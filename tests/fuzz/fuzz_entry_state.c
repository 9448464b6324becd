/*
 * fuzz_entry_state.c - the state of an entry, in a line of dump and in an answer: a job's attempts survive both directions.
 */
#include "core/base/check.h"
#include "cmd/shared/values/values_state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes rest = bytes_of(data, size);
	char problem[VALUES_PROBLEM_SIZE];
	struct entry_state state, again;
	struct buffer line = {0};
	bool is_dropped;

	while (rest.size > 0 && export_next_state(&rest, &state))
		ASSERT(state.phase <= ENTRY_FAILED);
	if (values_state_read(COLLECTION_PQUEUE, bytes_of(data, size), &state, &is_dropped, problem) != OK)
		return 0;
	buffer_append(&line, bytes_of_text("{\"key\":1"));
	values_state_add(COLLECTION_PQUEUE, &state, &line);
	buffer_append(&line, bytes_of_text("}"));
	ASSERT(values_state_read(COLLECTION_PQUEUE, buffer_bytes(&line), &again, &is_dropped, problem) == OK);
	ASSERT(again.phase == state.phase && again.attempts == state.attempts);
	buffer_fini(&line);
	return 0;
}
