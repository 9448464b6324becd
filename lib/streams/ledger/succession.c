/* succession.c - see succession.h. */
#include "streams/ledger/succession.h"

#define RANGES_MAX 1024 /* beyond it, the oldest range is forgotten, so its records may be delivered again */

void succession_fini(struct succession *succession)
{
	criteria_free(succession->criteria);
	succession->criteria = NULL;
	ranges_fini(&succession->done);
	ranges_fini(&succession->skips);
}

struct succession succession_copy(const struct succession *succession)
{
	struct succession copy = {.criteria = criteria_copy(succession->criteria), .successor = succession->successor};

	ranges_unite(&copy.done, &succession->done);
	ranges_unite(&copy.skips, &succession->skips);
	return copy;
}

void succession_add(struct succession *succession, const struct criteria *criteria, struct range done)
{
	if (done.end <= done.first)
		return;
	if (!criteria_equal(succession->criteria, criteria)) {
		criteria_free(succession->criteria);
		succession->criteria = criteria_copy(criteria);
		ranges_fini(&succession->done);
	}
	ranges_add(&succession->done, done.first, done.end);
	if (succession->done.count > RANGES_MAX)
		ranges_remove(&succession->done, 0, succession->done.range[0].end);
}

void succession_begin(struct succession *succession, const struct succession *before, uint64_t key,
	const struct criteria *criteria)
{
	if (!criteria_equal(before->criteria, criteria) || before->done.count == 0)
		return;
	succession->successor = key;
	ranges_fini(&succession->skips);
	ranges_unite(&succession->skips, &before->done);
}

struct range succession_next_skip(const struct succession *succession, uint64_t key, uint64_t offset)
{
	if (key != succession->successor)
		return (struct range){UINT64_MAX, UINT64_MAX};
	return ranges_next(&succession->skips, offset);
}

void succession_expire(struct succession *succession, uint64_t first)
{
	ranges_remove(&succession->done, 0, first);
	ranges_remove(&succession->skips, 0, first);
}
