/* search.h - binary search over anything that has an index. */
#ifndef BASE_SEARCH_H
#define BASE_SEARCH_H

#include <stddef.h>

/*
 * Moves the variables `low` and `high` to the first index between them for which `is_before` is false, or else to `high`.
 * `is_before` is an expression of the index `middle`. It must be true up to some index, and false from there on.
 */
#define SEARCH_FIRST(low, high, middle, is_before) \
	while ((low) < (high)) { \
		const size_t(middle) = (low) + ((high) - (low)) / 2; \
		if (is_before) \
			(low) = (middle) + 1; \
		else \
			(high) = (middle); \
	}

#endif
