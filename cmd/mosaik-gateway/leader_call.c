/*
 * leader_call.c - see leader_call.h.
 */
#include "cmd/mosaik-gateway/leader_call.h"

#include "io/keys/key.h"
#include "streams/replica/stream_request.h"

#define RETRY_DELAY 50 /* msec */

void leader_call_send(struct task *task, struct leader_call *call, struct bytes body, enum query_level level)
{
	if (call->id == 0) {
		key_entropy(&call->id, sizeof call->id);
		*call = (struct leader_call){.id = call->id | 1, .level = level};
	}
	stream_request_encode(&(struct stream_request){call->id, body}, &task->command);
	task_call(task,
		(struct client_request){.kind = REQUEST_QUERY,
			.level = call->level,
			.is_idempotent = true,
			.has_effect = true});
}

static bool may_pass(enum error reason)
{
	return reason == ERROR_INDETERMINATE || reason == ERROR_NOT_LEADER || reason == ERROR_GRACEFUL || reason == ERROR_BUSY;
}

bool leader_call_has_time(const struct task *task)
{
	return task_now(task) + 2 * RETRY_DELAY < task->deadline;
}

bool leader_call_take(struct task *task, struct leader_call *call, const struct client_fact *answer)
{
	const msec deadline = task->deadline;

	call->was_resent |= task->user.call.sends > 1 || answer->reason == ERROR_INDETERMINATE;
	if (answer->reason == OK) {
		call->id = 0;
		return true;
	}
	/* A replica that has just started may not have applied the end of the upgrade yet. */
	if (answer->reason == ERROR_OLDER_MEMBER && call->level != QUERY_STRONG) {
		call->level = QUERY_STRONG;
		return false;
	}
	if (answer->reason == ERROR_INDETERMINATE)
		task->effect = API_MAYBE_APPLIED;
	task->resume_at = task_now(task) + RETRY_DELAY;
	if (!leader_call_has_time(task) || !may_pass(answer->reason)) {
		task_fail(task, answer->reason);
		return false;
	}
	task_reconnect(task);
	task->deadline = deadline;
	return false;
}
