/*
 * backoff.c - see backoff.h.
 */
#include "core/base/backoff.h"

msec backoff_next(const struct backoff *backoff, msec delay)
{
	return msec_min(msec_max(delay + delay * backoff->growth_percent / 100, backoff->min), backoff->max);
}

msec backoff_after(const struct backoff *backoff, uint64_t failures)
{
	msec delay = backoff->min;

	for (; failures > 1 && delay < backoff->max; failures--)
		delay = backoff_next(backoff, delay);
	return delay;
}
