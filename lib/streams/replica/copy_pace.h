/*
 * copy_pace.h - limits the rate of a copy that nothing waits for, so that other writes keep their latency.
 *
 * Such a copy fetches small pages, and pauses after each. On a link with a long round trip, the pages are larger. Records that
 * are published meanwhile are copied without a limit, so the copy ends however fast they arrive.
 */
#ifndef REPLICA_COPY_PACE_H
#define REPLICA_COPY_PACE_H

#include <stddef.h>

#include "core/base/time.h"

#define COPY_PACE_PAGE ((size_t)256 * 1024) /* bytes, at least */
#define COPY_PACE_PAUSE 4 /* msec */

/* Zero-initialised: the copy has not begun. */
struct copy_pace {
	uint64_t end; /* of the stream, at the first request */
	msec asked_at, took; /* of the last page */
};

/* Returns the bytes to request from this offset, or 0 if there is no limit. end: of the stream. */
size_t copy_pace_begin_page(struct copy_pace *pace, msec now, uint64_t offset, uint64_t end);
msec copy_pace_end_page(struct copy_pace *pace, msec now); /* of a limited request; returns the pause */

#endif
