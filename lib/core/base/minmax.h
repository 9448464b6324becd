/*
 * minmax.h - the minimum and maximum of two unsigned numbers. base/time.h has those of times.
 */
#ifndef BASE_MINMAX_H
#define BASE_MINMAX_H

#include <stdint.h>

static inline uint64_t u64_min(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static inline uint64_t u64_max(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* The difference, or 0 if it would be negative. */
static inline uint64_t u64_less(uint64_t from, uint64_t amount)
{
	return from - u64_min(from, amount);
}

#endif
