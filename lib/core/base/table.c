/*
 * table.c - ordered maps as sorted arrays.
 *
 * A sorted array is the simplest structure that iterates in key order, and a fixed order is what makes runs repeatable.
 * It is also quick: at 65,536 peers a lookup is 16 comparisons in 2.6 MB, and an insertion moves 1.3 MB on average,
 * some 25 us.
 *
 * Keys are unique and strictly ascending; values are never NULL, so that NULL can mean "absent".
 */
#include "core/base/table.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/search.h"

#include <string.h>

#define SCAN_MAX 8 /* up to this many ids, as in the peers of a group, a scan is faster than a binary search */

/* Opens a gap at `index`, or closes the slot there, in an array of `count` slots. */
static void open_gap(void *slots, size_t count, size_t index, size_t slot_size)
{
	char *at = (char *)slots + index * slot_size;

	ASSERT(index <= count);
	memmove(at + slot_size, at, (count - index) * slot_size);
}

static void close_gap(void *slots, size_t count, size_t index, size_t slot_size)
{
	char *at = (char *)slots + index * slot_size;

	ASSERT(index < count);
	memmove(at, at + slot_size, (count - index - 1) * slot_size);
}

static bool id_is_at(const struct id_table *table, size_t index, const struct id *key)
{
	return index < table->count && id_equal(&table->slot[index].key, key);
}

void id_table_fini(struct id_table *table)
{
	ASSERT(table->count <= table->capacity);
	memory_free(table->slot);
	*table = (struct id_table){0};
}

void id_table_free_all(struct id_table *table)
{
	for (size_t i = 0; i < table->count; i++)
		memory_free(table->slot[i].value);
	id_table_fini(table);
}

void *id_table_get(const struct id_table *table, const struct id *key)
{
	if (table->count <= SCAN_MAX) {
		for (size_t i = 0; i < table->count; i++)
			if (id_equal(&table->slot[i].key, key))
				return table->slot[i].value;
		return NULL;
	}
	size_t index = id_table_lower(table, key);

	return id_is_at(table, index, key) ? table->slot[index].value : NULL;
}

void id_table_put(struct id_table *table, const struct id *key, void *value)
{
	size_t index = id_table_lower(table, key);

	ASSERT(value != NULL);
	if (!id_is_at(table, index, key)) {
		table->slot = memory_grow(table->slot, &table->capacity, table->count + 1, sizeof(*table->slot));
		open_gap(table->slot, table->count, index, sizeof(*table->slot));
		table->slot[index].key = *key;
		table->count++;
	}
	table->slot[index].value = value;
}

void *id_table_remove(struct id_table *table, const struct id *key)
{
	size_t index = id_table_lower(table, key);
	void *value;

	if (!id_is_at(table, index, key))
		return NULL;
	value = table->slot[index].value;
	close_gap(table->slot, table->count, index, sizeof(*table->slot));
	table->count--;
	return value;
}

size_t id_table_lower(const struct id_table *table, const struct id *key)
{
	size_t low = 0, high = table->count;

	/* Everything before low is smaller than key, everything from high on is not. */
	SEARCH_FIRST(low, high, middle, id_compare(&table->slot[middle].key, key) < 0);
	return low;
}

static size_t number_lower(const struct number_table *table, uint64_t key)
{
	size_t low = 0, high = table->count;

	/* Most numbers are counters (link ids, indexes), so a new key usually goes to the end. Look there first. */
	if (high > 0 && table->slot[high - 1].key < key)
		return high;
	SEARCH_FIRST(low, high, middle, table->slot[middle].key < key);
	return low;
}

static bool number_is_at(const struct number_table *table, size_t index, uint64_t key)
{
	return index < table->count && table->slot[index].key == key;
}

void number_table_fini(struct number_table *table)
{
	ASSERT(table->count <= table->capacity);
	memory_free(table->slot);
	*table = (struct number_table){0};
}

void number_table_free_all(struct number_table *table)
{
	for (size_t i = 0; i < table->count; i++)
		memory_free(table->slot[i].value);
	number_table_fini(table);
}

void *number_table_get(const struct number_table *table, uint64_t key)
{
	size_t index = number_lower(table, key);

	return number_is_at(table, index, key) ? table->slot[index].value : NULL;
}

void number_table_put(struct number_table *table, uint64_t key, void *value)
{
	size_t index = number_lower(table, key);

	ASSERT(value != NULL);
	if (!number_is_at(table, index, key)) {
		table->slot = memory_grow(table->slot, &table->capacity, table->count + 1, sizeof(*table->slot));
		open_gap(table->slot, table->count, index, sizeof(*table->slot));
		table->slot[index].key = key;
		table->count++;
	}
	table->slot[index].value = value;
}

void *number_table_remove(struct number_table *table, uint64_t key)
{
	size_t index = number_lower(table, key);
	void *value;

	if (!number_is_at(table, index, key))
		return NULL;
	value = table->slot[index].value;
	close_gap(table->slot, table->count, index, sizeof(*table->slot));
	table->count--;
	return value;
}
