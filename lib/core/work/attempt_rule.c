/* attempt_rule.c - see attempt_rule.h. */
#include "core/work/attempt_rule.h"

uint64_t attempt_limit(uint64_t attempts_max, uint8_t shared)
{
	return attempts_max == 0 || attempts_max > RETRY_UNLIMITED - shared ? attempts_max : attempts_max + shared;
}

/* The finalizer of SplitMix64, so that consecutive offsets get unrelated delays. */
static uint64_t mix(uint64_t number)
{
	number = (number ^ number >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	number = (number ^ number >> 27) * UINT64_C(0x94d049bb133111eb);
	return number ^ number >> 31;
}

msec attempt_jitter(msec backoff, uint64_t job, uint64_t failed_runs)
{
	uint64_t extra = mix(mix(job) + failed_runs) % (uint64_t)(backoff / 4 + 1);

	return msec_min(backoff + (msec)extra, RETRY_DELAY_MAX);
}
