/* spool_counter.c - see spool_counter.h. */
#include "client/publish/spool_counter.h"

#include <string.h>

#include "core/base/check.h"

#define NUMBER_SIZE sizeof(uint64_t)
#define PLAUSIBLE_MAX ((uint64_t)1 << 53) /* of a count or a time */

static const struct counter_format {
	const char *name;
	size_t numbers;
	size_t unchecked[2]; /* the numbers in each earlier format */
	uint64_t first_max; /* without a checksum, a larger first number is the only sign of damage */
} formats[COUNTER_FILES] = {
	[COUNTER_LOST] = {"lost-records", 5, {4, 4}, PLAUSIBLE_MAX},
	[COUNTER_LOST_EPOCH] = {"spool-epoch", 1, {1, 1}, PLAUSIBLE_MAX},
	[COUNTER_GAPS] = {"gaps", 1, {1, 1}, PLAUSIBLE_MAX},
	[COUNTER_GAPS_EPOCH] = {"gaps-epoch", 1, {1, 1}, PLAUSIBLE_MAX},
	[COUNTER_GROUP_LOSSES] = {"group-losses", 1, {1, 1}, PLAUSIBLE_MAX},
	[COUNTER_CREATED] = {"created", 1, {1, 1}, PLAUSIBLE_MAX},
	[COUNTER_FOLLOWER] = {"follower", 1, {1, 1}, UINT64_MAX},
	[COUNTER_ENQUEUED] = {"enqueued", 2, {1, 2}, UINT64_MAX},
	[COUNTER_FIRST_RUN] = {"first-run", 1, {1, 1}, UINT64_MAX},
	[COUNTER_FRAMING] = {"framing", 6, {4, 6}, PLAUSIBLE_MAX},
};

static const struct counter_format *format_of(enum counter_file file)
{
	ASSERT(file < COUNTER_FILES);
	return &formats[file];
}

const char *spool_counter_name(enum counter_file file)
{
	return format_of(file)->name;
}

struct bytes spool_counter_encode(enum counter_file file, struct spool_counter counter, uint8_t out[COUNTER_SIZE_MAX])
{
	size_t count = format_of(file)->numbers, size = count * NUMBER_SIZE;

	for (size_t i = 0; i < count; i++)
		bytes_put_be64(out + i * NUMBER_SIZE, counter.number[i]);
	struct checksum sum = checksum_of(bytes_of(out, size));

	memcpy(out + size, sum.byte, CHECKSUM_SIZE);
	return bytes_of(out, size + CHECKSUM_SIZE);
}

struct spool_counter spool_counter_decode(enum counter_file file, struct bytes content)
{
	const struct counter_format *format = format_of(file);
	struct spool_counter counter = {.state = COUNTER_VERIFIED};
	uint8_t expected[COUNTER_SIZE_MAX];

	for (size_t i = 0; i < format->numbers && i < content.size / NUMBER_SIZE; i++)
		counter.number[i] = bytes_get_be64(content.data + i * NUMBER_SIZE);
	if (bytes_equal(content, spool_counter_encode(file, counter, expected)))
		return counter;
	if ((content.size != format->unchecked[0] * NUMBER_SIZE && content.size != format->unchecked[1] * NUMBER_SIZE) ||
		counter.number[0] > format->first_max)
		return (struct spool_counter){.state = COUNTER_DAMAGED};
	counter.state = COUNTER_UNCHECKED;
	return counter;
}
