/* absent_readers.c - see absent_readers.h. */
#include "streams/ledger/absent_readers.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"

static void remove_ended(struct absent_readers *set)
{
	for (size_t i = set->count; i-- > 0;) {
		const struct absent_reader *reader = &set->reader[i];

		if (reader->backlog.first >= reader->backlog.end ||
			(reader->key == READER_KEY_STOPPED && !reader->is_awaited && reader->unserved.count == 0))
			absent_readers_remove(set, i);
	}
}

void absent_readers_fini(struct absent_readers *set)
{
	while (set->count > 0)
		absent_readers_remove(set, set->count - 1);
	memory_free(set->reader);
	*set = (struct absent_readers){.reader = NULL};
}

struct absent_reader *absent_readers_add(struct absent_readers *set, uint64_t key, const struct criteria *criteria,
	struct range backlog)
{
	set->reader = memory_grow(set->reader, &set->capacity, set->count + 1, sizeof *set->reader);
	struct absent_reader *reader = &set->reader[set->count++];
	*reader = (struct absent_reader){.key = key, .criteria = criteria_copy(criteria), .backlog = backlog};
	ranges_add(&reader->unserved, backlog.first, backlog.end);
	return reader;
}

void absent_readers_remove(struct absent_readers *set, size_t index)
{
	ASSERT(index < set->count);
	criteria_free(set->reader[index].criteria);
	ranges_fini(&set->reader[index].unserved);
	set->count--;
	memmove(set->reader + index, set->reader + index + 1, (set->count - index) * sizeof *set->reader);
}

void absent_readers_serve(struct absent_readers *set, const struct criteria *criteria, const struct ranges *done)
{
	for (size_t i = 0; i < set->count; i++)
		if (criteria == NULL || criteria_equal(criteria, set->reader[i].criteria))
			ranges_subtract(&set->reader[i].unserved, done);
	remove_ended(set);
}

void absent_readers_expire(struct absent_readers *set, uint64_t first)
{
	for (size_t i = 0; i < set->count; i++) {
		set->reader[i].backlog.first = u64_max(set->reader[i].backlog.first, first);
		ranges_remove(&set->reader[i].unserved, 0, first);
	}
	remove_ended(set);
}

void absent_readers_held(const struct absent_readers *set, struct ranges *out)
{
	absent_readers_unserved(set, out);
	for (size_t i = 0; i < set->count; i++)
		if (set->reader[i].key != READER_KEY_STOPPED)
			ranges_add(out, set->reader[i].backlog.first, set->reader[i].backlog.end);
}

void absent_readers_unserved(const struct absent_readers *set, struct ranges *out)
{
	for (size_t i = 0; i < set->count; i++)
		ranges_unite(out, &set->reader[i].unserved);
}
