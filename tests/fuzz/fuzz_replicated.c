/*
 * fuzz_replicated.c - every decoder of a replicated stream. The input is a sequence of CBOR byte strings, and each is tried as
 * a command, an item, a query, an answer and a message, and all as records with numbers and ids.
 * The resulting state must survive a snapshot.
 */
#include "stores/collections/sequence.h"
#include "streams/records/records.h"
#include "streams/replica/stream_peer_wire.h"
#include "streams/replica/stream_state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void decode_others(struct bytes input)
{
	struct stream_peer_message message;
	struct stream_result result;
	struct stream_info info;
	struct stream_marks marks;
	struct buffer again = {0};

	if (stream_peer_decode(input, &message) == OK)
		stream_peer_encode(&message, &again);
	else if (stream_result_decode(input, &result) == OK)
		stream_result_encode(&result, &again);
	else if (stream_info_decode(input, &info) == OK)
		stream_info_encode(&info, &again);
	else if (stream_marks_decode(input, &marks) == OK)
		stream_marks_encode(marks, &again);
	ASSERT(again.size == 0 || bytes_equal(buffer_bytes(&again), input));
	buffer_fini(&again);
}

static void check_numbers(struct bytes records, uint64_t count)
{
	struct numbering numbering = {.field = bytes_of_text("row.id")};

	if (!records_check(records, count, STREAM_RECORD_MAX))
		return;
	struct numbered_part valid = numbering_check(&numbering, records);
	struct numbered_part again = numbering_up_to(numbering.field, bytes_of(records.data, valid.size), NUMBERING_MAX);

	ASSERT((valid.count == count) == (numbering.fault == NUMBERING_OK));
	ASSERT(again.count == valid.count && again.size == valid.size && again.last == valid.last);
}

static void check_ids(struct bytes records, uint64_t count)
{
	struct record_id_reader reader = {.field = bytes_of_text("row.id")};
	struct buffer ids = {};

	if (!records_check(records, count, STREAM_RECORD_MAX))
		return;
	struct bytes valid = record_id_read(&reader, records, &ids);

	ASSERT(ids.size == reader.count * RECORD_ID_SIZE && (valid.size == records.size) == (reader.fault == RECORD_ID_OK));
	buffer_fini(&ids);
}

static void feed(const struct state *state, struct bytes input)
{
	struct stream_result result;
	struct buffer out = {0};

	state->ops->apply(state->self, &(struct state_moment){.term = 1}, input, &out, NULL);
	enum error error = stream_result_decode(buffer_bytes(&out), &result);

	ASSERT(error == OK && result.first <= result.next && result.added <= result.next);
	(void)state->ops->prepare(state->self, &(struct state_proposer){0}, input, &out);
	(void)state->ops->query(state->self, input, &out);
	(void)state->ops->restore(state->self, input);
	buffer_fini(&out);
}

static void check_snapshot(const struct state *state)
{
	struct id before = state->ops->hash(state->self);
	void *frozen = state->ops->freeze(state->self);
	struct buffer items = {0};
	struct bytes item;

	(void)state->ops->items(frozen, &(uint64_t){0}, SIZE_MAX, &items);
	state->ops->thaw(frozen);
	state->ops->clear(state->self);
	for (struct bytes rest = buffer_bytes(&items); sequence_next(&rest, &item);) {
		enum error error = state->ops->restore(state->self, item);

		ASSERT(error == OK);
	}
	struct id after = state->ops->hash(state->self);

	ASSERT(id_equal(&before, &after));
	buffer_fini(&items);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct state state = stream_state_new();
	struct bytes input;
	uint64_t count = 0;

	stream_state_set_gate(&state, (struct stream_gate){.intake = STREAM_IS_OPEN});
	for (struct bytes rest = bytes_of(data, size); sequence_next(&rest, &input); count++) {
		decode_others(input);
		feed(&state, input);
	}
	check_numbers(bytes_of(data, size), count);
	check_ids(bytes_of(data, size), count);
	check_snapshot(&state);
	state.ops->free(state.self);
	return 0;
}
