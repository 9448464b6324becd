/*
 * time.h - instants and spans in milliseconds.
 *
 * `now`, which every machine is given, is a monotonic clock with an arbitrary zero. Wall-clock milliseconds (since
 * 1970, for versions of peer entries) are always called `wall`.
 */
#ifndef BASE_TIME_H
#define BASE_TIME_H

#include <stdint.h>

typedef int64_t msec;
#define MSEC_NEVER INT64_MAX

static inline msec msec_min(msec a, msec b)
{
	return a < b ? a : b;
}

static inline msec msec_max(msec a, msec b)
{
	return a > b ? a : b;
}

/* start + span, or MSEC_NEVER if that is too far. span >= 0. */
static inline msec msec_after(msec start, msec span)
{
	return start > MSEC_NEVER - span ? MSEC_NEVER : start + span;
}

#endif
