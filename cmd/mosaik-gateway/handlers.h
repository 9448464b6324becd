/*
 * handlers.h - the handlers of the POST routes. Each is in the file of its name.
 */
#ifndef GATEWAY_HANDLERS_H
#define GATEWAY_HANDLERS_H

#include "cmd/mosaik-gateway/task.h"
#include "stores/collections/lease.h"
#include "stores/pool/pool_call.h"
#include "streams/ledger/stream_lease.h"
#include "streams/replica/stream_query.h"

#define JOB_LEASE_VALID (LEASE_DURATION - 500) /* msec; the margin is for clocks that run at different rates */

extern const struct task_handler handler_verb, handler_txn, handler_watch, handler_claim, handler_job, handler_lock,
	handler_append, handler_read, handler_job_list, handler_batch, handler_mark, handler_placement, handler_info,
	handler_edit, handler_group_claim, handler_group_lease, handler_group_admin, handler_claim_more, handler_job_leases,
	handler_job_pause, handler_job_result;

/* Appends the members of a lease whose ttl runs from this time. */
void handler_group_put_lease(struct task *task, const struct stream_lease *lease, msec began_at);
void handler_job_result_refuse(struct task *task); /* sets the error for a queue that keeps no done jobs */
void handler_mark_query(struct task *task); /* sends STREAM_QUERY_MARKS for the member `as`, or finishes the task */
void handler_info_query(struct task *task); /* sends the query of settings_wire.h */
void handler_info_continue(struct task *task,
	const struct stream_info *stream); /* hands a stream's `info` over; it has a run */

/* These hand an `edit` of the placement over to their handler, and connect to its group. The call is copied. */
void handler_edit_continue(struct task *task, const struct pool_call *call); /* after POOL_NEEDS_EDIT */
void handler_placement_continue(struct task *task, const struct pool_call *call); /* with the index of that edit */

#endif
