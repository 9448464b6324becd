/*
 * task.c - see task.h.
 */
#include "cmd/mosaik-gateway/task.h"

#include <inttypes.h>
#include <stdio.h>

#include "client/survey/recall.h"
#include "core/base/memory.h"
#include "program/api/api_guard.h"
#include "program/client/absence_text.h"
#include "program/client/placement.h"
#include "program/formats/json_put.h"
#include "cmd/mosaik-gateway/channel_error.h"
#include "mesh/discovery/card.h"
#include "mesh/discovery/group_name.h"

#define SEARCH_INTERVAL 500 /* msec */
#define LOOKUP_TIMEOUT 1000 /* msec */
#define RECALL_IN_FLIGHT_MAX 16 /* daemons */
#define RETRY_PAUSE 50 /* msec */
#define RETRY_AFTER "1" /* seconds */

msec task_now(const struct task *task)
{
	return catalog_client_now(task->runner->channels.catalog);
}

msec task_waits_until(const struct task *task)
{
	return task->received_at + (msec)task->request.member[API_WAIT].number;
}

const struct collection_shape *task_shape(const struct task *task)
{
	return &task->user.channel->shape;
}

/* NULL: the gateway has no tokens, or this one was revoked. */
static const struct token_grant *grant_of(const struct task *task)
{
	return token_list_find_hash(task->runner->tokens, &task->request.token);
}

const char *task_token_name(const struct task *task)
{
	const struct token_grant *grant = grant_of(task);

	return grant ? grant->name : "";
}

const char *task_holder(const struct task *task, char room[ENTRY_HOST_MAX + 1])
{
	const struct common *common = &task->runner->channels.catalog->common;
	const struct token_grant *grant = grant_of(task);
	char own[ENTRY_HOST_MAX + 1];

	if (!grant || grant->name[0] == '\0')
		return common->host_name;
	const char *host = session_host_name(common, own);

	if (!host || snprintf(room, ENTRY_HOST_MAX + 1, "%s@%s", grant->name, host) > ENTRY_HOST_MAX ||
		!card_is_name(bytes_of_text(room)))
		memcpy(room, grant->name, sizeof grant->name);
	return room;
}

void task_wake_at(struct task *task, msec at)
{
	struct catalog_client *catalog = task->runner->channels.catalog;

	if (at != 0)
		at = msec_max(at, task_now(task) + 1); /* the time stands still during a run */
	if (task->timer.place == 0 || (uint64_t)at < task->timer.key)
		heap_set(&task->runner->timers, &task->timer, (uint64_t)at);
	catalog->due = msec_min(catalog->due, at); /* the loop may be about to sleep */
}

void task_extend(struct task *task)
{
	task->deadline = task_now(task) + task->runner->timeout;
}

/* ---- the response ---- */

static void send_error(struct http_exchange *exchange, const struct api_error *error, enum api_effect effect,
	struct bytes found)
{
	struct buffer line = {0};

	api_error_put(error, effect, found, &line);
	if (http_has_begun(exchange)) {
		http_write(exchange, buffer_bytes(&line));
		http_abort(exchange);
	} else {
		if (error->status == 503)
			http_add_header(exchange, "Retry-After", RETRY_AFTER);
		http_respond(exchange, error->status, API_ERROR_TYPE API_CHARSET, buffer_bytes(&line));
	}
	buffer_fini(&line);
}

void task_refuse(struct http_exchange *exchange, const struct api_error *error, enum api_effect effect)
{
	send_error(exchange, error, effect, bytes_of(NULL, 0));
}

static void add_version(const struct task *task)
{
	char text[24];

	if (!task->shows_version)
		return;
	snprintf(text, sizeof text, "%" PRIu64, task->position);
	http_add_header(task->exchange, "Mosaik-Version", text);
}

static void send_output(struct task *task)
{
	if (!http_has_begun(task->exchange)) {
		add_version(task);
		http_begin(task->exchange, 200, api_framing_type(task->framer.framing));
	}
	http_write(task->exchange, buffer_bytes(&task->output));
	buffer_fini(&task->output);
}

void task_stream(struct task *task)
{
	api_framing_convert(&task->framer, &task->output);
	send_output(task);
}

static bool hold_output(struct task *task)
{
	api_framing_convert(&task->framer, &task->output);
	enum http_excess excess = http_hold(task->exchange, buffer_bytes(&task->output));

	buffer_clear(&task->output);
	if (excess == HTTP_BODY_TOO_LARGE)
		return api_fail(&task->error, 400, "too-large",
			"the response exceeds the limit of %zu bytes for HTTP/1.0; request less, "
			"or use HTTP/1.1 (in nginx: proxy_http_version 1.1)",
			HTTP_HELD_MAX);
	return excess == HTTP_WITHIN_LIMITS ||
		api_fail(&task->error, 503, "busy", "the unsent responses exceed the limit of %zu bytes", HTTP_BUFFERED_MAX);
}

bool task_send_page(struct task *task)
{
	if (http_has_chunks(task->exchange)) {
		task_stream(task);
	} else if (!hold_output(task)) {
		task_finish(task);
		return false;
	}
	task_extend(task);
	return http_has_room(task->exchange);
}

bool task_next_page(struct task *task)
{
	if (!task_is_unwanted(task))
		return task_send_page(task);
	task_finish(task);
	return false;
}

void task_respond(struct task *task)
{
	if (!task->exchange)
		return;
	if (task->error.status == 401 && !http_has_begun(task->exchange))
		http_add_header(task->exchange, "WWW-Authenticate", API_BEARER_CHALLENGE);
	if (!api_request_waits(&task->request))
		monitor_add_duration(&task->runner->monitor, task_now(task) - task->received_at);
	if (task->error.status == 0 && !task->request.writes && !http_has_chunks(task->exchange) &&
		!http_has_begun(task->exchange))
		(void)hold_output(task); /* the limits also apply to the last page */
	if (task->error.status == 0) {
		api_framing_convert(&task->framer, &task->output);
		api_framing_end(&task->framer, &task->output);
		send_output(task);
		http_end(task->exchange);
	} else if ((task->error.status == 404 || task->error.status == 409 || task->request.member[API_LEASES].name) &&
		!http_has_begun(task->exchange)) {
		add_version(task);
		send_error(task->exchange, &task->error, task->effect, buffer_bytes(&task->output));
	} else {
		if (task->framer.lines > 0 && http_has_begun(task->exchange))
			http_write(task->exchange, bytes_of_text("\n"));
		task_refuse(task->exchange, &task->error, task->effect);
	}
	task->exchange = NULL;
	task->runner->lingering++;
	token_load_add(&task->runner->load, &task->request.token);
}

void task_finish(struct task *task)
{
	task_respond(task);
	task->phase = TASK_OVER;
	task_wake_at(task, 0);
}

/* ---- a store that no node serves ---- */

static void on_lookup(struct channel_user *user)
{
	task_wake_at(LIST_OF(user, struct task, lookup), 0);
}

static void ignore_fact(struct channel_user *user, const struct client_fact *fact)
{
	(void)user;
	(void)fact;
}

static bool make_lookup(const struct task *task, struct pool_request *out)
{
	return pool_lookup_by_name(api_kind_name(task->request.kind), task->request.name, out);
}

/* If task.error is that no node serves the store, the registry may refine it. Returns whether it is asked. */
static bool begin_lookup(struct task *task)
{
	static const struct api_request registry = {.kind = API_REGISTRY, .name = REGISTRY_NAME};
	const struct channel *channel = task->user.channel;
	struct pool_request request;

	if (task->phase >= TASK_EXPLAINING || !task->exchange || task->user.state != CHANNEL_USER_IDLE ||
		task->effect == API_MAYBE_APPLIED || task->error.status != 503 || channel->kind == API_REGISTRY ||
		group_outcome_of_client(&channel->client).cause != CAUSE_UNLISTED || !make_lookup(task, &request) ||
		!placement_has_registry(catalog_client_catalog(channel->pool->catalog)))
		return false;
	task->phase = TASK_EXPLAINING;
	task->lookup = (struct channel_user){.wake = on_lookup, .on_fact = ignore_fact};
	channel_join(&task->runner->channels, &registry, CHANNEL_READS, &task->lookup);
	buffer_clear(&task->output);
	buffer_clear(&task->command);
	pool_request_encode(&request, &task->command);
	channel_call(&task->lookup,
		&(struct client_request){.kind = REQUEST_QUERY,
			.level = QUERY_STRONG,
			.bytes = buffer_bytes(&task->command),
			.is_idempotent = true},
		task_now(task) + LOOKUP_TIMEOUT);
	return true;
}

static bool on_report(struct channel_pool *pool, const struct node_fact *fact)
{
	LIST_EACH_OF (struct task, task, place, &LIST_OF(pool, struct task_runner, channels)->tasks) {
		if (task->recall && survey_on_fact(task->recall, task_now(task), fact)) {
			task_wake_at(task, 0);
			return true;
		}
	}
	return false;
}

static void finish_lookup(struct task *task, enum pool_existence existence, const struct pool_record *record)
{
	char text[ABSENCE_TEXT_SIZE];
	struct pool_request request;

	if (existence != EXISTENCE_UNKNOWN && existence != EXISTENCE_UNREGISTERED && make_lookup(task, &request))
		api_fail(&task->error, existence == EXISTENCE_NONE ? 404 : 503,
			existence == EXISTENCE_NONE ? "no-store" : "no-replica", "%s",
			absence_text(&request, existence, record, text));
	task_finish(task);
}

static void await_daemons(struct task *task)
{
	const struct catalog *catalog = catalog_client_catalog(task->runner->channels.catalog);

	if (recall_has_store(task->recall, catalog, api_kind_name(task->request.kind), task->request.name))
		finish_lookup(task, EXISTENCE_UNREGISTERED, NULL);
	else if (survey_send(task->recall, RECALL_IN_FLIGHT_MAX) == 0 || task_now(task) >= task->deadline)
		finish_lookup(task, EXISTENCE_NONE, NULL);
	else
		task_wake_at(task, task->deadline);
}

static void await_registry(struct task *task)
{
	struct channel_pool *channels = &task->runner->channels;
	struct pool_answer answer;
	struct client_fact fact;

	if (!channel_take_answer(&task->lookup, &fact))
		return;
	bool is_answered = fact.reason == OK && pool_answer_decode(fact.bytes, &answer) == OK;

	blob_drop(fact.message);
	if (!is_answered || answer.verdict != POOL_NOT_FOUND) {
		finish_lookup(task, is_answered ? pool_lookup_existence(&answer) : EXISTENCE_UNKNOWN, &answer.record[0]);
		return;
	}
	channels->on_report = on_report;
	task->recall = survey_new(channels->catalog->node, RECALL_PARTS);
	task->deadline = task_now(task) + RECALL_TIMEOUT;
	recall_want(task->recall, catalog_client_catalog(channels->catalog));
	await_daemons(task);
}

/* ---- failures ---- */

static void suggest_store(struct task *task)
{
	const struct token_grant *grant = grant_of(task);

	if (grant || task->runner->tokens->count == 0)
		channel_error_suggest(task->user.channel, grant, &task->error);
}

void task_explain(struct task *task, enum error reason)
{
	const struct group_client *client = &task->user.channel->client;
	struct group_outcome outcome = group_outcome_of_request(client, reason, task->request.writes);

	if (outcome.effect == OUTCOME_UNKNOWN)
		task->effect = API_MAYBE_APPLIED;
	if (task->effect == API_MAYBE_APPLIED)
		outcome.cause = CAUSE_INDETERMINATE;
	else if (reason == ERROR_CANCELLED)
		outcome = group_outcome_of_client(client);
	channel_error_of(task->user.channel, outcome, &task->error);
	if (outcome.cause == CAUSE_UNLISTED && task->exchange)
		suggest_store(task);
	if (reason != ERROR_CANCELLED || task->phase == TASK_CONNECTING)
		channel_retire(task->user.channel);
}

void task_fail(struct task *task, enum error reason)
{
	task_explain(task, reason);
	if (!begin_lookup(task))
		task_finish(task);
}

void task_retry(struct task *task, enum error reason)
{
	task->resume_at = task_now(task) + RETRY_PAUSE;
	if ((reason != ERROR_BUSY && reason != ERROR_NOT_LEADER) || task->resume_at + RETRY_PAUSE >= task->deadline)
		task_fail(task, reason);
}

void task_fail_snapshot(struct task *task)
{
	api_fail(&task->error, 503, "busy", "the replica has failed or did not keep the snapshot; repeat the request");
	task_finish(task);
}

static bool explain_stop(struct task *task)
{
	return api_fail(&task->error, 503, "stopping", "the gateway is stopping");
}

/* The gateway has tokens. */
static bool check_token(const struct task *task, struct api_error *error)
{
	const struct access_target target = channel_target(task->request.kind, task->request.name);
	const struct token_grant *grant = grant_of(task);

	return grant ? api_guard_permits(grant, &task->request, &target, error)
		     : api_fail(error, 401, "token", "the token was revoked");
}

bool task_is_unwanted(struct task *task)
{
	if (task->is_revoked && !check_token(task, &task->error))
		return true;
	if (task->runner->is_stopping && api_request_waits(&task->request))
		return !explain_stop(task);
	if (!task->exchange || http_is_abandoned(task->exchange))
		return !api_fail(&task->error, 400, "usage",
			"the connection must stay open in both directions during this request");
	return false;
}

/* The caller sent its request before received_at, so its own deadline is never later than `until`. */
void task_put_lease(struct task *task, const struct api_handle *lease, msec until)
{
	api_handle_put(&task->request, lease, &task->output);
	json_put_number(&task->output, "token", lease->number);
	json_put_number(&task->output, "valid_ms", (uint64_t)(until - task->received_at));
}

void task_put_count(struct task *task, uint64_t count)
{
	verb_show_count(&(struct verb_call){.options = &(struct verb_options){.form = VERB_JSON}}, count, &task->output);
}

/* ---- calls ---- */

void task_call(struct task *task, struct client_request request)
{
	request.bytes = buffer_bytes(&task->command);
	if (request.bytes.size > GROUP_COMMAND_MAX) {
		api_fail(&task->error, api_route_media(task->request.route) == API_TAKES_JSON ? 400 : 413, "too-large",
			"the keys and values of a request exceed the limit of %u bytes", GROUP_COMMAND_MAX);
		task_finish(task);
	} else if (task_now(task) >= task->deadline) {
		task_fail(task, ERROR_CANCELLED);
	} else {
		channel_call(&task->user, &request, task->deadline);
	}
}

void task_query(struct task *task, enum client_snapshot snapshot)
{
	task_call(task, (struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG, .snapshot = snapshot});
}

void task_propose(struct task *task)
{
	task_call(task, (struct client_request){.kind = REQUEST_PROPOSE});
}

/* ---- turns ---- */

bool task_take_turn(struct task *task, struct bytes key)
{
	struct id_table *turns = &task->runner->turns;

	if (id_is_zero(&task->turn)) {
		task->turn = id_derive(&task->user.channel->id, key);
		struct task *first = id_table_get(turns, &task->turn);

		if (first)
			list_append(&first->queue, &task->queue);
		else
			id_table_put(turns, &task->turn, task);
	}
	return id_table_get(turns, &task->turn) == task;
}

void task_pass_turn(struct task *task)
{
	struct id_table *turns = &task->runner->turns;
	struct task *next = LIST_OF(task->queue.next, struct task, queue);

	if (next == task) {
		id_table_remove(turns, &task->turn);
	} else if (id_table_get(turns, &task->turn) == task) {
		id_table_put(turns, &task->turn, next);
		task_wake_at(next, 0);
	}
	list_remove(&task->queue);
	task->turn = (struct id){{0}};
}

/* ---- the life of a task ---- */

static void on_exchange(void *task)
{
	task_wake_at(task, 0);
}

static void on_channel(struct channel_user *user)
{
	task_wake_at(LIST_OF(user, struct task, user), 0);
}

static void on_fact(struct channel_user *user, const struct client_fact *fact)
{
	struct task *task = LIST_OF(user, struct task, user);

	if (task->phase == TASK_RUNNING && task->handler->on_fact)
		task->handler->on_fact(task, fact);
}

static enum channel_use use_of(const struct task *task, const struct api_request *request)
{
	/* A shared channel may still lead to an earlier store of the name that `create` has reused. */
	if (request->kind == API_LOCK || request->action == API_DO_WATCH || request->action == API_DO_CREATE ||
		(request->action == API_DO_RESULT && api_request_waits(request)) ||
		(task->reads_snapshot && request == &task->request))
		return CHANNEL_PRIVATE;
	if (request->member[API_WAIT].number > 0 && !(request->writes && request->kind == API_STREAM))
		return request->writes ? CHANNEL_CLAIMS : CHANNEL_TAILS;
	return request->writes ? CHANNEL_WRITES : CHANNEL_READS;
}

void task_reconnect(struct task *task)
{
	static const struct api_request registry = {.kind = API_REGISTRY, .name = REGISTRY_NAME};
	const struct api_request *target = task->request.party == API_ASKS_REGISTRY ? &registry : &task->request;

	channel_leave(&task->user);
	channel_join(&task->runner->channels, target, use_of(task, target), &task->user);
	task->phase = TASK_CONNECTING;
	task_extend(task);
	task_wake_at(task, 0);
}

void task_turn_to(struct task *task, enum api_party party)
{
	task->request.party = party;
	task_reconnect(task);
}

static void free_state(struct task *task)
{
	if (task->handler->fini)
		task->handler->fini(task);
	memory_free(task->state);
}

void task_hand_over(struct task *task, const struct task_handler *handler)
{
	free_state(task);
	task->handler = handler;
	task->state = memory_new(handler->size);
	if (handler->start)
		handler->start(task);
	task_wake_at(task, 0);
}

void task_runner_add(struct task_runner *runner, struct http_exchange *exchange, struct api_request *request,
	const struct task_handler *handler)
{
	struct task *task = memory_resize(NULL, sizeof *task);
	bool has_handle = (request->member[API_LEASE].name && request->kind != API_STREAM) || request->member[API_CURSOR].name;

	*task = (struct task){.runner = runner,
		.handler = handler,
		.state = memory_new(handler->size),
		.request = *request,
		.handle.length = (msec)request->member[API_LEASE_TTL].number,
		.framer.framing = request->framing,
		.exchange = exchange,
		.reads_snapshot = request->action == API_DO_LIST || request->action == API_DO_LIST_JOBS,
		.user = {.wake = on_channel, .on_fact = on_fact},
		.effect = request->writes ? API_NOT_APPLIED : API_READS_ONLY};
	task->received_at = task_now(task);
	list_init(&task->queue);
	list_append(&runner->tasks, &task->place);
	http_watch(exchange, on_exchange, task);
	if (has_handle && !api_handle_read(request, &task->handle_storage, &task->handle, &task->error))
		task_finish(task);
	else
		task_reconnect(task);
}

static void free_task(struct task *task)
{
	task->runner->lingering -= task->exchange == NULL;
	if (!task->exchange)
		token_load_remove(&task->runner->load, &task->request.token);
	free_state(task);
	task_pass_turn(task);
	channel_leave(&task->user);
	channel_leave(&task->lookup);
	survey_free(task->recall);
	heap_remove(&task->runner->timers, &task->timer);
	list_remove(&task->place);
	api_request_fini(&task->request);
	buffer_fini(&task->handle_storage);
	buffer_fini(&task->command);
	buffer_fini(&task->output);
	memory_free(task);
}

/* While `wait` lasts, a search that has found no member is repeated. */
static void await_member(struct task *task)
{
	const struct channel *channel = task->user.channel;
	msec now = task_now(task), again_at = channel->fetch.started_at + SEARCH_INTERVAL;
	msec until = msec_max(task_waits_until(task), channel->failure.status == 503 ? task->searches_until : task->deadline);

	if (channel->failure.status == 0 && channel->client.connections > 0) {
		task->phase = TASK_RUNNING;
		attendance_note(&task->runner->attendance, task);
		if (task->request.member[API_WAIT].number > 0)
			task_extend(task);
		if (task->handler->start)
			task->handler->start(task);
	} else if (now >= until || (channel->failure.status != 0 && channel->failure.status != 503)) {
		task_fail(task, ERROR_CANCELLED);
	} else if (task->exchange && api_request_waits(&task->request) && task_is_unwanted(task)) {
		task_finish(task);
	} else if (channel->failure.status == 0) {
		task_wake_at(task, until);
	} else if (now < again_at) {
		task_wake_at(task, msec_min(again_at, until));
	} else {
		task_reconnect(task);
	}
}

static bool is_idle(const struct task *task)
{
	return task->phase == TASK_RUNNING && task->user.state == CHANNEL_USER_IDLE;
}

static bool has_failed_channel(const struct task *task)
{
	return task->user.channel && task->user.channel->failure.status != 0;
}

/* A step may turn an answer into the response, so a channel's failure counts only after it. */
static void advance(struct task *task)
{
	struct client_fact answer;

	if (channel_take_answer(&task->user, &answer)) {
		buffer_clear(&task->command);
		task->position = answer.position;
		if (answer.reason == OK || task->handler->takes_failures)
			task->handler->on_answer(task, &answer);
		else
			task_fail(task, answer.reason);
		blob_drop(answer.message);
	}
	if (task->phase == TASK_CONNECTING)
		await_member(task);
	if (is_idle(task) && task_now(task) < task->resume_at)
		task_wake_at(task, task->resume_at);
	else if (is_idle(task))
		task->handler->step(task);
	if (is_idle(task) && has_failed_channel(task))
		task_fail(task, ERROR_CANCELLED);
}

void task_runner_run(struct task_runner *runner)
{
	while (task_runner_deadline(runner) <= catalog_client_now(runner->channels.catalog)) {
		struct task *task = LIST_OF(heap_first(&runner->timers), struct task, timer);

		heap_remove(&runner->timers, &task->timer);
		if (task->phase == TASK_EXPLAINING && task->recall)
			await_daemons(task);
		else if (task->phase == TASK_EXPLAINING)
			await_registry(task);
		else if (task->phase != TASK_OVER)
			advance(task);
		if (task->phase == TASK_OVER)
			free_task(task);
	}
}

msec task_runner_deadline(const struct task_runner *runner)
{
	const struct heap_node *first = heap_first(&runner->timers);

	return first ? (msec)first->key : MSEC_NEVER;
}

/* A read has nothing to undo. A claim or a lock may have, so its handler ends it. */
void task_runner_revoke(struct task_runner *runner)
{
	LIST_EACH_OF (struct task, task, place, &runner->tasks) {
		struct api_error error = {.status = 0};

		if (!task->exchange || check_token(task, &error))
			continue;
		task->is_revoked = true;
		task_wake_at(task, 0);
		if (!task->request.writes) {
			task->error = error;
			task_finish(task);
		}
	}
}

void task_runner_stop(struct task_runner *runner)
{
	runner->is_stopping = true;
	LIST_EACH (place, &runner->tasks)
		task_wake_at(LIST_OF(place, struct task, place), 0);
}

void task_runner_fini(struct task_runner *runner)
{
	LIST_EACH_OF_SAFE (struct task, task, place, &runner->tasks) {
		if (task->effect == API_MAYBE_APPLIED || (task->request.writes && task->phase == TASK_RUNNING))
			task_explain(task, ERROR_INDETERMINATE);
		else
			explain_stop(task);
		task_finish(task);
		free_task(task);
	}
	heap_fini(&runner->timers);
	id_table_fini(&runner->turns);
	queue_fini(&runner->publishers);
}
