/*
 * fuzz_beat.c - the messages of shared heartbeats. Whatever is accepted encodes to a message with the same content.
 */
#include "consensus/service/beat_wire.h"
#include "core/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_remember(struct bytes input)
{
	struct beat_remember remember;

	if (beat_wire_decode_remember(input, &remember) != OK)
		return;
	struct blob *again = beat_wire_remember(&remember);

	ASSERT(remember.topic > TOPIC_NONE && remember.topic < GROUP_TOPICS && bytes_equal(blob_bytes(again), input));
	blob_drop(again);
}

static void check_beat(struct bytes input)
{
	struct beat_reader reader, second;
	struct beat_writer writer = {0};
	struct beat_repeat repeat, copy;

	for (beat_wire_open(&reader, input); beat_wire_next(&reader, &repeat);)
		beat_wire_add(&writer, &repeat);
	struct blob *again = beat_wire_finish(&writer, reader.number);

	beat_wire_open(&second, blob_bytes(again));
	for (beat_wire_open(&reader, input); beat_wire_next(&reader, &repeat);) {
		bool has_copy = beat_wire_next(&second, &copy);

		ASSERT(has_copy && copy.alias == repeat.alias && bytes_equal(copy.patch, repeat.patch));
		ASSERT(repeat.patch.size == 0 || copy.offset == repeat.offset);
	}
	ASSERT(cbor_end(&second.in) == OK);
	blob_drop(again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_remember(bytes_of(data, size));
	check_beat(bytes_of(data, size));
	return 0;
}
