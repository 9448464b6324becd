/*
 * fuzz_framing.c - any bytes as the input of any framing: no crash, bounded memory, and the same records and the same
 * verdict however the input is cut.
 *
 * Input: kind + 7 * what becomes of long records, record_max / 8, seed of the cuts, then what stdin would give.
 * JSON is read a second time with the member "stream" required, and then every record must have exactly one name.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/rng.h"
#include "program/formats/framing.h"
#include "node/node.h"

#define HEAD 3
#define KINDS 7
#define ACTIONS 3

/* What came out: all records one after the other as CBOR, and how it ended. */
struct result {
	struct buffer records;
	struct buffer names;
	uint64_t count;
	struct long_records long_records;
	enum error error;
};

struct reading {
	enum framing framing;
	size_t record_max;
	enum long_action on_long;
	bool has_streams;
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint64_t count_names(const struct buffer *names)
{
	uint64_t count = 0;

	for (size_t i = 0; i < names->size; i++) {
		ASSERT(names->data[i] != 0 || (i > 0 && names->data[i - 1] != 0));
		count += names->data[i] == 0;
	}
	ASSERT(names->size == 0 || names->data[names->size - 1] == 0);
	return count;
}

static enum error drain(struct record_reader *reader, size_t record_max, struct result *result)
{
	for (;;) {
		struct blob *batch;
		uint64_t count;
		enum error error = record_reader_batch(reader, &batch, &count);

		ASSERT(error == OK || (!batch && record_reader_where(reader)[0] != '\0'));
		if (!batch)
			return error;
		ASSERT(batch->start >= BATCH_HEADROOM && count > 0);
		ASSERT(records_check(blob_bytes(batch), count, record_max));
		buffer_append(&result->records, blob_bytes(batch));
		result->count += count;
		blob_drop(batch);
	}
}

/* rng NULL: as few reads as there is room for. */
static struct result read_all(const struct reading *reading, struct bytes text, struct rng *rng)
{
	size_t record_max = reading->record_max;
	struct record_reader *reader = record_reader_new(reading->framing, record_max);
	struct result result = {.error = OK};

	record_reader_on_long(reader, reading->on_long);
	if (reading->has_streams)
		record_reader_collect_streams(reader, &result.names);
	while (text.size > 0 && result.error == OK) {
		size_t room, part;
		uint8_t *space = record_reader_space(reader, &room);

		ASSERT(room > 0 && room <= 1024 * 1024 + 16 * record_max);
		part = rng ? 1 + (size_t)rng_below(rng, 16) : text.size;
		part = part < text.size ? part : text.size;
		part = part < room ? part : room;
		memcpy(space, text.data, part);
		record_reader_filled(reader, part);
		text.data += part;
		text.size -= part;
		result.error = drain(reader, record_max, &result);
	}
	if (result.error == OK) {
		record_reader_end(reader);
		result.error = drain(reader, record_max, &result);
	}
	ASSERT(count_names(&result.names) == (reading->has_streams ? result.count : 0));
	result.long_records = record_reader_long(reader);
	record_reader_free(reader);
	return result;
}

static void check(const struct reading *reading, struct bytes text, uint8_t seed)
{
	bool is_raw = reading->framing == FRAMING_RAW;
	struct result once, cut;
	struct rng rng;

	rng_init(&rng, seed);
	once = read_all(reading, text, NULL);
	cut = read_all(reading, text, &rng);
	ASSERT(once.error == cut.error);
	ASSERT(once.error != ERROR_FRAME_TOO_LARGE || reading->on_long == LONG_FAIL);
	ASSERT(once.long_records.skipped == cut.long_records.skipped && once.long_records.cut == cut.long_records.cut);
	/* raw promises the bytes, which are the same by construction, but not where the records end. */
	ASSERT(is_raw || bytes_equal(buffer_bytes(&once.records), buffer_bytes(&cut.records)));
	ASSERT(is_raw || once.count == cut.count);
	ASSERT(bytes_equal(buffer_bytes(&once.names), buffer_bytes(&cut.names)));
	buffer_fini(&once.records);
	buffer_fini(&once.names);
	buffer_fini(&cut.records);
	buffer_fini(&cut.names);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct reading reading;

	if (size < HEAD)
		return 0;
	reading = (struct reading){.framing = (enum framing)(data[0] % KINDS),
		.record_max = 8u * data[1] + 1,
		.on_long = (enum long_action)(data[0] / KINDS % ACTIONS)};
	check(&reading, bytes_of(data + HEAD, size - HEAD), data[2]);
	reading.has_streams = reading.framing == FRAMING_JSON;
	if (reading.has_streams)
		check(&reading, bytes_of(data + HEAD, size - HEAD), data[2]);
	return 0;
}
