/*
 * collection_events.h - a queue of changes on their way to stdout, or to one run of CMD each. Because they are
 * queued, a slow reader does not keep the program from noticing that it should end.
 */
#ifndef CMD_COLLECTION_EVENTS_H
#define CMD_COLLECTION_EVENTS_H

#include "program/verbs/change_text.h"
#include "program/lease/hook.h"
#include "io/runtime/runtime.h"

#define EVENTS_BYTES_MAX (16u << 20)     /* in the queue; above this, the caller should stop listening until there is less */

struct collection_events;

struct collection_events_options {
	struct runtime *runtime;
	struct collection_shape shape;
	struct change_form form;
	char **command;              /* NULL: stdout */
	uint64_t retries;            /* of CMD, as in hook.h, and the next one */
	msec settle;
	uint64_t most;               /* how many to tell at most; 0: no limit */
};

struct collection_events *events_new(const struct collection_events_options *options);
void events_free(struct collection_events *events);   /* ends a CMD that runs; the loop must run once more; NULL is fine */

/* change: encoded, copied; empty: a reset. cursor: copied; NULL: none. ERROR_MALFORMED: it is not a change of this shape. */
MUST_CHECK enum error events_add(struct collection_events *events, uint64_t version, struct bytes change, bool is_last,
	const char *cursor);
size_t events_bytes(const struct collection_events *events);     /* in the queue */

/*
 * To be called once per turn: tells what can be told now. Returns false when it is over; *status is then EXIT_YES
 * after the last change, 128 + SIGPIPE, the status of a CMD that failed, or what else went wrong.
 */
bool events_tell(struct collection_events *events, int *status);
msec events_due(const struct collection_events *events);         /* when a turn is due; MSEC_NEVER: when something happens */

#endif
