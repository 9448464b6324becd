/*
 * mosaik-consume - writes streams to stdout.
 *
 * Batches are pulled from the node only while little is waiting for stdout, and the producer gets its credit back as
 * they are pulled. So a reader that stops also stops the producer. An end record is acknowledged when everything
 * before it was written, and a file has it on its disk. With a command, records go to the command instead, and the next
 * batch is pulled only when the last command of the present one was started.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/table.h"
#include "cmd/formats/framing.h"
#include "cmd/mosaik-consume/losses.h"
#include "cmd/mosaik-consume/receipts.h"
#include "cmd/mosaik-consume/refusals.h"
#include "cmd/mosaik-consume/runner.h"
#include "cmd/mosaik-consume/settings.h"
#include "cmd/mosaik-consume/sharing.h"
#include "cmd/mosaik-consume/unserved.h"
#include "cmd/shared/awaited.h"
#include "cmd/shared/rules.h"
#include "cmd/shared/session.h"
#include "cmd/shared/stats.h"
#include "runtime/stdio.h"

#define PENDING_MAX (512 * 1024)   /* bytes waiting for stdout above which nothing more is pulled */
#define SETTLE_WITHIN 5000         /* msec behind the deadline in which a file may still be synced */
#define TURN_BATCHES 64            /* batches pulled in one turn, before the network gets its share */

/* One STREAM of the command line. */
struct consume_source {
	const char *name;
	struct consumer *consumer;
};

struct consume {
	struct consume_settings settings;
	struct session session;
	struct consume_source *source;
	size_t source_count;
	struct output *output;
	struct runner *runner;           /* NULL: records go to stdout */
	struct rule rule;
	struct buffer criteria;
	struct progress progress;
	struct readings readings;
	struct receipts receipts;
	bool writable;                   /* false while output_flush must wait for ready() */
	uint64_t records;
	uint64_t bytes;
	uint64_t gaps;                   /* records missed */
	unsigned ends;                   /* end records received */
	struct id_table lost;            /* peer -> struct consume_source *: left without an end record, and is not back */
	struct id counted;               /* the producer whose records --from counts */
	struct refusals refusals;
	struct sharing sharing;
	bool data_error;
	bool done;                       /* take nothing more: only flush what is pending, then leave with `status` */
	int status;
	msec last_record_at;
};

static void on_output(void *self)
{
	struct consume *consume = self;

	consume->writable = true;
}

static struct node *node_of(struct consume *consume)
{
	return runtime_node(consume->session.runtime);
}

/* Takes nothing more; what is pending is still written. */
static void enough(struct consume *consume, int status)
{
	if (consume->done)
		return;
	consume->done = true;
	consume->status = status;
}

static const char *state_name(enum channel_state state)
{
	static const char *const names[] = {[CHANNEL_CONNECTING] = "connecting", [CHANNEL_QUEUED] = "queued",
		[CHANNEL_RUNNING] = "running", [CHANNEL_ENDED] = "ended", [CHANNEL_WAITING] = "waiting"};

	return names[state];
}

static void add_channel(struct stats *stats, const struct consume_source *source, const struct channel_stats *channel, msec now)
{
	stats_channel(stats, &channel->peer);
	stats_word(stats, "stream", source->name);
	stats_word(stats, "state", state_name(channel->state));
	stats_number(stats, "records", channel->records);
	stats_number(stats, "bytes", channel->bytes);
	stats_number(stats, "missed", channel->missed);
	stats_number(stats, "lag", channel->held);
	stats_seconds(stats, "seconds", channel->state == CHANNEL_RUNNING ? now - channel->since : 0);
}

static void print_stats(const struct consume *consume, msec now)
{
	struct stats stats = stats_begin("mosaik-consume", consume->settings.common.json);
	struct channel_stats channel;

	stats_number(&stats, "records", consume->records);
	stats_number(&stats, "bytes", consume->bytes);
	stats_number(&stats, "producers", consume->readings.running.count);
	stats_number(&stats, "missed", consume->gaps);
	stats_seconds(&stats, "seconds", now - consume->session.started_at);
	for (size_t i = 0; i < consume->source_count; i++)
		for (size_t n = 0; consumer_channel(consume->source[i].consumer, n, &channel); n++)
			add_channel(&stats, &consume->source[i], &channel, now);
	stats_print(&stats);
}

/* Tells producers what was taken: written, and read by who reads our pipe; or given to commands that have ended. */
static void give_receipts(struct consume *consume, msec now)
{
	struct receipts_to to = {&consume->readings, node_of(consume)};

	receipts_tell(&consume->receipts, now, &to, consume->runner ? runner_unfinished(consume->runner) :
		output_pending(consume->output) + output_unread(consume->output));
}

static void leave(struct consume *consume, int status)
{
	msec now = runtime_now(consume->session.runtime);
	struct parting why;

	if (session_stats_last(&consume->session))
		print_stats(consume, now);
	if (consume->runner)
		give_receipts(consume, now);
	why = readings_why(status, output_pending(consume->output) == 0);
	readings_part(&consume->readings, node_of(consume), &why);
	for (size_t i = 0; i < consume->source_count; i++)
		node_stop_consuming(node_of(consume), now, consume->source[i].consumer);
	consume->source_count = 0;
	output_close(consume->output);
	consume->output = NULL;
	progress_end(&consume->progress);
	session_leave(&consume->session, status);
}

/* ---- facts ---- */

static struct consume_source *source_of(struct consume *consume, const struct consumer *consumer)
{
	for (size_t i = 0; i < consume->source_count; i++)
		if (consume->source[i].consumer == consumer)
			return &consume->source[i];
	return NULL;
}

static void write_batch(struct consume *consume, const struct streams_fact *fact, const char *stream, uint64_t most)
{
	enum framing framing = consume->settings.common.framing;
	struct record_origin origin;
	enum error error;

	if (framing == FRAMING_JSON)   /* no other one tells it */
		origin = (struct record_origin){.stream = stream, .from = fact->peer, .host = session_host_of(&consume->session, &fact->peer),
			.sequence = fact->sequence, .picked = fact->picked, .wall = runtime_wall(consume->session.runtime), .again = fact->again};
	error = record_write(framing, consume->output, &(struct record_batch){fact->message, fact->records, most},
		framing == FRAMING_JSON ? &origin : NULL);
	blob_drop(fact->message);
	if (error == OK)
		return;
	report("framing", NULL, "a record contains a NUL byte: it cannot be written with framing null");
	readings_cut(&consume->readings);
	enough(consume, EXIT_DATA);
}

static void on_batch(struct consume *consume, const struct streams_fact *fact)
{
	const struct consume_settings *settings = &consume->settings;
	uint64_t left = settings->count > 0 ? settings->count - consume->records : UINT64_MAX;
	const struct consume_source *source = source_of(consume, fact->consumer);
	const char *stream = source ? source->name : "";
	size_t before = output_pending(consume->output);
	uint64_t next;

	if (consume->sharing.is_on && consume->runner && runner_is_full(consume->runner)) {
		sharing_refuse(&consume->sharing, node_of(consume), fact);
		return;
	}
	next = readings_take(&consume->readings, fact, left);
	consume->records += fact->count < left ? fact->count : left;
	consume->bytes += fact->records.size;
	consume->last_record_at = runtime_now(consume->session.runtime);
	node_consumed(node_of(consume), fact->link, blob_size(fact->message));
	if (consume->runner) {
		runner_give(consume->runner, &(struct runner_job){.framing = settings->common.framing, .stream = stream, .link = fact->link,
			.producer = fact->peer, .sequence = fact->sequence, .picked = fact->picked, .message = fact->message,
			.records = fact->records, .most = left, .again = fact->again});
	} else {
		write_batch(consume, fact, stream, left);
		receipts_add(&consume->receipts, consume->last_record_at, fact->link, next, output_pending(consume->output) - before);
	}
	if (settings->count > 0 && consume->records >= settings->count)
		enough(consume, EXIT_YES);
}

/*
 * Ends the program with the status that the ends of all streams give, or with --strict the first problem. Says why,
 * because warnings may have been turned off.
 */
static void conclude(struct consume *consume, int status)
{
	if (consume->done)
		return;
	if (status == EXIT_DATA)
		report("missed", NULL, "not all is here: %llu records were missed%s", (unsigned long long)consume->gaps,
			consume->gaps > 0 ? "" : ", but what came does not match its end record");
	if (status == EXIT_IO)
		report("vanished", NULL, "%zu producers went without an end, and did not come back", consume->lost.count);
	enough(consume, status);
}

static void on_gap(struct consume *consume, const struct streams_fact *fact)
{
	char peer[ID_SHORT_SIZE];

	id_format_short(&fact->peer, peer);
	consume->gaps += fact->count;
	consume->data_error = true;
	warn("%llu records of producer %s were missed", (unsigned long long)fact->count, peer);
	if (consume->settings.strict)
		conclude(consume, EXIT_DATA);
}

static void on_ended(struct consume *consume, const struct streams_fact *fact)
{
	char peer[ID_SHORT_SIZE];

	readings_end(&consume->readings, fact->link);
	consume->ends++;
	if (fact->verified)
		return;
	id_format_short(&fact->peer, peer);
	consume->data_error = true;
	warn("what producer %s sent does not match its end record", peer);
	if (consume->settings.strict)
		conclude(consume, EXIT_DATA);
}

static void on_subscribed(struct consume *consume, const struct streams_fact *fact)
{
	readings_begin(&consume->readings, fact);
	if (fact->resumes)
		receipts_move(&consume->receipts, fact->before, fact->link);
	id_table_remove(&consume->lost, &fact->peer);
	refusals_forget(&consume->refusals, &fact->peer);
	if (fact->is_older) {
		consume->data_error = true;
		losses_tell_older(fact);
	}
	if (!losses_is_same(&consume->counted, &consume->settings.from, fact))
		enough(consume, EXIT_USAGE);
}

static void on_queued(struct consume *consume, const struct streams_fact *fact)
{
	char peer[ID_SHORT_SIZE];

	(void)consume;
	id_format_short(&fact->peer, peer);
	warn("producer %s has no free place: waiting in line for one", peer);
}

/* The peer or its connection is gone, which says nothing about this stream. */
static bool is_departure(enum error reason)
{
	return reason == ERROR_GRACEFUL || reason == ERROR_CANCELLED || reason == ERROR_REFUSED || reason == ERROR_IDLE ||
		reason == ERROR_UNEXPECTED_CLOSE;
}

static void on_lost(struct consume *consume, const struct streams_fact *fact)
{
	bool was_active = readings_lose(&consume->readings, fact->link);

	/*
	 * A producer that never answered may be an old entry in the catalog, and a producer that refuses us is still
	 * there: neither is lost.
	 */
	if (was_active || (fact->was_there && is_departure(fact->reason)))
		id_table_put(&consume->lost, &fact->peer, source_of(consume, fact->consumer));
	if (!refusals_hear(&consume->refusals, fact) && was_active)
		losses_tell(node_of(consume), runtime_now(consume->session.runtime), &consume->rule, fact);
	blob_drop(fact->message);
}

static void on_stream_fact(struct consume *consume, struct streams_fact *fact)
{
	switch (fact->kind) {
	case CONSUMER_SUBSCRIBED:
		on_subscribed(consume, fact);
		break;
	case CONSUMER_QUEUED:
		on_queued(consume, fact);
		break;
	case CONSUMER_BATCH:
		on_batch(consume, fact);
		break;
	case CONSUMER_GAP:
		on_gap(consume, fact);
		break;
	case CONSUMER_ENDED:
		on_ended(consume, fact);
		break;
	case CONSUMER_LOST:
		on_lost(consume, fact);
		break;
	case CONSUMER_OVERSIZED:
	case PRODUCER_SUBSCRIBED:
	case PRODUCER_UNSUBSCRIBED:
	case PRODUCER_FORGOT:
	case PRODUCER_GAVE_UP:
	case PRODUCER_ANSWER:
	case PRODUCER_ANSWERED:
	case PRODUCER_ROOM:
	case PRODUCER_WANTED:
	case PRODUCER_SOUGHT:
	case PRODUCER_QUEUED:
	case PRODUCER_REFUSED:
	case PRODUCER_UNDELIVERED:
		break;
	}
}

/*
 * Takes facts from the node. Returns true if there may be more once these are written. Returns false if a later turn
 * goes on: there are no more now, or a command must end first.
 */
static bool pull(struct consume *consume)
{
	struct node_fact fact;

	for (int i = 0; i < TURN_BATCHES && output_pending(consume->output) < PENDING_MAX; i++) {
		if (consume->runner && runner_has_job(consume->runner))
			return false;   /* a turn follows when a command ends */
		if (consume->done || !node_next_fact(node_of(consume), &fact))
			return false;
		if (session_hear(&consume->session, &fact))
			enough(consume, EXIT_REFUSED);
		if (fact.kind == NODE_STREAM)
			on_stream_fact(consume, &fact.stream);
	}
	return true;
}

/* ---- stdout ---- */

/* With a command: returns whether it has run for everything that was taken. */
static bool is_used_up(const struct consume *consume)
{
	return !consume->runner || runner_is_idle(consume->runner);
}

static void cannot_write(struct consume *consume)
{
	report("stdout", NULL, "cannot write to stdout: %s", strerror(errno));
	leave(consume, EXIT_IO);
}

/* Returns true if everything is written. */
static bool flush(struct consume *consume)
{
	if (!consume->writable)
		return false;
	switch (output_flush(consume->output)) {
	case STDIO_OK:
		return true;
	case STDIO_AGAIN:
		consume->writable = false;
		return false;
	case STDIO_END:
		consume->session.died_of = SIGPIPE;
		leave(consume, 128 + SIGPIPE);
		return false;
	case STDIO_FAILED:
		break;
	}
	cannot_write(consume);
	return false;
}

/* When everything is written: returns whether it is also where it stays, as far as anybody waits for that. */
static bool settle(struct consume *consume)
{
	enum stdio_status status = STDIO_OK;

	if (is_used_up(consume))
		status = readings_settle(&consume->readings, node_of(consume), consume->output, consume->done);
	if (status == STDIO_FAILED)
		cannot_write(consume);
	return status == STDIO_OK;
}

/* ---- when it is over ---- */

/*
 * Returns whether every producer seen has ended, or has left and did not come back when called, and none is being
 * called now.
 */
static bool all_ended(const struct consume *consume)
{
	unsigned least = consume->settings.min_producers > 0 ? (unsigned)consume->settings.min_producers : 1;

	if (consume->readings.running.count > 0 || consume->readings.ended.count > 0 || consume->ends + consume->lost.count < least)
		return false;
	for (size_t i = 0; i < consume->source_count; i++)
		if (consumer_unsettled(consume->source[i].consumer) > 0)
			return false;
	return true;
}

static int end_status(const struct consume *consume)
{
	if (consume->data_error)
		return EXIT_DATA;
	return consume->lost.count > 0 ? EXIT_IO : EXIT_YES;
}

static bool is_given(msec span)
{
	return span != MSEC_NEVER;
}

static void no_producer(struct consume *consume)
{
	struct unserved unserved = {.common = &consume->settings.common, .catalog = node_catalog(node_of(consume)),
		.now = runtime_now(consume->session.runtime), .rule = &consume->rule, .stream = consume->source[0].name,
		.streams = consume->source_count, .not_allowed = consume->refusals.not_allowed};

	for (size_t i = 0; i < consume->source_count; i++)
		unserved.listed += node_producers_listed(node_of(consume), consume->source[i].consumer);
	unserved_report(&unserved);
	enough(consume, unserved.not_allowed ? EXIT_REFUSED : session_found_nobody(&consume->session));
}

/* Drops the records whose commands were not started, and passes the signal to commands that run. */
static void stop_commands(struct consume *consume, int signal_number)
{
	if (!consume->runner)
		return;
	if (runner_has_job(consume->runner))
		readings_cut(&consume->readings);
	runner_drop_job(consume->runner);
	runner_signal(consume->runner, signal_number);
}

static bool was_served(const struct consume *consume)
{
	return consume->readings.running.count > 0 || consume->records > 0 || consume->ends > 0;
}

/* While stdout or a command is busy, nothing more is taken. Silence then says nothing about the producers. */
static bool is_busy(const struct consume *consume)
{
	return !consume->writable || (consume->runner && runner_has_job(consume->runner));
}

/* is_dry: everything that has arrived was taken. */
static void look_at_clock(struct consume *consume, msec now, bool is_dry)
{
	const struct consume_settings *settings = &consume->settings;

	if (session_is_late(&consume->session, now)) {
		if (!consume->done)
			report("deadline", NULL, "not done within the timeout");
		stop_commands(consume, SIGKILL);
		enough(consume, EXIT_DEADLINE);
	} else if (is_given(settings->idle) && is_dry && !is_busy(consume) && now - consume->last_record_at >= settings->idle) {
		enough(consume, consume->records > 0 ? EXIT_YES : EXIT_NO);
	} else if (is_given(settings->run_for) && now - consume->session.started_at >= settings->run_for) {
		enough(consume, consume->records > 0 ? EXIT_YES : EXIT_NO);
	} else if (!was_served(consume) && common_waits_bounded(&consume->settings.common) && now - consume->session.started_at >= settings->common.wait) {
		no_producer(consume);
	} else if (!was_served(consume) && !consume->done) {
		awaited_turn(&consume->session, now, &(struct awaited){AWAITED_PRODUCER, .thing = "stream", .name = consume->source[0].name});
	}
}

static void strict_failure(struct consume *consume)
{
	if (!consume->done)
		report("command", NULL, "a command failed (--strict)");
	enough(consume, EXIT_DATA);
}

/*
 * Reports commands that fail; only with --strict do they end the program. Returns true if a batch was finished and
 * there may be more.
 */
static bool run_commands(struct consume *consume)
{
	bool had_job = runner_has_job(consume->runner);
	size_t failed;
	int status = runner_turn(consume->runner, &failed);

	sharing_report(&consume->sharing, node_of(consume), consume->runner, consume->session.died_of != 0);
	if (status != 0) {
		readings_cut(&consume->readings);
		enough(consume, status);
	} else if (failed > 0 && consume->settings.strict) {
		strict_failure(consume);
	}
	return had_job && !runner_has_job(consume->runner);
}

/* A slow reader is waited for, but not beyond the deadline: then what is pending is lost. */
static void give_up_reader(struct consume *consume)
{
	if (consume->session.died_of == 0 && consume->status != EXIT_DEADLINE)
		report("deadline", NULL, "stdout did not take everything within the timeout");
	leave(consume, EXIT_DEADLINE);
}

/* A disk may take a moment longer than a reader: what it has already counts. */
static msec give_up_at(const struct consume *consume)
{
	return consume->session.deadline == MSEC_NEVER ? MSEC_NEVER : consume->session.deadline + SETTLE_WITHIN;
}

static void turn(void *self, msec now)
{
	struct consume *consume = self;
	bool more = pull(consume), is_written;

	if (consume->runner)
		more |= run_commands(consume);
	if (session_stats_due(&consume->session, now))
		print_stats(consume, now);
	progress_show(&consume->progress, now,
		&(struct progress_now){consume->records, consume->bytes, consume->readings.running.count, "producers"});
	is_written = flush(consume);
	if (consume->session.leaving)
		return;   /* stdout is gone */
	/* Who shares gets more only when it has taken what it has. */
	if (receipts_are_due(&consume->receipts, now) || (consume->sharing.is_on && is_written))
		give_receipts(consume, now);
	look_at_clock(consume, now, !more);
	if (!is_written) {
		if (session_is_late(&consume->session, now))
			give_up_reader(consume);
		return;
	}
	if (more)
		runtime_again(consume->session.runtime);   /* otherwise nothing might wake us */
	(void)settle(consume);
	if (consume->session.leaving)
		return;
	if (consume->settings.end && all_ended(consume))
		conclude(consume, end_status(consume));
	if (!consume->done || !is_used_up(consume))
		return;
	if (settle(consume))
		leave(consume, consume->status);
	else if (!consume->session.leaving && now >= give_up_at(consume))
		give_up_reader(consume);
}

static msec deadline(void *self)
{
	const struct consume *consume = self;
	const struct consume_settings *settings = &consume->settings;
	msec due = consume->done && consume->readings.is_settling ? give_up_at(consume) : session_deadline(&consume->session);

	due = msec_min(due, msec_min(consume->progress.due, consume->receipts.due));
	/* A deadline about which turn() would do nothing must be left out: the loop would run again and again without sleeping. */
	if (consume->done)
		return due;
	if (is_given(settings->idle) && !is_busy(consume))
		due = msec_min(due, consume->last_record_at + settings->idle);
	if (is_given(settings->run_for))
		due = msec_min(due, consume->session.started_at + settings->run_for);
	if (common_waits_bounded(&consume->settings.common) && !was_served(consume))
		due = msec_min(due, consume->session.started_at + settings->common.wait);
	return due;
}

/*
 * A byte stream is over for its reader where that says so: tar leaves at its end mark. Whether this was everything, only the
 * end record tells. If more comes after all, it cannot be written, and that is the failure.
 */
static bool may_reader_leave(const struct consume *consume)
{
	enum framing framing = consume->settings.common.framing;

	return consume->settings.end && (framing == FRAMING_RAW || framing == FRAMING_WHOLE) && output_pending(consume->output) == 0;
}

static void on_signal(void *self, int number)
{
	struct consume *consume = self;

	if (number == SIGPIPE && may_reader_leave(consume))
		return;
	if (number == SIGUSR1) {
		print_stats(consume, runtime_now(consume->session.runtime));
		return;
	}
	consume->session.died_of = number;
	consume->session.deadline = msec_min(consume->session.deadline, runtime_now(consume->session.runtime) + INTERRUPT_WITHIN);
	stop_commands(consume, number);
	enough(consume, 128 + number);
	if (!flush(consume) && is_used_up(consume))
		leave(consume, 128 + number);   /* stdout takes nothing now, and we cannot wait for it */
}

static const struct program program = {turn, deadline, on_signal};

/* argv: the command; NULL: none */
static void start(struct consume *consume, int count, char **stream, char **argv)
{
	const struct consume_settings *settings = &consume->settings;
	struct consumer_options options = {.record_max = settings->max_record, .from = settings->from};

	settings_criteria(settings, &consume->criteria);
	rule_add_peers(&consume->rule, &settings->producers);
	rule_add_tags(&consume->rule, &settings->producer_tags);
	rule_add_rtt(&consume->rule, settings->max_rtt);
	rule_add_tickets(&consume->rule, &settings->tickets);
	options.producers = rule_of(&consume->rule);
	options.criteria = buffer_bytes(&consume->criteria);
	if (settings->as || settings->reply) {
		options.crew = options_id("--as", settings->as ? settings->as : "--reply");
		options.room = argv ? settings->parallel : SHARING_RECORDS;
		options.answers = settings->reply;
	}
	session_open(&consume->session, &(struct session_options){.common = &settings->common, .program = &program,
		.self = consume, .record_max = settings->max_record});
	consume->last_record_at = consume->session.started_at;
	consume->output = output_open(runtime_loop(consume->session.runtime), STDOUT_FILENO, on_output, consume);
	consume->writable = true;
	if (!argv)
		runtime_mind_reader(consume->session.runtime);
	else
		consume->runner = runner_new(consume->session.runtime, argv, settings->parallel, &consume->receipts);
	if (options.answers)
		runner_collects(consume->runner);
	consume->sharing = (struct sharing){.is_on = options.room > 0, .answers = options.answers};
	consume->readings = (struct readings){.has_commands = argv != NULL, .is_shared = options.room > 0};
	consume->receipts = receipts_new();
	consume->progress = argv ? progress_none() : progress_begin(&settings->common, STDOUT_FILENO, consume->session.started_at);
	consume->source_count = (size_t)count;
	consume->source = memory_new((size_t)count * sizeof *consume->source);
	for (int i = 0; i < count; i++) {
		consume->source[i].name = stream[i];
		consume->source[i].consumer = node_consume(node_of(consume), consume->session.started_at, stream[i], &options);
	}
	session_ready(&consume->session);
}

int main(int argc, char **argv)
{
	struct consume consume = {.settings = settings_defaults};
	int first = options_parse(&command, argc, argv, &consume.settings);
	int last = argc - consume.settings.common.behind;
	int status;

	if (first == last)
		usage_error("which stream?");
	for (int i = first; i < last; i++)
		options_id("stream", argv[i]);
	settings_read(&consume.settings);
	start(&consume, last - first, argv + first, last < argc ? argv + last : NULL);
	status = session_run(&consume.session);
	readings_free(&consume.readings);
	receipts_free(&consume.receipts);
	id_table_fini(&consume.lost);
	refusals_free(&consume.refusals);
	sharing_free(&consume.sharing);
	buffer_fini(&consume.criteria);
	rule_free(&consume.rule);
	runner_free(consume.runner);
	memory_free(consume.source);
	options_free(&command, &consume.settings);
	return status;
}
