/* slot_index.c - see slot_index.h. */
#include "client/logfiles/slot_index.h"

#include "core/base/checksum.h"
#include "core/base/minmax.h"
#include "core/base/search.h"

uint64_t slot_index_key(struct bytes data)
{
	struct checksum sum = checksum_of(data);

	return bytes_get_be64(sum.byte);
}

uint64_t slot_index_text_key(const char *text)
{
	return slot_index_key(bytes_of_text(text));
}

uint64_t slot_index_number_key(uint64_t number)
{
	return slot_index_key(bytes_of(&number, sizeof number));
}

void slot_index_reset(struct slot_index *index, size_t keys)
{
	for (size_t i = 0; i < index->buckets; i++)
		index->bucket[i].count = 0;
	index->bucket = memory_grow(index->bucket, &index->capacity, keys + 1, sizeof *index->bucket);
	while (index->buckets <= keys)
		index->bucket[index->buckets++] = (struct queue){0};
}

static size_t count_before(const struct queue *bucket, size_t slot)
{
	const size_t *listed = bucket->item;
	size_t low = 0, high = bucket->count;

	SEARCH_FIRST(low, high, middle, listed[middle] < slot);
	return low;
}

void slot_index_add(struct slot_index *index, uint64_t key, size_t slot)
{
	ASSERT(index->buckets > 0);
	if (slot_index_next(index, key, slot) == slot)
		return;
	struct queue *bucket = &index->bucket[key % index->buckets];
	size_t at = count_before(bucket, slot);

	(void)queue_put(bucket, sizeof slot);
	size_t *listed = bucket->item;
	memmove(listed + at + 1, listed + at, (bucket->count - 1 - at) * sizeof slot);
	listed[at] = slot;
}

size_t slot_index_next(const struct slot_index *index, uint64_t key, size_t from)
{
	if (index->buckets == 0)
		return SIZE_MAX;
	const struct queue *bucket = &index->bucket[key % index->buckets];
	size_t at = count_before(bucket, from);

	return at < bucket->count ? ((const size_t *)bucket->item)[at] : SIZE_MAX;
}

size_t slot_index_next_of(const struct slot_index *index, const struct queue *keys, size_t from)
{
	const uint64_t *key = keys->item;
	size_t slot = SIZE_MAX;

	for (size_t i = 0; i < keys->count; i++)
		slot = u64_min(slot, slot_index_next(index, key[i], from));
	return slot;
}

void slot_index_fini(struct slot_index *index)
{
	for (size_t i = 0; i < index->buckets; i++)
		queue_fini(&index->bucket[i]);
	memory_free(index->bucket);
	*index = (struct slot_index){0};
}
