/*
 * pace.c - see pace.h. An unused allowance is saved for a tenth of a second only, so that no burst follows a pause.
 * The calculation uses whole numbers, so nothing drifts.
 */
#include "core/base/pace.h"

#include "core/base/check.h"

#define SAVED_FOR 100    /* msec */

struct pace pace_new(struct rate rate, msec now)
{
	return (struct pace){.rate = rate, .saved = (uint64_t)rate.span, .last = now};
}

uint64_t pace_allows(struct pace *pace, msec now)
{
	uint64_t most = pace->rate.records * SAVED_FOR, span = (uint64_t)pace->rate.span;
	msec past = now - pace->last;

	pace->last = now;
	if (pace->rate.records == 0)
		return UINT64_MAX;
	ASSERT(past >= 0);
	if (most < span)
		most = span;
	/* After one span nothing more can be saved; this limit keeps the product small. */
	past = msec_min(past, pace->rate.span);
	pace->saved += (uint64_t)past * pace->rate.records;
	if (pace->saved > most)
		pace->saved = most;
	return pace->saved / span;
}

void pace_spend(struct pace *pace, uint64_t records)
{
	if (pace->rate.records == 0)
		return;
	ASSERT(records <= pace->saved / (uint64_t)pace->rate.span);
	pace->saved -= records * (uint64_t)pace->rate.span;
}

msec pace_due(const struct pace *pace)
{
	uint64_t missing = (uint64_t)pace->rate.span;

	if (pace->rate.records == 0)
		return MSEC_NEVER;
	missing -= pace->saved < missing ? pace->saved : missing;
	return pace->last + (msec)((missing + pace->rate.records - 1) / pace->rate.records);
}
