/*
 * task.h - a POST request in progress: its exchange, its channel and its timer. A handler supplies the steps.
 *
 * A task may outlive its response, to return a job or to leave the queue of a lock.
 */
#ifndef GATEWAY_TASK_H
#define GATEWAY_TASK_H

#include "core/base/queue.h"
#include "program/api/api_handle.h"
#include "cmd/mosaik-gateway/attendance.h"
#include "cmd/mosaik-gateway/channel.h"
#include "cmd/mosaik-gateway/monitor.h"
#include "cmd/mosaik-gateway/token_load.h"
#include "mesh/access/token_list.h"

struct task;

struct task_runner {
	struct channel_pool channels;
	const struct token_list *tokens; /* borrowed */
	struct lock_peers *lock_peers;
	struct monitor monitor;
	struct attendees attendance;
	msec timeout; /* of a request, apart from its `wait` */
	bool is_stopping;
	struct list tasks;
	size_t lingering; /* tasks that have outlived their response; they still count as open requests */
	struct token_load load; /* of open requests, including those tasks */
	struct heap timers;
	struct id_table turns; /* the task that has each turn */
	struct queue publishers; /* idle ones, for handler_append.c */
};

struct task_handler { /* only `step` is required */
	size_t size; /* of task.state, which starts zeroed */
	void (*start)(struct task *task); /* a member is connected, so the store's types are known; `step` follows */
	void (*step)(struct task *task); /* after any event, unless a call is open */
	void (*on_answer)(struct task *task, const struct client_fact *answer); /* to task_call; `step` follows */
	bool takes_failures; /* on_answer also gets failed calls; otherwise they finish the task */
	void (*on_fact)(struct task *task, const struct client_fact *fact); /* see channel_user */
	void (*fini)(struct task *task); /* also if the task has not started */
};

struct task {
	struct task_runner *runner;
	const struct task_handler *handler;
	void *state;
	enum { TASK_CONNECTING, TASK_RUNNING, TASK_EXPLAINING, TASK_OVER } phase;
	struct api_request request;
	struct api_handle handle; /* the request's lease or cursor; for a new lease, its length */
	struct buffer handle_storage;
	struct http_exchange *exchange; /* NULL: the response has ended */
	struct channel_user user;
	struct channel_user lookup; /* TASK_EXPLAINING: of the registry */
	struct survey *recall; /* TASK_EXPLAINING: of the daemons, if the registry lacks the store; otherwise NULL */
	msec received_at;
	msec deadline; /* of connecting and of calls */
	msec searches_until; /* a search that finds no member is repeated until then, or until the end of `wait` */
	msec resume_at; /* no step runs before it */
	struct buffer command; /* for the next call; emptied at its answer */
	struct buffer output; /* JSON lines. With an error of status 404 or 409, they become its member "found" */
	struct api_framer framer;
	bool shows_version; /* `position` is the version of the store, for a header of the response */
	uint64_t position; /* of the last answer */
	bool reads_snapshot; /* so it needs a channel of its own; task_reconnect follows a change */
	bool is_revoked; /* a reload has removed its token or its permission */
	struct api_error error;
	enum api_effect effect;
	struct list place, queue;
	struct heap_node timer;
	struct id turn; /* that it has or waits for; zero: none */
};

/* Takes the exchange and the request. */
void task_runner_add(struct task_runner *runner, struct http_exchange *exchange, struct api_request *request,
	const struct task_handler *handler);
void task_runner_run(struct task_runner *runner);
msec task_runner_deadline(const struct task_runner *runner);
/* After a reload: ends the reads, watches and waits that their token does not allow. Other writes run to their end. */
void task_runner_revoke(struct task_runner *runner);
void task_runner_stop(struct task_runner *runner); /* ends waits and watches; other requests run to their end */
void task_runner_fini(struct task_runner *runner); /* fails the remaining tasks */
/* Ends an exchange that has no task. */
void task_refuse(struct http_exchange *exchange, const struct api_error *error, enum api_effect effect);

msec task_now(const struct task *task);
msec task_waits_until(const struct task *task); /* the end of the request's `wait` */
const struct collection_shape *task_shape(const struct task *task);
const char *task_token_name(const struct task *task); /* borrowed until a reload; empty: none */
/* Returns NAME@HOST in `room` if the caller's token has a name. Otherwise --name, which may be NULL. */
const char *task_holder(const struct task *task, char room[ENTRY_HOST_MAX + 1]);
void task_wake_at(struct task *task, msec at); /* for the next step only; the earliest time counts. 0: at once */
void task_extend(struct task *task); /* the timeout starts again */
void task_reconnect(struct task *task); /* takes a new channel; `start` follows again */
void task_turn_to(struct task *task, enum api_party party); /* the same, to that group */
void task_hand_over(struct task *task, const struct task_handler *handler); /* replaces the handler and its state */

/* These send task.command. They finish the task if that is too large, or if its time is up. */
void task_call(struct task *task, struct client_request request);
void task_query(struct task *task, enum client_snapshot snapshot);
void task_propose(struct task *task);
/* Tasks with the same kind of channel, store and key take turns. Returns false until it is this one's, which wakes it. */
bool task_take_turn(struct task *task, struct bytes key);
void task_pass_turn(struct task *task);

/* Returns whether the caller has gone, is revoked, or waits while the gateway is stopping, and then sets task.error. */
bool task_is_unwanted(struct task *task);
/* Sets task.error. reason: of a call. ERROR_CANCELLED: the time is up or the channel has failed, and it had no effect. */
void task_explain(struct task *task, enum error reason);
/* Appends the members of a lease that lasts until this time. */
void task_put_lease(struct task *task, const struct api_handle *lease, msec until);
void task_put_count(struct task *task, uint64_t count); /* appends a line */
void task_stream(struct task *task); /* sends task.output as a part of the response */
/* The same for a response that ends. Returns false if the task has finished, or must wait until the caller has room. */
bool task_send_page(struct task *task);
bool task_next_page(struct task *task); /* the same, but finishes a task that is unwanted */
void task_respond(struct task *task); /* ends the response with task.output or task.error, unless it has ended */
void task_finish(struct task *task); /* responds; only `fini` follows */
void task_fail(struct task *task, enum error reason); /* explains and finishes */
/* After a failed call: if it had no effect and may succeed soon, the next step follows a pause. Otherwise as task_fail. */
void task_retry(struct task *task, enum error reason);
void task_fail_snapshot(struct task *task); /* the same if two pages have different versions */

#endif
