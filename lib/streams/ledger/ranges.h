/*
 * ranges.h - a set of offsets, stored as sorted ranges that neither overlap nor touch.
 */
#ifndef LEDGER_RANGES_H
#define LEDGER_RANGES_H

#include <stddef.h>
#include <stdint.h>

#define STREAM_NUMBER_MAX ((uint64_t)1 << 60) /* for offsets, record numbers, sizes and times */

/* The offsets from `first` up to, but not including, `end`. It is empty if end <= first. */
struct range {
	uint64_t first;
	uint64_t end;
};

/* Zero-initialised is empty and valid. */
struct ranges {
	struct range *range;
	size_t count;
	size_t capacity;
};

void ranges_fini(struct ranges *set); /* leaves it empty and valid */

/* Adding at the top of the set takes constant time. All other changes take linear time. */
void ranges_add(struct ranges *set, uint64_t first, uint64_t end);
void ranges_remove(struct ranges *set, uint64_t first, uint64_t end);
void ranges_unite(struct ranges *set, const struct ranges *other);
void ranges_subtract(struct ranges *set, const struct ranges *other);

uint64_t ranges_size(const struct ranges *set);                   /* the number of offsets */
uint64_t ranges_lowest(const struct ranges *set, uint64_t empty); /* returns `empty` for an empty set */
uint64_t ranges_skip(const struct ranges *set, uint64_t offset); /* the first offset from this one on that is not in the set */
/* The lowest range of the offsets from this one on; {UINT64_MAX, UINT64_MAX} if there is none. */
struct range ranges_next(const struct ranges *set, uint64_t offset);
/* The first offset from this one on that is in `set` but not in `other`; UINT64_MAX if there is none. */
uint64_t ranges_first_except(const struct ranges *set, const struct ranges *other, uint64_t offset);

void ranges_check(const struct ranges *set);

#endif
