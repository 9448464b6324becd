/*
 * validation.h - the queue and the cached results of external validators. It does no I/O: its owner takes requests, runs the
 * validator and reports how it ended.
 *
 * An acceptance or a rejection is final for one rule, peer and ticket. Any other result refuses the ticket until a retry.
 */
#ifndef TICKETS_VALIDATION_H
#define TICKETS_VALIDATION_H

#include "core/base/table.h"
#include "mesh/tickets/ticket.h"

#define VALIDATION_QUEUE_MAX 256
#define VALIDATION_RETRY_MIN 1000 /* msec */
#define VALIDATION_RETRY_MAX 60000

struct validation_request {
	uint64_t rule; /* the owner's number for it */
	struct id peer;
	struct blob *ticket;
};

/* Zero-initialised is empty and valid. */
struct validation {
	struct id_table results; /* hash of rule, peer and ticket -> struct validation_result * */
	struct validation_request queue[VALIDATION_QUEUE_MAX];
	size_t queued;
};

enum validation_outcome { VALIDATION_ACCEPTED, VALIDATION_REJECTED, VALIDATION_FAILED };

void validation_fini(struct validation *validation);

/*
 * Returns the cached verdict, or queues the request, whose ticket is kept. If the queue is full, the verdict is pending too:
 * the ticket is judged again when the next result arrives.
 */
struct ticket_verdict validation_judge(struct validation *validation, const struct validation_request *request, msec wall);

/* Takes the oldest request, which the caller must pass to validation_finish. false: there is none. */
bool validation_take(struct validation *validation, struct validation_request *out);

/*
 * Stores the result of a request, and releases its ticket. `status` is the validator's exit status, or -1 if it has none.
 * With status 0, `output` must be one Unix time in seconds.
 */
enum validation_outcome validation_finish(struct validation *validation, msec wall, const struct validation_request *request,
	int status, struct bytes output);

#endif
