/*
 * near.c - see near.h.
 *
 * The distance is optimal string alignment (Damerau 1964): an insertion, a deletion, a substitution or a swap of
 * neighbours counts as one mistake. A candidate may need at most one mistake for every three letters, so that a short
 * word does not suggest something unrelated. A candidate that begins with the whole word counts as one mistake,
 * because people abbreviate.
 */
#include "core/base/near.h"

#include <stdint.h>
#include <string.h>

#include "core/base/id.h"

#include "core/base/check.h"
#include "core/base/minmax.h"

#define WORD_MAX 40      /* longer words get no hint */
#define FAR SIZE_MAX

static size_t slips(const char *a, const char *b)
{
	size_t row[3][WORD_MAX + 1];
	size_t a_size = strlen(a), b_size = strlen(b);
	size_t *before = row[0], *last = row[1], *now = row[2];

	ASSERT(a_size <= WORD_MAX && b_size <= WORD_MAX);
	memset(row, 0, sizeof row);
	for (size_t j = 0; j <= b_size; j++)
		last[j] = j;
	for (size_t i = 1; i <= a_size; i++) {
		size_t *oldest = before;

		now[0] = i;
		for (size_t j = 1; j <= b_size; j++) {
			now[j] = u64_min(u64_min(last[j] + 1, now[j - 1] + 1), last[j - 1] + (a[i - 1] != b[j - 1]));
			if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
				now[j] = u64_min(u64_min(now[j], before[j - 2] + 1), FAR);
		}
		before = last;
		last = now;
		now = oldest;
	}
	return last[b_size];
}

struct near near_to(const char *word)
{
	ASSERT(word);
	return (struct near){.word = word, .distance = FAR};
}

void near_offer(struct near *near, const char *candidate)
{
	size_t size = strlen(near->word), distance;

	if (size == 0 || size > WORD_MAX || strlen(candidate) > WORD_MAX)
		return;
	distance = strncmp(candidate, near->word, size) == 0 ? 1 : slips(near->word, candidate);
	if (distance < near->distance && distance <= (size + 2) / 3) {
		near->best = candidate;
		near->distance = distance;
	}
}

bool near_is_long_hex(const char *text)
{
	size_t digits = strspn(text, "0123456789abcdefABCDEF");

	return text[digits] == '\0' && digits >= ID_SIZE && digits != 2 * ID_SIZE;
}
