/* drain_control_check.c - the invariants of drain_control.h. */
#include "stores/hosting/drain_control.h"

void drain_control_check(const struct drain_control *control)
{
	const enum drain_mode mode = drain_control_mode(control);
	const bool is_request = control->marker == MARKER_REQUEST || control->marker == MARKER_REQUEST_FORCED;

	ASSERT(control->marker < MARKERS);
	ASSERT(!is_request || mode == DRAIN_OFF);
	ASSERT(!control->was_missing || mode != DRAIN_OFF);
	ASSERT((control->decide_by != 0) == is_request);
	ASSERT((control->began_at != 0) == (is_request || mode == DRAIN_ON || mode == DRAIN_FORCED));
	ASSERT(control->began_at <= control->progress_at && control->progress_at < control->poll_at);
}
