/* stage_sim_copy.c - see stage_sim.h. A request may outlive its process, arrive after its timeout, or arrive twice. */
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "tests/sim/stage_sim.h"

static constexpr msec CALL_TIMEOUT = 1000;
static constexpr uint64_t BATCH_OUTPUTS_MAX = 6; /* records; stands for the limit of one log command */

struct model_request {
	struct list place;
	struct model_stream *stream;
	uint64_t ticket;
	bool is_query;
	struct blob *bytes;
	msec arrives_at;
};

/* Each gets exactly one result. */
struct model_call {
	struct list place;
	enum stage_side side;
	uint64_t ticket;
	msec ends_at;
	enum error reason;
	struct blob *result; /* NULL: none has arrived */
};

static size_t number_of(const struct stage_copy *copy)
{
	return (size_t)(copy - copy->world->copy);
}

static bool is_unlucky(struct stage_world *world, uint64_t one_in)
{
	return world->now < world->faults_until && stage_sim_draw(world, one_in) == 0;
}

/* ---- requests ---- */

static void put_request(struct stage_copy *copy, enum stage_side side, const struct client_request *sent, msec delay)
{
	struct stage_world *world = copy->world;
	struct model_request *request = memory_new(sizeof *request);
	msec arrives_at = msec_max(world->now, copy->cut_until[side]) + delay;

	*request = (struct model_request){.stream = side == STAGE_SOURCE ? copy->stage->source : copy->stage->target,
		.ticket = world->tickets,
		.is_query = sent->kind == REQUEST_QUERY,
		.bytes = blob_copy(sent->bytes),
		.arrives_at = arrives_at};
	list_append(&world->requests, &request->place);
}

static uint64_t send_request(void *self, enum stage_side side, const struct client_request *request)
{
	struct stage_copy *copy = self;
	struct stage_world *world = copy->world;
	struct model_call *call = memory_new(sizeof *call);

	*call = (struct model_call){.side = side,
		.ticket = ++world->tickets,
		.ends_at = world->now + CALL_TIMEOUT,
		.reason = ERROR_INDETERMINATE};
	list_append(&copy->calls, &call->place);
	if (!is_unlucky(world, 60))
		put_request(copy, side, request, is_unlucky(world, 20) ? (msec)stage_sim_draw(world, 2000) : 0);
	if (is_unlucky(world, 12))
		put_request(copy, side, request, (msec)stage_sim_draw(world, 4000));
	return call->ticket;
}

static void free_request(struct model_request *request)
{
	list_remove(&request->place);
	blob_drop(request->bytes);
	memory_free(request);
}

void stage_sim_deliver_requests(struct stage_world *world)
{
	LIST_EACH_OF_SAFE (struct model_request, request, place, &world->requests) {
		if (world->now < request->arrives_at)
			continue;
		model_stream_take(request->stream, request->ticket, request->is_query, blob_bytes(request->bytes));
		free_request(request);
	}
}

void stage_sim_drop_requests(struct stage_world *world)
{
	LIST_EACH_OF_SAFE (struct model_request, request, place, &world->requests)
		free_request(request);
}

void stage_sim_reply(struct stage_world *world, uint64_t ticket, enum error reason, struct bytes result)
{
	for (struct stage_copy *copy = world->copy; ticket != 0 && copy < world->copy + STAGE_SIM_COPIES; copy++) {
		LIST_EACH_OF (struct model_call, call, place, &copy->calls) {
			if (call->ticket != ticket || call->result || world->now < copy->cut_until[call->side] ||
				is_unlucky(world, 60))
				continue;
			call->reason = reason;
			call->result = blob_copy(result);
			call->ends_at = world->now + (is_unlucky(world, 20) ? (msec)stage_sim_draw(world, 1000) : 0);
		}
	}
}

static void free_call(struct model_call *call)
{
	list_remove(&call->place);
	blob_drop(call->result);
	memory_free(call);
}

static void end_calls(struct stage_copy *copy)
{
	LIST_EACH_OF_SAFE (struct model_call, call, place, &copy->calls) {
		if (copy->world->now < call->ends_at)
			continue;
		stage_on_fact(&copy->machine, copy->world->now, call->side,
			&(struct client_fact){.kind = CLIENT_RESULT,
				.ticket = call->ticket,
				.reason = call->reason,
				.bytes = call->result ? blob_bytes(call->result) : bytes_of(nullptr, 0)});
		copy->has_input = true;
		free_call(call);
	}
}

static void stay(void *, enum stage_side, enum error)
{
}

/* ---- the subscription ---- */

static void subscribe(void *self, const struct consumer_options *options)
{
	struct stage_copy *copy = self;

	ASSERT(!copy->subscription.is_open && options->from.kind == ORIGIN_RECORD);
	copy->subscription = (typeof(copy->subscription)){.is_open = true, .next = options->from.value};
}

static void unsubscribe(void *self)
{
	((struct stage_copy *)self)->subscription.is_open = false;
}

static void ignore_credit(void *, link_id, size_t, uint64_t)
{
}

/* It follows the stream into a new run, so only the machine prevents a mix of two histories. */
static void feed(struct stage_copy *copy)
{
	const struct model_stream *source = copy->stage->source;
	const struct stream_extents *extents = model_stream_extents(source);
	struct streams_fact fact = {.replica = {{1}}, .run = source->view.run->number, .sequence = copy->subscription.next};
	struct buffer records = {};

	if (copy->subscription.term != source->term) {
		fact.kind = CONSUMER_SUBSCRIBED;
		fact.sequence = u64_min(fact.sequence, extents->next);
	} else if (fact.sequence < extents->first) {
		fact.kind = CONSUMER_GAP;
		fact.count = extents->first - fact.sequence;
	} else if (fact.sequence < extents->next) {
		fact.kind = CONSUMER_BATCH;
		uint64_t most = u64_min(1 + stage_sim_draw(copy->world, 8), extents->next - fact.sequence);

		fact.stamp.stored = model_run_record(source->view.run, fact.sequence)->stored;
		while (fact.count < most &&
			model_run_record(source->view.run, fact.sequence + fact.count)->stored == fact.stamp.stored)
			fact.span = ++fact.count;
		model_stream_put_records(source, (struct range){fact.sequence, fact.sequence + fact.count}, &records);
		fact.message = blob_from_buffer(&records);
		fact.records = blob_bytes(fact.message);
	} else {
		return;
	}
	copy->subscription.term = source->term;
	copy->subscription.next = fact.sequence + fact.count;
	copy->has_input = true;
	stage_on_stream(&copy->machine, copy->world->now, &fact);
}

/* ---- the command ---- */

static void *describe(void *, const struct streams_fact *)
{
	return nullptr;
}

static const char *frame(void *, const struct stage_record *record, struct buffer *input)
{
	buffer_append(input, record->data);
	return nullptr;
}

static int start_command(void *self, size_t slot, struct bytes input)
{
	struct stage_copy *copy = self;
	struct model_command *command = &copy->command[slot];

	ASSERT(command->ends_at == 0);
	buffer_assign(&command->input, input);
	command->ends_at = copy->world->now + 1 + (msec)stage_sim_draw(copy->world, is_unlucky(copy->world, 10) ? 2000 : 60);
	command->is_signalled = false;
	return 0;
}

/* A command that fails has written a part of its output. */
static bool poll_command(void *self, size_t slot, struct buffer *records, struct stage_run_end *out)
{
	struct stage_copy *copy = self;
	struct model_command *command = &copy->command[slot];

	if (copy->world->now < command->ends_at)
		return false;
	command->ends_at = 0;
	*out = (struct stage_run_end){.failure = WORK_FAILURE(1)};
	for (size_t at = 0; at < command->input.size && out->result == STAGE_RUN_SUCCEEDED; at += STAGE_SIM_RECORD_SIZE) {
		uint64_t value = bytes_get_be64(command->input.data + at), output[STAGE_SIM_OUTPUTS_MAX];
		size_t count = stage_sim_filter(copy->stage, value, output);

		for (size_t i = 0; records && i < count; i++)
			stage_sim_put_record(records, output[i]);
		out->count += count;
		if (command->is_signalled || stage_sim_is_poison(copy->stage, value) || is_unlucky(copy->world, 50))
			out->result = STAGE_RUN_FAILED;
		else if (out->count > BATCH_OUTPUTS_MAX)
			out->result = STAGE_RUN_OVERFLOWED;
	}
	copy->world->count[STAGE_SEEN_OVERFLOWS] += out->result == STAGE_RUN_OVERFLOWED;
	return true;
}

static void signal_command(void *self, size_t slot, int)
{
	struct stage_copy *copy = self;

	copy->command[slot].is_signalled = true;
	copy->command[slot].ends_at = copy->world->now + 1;
}

/* ---- the process ---- */

static msec wall(void *self)
{
	return ((struct stage_copy *)self)->world->now;
}

static void notify(void *self, const struct stage_notice *notice)
{
	struct stage_copy *copy = self;
	struct stage_world *world = copy->world;

	if (notice->kind == STAGE_NOTICE_VERDICT) {
		stage_sim_log(world, "verdict for copy", number_of(copy), notice->answer->verdict);
		world->count[STAGE_SEEN_STANDBYS] += notice->answer->verdict == STAGE_STANDBY;
	}
	world->count[STAGE_SEEN_RETURNS] += notice->kind == STAGE_NOTICE_WENT_BACK;
	if (notice->kind == STAGE_NOTICE_REFUSED)
		stage_sim_check_stop(copy, notice->answer);
	else
		stage_sim_expect(world, notice->kind < STAGE_NOTICE_REFUSED, "a stage fails");
}

static void start(struct stage_copy *copy)
{
	static const struct stage_command_ops commands = {describe, frame, start_command, poll_command, signal_command};
	static const struct stage_driver driver = {&commands, send_request, stay, subscribe, unsubscribe, ignore_credit, wall,
		notify};
	const struct model_stage *stage = copy->stage;
	struct stage_world *world = copy->world;
	struct bytes name = bytes_of_text(stage->name);

	stage_sim_log(world, "start of copy", number_of(copy), 0);
	stage_init(&copy->machine, world->now,
		&(struct stage_options){.driver = &driver,
			.self = copy,
			.seed = rng_next(&world->rng),
			.claim = {.group = stage->group, .label = name, .criteria = buffer_bytes(&stage->criteria)},
			.target = bytes_of_text("target"),
			.mark_name = bytes_of_text(stage->mark_name),
			.parallel = stage->is_mirror ? 0 : 1 + stage_sim_draw(world, STAGE_SIM_SLOTS),
			.batch_records = stage_sim_draw(world, 6),
			.batch_wait = (msec)stage_sim_draw(world, 2) * 100,
			.drain = 500,
			.idle = MSEC_NEVER,
			.run_for = MSEC_NEVER,
			.leader_wait = MSEC_NEVER,
			.deadline = MSEC_NEVER});
	copy->is_running = copy->has_input = true;
}

void stage_copy_kill(struct stage_copy *copy)
{
	if (copy->is_running)
		stage_fini(&copy->machine);
	LIST_EACH_OF_SAFE (struct model_call, call, place, &copy->calls)
		free_call(call);
	for (size_t slot = 0; slot < STAGE_SIM_SLOTS; slot++) {
		buffer_fini(&copy->command[slot].input);
		copy->command[slot].ends_at = 0;
	}
	copy->is_running = copy->subscription.is_open = false;
	copy->starts_at = copy->world->now + (msec)stage_sim_draw(copy->world, 1500);
}

void stage_copy_turn(struct stage_copy *copy)
{
	struct stage_world *world = copy->world;

	if (!copy->is_running && world->now >= copy->starts_at && !copy->stage->has_stopped)
		start(copy);
	if (!copy->is_running || world->now < copy->paused_until)
		return;
	end_calls(copy);
	if (copy->subscription.is_open && copy->stage->source->leader && world->now >= copy->cut_until[STAGE_SOURCE])
		feed(copy);
	for (size_t slot = 0; slot < STAGE_SIM_SLOTS; slot++)
		copy->has_input |= copy->command[slot].ends_at != 0 && world->now >= copy->command[slot].ends_at;
	if (!copy->has_input && world->now < copy->due)
		return;
	copy->has_input = false;
	stage_turn(&copy->machine, world->now);
	stage_check(&copy->machine);
	copy->due = stage_deadline(&copy->machine);
	if (copy->machine.phase != STAGE_ENDED)
		return;
	stage_sim_log(world, "exit of copy", number_of(copy), (uint64_t)copy->machine.status);
	stage_sim_expect(world, copy->machine.status == STAGE_EXIT_DATA || copy->machine.signal != 0,
		"a stage exits with another status than 65");
	stage_copy_kill(copy);
}
