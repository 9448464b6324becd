/* into.c - see into.h. The source's node joins its network for the subscription, and its loop also runs the target's client. */
#include "cmd/mosaik-consume/into_internal.h"

#include "io/keys/key.h"
#include "program/session/session_stats.h"

#define SAME_STATUS(name) static_assert((int)STAGE_##name == (int)(name))
SAME_STATUS(EXIT_YES);
SAME_STATUS(EXIT_NO);
SAME_STATUS(EXIT_USAGE);
SAME_STATUS(EXIT_DATA);
SAME_STATUS(EXIT_UNAVAILABLE);
SAME_STATUS(EXIT_TEMPORARY);
SAME_STATUS(EXIT_PROTOCOL);
SAME_STATUS(EXIT_REFUSED);
SAME_STATUS(EXIT_DEADLINE);

static struct node *source_node(const struct into_program *program)
{
	return runtime_node(remote_runtime(program->remote[STAGE_SOURCE]));
}

static msec now_of(const struct into_program *program)
{
	return remote_now(program->remote[STAGE_SOURCE]);
}

/* ---- the machine's effects ---- */

static uint64_t send_request(void *self, enum stage_side side, const struct client_request *request)
{
	return remote_send(((struct into_program *)self)->remote[side], request);
}

static void move(void *self, enum stage_side side, enum error reason)
{
	(void)remote_retry(((struct into_program *)self)->remote[side], reason);
}

static void subscribe(void *self, const struct consumer_options *options)
{
	struct into_program *program = self;
	struct consumer_options ruled = *options;

	ruled.producers = rule_of(&program->rule);
	program->consumer = node_consume(source_node(program), now_of(program), program->stream[STAGE_SOURCE], &ruled);
}

static void unsubscribe(void *self)
{
	struct into_program *program = self;

	node_stop_consuming(source_node(program), now_of(program), program->consumer);
	program->consumer = nullptr;
}

static void credit(void *self, link_id link, size_t bytes, uint64_t next)
{
	node_consumed(source_node(self), link, bytes);
	node_taken(source_node(self), link, next);
}

static msec wall(void *self)
{
	return runtime_wall(remote_runtime(((struct into_program *)self)->remote[STAGE_SOURCE]));
}

static const struct stage_driver driver = {.commands = &into_command_ops,
	.send = send_request,
	.move = move,
	.subscribe = subscribe,
	.unsubscribe = unsubscribe,
	.credit = credit,
	.wall = wall,
	.notify = into_notices_print};

/* ---- the loop ---- */

static void on_stream(void *self, const struct streams_fact *fact)
{
	struct into_program *program = self;

	stage_on_stream(&program->stage, now_of(program), fact);
}

static void add_stats(void *self, struct stats *stats)
{
	const struct stage *stage = &((const struct into_program *)self)->stage;

	stats_number(stats, "records", stage->records);
	stats_number(stats, "record_bytes", stage->bytes);
	stats_number(stats, "confirmed", stage->appended);
}

/* Returns 0, or the exit status after an error that it has printed. */
static int take_facts(struct into_program *program, enum stage_side side)
{
	struct remote *remote = program->remote[side];
	struct client_fact fact;

	while (remote_take(remote, &fact)) {
		if (fact.kind == CLIENT_UP && !remote_has_capabilities(remote, SKILL_V0_9))
			return remote_outcome(remote, ERROR_OLDER_MEMBER);
		stage_on_fact(&program->stage, now_of(program), side, &fact);
	}
	if (!remote_is_destroyed(remote))
		return 0;
	report("destroyed", nullptr, "stream '%s' was destroyed", program->stream[side]);
	return EXIT_UNAVAILABLE;
}

static void pass_signal(struct into_program *program)
{
	if (program->stage.signal == 0 && program->settings->drain > 0)
		runtime_forget_signals(remote_runtime(program->remote[STAGE_SOURCE]));
	stage_on_signal(&program->stage, now_of(program), program->signal);
	program->signal = 0;
}

/* If a client is cancelled, remote_free has the status. */
static int run(struct into_program *program)
{
	struct stage *stage = &program->stage;
	int status;

	do {
		if ((status = take_facts(program, STAGE_SOURCE)) != 0 || (status = take_facts(program, STAGE_TARGET)) != 0)
			return status;
		if (program->signal != 0)
			pass_signal(program);
		stage_turn(stage, now_of(program));
		if (stage->phase == STAGE_ENDED)
			return stage->status;
	} while (remote_wait_both(program->remote[STAGE_SOURCE], program->remote[STAGE_TARGET],
		msec_min(stage_deadline(stage), into_commands_deadline(program, now_of(program)))));
	return EXIT_UNAVAILABLE;
}

/* ---- the start and the end ---- */

static void read_networks(struct into_program *program)
{
	const struct consume_settings *settings = program->settings;
	const struct id source = options_id("stream", program->stream[STAGE_SOURCE]),
			target = options_id("--into", settings->into);

	second_network_read(&program->target_network, &settings->common, &settings->into_network);
	if (id_equal(&source, &target) && !second_network_is_other(&program->target_network))
		usage_error("--into: a stage cannot write into its source '%s'", settings->into);
	/* The stage decides how long it waits for a leader. */
	program->source_common = settings->common;
	program->source_common.has_timeout = program->target_network.common.has_timeout = true;
}

static void open_clients(struct into_program *program)
{
	program->remote[STAGE_SOURCE] = remote_start(&(struct remote_wanted){.common = &program->source_common,
		.kind = "stream",
		.name = program->stream[STAGE_SOURCE],
		.permission = ACCESS_WORK,
		.waiting = WAITS_FOR_GROUP,
		.joining = {.record_max = RECORD_SIZE_MAX, .on_stream = on_stream, .self = program}});
	program->remote[STAGE_TARGET] = remote_start(&(struct remote_wanted){.common = &program->target_network.common,
		.kind = "stream",
		.name = program->stream[STAGE_TARGET],
		.permission = ACCESS_WRITE,
		.waiting = WAITS_FOR_GROUP});
	remote_nest(program->remote[STAGE_SOURCE], program->remote[STAGE_TARGET]);
	remote_capture_signals(program->remote[STAGE_SOURCE], &program->signal);
}

static struct stream_claim claim_of(const struct into_program *program)
{
	const struct consume_settings *settings = program->settings;
	struct stream_claim claim = {.group = options_id("--as", settings->as),
		.label = bytes_of_text(settings->as),
		.start = settings->from.kind == ORIGIN_NEW ? CLAIM_FROM_END : CLAIM_FROM_OLDEST,
		.criteria = buffer_bytes(&program->criteria),
		.mode = settings->mode};

	if (settings->from.kind == ORIGIN_RECORD) {
		claim.start = CLAIM_FROM_OFFSET;
		claim.start_value = settings->from.value;
	} else if (settings->from.kind == ORIGIN_AGE) {
		claim.start = settings->from_date != 0 ? CLAIM_FROM_DATE : CLAIM_FROM_AGE;
		claim.start_value = settings->from_date != 0 ? (uint64_t)settings->from_date : settings->from.value;
	}
	return claim;
}

static void start_stage(struct into_program *program)
{
	const struct consume_settings *settings = program->settings;
	struct session *session = remote_session(program->remote[STAGE_SOURCE]);
	char host[ENTRY_HOST_MAX + 1];
	uint64_t seed;

	key_entropy(&seed, sizeof seed);
	program->origin = stamp_origin_new(&remote_session(program->remote[STAGE_TARGET])->identity.public_key,
		session_host_name(&program->target_network.common, host));
	stage_init(&program->stage, now_of(program),
		&(struct stage_options){.driver = &driver,
			.self = program,
			.seed = seed,
			.claim = claim_of(program),
			.target = bytes_of_text(settings->into),
			.network = bytes_get_be64(program->target_network.public_id.byte),
			.mark_name = stream_mark_name_of_stage(bytes_of_text(program->stream[STAGE_SOURCE]),
				bytes_of_text(settings->as), program->mark_name),
			.origin = blob_bytes(program->origin),
			.parallel = program->slot ? settings->parallel : 0,
			.batch_records = settings->style.batch.size,
			.batch_wait = settings->style.batch.wait,
			.job_timeout = settings->job_timeout,
			.drain = settings->drain,
			.count = settings->count,
			.idle = settings->idle,
			.run_for = settings->run_for,
			.leader_wait = settings_leader_wait(settings),
			.deadline = session->deadline,
			.is_strict = settings->strict});
	remote_deadline(program->remote[STAGE_SOURCE], MSEC_NEVER);
	session->own_stats = (struct session_own_stats){add_stats, program};
	session_ready(session);
}

/* Each client explains an outage when it is freed, so only the one that has had it gets that status. */
static int close_clients(struct into_program *program, int status)
{
	struct remote *source = program->remote[STAGE_SOURCE], *target = program->remote[STAGE_TARGET];
	bool is_of_target = remote_is_cancelled(target) || program->failed_side == STAGE_TARGET;
	int target_status = remote_free(target, is_of_target ? status : EXIT_YES);

	remote_session(source)->died_of = program->stage.signal;
	int source_status = remote_free(source, is_of_target ? EXIT_YES : status);

	return is_of_target ? target_status : source_status;
}

int into_run(const struct consume_settings *settings, const char *source, char *const *argv)
{
	struct into_program program = {.settings = settings, .stream = {source, settings->into}};

	settings_criteria(settings, &program.criteria);
	rule_add_tickets(&program.rule, &settings->tickets);
	read_networks(&program);
	open_clients(&program);
	if (argv[0])
		into_commands_open(&program, argv);
	start_stage(&program);
	int status = run(&program);

	if (program.consumer)
		unsubscribe(&program);
	into_commands_close(&program);
	if (session_stats_last(remote_session(program.remote[STAGE_SOURCE])))
		session_stats(remote_session(program.remote[STAGE_SOURCE]));
	status = close_clients(&program, status);
	stage_fini(&program.stage);
	second_network_fini(&program.target_network);
	blob_drop(program.origin);
	buffer_fini(&program.criteria);
	rule_free(&program.rule);
	return status;
}
