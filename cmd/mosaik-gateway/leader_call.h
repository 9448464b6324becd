/*
 * leader_call.h - a task's request to the leader of a replicated stream (stream_request.h), across elections.
 */
#ifndef GATEWAY_LEADER_CALL_H
#define GATEWAY_LEADER_CALL_H

#include "cmd/mosaik-gateway/task.h"

struct leader_call { /* starts zeroed */
	uint64_t id;
	enum query_level level;
	bool was_resent; /* an earlier copy may have had an effect */
};

/* Sends a new request, or after leader_call_take has returned false, the same one again. body: borrowed. */
void leader_call_send(struct task *task, struct leader_call *call, struct bytes body, enum query_level level);
bool leader_call_has_time(const struct task *task); /* for another copy before the deadline */
/*
 * For on_answer of a handler that takes failures. Returns true if the leader has replied; the next request is then a new one.
 * Otherwise the task has failed, or its next step should send the request again.
 */
bool leader_call_take(struct task *task, struct leader_call *call, const struct client_fact *answer);

#endif
