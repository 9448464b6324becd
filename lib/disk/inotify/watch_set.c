/* watch_set.c - see watch_set.h. */
#include "disk/inotify/watch_set.h"

static void index_slot(struct watch_set *set, size_t slot)
{
	if (set->watch[slot].id < 0)
		return;
	slot_index_add(&set->by_id, slot_index_number_key((uint64_t)set->watch[slot].id), slot);
	set->indexed++;
}

/* The index never removes an entry, so it is rebuilt when it is full. */
void watch_set_put(struct watch_set *set, size_t slot, struct file_watch watch)
{
	set->watch = memory_grow(set->watch, &set->capacity, slot + 1, sizeof *set->watch);
	while (set->slots <= slot)
		set->watch[set->slots++] = (struct file_watch){.id = -1};
	if (set->indexed >= set->by_id.buckets) {
		slot_index_reset(&set->by_id, 2 * set->slots);
		set->indexed = 0;
		for (size_t i = 0; i < set->slots; i++)
			index_slot(set, i);
	}
	ASSERT(set->watch[slot].id < 0 && !set->watch[slot].names);
	set->watch[slot] = watch;
	index_slot(set, slot);
}

int watch_set_remove(struct watch_set *set, size_t slot)
{
	ASSERT(slot < set->slots);
	int id = set->watch[slot].id;

	memory_free(set->watch[slot].names);
	set->watch[slot] = (struct file_watch){.id = -1};
	return id;
}

size_t watch_set_next(const struct watch_set *set, int id, size_t from)
{
	uint64_t key = slot_index_number_key((uint64_t)id);
	size_t slot = id < 0 ? SIZE_MAX : slot_index_next(&set->by_id, key, from);

	while (slot != SIZE_MAX && set->watch[slot].id != id)
		slot = slot_index_next(&set->by_id, key, slot + 1);
	return slot;
}

bool watch_set_needs_polling(const struct watch_set *set)
{
	for (size_t i = 0; i < set->slots; i++)
		if (set->watch[i].needs_polling)
			return true;
	return false;
}

void watch_set_fini(struct watch_set *set)
{
	for (size_t i = 0; i < set->slots; i++)
		memory_free(set->watch[i].names);
	memory_free(set->watch);
	slot_index_fini(&set->by_id);
	*set = (struct watch_set){0};
}
