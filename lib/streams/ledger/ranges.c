/* ranges.c - see ranges.h. */
#include "streams/ledger/ranges.h"

#include "core/base/check.h"
#include "core/base/memory.h"

void ranges_fini(struct ranges *set)
{
	memory_free(set->range);
	*set = (struct ranges){.range = NULL};
}

/* The range must not begin below the last one. */
static void append(struct ranges *set, struct range range)
{
	struct range *last = set->count > 0 ? &set->range[set->count - 1] : NULL;

	if (range.end <= range.first)
		return;
	if (last != NULL && range.first <= last->end) {
		ASSERT(range.first >= last->first);
		last->end = range.end > last->end ? range.end : last->end;
		return;
	}
	set->range = memory_grow(set->range, &set->capacity, set->count + 1, sizeof *set->range);
	set->range[set->count++] = range;
}

void ranges_add(struct ranges *set, uint64_t first, uint64_t end)
{
	struct range range = {first, end};

	if (set->count == 0 || first >= set->range[set->count - 1].first)
		append(set, range);
	else
		ranges_unite(set, &(struct ranges){.range = &range, .count = first < end});
}

void ranges_remove(struct ranges *set, uint64_t first, uint64_t end)
{
	struct range range = {first, end};

	ranges_subtract(set, &(struct ranges){.range = &range, .count = first < end});
}

void ranges_unite(struct ranges *set, const struct ranges *other)
{
	struct ranges result = {.range = NULL};
	size_t i = 0, j = 0;

	if (other->count == 0)
		return;
	while (i < set->count || j < other->count) {
		if (j == other->count || (i < set->count && set->range[i].first <= other->range[j].first))
			append(&result, set->range[i++]);
		else
			append(&result, other->range[j++]);
	}
	ranges_fini(set);
	*set = result;
}

void ranges_subtract(struct ranges *set, const struct ranges *other)
{
	struct ranges result = {.range = NULL};
	size_t j = 0;

	if (other->count == 0)
		return;
	for (size_t i = 0; i < set->count; i++) {
		struct range rest = set->range[i];

		while (j < other->count && other->range[j].end <= rest.first)
			j++;
		for (size_t k = j; k < other->count && other->range[k].first < rest.end; k++) {
			append(&result, (struct range){rest.first, other->range[k].first});
			rest.first = other->range[k].end;
		}
		append(&result, rest);
	}
	ranges_fini(set);
	*set = result;
}

uint64_t ranges_size(const struct ranges *set)
{
	uint64_t size = 0;

	for (size_t i = 0; i < set->count; i++)
		size += set->range[i].end - set->range[i].first;
	return size;
}

uint64_t ranges_lowest(const struct ranges *set, uint64_t empty)
{
	return set->count > 0 ? set->range[0].first : empty;
}

uint64_t ranges_skip(const struct ranges *set, uint64_t offset)
{
	for (size_t i = 0; i < set->count && set->range[i].first <= offset; i++)
		if (offset < set->range[i].end)
			return set->range[i].end;
	return offset;
}

struct range ranges_next(const struct ranges *set, uint64_t offset)
{
	for (size_t i = 0; i < set->count; i++)
		if (offset < set->range[i].end)
			return (struct range){offset > set->range[i].first ? offset : set->range[i].first, set->range[i].end};
	return (struct range){UINT64_MAX, UINT64_MAX};
}

uint64_t ranges_first_except(const struct ranges *set, const struct ranges *other, uint64_t offset)
{
	for (;;) {
		uint64_t first = ranges_next(set, offset).first;

		offset = ranges_skip(other, first);
		if (offset == first)
			return first;
	}
}

void ranges_check(const struct ranges *set)
{
	for (size_t i = 0; i < set->count; i++) {
		ASSERT(set->range[i].first < set->range[i].end);
		ASSERT(i == 0 || set->range[i - 1].end < set->range[i].first);
	}
}
