/*
 * mosaik-consume - writes streams to stdout, or runs a command for their records. client/consume/consume.h makes the decisions.
 */
#include <signal.h>
#include <unistd.h>

#include "cmd/mosaik-consume/commands.h"
#include "cmd/mosaik-consume/filter.h"
#include "cmd/mosaik-consume/into.h"
#include "cmd/mosaik-consume/mismatch.h"
#include "cmd/mosaik-consume/notices.h"
#include "cmd/mosaik-consume/printer.h"
#include "cmd/mosaik-consume/resume.h"
#include "node/node_lookup.h"
#include "program/lease/record_argument.h"
#include "program/session/refusal.h"
#include "streams/ledger/member_roster.h"

static constexpr uint64_t
	FEW_RECORDS = 100; /* of --last, for which a connection with large packets is not worth its handshake */

#define SAME_STATUS(name) static_assert((int)CONSUME_##name == (int)(name))
SAME_STATUS(EXIT_YES);
SAME_STATUS(EXIT_NO);
SAME_STATUS(EXIT_USAGE);
SAME_STATUS(EXIT_DATA);
SAME_STATUS(EXIT_UNAVAILABLE);
SAME_STATUS(EXIT_IO);
SAME_STATUS(EXIT_TEMPORARY);
SAME_STATUS(EXIT_PROTOCOL);
SAME_STATUS(EXIT_REFUSED);
SAME_STATUS(EXIT_DEADLINE);

static void add_channel(struct stats *stats, const char *stream, const struct channel_stats *channel, msec now)
{
	static const char *const states[] = {[CHANNEL_CONNECTING] = "connecting",
		[CHANNEL_QUEUED] = "queued",
		[CHANNEL_RUNNING] = "running",
		[CHANNEL_ENDED] = "ended",
		[CHANNEL_WAITING] = "waiting"};

	stats_channel(stats, &channel->peer);
	stats_word(stats, "stream", stream);
	stats_word(stats, "state", states[channel->state]);
	stats_number(stats, "records", channel->records);
	stats_number(stats, "bytes", channel->bytes);
	stats_number(stats, "missed", channel->missed);
	stats_number(stats, "lag", channel->held);
	stats_seconds(stats, "seconds", channel->state == CHANNEL_RUNNING ? now - channel->since : 0);
}

static void print_stats(const struct consume_program *program, msec now)
{
	const struct consume *machine = &program->machine;
	struct stats stats = stats_begin("mosaik-consume", program->settings.common.json);
	struct channel_stats channel;

	stats_number(&stats, "records", machine->records);
	stats_number(&stats, "bytes", machine->bytes);
	stats_number(&stats, "producers", machine->readings.running.count);
	stats_number(&stats, "missed", machine->missed);
	stats_seconds(&stats, "seconds", now - machine->started_at);
	for (size_t i = 0; i < machine->options.stream_count; i++)
		for (size_t n = 0; consumer_channel(machine->source[i].consumer, n, &channel); n++)
			add_channel(&stats, machine->source[i].name, &channel, now);
	stats_print(&stats);
}

/* ---- the machine's effects ---- */

static void notify(void *self, const struct consume_notice *notice)
{
	struct consume_program *program = self;

	if (notice->kind == CONSUME_DRAIN_STARTED)
		runtime_forget_signals(program->session.runtime);
	if (notice->kind != CONSUME_LEAVING) {
		notices_print(program, notice);
		return;
	}
	if (session_stats_last(&program->session))
		print_stats(program, program->machine.now);
	filter_check_fields(program, true);
}

static bool intercept(void *self, const struct node_fact *fact)
{
	struct consume_program *program = self;

	if (session_hear(&program->session, fact))
		consume_finish(&program->machine, EXIT_REFUSED);
	if (fact->kind != NODE_STREAM)
		return false;
	if (fact->stream.kind == CONSUMER_LOST)
		refusals_hear_access(&program->refusals, &fact->stream,
			consume_source_of(&program->machine, &fact->stream)->name);
	return resume_on_fact(program, &fact->stream);
}

static void prepare(void *self, const struct consume_source *source, const struct streams_fact *batch)
{
	struct consume_program *program = self;

	mismatch_check_framing(program, source, batch);
	if (program->machine.records > 0 || !consume_is_member(&program->machine))
		return;
	mismatch_check_key(program, batch);
	if (!consume_has_commands(&program->machine))
		printer_end_torn_record(program);
}

static int diagnose(void *self, const struct consume_source *source)
{
	return notices_diagnose(self, source);
}

static int review(void *self, int status)
{
	return mismatch_check_exit(self, status);
}

static bool linger(void *self, msec now, bool)
{
	struct consume_program *program = self;

	return consume_confirm(&program->machine, now, program->session.was_signalled);
}

static msec linger_deadline(void *self)
{
	return ((const struct consume_program *)self)->machine.confirm_by;
}

static void leave(void *self, int status)
{
	struct consume_program *program = self;

	printer_close(program);
	progress_end(&program->progress);
	program->session.died_of = program->machine.signal;
	program->session.linger = (struct session_linger){linger, linger_deadline, program};
	session_leave(&program->session, status);
}

static bool is_refused(void *self)
{
	return session_is_refused(&((struct consume_program *)self)->session);
}

static bool is_silent(void *self, const struct id *peer)
{
	return runtime_stream_is_silent(((struct consume_program *)self)->session.runtime, peer);
}

static msec recovers_until(void *self)
{
	return runtime_recovers_until(((struct consume_program *)self)->session.runtime);
}

static const struct consume_driver driver = {.output = &printer_ops,
	.commands = &commands_ops,
	.notify = notify,
	.intercept = intercept,
	.prepare = prepare,
	.diagnose = diagnose,
	.review = review,
	.exit = leave,
	.is_refused = is_refused,
	.is_silent = is_silent,
	.recovers_until = recovers_until};

/* ---- the loop ---- */

static void turn(void *self, msec now)
{
	struct consume_program *program = self;
	const struct consume *machine = &program->machine;
	bool wants_turn = consume_turn(&program->machine, now);

	if (program->session.leaving)
		return;
	if (wants_turn)
		runtime_again(program->session.runtime);
	if (session_stats_due(&program->session, now))
		print_stats(program, now);
	progress_show(&program->progress, now,
		&(struct progress_now){machine->records, machine->bytes, machine->readings.running.count, "producers"});
	filter_check_fields(program, false);
}

static msec deadline(void *self)
{
	const struct consume_program *program = self;

	return msec_min(consume_deadline(&program->machine, runtime_now(program->session.runtime)),
		msec_min(program->session.stats_due, program->progress.due));
}

static void on_signal(void *self, int number)
{
	struct consume_program *program = self;
	struct runtime *runtime = program->session.runtime;

	if (program->session.leaving)
		return;
	if (number == SIGUSR1)
		print_stats(program, runtime_now(runtime));
	else
		consume_on_signal(&program->machine, runtime_now(runtime), number);
	if (program->machine.wants_turn)
		runtime_again(runtime);
}

static const struct program handlers = {turn, deadline, on_signal};

/* ---- the start ---- */

static void open_session(struct consume_program *program, size_t count, char **stream)
{
	const struct consume_settings *settings = &program->settings;

	settings_criteria(settings, &program->criteria);
	rule_add_peers(&program->rule, &settings->producers);
	rule_add_tags(&program->rule, &settings->producer_tags);
	rule_add_rtt(&program->rule, settings->max_rtt);
	rule_add_tickets(&program->rule, &settings->tickets);
	for (size_t i = 0; i < count; i++)
		refusal_require(&settings->common, settings_permission(settings), &(struct access_target){"stream", stream[i]});
	session_open(&program->session,
		&(struct session_options){.common = &settings->common,
			.program = &handlers,
			.self = program,
			.record_max = settings->max_record,
			.shares = settings->last > 0 && settings->last <= FEW_RECORDS});
	node_lookup_start_early(program_node(program));
}

static void start_machine(struct consume_program *program, size_t count, char **stream, const struct consumer_options *options)
{
	const struct consume_settings *settings = &program->settings;

	program->notes = memory_new(count * sizeof *program->notes);
	consume_init(&program->machine, program->session.started_at,
		&(struct consume_options){.node = program_node(program),
			.driver = &driver,
			.self = program,
			.streams = stream,
			.stream_count = count,
			.subscription = *options,
			.count = settings->count,
			.min_producers = settings->min_producers,
			.idle = settings->idle,
			.run_for = settings->run_for,
			.wait = settings->common.wait,
			.leader_wait = settings_leader_wait(settings),
			.deadline = program->session.deadline,
			.drain = settings->drain,
			.parallel = options->runs_commands ? settings->parallel : 0,
			.prefetch = settings->prefetch,
			.job_timeout = settings->job_timeout,
			.batch = settings->style.batch,
			.has_wait = settings->common.has_wait,
			.has_group = settings->as != NULL,
			.until_end = settings->end,
			.is_strict = settings->strict,
			.is_persistent = settings->style.protocol != WORKER_NONE,
			.skips_oversized = settings->skips_oversized,
			.selects_producers = settings->producers.count > 0});
}

static bool repeats_stream(size_t count, char **stream)
{
	for (size_t i = 1; i < count; i++) {
		struct id id = options_id("stream", stream[i]);

		for (size_t k = 0; k < i; k++) {
			struct id earlier = options_id("stream", stream[k]);

			if (id_equal(&id, &earlier))
				return true;
		}
	}
	return false;
}

/*
 * Returns 0 for a random key. The goodbye of a stored identity may be that of another process, and two subscriptions to one
 * stream with the same key would replace each other.
 */
static uint64_t member_key(const struct consume_program *program, size_t count, char **stream)
{
	if (program->settings.common.identity_path != NULL || repeats_stream(count, stream))
		return 0;
	return member_roster_key_of(&program->session.identity.public_key);
}

/* argv: the command, which may be empty */
static void start(struct consume_program *program, size_t count, char **stream, char **argv)
{
	const struct consume_settings *settings = &program->settings;
	struct session *session = &program->session;
	struct consumer_options options = settings_consumer(settings, argv[0] != NULL);

	open_session(program, count, stream);
	options.producers = rule_of(&program->rule);
	options.criteria = buffer_bytes(&program->criteria);
	printer_open(program);
	if (options.runs_commands) {
		commands_open(program, argv);
	} else {
		runtime_mind_reader(session->runtime);
		output_hold_reserve(program->output);
		if (settings->as && !settings->no_sync && output_sync_writes(program->output))
			options.room = settings_room(settings, GROUP_MEMBER_RECORDS_SYNCED);
	}
	program->progress = options.runs_commands ? progress_none()
						  : progress_begin(&settings->common, STDOUT_FILENO, session->started_at);
	start_machine(program, count, stream, &options);
	settings_update_ages(settings,
		runtime_wall(session->runtime) - (runtime_now_after_wait(session->runtime) - session->started_at), &options);
	options = resume_begin(program, &options);
	if (options.runs_commands && options.room > 0)
		options.key = member_key(program, count, stream);
	consume_subscribe(&program->machine, &options);
	session_ready(session);
}

static int run(struct consume_program *program, size_t count, char **stream, char **argv)
{
	start(program, count, stream, argv);
	int status = session_run(&program->session);

	consume_fini(&program->machine);
	refusals_free(&program->refusals);
	buffer_fini(&program->criteria);
	rule_free(&program->rule);
	memory_free(program->slot);
	memory_free(program->notes);
	return status;
}

int main(int argc, char **argv)
{
	struct consume_program program = {.settings = settings_defaults};
	int first = options_parse(&command, argc, argv, &program.settings);
	int last = argc - program.settings.common.behind;

	if (first == last)
		usage_error("missing operand: STREAM");
	for (int i = first; i < last; i++)
		options_id("stream", argv[i]);
	settings_read(&program.settings);
	program.raw.output = program.settings.form;
	record_argument_check_placeholder(argv + last, program.settings.style.argument);
	if (program.settings.cursor.offset > 0 && last - first > 1)
		usage_error("--from CURSOR belongs to one stream, but %d are given", last - first);
	if (program.settings.into && last - first > 1)
		usage_error("a stage has one source, but %d are given; to merge streams, run a stage for each", last - first);
	int status = program.settings.into ? into_run(&program.settings, argv[first], argv + last)
					   : run(&program, (size_t)(last - first), argv + first, argv + last);

	options_free(&command, &program.settings);
	return status;
}
