/*
 * fuzz_entry_state.c - the state of an entry, in a line of dump and in an answer: a job's attempts survive both directions.
 */
#include "core/base/check.h"
#include "program/values/values_state.h"
#include "program/values/values_members.h"
#include "stores/values/document.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool read_state(enum collection_kind kind, struct bytes line, struct entry_state *out, struct buffer *text)
{
	char problem[VALUES_PROBLEM_SIZE];
	struct entry_members members;
	struct document_fault fault;
	struct buffer object = {0};
	bool is_valid = document_read(line, DOCUMENT_AS_GIVEN, &object, &fault);

	entry_members_find(buffer_bytes(&object), &members);
	(void)values_members_check(kind, &members, problem);
	is_valid = is_valid && values_state_read(kind, members.value[MEMBER_STATE], out, text, problem) == OK;
	buffer_fini(&object);
	return is_valid;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes rest = bytes_of(data, size);
	struct entry_state state, again;
	struct buffer line = {0}, text = {0}, text_again = {0};

	while (rest.size > 0 && export_next_state(&rest, &state))
		ASSERT(state.phase <= ENTRY_DONE);
	(void)read_state(COLLECTION_MAP, bytes_of(data, size), &state, &text);
	if (read_state(COLLECTION_PQUEUE, bytes_of(data, size), &state, &text)) {
		buffer_append(&line, bytes_of_text("{\"key\":1"));
		values_state_add(&(struct collection_shape){.kind = COLLECTION_PQUEUE}, &state, &line);
		buffer_append(&line, bytes_of_text("}"));
		ASSERT(read_state(COLLECTION_PQUEUE, buffer_bytes(&line), &again, &text_again));
		ASSERT(again.phase == state.phase && again.attempts == state.attempts);
		ASSERT(again.record.at == state.record.at && again.record.every == state.record.every);
		ASSERT(again.record.ending == state.record.ending && bytes_equal(again.record.text, state.record.text));
	}
	buffer_fini(&line);
	buffer_fini(&text);
	buffer_fini(&text_again);
	return 0;
}
