/*
 * handler_group_lease.c - `renew`, `ack`, `fail` and `release` for leases on the records of a consumer group.
 *
 * Each is one request to the leader. A deposed leader may not know the group, so a linearizable request confirms that answer.
 */
#include "cmd/mosaik-gateway/handlers.h"
#include "cmd/mosaik-gateway/leader_call.h"
#include "core/wire/skill.h"
#include "program/formats/json_put.h"

#define CLOCK_MARGIN 20 /* a lease is reported shorter by this fraction, for clocks that run at different rates */

struct group_lease_task {
	struct leader_call call;
	struct buffer leases, error;
	bool confirms, was_resent;
};

void handler_group_put_lease(struct task *task, const struct stream_lease *lease, msec began_at)
{
	const msec ttl = stream_holder_ttl(lease->holder);
	char text[ID_TEXT_SIZE];

	stream_lease_format(lease, text);
	json_put_text(&task->output, "lease", text);
	json_put_number(&task->output, "valid_ms", (uint64_t)(began_at + ttl - ttl / CLOCK_MARGIN - task->received_at));
}

static struct stream_lease_request request_of(const struct task *task, struct group_lease_task *state)
{
	const enum api_action action = task->request.action;
	struct stream_lease_request request = {.kind = STREAM_LEASE_RELEASE, .leases = buffer_bytes(&state->leases)};

	if (action == API_DO_GROUP_RENEW)
		request.kind = STREAM_LEASE_RENEW;
	else if (action == API_DO_GROUP_ACK)
		request.kind = STREAM_LEASE_ACK;
	else if (action == API_DO_GROUP_FAIL)
		request.kind = STREAM_LEASE_FAIL;
	buffer_clear(&state->error);
	request.failure = api_failure_read(&task->request, &state->error);
	return request;
}

/* A renewal under a longer ttl extends the lease. */
static void extend(struct buffer *leases, msec ttl)
{
	struct buffer extended = {0};

	for (size_t n = 0; n < leases->size / STREAM_LEASE_SIZE; n++) {
		struct stream_lease lease = stream_lease_at(buffer_bytes(leases), n);

		lease.holder = stream_holder_with_ttl(lease.holder, msec_max(ttl, stream_holder_ttl(lease.holder)));
		stream_lease_put(&extended, &lease);
	}
	buffer_fini(leases);
	*leases = extended;
}

/* Returns false after it has set task.error. A leader of 0.8 would ignore the delay of a release. */
static bool read_leases(struct task *task, struct buffer *leases)
{
	const struct api_value *member = task->request.member;
	bool postpones = task->request.action == API_DO_GROUP_RELEASE && member[API_RETRY_DELAY].number > 0;

	if (!api_group_read_leases(member, leases, &task->error))
		return false;
	if ((postpones || member[API_LEASE_TTL].name) && !channel_has_capabilities(task->user.channel, SKILL_V0_9)) {
		task_explain(task, ERROR_OLDER_MEMBER);
		return false;
	}
	if (member[API_LEASE_TTL].name)
		extend(leases, (msec)member[API_LEASE_TTL].number);
	return true;
}

static void step(struct task *task)
{
	struct group_lease_task *state = task->state;
	struct buffer body = {0};

	if (state->leases.size == 0 && !read_leases(task, &state->leases)) {
		task_finish(task);
		return;
	}
	const struct stream_lease_request request = request_of(task, state);

	stream_lease_request_encode(&request, &body);
	leader_call_send(task, &state->call, buffer_bytes(&body), state->confirms ? QUERY_STRONG : QUERY_LOCAL);
	buffer_fini(&body);
}

static void put_renewed(struct task *task, struct bytes leases)
{
	for (size_t n = 0; n < leases.size / STREAM_LEASE_SIZE; n++) {
		const struct stream_lease lease = stream_lease_at(leases, n);

		json_put_open(&task->output, NULL, '{');
		handler_group_put_lease(task, &lease, task->received_at);
		json_put_close(&task->output, "}\n");
	}
}

static void put_outcomes(struct task *task, const struct stream_lease_request *request,
	const struct stream_lease_answer *answer)
{
	const struct group_lease_task *state = task->state;
	size_t count = request->leases.size / STREAM_LEASE_SIZE, lost = 0;
	enum stream_lease_outcome outcome;

	for (size_t n = 0; n < count; n++) {
		if (!stream_lease_result(request, answer, n, state->was_resent, &outcome)) {
			task_explain(task, ERROR_INDETERMINATE);
			return;
		}
		if (outcome == STREAM_LEASE_APPLIED)
			continue;
		lost++;
		json_put_open(&task->output, NULL, '{');
		json_put_number(&task->output, "index", n);
		json_put_close(&task->output, "}\n");
	}
	task->effect = lost < count ? API_MAYBE_APPLIED : API_NOT_APPLIED;
	if (lost > 0)
		api_fail(&task->error, 410, "lost", "%zu of %zu leases have expired or ended, or the group was rewound", lost,
			count);
	else if (request->kind == STREAM_LEASE_RENEW)
		put_renewed(task, request->leases);
}

static void on_answer(struct task *task, const struct client_fact *fact)
{
	struct group_lease_task *state = task->state;
	const struct stream_lease_request request = request_of(task, state);
	struct stream_lease_answer answer;

	if (!leader_call_take(task, &state->call, fact))
		return;
	enum error error = stream_lease_answer_decode(fact->bytes, &request, &answer);

	state->was_resent |= state->call.was_resent;
	if (error == OK && answer.verdict == STREAM_LEASE_NO_GROUP && !state->confirms) {
		state->confirms = true;
		return;
	}
	if (error != OK)
		task_explain(task, ERROR_MALFORMED);
	else if (answer.verdict == STREAM_LEASE_MALFORMED)
		api_fail(&task->error, 400, "operand", "the leases belong to several consumer groups");
	else if (answer.verdict == STREAM_LEASE_NO_ROOM)
		api_fail(&task->error, 503, "busy", "too many requests wait for this consumer group");
	else
		put_outcomes(task, &request, &answer);
	task_finish(task);
}

static void fini(struct task *task)
{
	struct group_lease_task *state = task->state;

	buffer_fini(&state->leases);
	buffer_fini(&state->error);
}

const struct task_handler handler_group_lease = {
	.size = sizeof(struct group_lease_task), .step = step, .on_answer = on_answer, .takes_failures = true, .fini = fini};
