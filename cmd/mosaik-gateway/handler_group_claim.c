/*
 * handler_group_claim.c - `claim` for a consumer group. The claim waits in the leader, so a long wait is a series of claims.
 * The leader gives records only to a new claim, which shows that this gateway is alive. It tells a waiting one to repeat.
 *
 * An answer with records follows a commit, and needs no proof of leadership. A deposed leader could give any other answer,
 * so the last one is confirmed by a linearizable claim, unless it only tells the caller to try again later.
 */
#include "cmd/mosaik-gateway/handlers.h"
#include "cmd/mosaik-gateway/leader_call.h"
#include "program/formats/json_put.h"
#include "core/base/minmax.h"
#include "io/keys/key.h"

#define TTL_DEFAULT 10000 /* msec */
#define CANCEL_PATIENCE 60000 /* msec; a claim that has timed out can commit when the quorum returns */

struct group_claim_task {
	enum { CLAIM_ASKS, CLAIM_CONFIRMS, CLAIM_CANCELS } phase;
	struct leader_call call;
	struct stream_lease_request request;
	char host[ENTRY_HOST_MAX + 1]; /* room for task_holder */
	msec sent_at; /* its first copy */
};

static void set_start(const struct given_position *from, struct stream_claim *claim)
{
	claim->start_value = from->date != 0 ? (uint64_t)from->date : from->origin.value;
	if (from->origin.kind == ORIGIN_AGE)
		claim->start = from->date != 0 ? CLAIM_FROM_DATE : CLAIM_FROM_AGE;
	else if (from->origin.kind == ORIGIN_RECORD)
		claim->start = CLAIM_FROM_OFFSET;
	else
		claim->start = from->origin.kind == ORIGIN_NEW ? CLAIM_FROM_END : CLAIM_FROM_OLDEST;
}

static void begin_claim(struct task *task, struct group_claim_task *state)
{
	const struct api_request *request = &task->request;
	const struct api_value *member = request->member;
	struct stream_claim *claim = &state->request.claim;
	const char *host = task_holder(task, state->host);
	uint64_t random;

	key_entropy(&random, sizeof random);
	state->sent_at = task_now(task);
	state->request.kind = STREAM_LEASE_CLAIM;
	*claim = (struct stream_claim){.group = request->group.id,
		.holder = stream_holder_new(random,
			member[API_LEASE_TTL].name ? (msec)member[API_LEASE_TTL].number : TTL_DEFAULT),
		.replaced = claim->replaced,
		.count = u64_min(u64_max(member[API_CLAIM_COUNT].number, 1), STREAM_LEASES_MAX),
		.wait = msec_min(msec_max(task_waits_until(task) - state->sent_at, 0), STREAM_CLAIM_WAIT_MAX),
		.label = bytes_of_text(request->group.name),
		.criteria = criteria_bytes(request->selection.criteria),
		.mode = request->group.mode};
	if (host && channel_has_capabilities(task->user.channel, SKILL_V0_9))
		claim->host = bytes_of_text(host);
	set_start(&request->selection.from, claim);
	task->deadline = msec_max(task_waits_until(task), state->sent_at) + task->runner->timeout;
}

/* Responds with task.error. The leader then takes back what this holder has, without counting an attempt. */
static void cancel(struct task *task, struct group_claim_task *state, uint64_t holder)
{
	task_respond(task);
	task->deadline = task->searches_until = task_now(task) + CANCEL_PATIENCE;
	state->phase = CLAIM_CANCELS;
	state->call.id = 0;
	state->request.kind = STREAM_LEASE_CANCEL;
	state->request.claim.holder = holder;
}

static void step(struct task *task)
{
	struct group_claim_task *state = task->state;
	const struct stream_claim *claim = &state->request.claim;
	struct buffer body = {0};

	if (state->phase != CLAIM_CANCELS && task_is_unwanted(task)) {
		uint64_t holder = state->call.id != 0 ? claim->holder : claim->replaced;

		if (holder == 0) {
			task_finish(task);
			return;
		}
		cancel(task, state, holder);
	}
	if (state->phase != CLAIM_CANCELS && state->call.id == 0)
		begin_claim(task, state);
	stream_lease_request_encode(&state->request, &body);
	leader_call_send(task, &state->call, buffer_bytes(&body), state->phase == CLAIM_CONFIRMS ? QUERY_STRONG : QUERY_LOCAL);
	buffer_fini(&body);
}

static void deliver(struct task *task, const struct group_claim_task *state, struct stream_lease_answer *answer)
{
	struct claimed_record record;

	while (claimed_record_next(&answer->items, &record)) {
		json_put_open(&task->output, NULL, '{');
		json_put_number(&task->output, "run", answer->run);
		json_put_number(&task->output, "produced", (uint64_t)record.produced);
		json_put_number(&task->output, "seq", record.offset);
		json_put_name(&task->output, NULL);
		values_member("data", TYPE_BYTES, record.content, &task->output);
		json_put_number(&task->output, "try", record.attempts + 1);
		if (record.is_again)
			json_put_raw(&task->output, "again", bytes_of_text("true"));
		handler_group_put_lease(task,
			&(struct stream_lease){answer->run, answer->epoch, record.offset, state->request.claim.holder},
			state->sent_at + answer->waited);
		json_put_close(&task->output, "}\n");
	}
	task_finish(task);
}

static void refuse(struct task *task, const struct stream_lease_answer *answer)
{
	const enum stream_lease_verdict verdict = answer->verdict;
	const char *group = task->request.group.name;

	if (verdict == STREAM_LEASE_ANSWERED)
		api_fail_idle(&task->error, "record", stream_lease_answer_reason(answer));
	else if (verdict == STREAM_LEASE_NO_GROUP)
		api_fail(&task->error, 404, "no-group",
			"the stream keeps unfinished records, so only create-group can create '%s'", group);
	else if (verdict == STREAM_LEASE_CONFLICT)
		api_fail(&task->error, 409, "mismatch",
			"consumer group '%s' belongs to a stage, or has another filter or order; omit those to join it", group);
	else if (verdict == STREAM_LEASE_MISSED)
		api_fail(&task->error, 410, "missed", "records since 'from' may have been deleted; 'begin' accepts that");
	else if (verdict == STREAM_LEASE_PAST_END)
		api_fail(&task->error, 400, "offset", "'from' is beyond the end of the stream; 'info' shows it");
	else if (verdict == STREAM_LEASE_NO_ROOM)
		api_fail(&task->error, 503, "full",
			"the stream has reached its limit of groups or of waiting claims, or lacks the memory for more leases");
	else
		task_explain(task, ERROR_MALFORMED);
	task_finish(task);
}

static void on_answer(struct task *task, const struct client_fact *fact)
{
	struct group_claim_task *state = task->state;
	struct stream_claim *claim = &state->request.claim;
	struct stream_lease_answer answer;

	if (state->phase != CLAIM_CANCELS && fact->reason == ERROR_INDETERMINATE && !leader_call_has_time(task)) {
		task_explain(task, fact->reason);
		task_reconnect(task);
		cancel(task, state, claim->holder);
		return;
	}
	if (!leader_call_take(task, &state->call, fact))
		return;
	task->effect = API_NOT_APPLIED;
	if (state->phase == CLAIM_CANCELS) {
		task_finish(task);
		return;
	}
	if (stream_lease_answer_decode(fact->bytes, &state->request, &answer) != OK) {
		task_fail(task, ERROR_MALFORMED);
		return;
	}
	bool may_wait = answer.verdict == STREAM_LEASE_ANSWERED && task_now(task) < task_waits_until(task);

	claim->replaced = answer.verdict == STREAM_LEASE_REPEATED ? claim->holder : 0;
	if (answer.count > 0 && task_is_unwanted(task))
		cancel(task, state, claim->holder);
	else if (answer.count > 0)
		deliver(task, state, &answer);
	else if (claim->replaced != 0 || may_wait)
		state->phase = CLAIM_ASKS;
	else if (state->phase == CLAIM_ASKS && answer.verdict != STREAM_LEASE_NO_ROOM)
		state->phase = CLAIM_CONFIRMS;
	else
		refuse(task, &answer);
}

const struct task_handler handler_group_claim = {
	.size = sizeof(struct group_claim_task), .step = step, .on_answer = on_answer, .takes_failures = true};
