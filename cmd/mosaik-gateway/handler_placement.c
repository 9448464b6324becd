/* handler_placement.c - sends `create`, `destroy`, or an `edit` of the placement to the registry of the pool. */
#include "cmd/mosaik-gateway/handlers.h"

#include <stdio.h>

#include "client/group/settings_edit.h"
#include "program/client/placement_text.h"
#include "consensus/member/health.h"
#include "stores/pool/pool_edit.h"
#include "stores/pool/pool_settings.h"
#include "stores/pool/registry.h"

/* ---- the end, at the store: `create` needs a leader and the requested settings, and `edit` needs the voters ---- */

struct store_task {
	enum check_phase { STORE_AWAITS_LEADER, STORE_COMPARES, STORE_AWAITS_VOTERS } phase;
	struct pool_call call; /* it has ended with POOL_DONE */
	struct pool_record record;
};

/* info: NULL unless pool_call_needs_settings. */
static void compare(struct task *task, const struct store_info *info)
{
	const struct store_task *self = task->state;
	const struct store_settings present = pool_call_present(&self->record, info);
	struct placement_error error;

	if (!pool_call_needs_settings(&self->call) || placement_compare(&self->call.progress, &present, &error)) {
		buffer_append(&task->output, bytes_of_text("{}\n"));
	} else {
		task->effect = API_NOT_APPLIED;
		api_fail(&task->error, 409, error.word, "%s", error.text);
	}
	task_finish(task);
}

static void step_at_store(struct task *task)
{
	const struct store_task *self = task->state;

	if (self->phase != STORE_COMPARES)
		task_call(task, (struct client_request){.kind = REQUEST_HEALTH});
	else if (pool_call_needs_settings(&self->call))
		handler_info_query(task);
	else
		compare(task, NULL);
}

static void on_health(struct task *task, struct bytes answer)
{
	struct store_task *self = task->state;
	struct client_status member;

	if (client_status_decode(answer, &member) != OK) {
		task_fail(task, ERROR_MALFORMED);
		return;
	}
	if (self->phase == STORE_AWAITS_LEADER && health_accepts_writes(&member.status)) {
		self->phase = STORE_COMPARES;
	} else if (self->phase == STORE_AWAITS_VOTERS && settings_edit_has_voters(&member.status, self->record.spec.replicas)) {
		buffer_append(&task->output, bytes_of_text("{}\n"));
		task_finish(task);
	} else if (task_now(task) + POOL_CALL_PAUSE_MAX < self->call.until) {
		task->resume_at = task_now(task) + POOL_CALL_PAUSE_MAX;
	} else if (self->phase == STORE_AWAITS_VOTERS) {
		api_fail(&task->error, 504, "deadline", "%s '%s' does not have %u voters yet; send the request again",
			self->record.spec.kind, self->record.spec.name, self->record.spec.replicas);
		task_finish(task);
	} else {
		api_fail(&task->error, 503, "no-leader",
			"%s '%s' exists, but accepts no writes: a quorum of its voters must be up", self->record.spec.kind,
			self->record.spec.name);
		task_finish(task);
	}
	client_status_fini(&member);
}

static void on_store_answer(struct task *task, const struct client_fact *answer)
{
	const struct store_task *self = task->state;
	struct store_info info;

	if (answer->reason != OK)
		task_retry(task, answer->reason);
	else if (self->phase != STORE_COMPARES)
		on_health(task, answer->bytes);
	else if (store_info_decode(answer->bytes, &info) == OK)
		compare(task, &info);
	else
		task_fail(task, ERROR_MALFORMED);
}

static const struct task_handler handler_store_check = {
	.size = sizeof(struct store_task), .step = step_at_store, .on_answer = on_store_answer, .takes_failures = true};

static void check_store(struct task *task, enum check_phase phase, const struct pool_call *call,
	const struct pool_record *record)
{
	const struct store_task next = {.phase = phase, .call = *call, .record = *record};

	task_hand_over(task, &handler_store_check);
	*(struct store_task *)task->state = next;
	task->searches_until = next.call.until; /* the catalog may not list a new store yet */
	task_turn_to(task, API_ASKS_TARGET);
}

/* ---- the registry ---- */

static struct pool_progress progress_of(const struct api_request *request)
{
	const struct api_settings *settings = &request->settings;
	const char *kind = api_kind_name(request->kind);
	struct pool_spec store = {0};

	if (request->action == API_DO_CREATE)
		return (struct pool_progress){
			.request = {.verb = POOL_CREATE, .spec = pool_settings_to_spec(kind, request->name, &settings->given)},
			.compared = pool_call_compared(&settings->given, settings->if_absent)};
	snprintf(store.kind, sizeof store.kind, "%s", kind);
	snprintf(store.name, sizeof store.name, "%s", request->name);
	if (request->action == API_DO_EDIT)
		return (struct pool_progress){.request = pool_edit_request(&store, &settings->given)};
	return (struct pool_progress){
		.request = {.verb = request->member[API_FORCE].name ? POOL_DESTROY_FORCED : POOL_DESTROY, .spec = store}};
}

static void start(struct task *task)
{
	struct pool_call *call = task->state;

	if (call->until == 0) /* or else handler_placement_continue has set the call */
		*call = (struct pool_call){.progress = progress_of(&task->request),
			.until = task->received_at + task->runner->timeout};
}

static void step(struct task *task)
{
	const struct pool_call *call = task->state;

	if (!channel_has_capabilities(task->user.channel, registry_spec_needs(&call->progress.request.spec))) {
		task_fail(task, ERROR_OLDER_MEMBER);
		return;
	}
	task_extend(task);
	pool_request_encode(&call->progress.request, &task->command);
	task_call(task,
		(struct client_request){.kind = call->step == POOL_CALL_PROPOSES ? REQUEST_PROPOSE : REQUEST_QUERY,
			.level = QUERY_STRONG,
			.is_idempotent = true});
}

static void refuse(struct task *task, const struct pool_answer *answer)
{
	const struct pool_call *call = task->state;
	struct placement_error error;

	placement_describe(&task->runner->channels.catalog->common, &call->progress, call->verdict, answer, &error);
	unsigned status = error.status == EXIT_NO ? 404 : error.status == EXIT_DATA ? 409 : api_status_of_exit(error.status);

	if (pool_verdict_is_final(call->verdict) && call->progress.request.edit_index == 0)
		task->effect = API_NOT_APPLIED;
	api_fail(&task->error, status, error.word, "%s", error.text);
	task_finish(task);
}

static void end_call(struct task *task, const struct pool_answer *answer)
{
	const struct pool_call *call = task->state;

	if (call->verdict == POOL_NEEDS_EDIT) {
		handler_edit_continue(task, call);
	} else if (call->verdict != POOL_DONE) {
		refuse(task, answer);
	} else if (call->progress.request.verb == POOL_CREATE) {
		check_store(task, STORE_AWAITS_LEADER, call, &answer->record[0]);
	} else if (call->progress.request.verb == POOL_SCALE && call->progress.request.spec.replicas != 0) {
		check_store(task, STORE_AWAITS_VOTERS, call, &answer->record[0]);
	} else {
		buffer_append(&task->output, bytes_of_text("{}\n"));
		task_finish(task);
	}
}

static void on_answer(struct task *task, const struct client_fact *fact)
{
	struct pool_call *call = task->state;
	struct pool_answer answer;

	if (call->step == POOL_CALL_PROPOSES && fact->reason != ERROR_NO_PERMISSION && fact->reason != ERROR_OLDER_MEMBER) {
		pool_call_on_result(call, task_now(task), fact->reason, fact->bytes);
		if (call->progress.change != PROGRESS_UNSENT)
			task->effect = API_MAYBE_APPLIED;
		task->resume_at = call->resume_at;
	} else if (fact->reason != OK || pool_answer_decode(fact->bytes, &answer) != OK) {
		task_fail(task, fact->reason != OK ? fact->reason : ERROR_MALFORMED);
	} else {
		pool_call_on_answer(call, task_now(task), &answer);
		task->resume_at = call->resume_at;
		if (call->step == POOL_CALL_IS_OVER)
			end_call(task, &answer);
	}
}

const struct task_handler handler_placement = {
	.size = sizeof(struct pool_call), .start = start, .step = step, .on_answer = on_answer, .takes_failures = true};

void handler_placement_continue(struct task *task, const struct pool_call *call)
{
	const struct pool_call next = {.progress = call->progress, .until = call->until};

	task->effect = API_MAYBE_APPLIED;
	task_hand_over(task, &handler_placement);
	*(struct pool_call *)task->state = next;
	task_turn_to(task, API_ASKS_REGISTRY);
}
