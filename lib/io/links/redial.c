/*
 * redial.c - see redial.h.
 */
#include "io/links/redial.h"

#include "core/base/backoff.h"

#define ANSWER_PROBE_TIMEOUTS 3
#define LATE 100    /* msec; after a check this late, packets may be waiting in the socket */
#define MARGIN 50   /* msec; our last acknowledgement reached the peer a little later, and it must count the silence too */

static const struct backoff dial_backoff = {.min = 1000, .max = 2000, .growth_percent = 100};

/* The interval between the packets of a busy connection: 1 s by default. */
static msec busy_interval(const struct redial_path *path)
{
	return path->silent_max * 2 / 5;
}

msec redial_silent_at(const struct redial_path *path)
{
	msec answer_within = msec_max(busy_interval(path), ANSWER_PROBE_TIMEOUTS * path->probe_timeout);

	return msec_max(path->heard_at + path->silent_max, path->asked_at + answer_within);
}

bool redial_is_silent(const struct redial *redial, const struct redial_path *path)
{
	return redial->delay > 0 && redial->heard_at == path->heard_at;
}

enum redial_action redial_check(struct redial *redial, msec now, const struct redial_path *path)
{
	msec dial_at = redial_silent_at(path) + MARGIN;
	bool was_silent = redial->delay > 0;

	if (was_silent ? !redial_is_silent(redial, path) : now < dial_at) {
		*redial = (struct redial){.due = msec_max(dial_at, now + 1)};
		return was_silent ? REDIAL_RECOVERED : REDIAL_WAIT;
	}
	if (!redial->is_deferred && now > redial->due + LATE) {
		redial->is_deferred = true;
		redial->due = now + LATE + path->probe_timeout;
		return REDIAL_WAIT;
	}
	redial->is_deferred = false;
	redial->heard_at = path->heard_at;
	redial->delay = backoff_next(&dial_backoff, redial->delay);
	redial->due = now + redial->delay;
	return REDIAL_DIAL;
}

bool redial_advance(struct redial *redial, const struct redial_path *path)
{
	msec dial_at = redial_silent_at(path) + MARGIN;

	if (redial->is_deferred || redial_is_silent(redial, path) || dial_at >= redial->due)
		return false;
	redial->due = dial_at;
	return true;
}

bool redial_is_replaced(const struct redial_path *path, msec now, bool is_busy)
{
	struct redial_path expected = *path;

	if (is_busy)
		expected.asked_at = msec_min(path->asked_at, path->heard_at + busy_interval(path));
	return now >= redial_silent_at(&expected);
}

/* The first hello starts the time for a keep-alive packet and its answer. The second shows that the path has kept working. */
bool redial_is_forgotten(struct redial *redial, msec now, const struct redial_path *path)
{
	if (!redial_is_silent(redial, path))
		return false;
	if (redial->answer_by != 0 && now < redial->answer_by + path->silent_max)
		return now >= redial->answer_by;
	redial->answer_by = now + busy_interval(path) + LATE + ANSWER_PROBE_TIMEOUTS * path->probe_timeout;
	redial->due = redial->answer_by;
	return false;
}

msec redial_confirm_at(const struct redial_path *path, msec now)
{
	msec at = path->heard_at + busy_interval(path) + path->silent_max + MARGIN;

	return now < at ? at : MSEC_NEVER;
}
