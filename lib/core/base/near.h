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

/* Whether the text is 32 or more hex digits, but not the 64 of an id. A network secret of this form is refused as cut. */
bool near_is_long_hex(const char *text);

#endif
