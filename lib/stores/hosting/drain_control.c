/* drain_control.c - see drain_control.h. */
#include "stores/hosting/drain_control.h"

static constexpr msec POLL_IDLE = 1000;
static constexpr msec POLL_BUSY = 100;
static constexpr msec SETTLE_WAIT = HEALTH_DELAY_MAX; /* for which a request waits for a leader, answers, or a store to open */
static constexpr msec STUCK_AFTER = 5000; /* after which an unfinished drain is a fault */

static bool is_request(enum drain_marker marker)
{
	return marker == MARKER_REQUEST || marker == MARKER_REQUEST_FORCED;
}

static bool is_busy(enum drain_marker marker)
{
	return is_request(marker) || marker == MARKER_ACTIVE || marker == MARKER_ACTIVE_FORCED;
}

static struct drain_verdict judge_request(struct drain_control *control, msec now, const struct drain_survey *survey)
{
	/* A refusal comes at once, before the other groups have had the time to answer, so it must not name them. */
	const struct buffer *reasons = survey->refusing.size > 0 ? &survey->refusing : &survey->unsettled;

	if (control->decide_by == 0)
		control->decide_by = now + SETTLE_WAIT;
	if (reasons->size == 0) {
		control->progress_at = now;
		return (struct drain_verdict){.next = survey->is_forced ? MARKER_ACTIVE_FORCED : MARKER_ACTIVE};
	}
	if (survey->refusing.size > 0 || now >= control->decide_by)
		return (struct drain_verdict){.next = MARKER_REFUSED, .reasons = reasons};
	return (struct drain_verdict){.next = control->marker};
}

static struct drain_verdict judge_drain(struct drain_control *control, msec now, struct drain_survey *survey, bool is_flushing)
{
	/* A write after the marker would make it outdated, and so repeat the drain at the next start. */
	if (survey->pending.size == 0 && is_flushing)
		buffer_append(&survey->pending, bytes_of_text("a store is still writing to the disk\n"));
	if (survey->verifying > 0)
		control->progress_at = now;
	if (survey->pending.size == 0)
		return (struct drain_verdict){.next = MARKER_DONE, .reasons = &survey->pending};
	return (struct drain_verdict){control->marker, &survey->pending, now - control->progress_at >= STUCK_AFTER};
}

enum drain_mode drain_control_mode(const struct drain_control *control)
{
	if (control->marker == MARKER_DONE)
		return DRAIN_COMPLETE;
	if (control->marker == MARKER_ACTIVE_FORCED)
		return DRAIN_FORCED;
	return control->marker == MARKER_ACTIVE ? DRAIN_ON : DRAIN_OFF;
}

enum marker_finding drain_control_on_read(struct drain_control *control, enum drain_marker found, bool has_neighbour)
{
	const bool was_missing = control->was_missing;

	control->was_missing = found == MARKER_NONE && drain_control_mode(control) != DRAIN_OFF && !has_neighbour;
	if (control->was_missing) /* not lost at once, because the directory may still be being removed */
		return was_missing ? FINDING_IS_LOST : FINDING_IS_MISSING;
	control->marker = found;
	return FINDING_IS_VALID;
}

enum drain_marker drain_control_first_move(const struct drain_control *control, bool is_outdated)
{
	if (is_request(control->marker)) /* the command that waited for it has already reported a failure */
		return MARKER_NONE;
	return control->marker == MARKER_DONE && is_outdated ? MARKER_ACTIVE : control->marker;
}

void drain_control_on_moved(struct drain_control *control, enum drain_marker to)
{
	control->marker = to;
	if (to == MARKER_REFUSED) /* the next request may arrive before the next poll */
		control->began_at = control->decide_by = 0;
}

bool drain_control_begin_poll(struct drain_control *control, msec now, struct drain_survey *survey)
{
	ASSERT(now > 0);
	if (!is_request(control->marker))
		control->decide_by = 0;
	if (!is_busy(control->marker))
		control->began_at = 0;
	else if (control->began_at == 0)
		control->began_at = control->progress_at = now;
	*survey = (struct drain_survey){.began_at = control->began_at,
		.is_forced = control->marker == MARKER_REQUEST_FORCED || control->marker == MARKER_ACTIVE_FORCED};
	return is_busy(control->marker);
}

struct drain_verdict drain_control_end_poll(struct drain_control *control, msec now, struct drain_survey *survey,
	bool is_flushing)
{
	control->poll_at = now + (is_busy(control->marker) ? POLL_BUSY : POLL_IDLE);
	if (is_request(control->marker))
		return judge_request(control, now, survey);
	if (is_busy(control->marker))
		return judge_drain(control, now, survey, is_flushing);
	if (control->marker == MARKER_RESUME)
		return (struct drain_verdict){.next = MARKER_NONE, .reasons = &survey->pending};
	return (struct drain_verdict){.next = control->marker};
}
