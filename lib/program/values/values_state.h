/*
 * values_state.h - the member "mosaik" of a line of `dump`, which holds the state of an entry (collections/export.h).
 *
 *      {"ttl_ms":4200}                                       map, set: the remaining TTL
 *      {"state":"leased"}                                    map, set: written with --while
 *      {"state":"delayed","attempts":2,"delay_ms":8000}      pqueue: the state is ready, running, delayed, failed or done
 *      {}                                                    no state, where values_state_is_required
 *
 * A job's record (outcomes/job_record.h) adds the times "at", "next_at" and "finished_at" in msec since 1970, "every_ms",
 * "last_run" (done or failed), "status", and "result" or "last_error". A job that waits for its plan has no "delay_ms".
 */
#ifndef CMD_VALUES_STATE_H
#define CMD_VALUES_STATE_H

#include "program/values/values.h"
#include "stores/collections/export.h"

/* Whether `ls` prints each entry as one unescaped text, which could look like a line of `dump` without this member. */
bool values_state_is_required(const struct collection_shape *shape);

/* Appends the member to the open object at the end of *out, if the entry has a state or the member is required. */
void values_state_add(const struct collection_shape *shape, const struct entry_state *state, struct buffer *out);

/*
 * Reads the member's value, which is in the stored form of values/document.h. If it is empty or null, *out is all zero.
 * ERROR_BAD_TEXT: it is invalid, or has a member that this kind of store would drop; `problem` has the reason.
 * out->record borrows from *text, whose content is replaced.
 */
MUST_CHECK enum error values_state_read(enum collection_kind kind, struct bytes json, struct entry_state *out,
	struct buffer *text, char problem[VALUES_PROBLEM_SIZE]);
/*
 * `ls` and `get` print "ready_at" in place of that member. Delays a job without a state until that time, which may be empty or
 * null. wall: msec since 1970. ERROR_BAD_TEXT: it is no time; `problem` has the reason.
 */
MUST_CHECK enum error values_state_delay(struct bytes ready_at, msec wall, struct entry_state *state,
	char problem[VALUES_PROBLEM_SIZE]);

#endif
