/*
 * prefetch.h - the records that wait at a group member until a command is free.
 *
 * The member joins with more room than it has commands, so the producer needs no new message. A record that waits here uses no
 * attempt: the member returns it as TASK_NOT_STARTED, and a crash counts only for a record that the member held alone.
 */
#ifndef CONSUME_PREFETCH_H
#define CONSUME_PREFETCH_H

#include "core/base/breaker.h"
#include "client/consume/solo.h"
#include "node/node.h"

/* Zero-initialised is empty and valid. */
struct prefetch {
	struct queue batches; /* struct streams_fact, each with its own references */
	uint64_t records;
};

/* The state of the member at the time of a call. */
struct prefetch_member {
	uint64_t limit; /* records that may wait; 0: it does not prefetch, or is stopping */
	bool has_free_slot; /* a command can start */
	const struct solo *solo;
	const struct breaker *breaker;
};

enum prefetch_action {
	PREFETCH_WAIT, /* there is no record, or no free command */
	PREFETCH_START,
	PREFETCH_RETURN /* report TASK_NOT_STARTED: the member stops, fails, is paused, runs a record alone or lost its link */
};

void prefetch_fini(struct prefetch *prefetch);

/* The number of further records that may wait. */
uint64_t prefetch_room(const struct prefetch *prefetch, const struct prefetch_member *member);
/* Queues a CONSUMER_BATCH of a group, and takes its message. false: the caller must start or return the records now. */
MUST_CHECK bool prefetch_put(struct prefetch *prefetch, const struct prefetch_member *member, const struct streams_fact *batch);
/*
 * Removes the oldest record, unless the result is PREFETCH_WAIT. *out is then a CONSUMER_BATCH of that one record, and the
 * caller drops its message and its stamp.
 */
enum prefetch_action prefetch_take(struct prefetch *prefetch, const struct prefetch_member *member, const struct node *node,
	struct streams_fact *out);

#endif
