/* copy_pace.c - see copy_pace.h. */
#include "streams/replica/copy_pace.h"

#include "core/base/minmax.h"

#define RATE_MIN 16000 /* bytes in a msec */
#define TOOK_MAX 1000 /* msec */

size_t copy_pace_begin_page(struct copy_pace *pace, msec now, uint64_t offset, uint64_t end)
{
	if (pace->end == 0)
		pace->end = end;
	pace->asked_at = now;
	return offset < pace->end ? u64_max(COPY_PACE_PAGE, RATE_MIN * (uint64_t)pace->took) : 0;
}

msec copy_pace_end_page(struct copy_pace *pace, msec now)
{
	pace->took = msec_min(now - pace->asked_at, TOOK_MAX);
	return COPY_PACE_PAUSE;
}
