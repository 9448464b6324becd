/*
 * handlers.h - the handlers of the POST routes. Each is in the file of its name.
 */
#ifndef GATEWAY_HANDLERS_H
#define GATEWAY_HANDLERS_H

#include "cmd/mosaik-gateway/task.h"
#include "stores/collections/lease.h"

#define JOB_LEASE_VALID (LEASE_DURATION - 500) /* msec; the margin is for clocks that run at different rates */

extern const struct task_handler handler_verb, handler_update, handler_txn, handler_watch, handler_claim, handler_job,
	handler_lock, handler_append, handler_read, handler_job_list, handler_batch, handler_mark, handler_placement;

void handler_mark_query(struct task *task); /* sends STREAM_QUERY_MARKS for the member `as`, or finishes the task */

#endif
