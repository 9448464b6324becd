/* breaker.c - see breaker.h. */
#include "core/base/breaker.h"

#include "core/base/backoff.h"

static const struct backoff beside_others = {.min = 1000, .max = 30000, .growth_percent = 100};
static const struct backoff alone = {.min = 1, .max = 250, .growth_percent = 100};

bool breaker_fail(struct breaker *breaker, msec now, uint64_t job)
{
	if (!breaker_is_open(breaker)) {
		for (uint32_t i = 0; i < breaker->failures; i++)
			if (breaker->job[i] == job)
				return false;
		breaker->job[breaker->failures] = job;
	}
	breaker->failures += breaker->failures < UINT32_MAX;
	breaker->failed_at = now;
	return breaker->failures == BREAKER_JOBS;
}

void breaker_succeed(struct breaker *breaker)
{
	breaker->failures = 0;
}

bool breaker_is_open(const struct breaker *breaker)
{
	return breaker->failures >= BREAKER_JOBS;
}

msec breaker_resume_at(const struct breaker *breaker, bool has_other_worker)
{
	const struct backoff *pause = has_other_worker ? &beside_others : &alone;

	if (!breaker_is_open(breaker))
		return 0;
	return breaker->failed_at + backoff_after(pause, breaker->failures - BREAKER_JOBS + 1);
}

msec breaker_probe_at(const struct breaker *breaker)
{
	return breaker_is_open(breaker) ? breaker->failed_at + beside_others.max : MSEC_NEVER;
}
