/*
 * drain_control.h - decides how a daemon answers `mosaik node drain` and `resume`, and when its drain is done.
 *
 *      REQUEST ---> ACTIVE ---> DONE ---> RESUME ---> NONE
 *         |
 *         +-------> REFUSED ---> NONE
 *
 * The command and the daemon share this state as a marker on disk, which the driver polls. A request is accepted only if the
 * lock group and every store can be left, so a refused drain changes nothing. A state applies once it is on disk.
 */
#ifndef HOSTING_DRAIN_CONTROL_H
#define HOSTING_DRAIN_CONTROL_H

#include "stores/hosting/drain_survey.h"

/* In the order in which a marker moves, so that a search cannot miss one that is being renamed. */
enum drain_marker {
	MARKER_NONE,
	MARKER_REQUEST,
	MARKER_REQUEST_FORCED,
	MARKER_ACTIVE,
	MARKER_ACTIVE_FORCED,
	MARKER_DONE,
	MARKER_REFUSED,
	MARKER_RESUME,
	MARKERS
};

/* Zero-initialised at the start. The driver only reads it. */
struct drain_control {
	enum drain_marker marker;
	bool was_missing; /* at the last read, the marker of an accepted drain was gone */
	msec poll_at;
	msec began_at; /* of the request or drain; 0: there is none */
	msec progress_at;
	msec decide_by; /* for a request; 0: there is none */
};

enum marker_finding : uint8_t {
	FINDING_IS_VALID,
	FINDING_IS_MISSING, /* the last state stays in force */
	FINDING_IS_LOST /* likewise, and the driver must write the marker again */
};

/* The result of a poll. */
struct drain_verdict {
	enum drain_marker next; /* if it differs from the marker, the driver moves that, after it has stored the reasons */
	const struct buffer *reasons; /* to be published; borrowed from the survey. NULL: they stay as they are */
	bool is_stuck; /* the first reason is a fault */
};

enum drain_mode drain_control_mode(const struct drain_control *control);
/* has_neighbour: another daemon uses the directory, and removes the marker when it resumes. */
enum marker_finding drain_control_on_read(struct drain_control *control, enum drain_marker found, bool has_neighbour);
/* Returns the marker that must replace the first one that was read. is_outdated: a store was written after the drain. */
enum drain_marker drain_control_first_move(const struct drain_control *control, bool is_outdated);
void drain_control_on_moved(struct drain_control *control, enum drain_marker to);

/*
 * A poll is due at poll_at, unless the marker is being moved. It is a read, followed by these two calls. The first initialises
 * *survey, and returns whether the driver must add its groups to it. is_flushing: a store that has left still writes.
 */
bool drain_control_begin_poll(struct drain_control *control, msec now, struct drain_survey *survey);
struct drain_verdict drain_control_end_poll(struct drain_control *control, msec now, struct drain_survey *survey,
	bool is_flushing);

void drain_control_check(const struct drain_control *control); /* asserts the invariants after a poll; for tests */

#endif
