/*
 * near.h - "did you mean": finds the candidate that is the fewest typing mistakes away from what was typed.
 */
#ifndef BASE_NEAR_H
#define BASE_NEAR_H

#include <stddef.h>

struct near {
	const char *word;       /* what was typed; borrowed */
	const char *best;       /* NULL: nothing is close enough so far; borrowed from near_offer */
	size_t distance;
};

struct near near_to(const char *word);
void near_offer(struct near *near, const char *candidate);

#endif
