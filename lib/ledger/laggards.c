/* laggards.c - see laggards.h. */
#include "ledger/laggards.h"

#include "base/memory.h"
#include "base/minmax.h"

static struct laggard *find(const struct laggards *set, uint64_t key)
{
	for (size_t i = 0; i < set->count; i++)
		if (set->laggard[i].key == key)
			return &set->laggard[i];
	return NULL;
}

void laggards_fini(struct laggards *set)
{
	memory_free(set->laggard);
	*set = (struct laggards){.laggard = NULL};
}

void laggards_add(struct laggards *set, struct laggard laggard)
{
	struct laggard *known;

	if (set->count >= LAGGARDS_MAX && laggard.key != LAGGARD_GROUPS)
		laggard.key = LAGGARD_STOPPED;
	known = find(set, laggard.key);
	if (known != NULL) {
		known->offset = u64_min(known->offset, laggard.offset);
		return;
	}
	set->laggard = memory_resize(set->laggard, (set->count + 1) * sizeof *set->laggard);
	set->laggard[set->count++] = laggard;
}

void laggards_remove(struct laggards *set, uint64_t key)
{
	struct laggard *known = key != LAGGARD_GROUPS ? find(set, key) : NULL;

	if (known != NULL)
		*known = set->laggard[--set->count];
}

void laggards_take_over(struct laggards *set, uint64_t offset)
{
	size_t kept = 0;

	for (size_t i = 0; i < set->count; i++)
		if (set->laggard[i].key == LAGGARD_GROUPS || set->laggard[i].offset < offset)
			set->laggard[kept++] = set->laggard[i];
	set->count = kept;
}

/* The lowest offset among the keys from `first_key` to `last_key`, inclusive. */
static uint64_t lowest(const struct laggards *set, uint64_t first_key, uint64_t last_key)
{
	uint64_t offset = UINT64_MAX;

	for (size_t i = 0; i < set->count; i++)
		if (set->laggard[i].key >= first_key && set->laggard[i].key <= last_key)
			offset = u64_min(offset, set->laggard[i].offset);
	return offset;
}

uint64_t laggards_lowest(const struct laggards *set)
{
	return lowest(set, LAGGARD_GROUPS, LAGGARD_STOPPED);
}

uint64_t laggards_lowest_plain(const struct laggards *set)
{
	return lowest(set, LAGGARD_GROUPS + 1, LAGGARD_STOPPED);
}

uint64_t laggards_lowest_expected(const struct laggards *set)
{
	return lowest(set, LAGGARD_GROUPS + 1, LAGGARD_STOPPED - 1);
}

uint64_t laggards_lowest_stopped(const struct laggards *set)
{
	return lowest(set, LAGGARD_STOPPED, LAGGARD_STOPPED);
}
