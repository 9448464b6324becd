/*
 * backoff.h - exponential backoff. The caller stores the current delay, and adds jitter if it needs any (rng_jitter).
 */
#ifndef BASE_BACKOFF_H
#define BASE_BACKOFF_H

#include "core/base/time.h"

struct backoff {
	msec min, max;      /* the first delay, which is positive, and the longest */
	int growth_percent; /* of each delay over the previous one: 100 doubles it */
};

/* Returns the delay that follows `delay`. The first delay follows 0. */
msec backoff_next(const struct backoff *backoff, msec delay);
/* Returns the delay after that many consecutive failures, which is `min` after the first. */
msec backoff_after(const struct backoff *backoff, uint64_t failures);

#endif
