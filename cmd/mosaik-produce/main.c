/*
 * mosaik-produce - turns stdin into a stream.
 *
 *     waiting    until --min-consumers are attached; stdin is not read, as opening a FIFO waits
 *     running    read, frame, write, as long as every consumer has room; without any consumer it waits again
 *     ending     everything was read: the end record is out, consumers acknowledge
 *     broken     the input failed: what was read before still gets there, and no end record follows it
 *     leaving    goodbye
 *
 * The program buffers only one batch at a time: what a consumer cannot take stays in the pipe. Records also go to
 * --tee and --undelivered, and reading waits for both.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "cmd/mosaik-produce/enqueue.h"
#include "cmd/mosaik-produce/group_command.h"
#include "cmd/mosaik-produce/produce.h"
#include "cmd/mosaik-produce/router.h"
#include "cmd/mosaik-produce/too_long.h"
#include "cmd/session/awaited.h"
#include "cmd/io/stats.h"
#include "cmd/session/refusal.h"

#define TURN_BYTES (1024 * 1024)   /* bytes read in one turn, before the network gets its share */
#define PAUSE_AFTER 1000           /* msec after a signal until delivery from --data pauses, so that acknowledgements can arrive */
#define LINGER_WARNING_AFTER 6000   /* msec after the end of the input; longer than the default of --linger */
#define HINT_SIZE 512

static struct node *node_of(struct produce *produce)
{
	return runtime_node(produce->session->runtime);
}

static const char *state_of(const struct subscription_stats *channel)
{
	return channel->ended ? "ended" : channel->queued > 0 ? "behind" : "running";
}

void produce_print_stats(struct produce *produce, msec now)
{
	struct stats stats = stats_begin("mosaik-produce", produce->settings.common.json);
	struct stream_backlog backlog = {0, 0};
	struct subscription_stats channel;

	spool_measure(&produce->spool, now);
	if (produce->producer)
		backlog = producer_backlog(produce->producer, now);
	if (produce->router)
		stats_word(&stats, "stream", produce->stream);
	stats_number(&stats, "records", produce->records + produce->hub.records);
	stats_number(&stats, "bytes", produce->bytes + produce->hub.bytes);
	stats_number(&stats, "consumers", produce->producer ? producer_subscribers(produce->producer) : 0);
	stats_number(&stats, "waiting", produce->producer ? producer_waiting(produce->producer) : 0);
	stats_number(&stats, "refused", produce->messages.refused);
	stats_number(&stats, "undelivered", produce->dead_letters.records);
	stats_number(&stats, "skipped", record_reader_long(produce->intake.reader).skipped);
	stats_number(&stats, "cut", record_reader_long(produce->intake.reader).cut);
	stats_number(&stats, "backlog", backlog.records);
	stats_number(&stats, "backlog_bytes", backlog.bytes);
	stats_seconds(&stats, "seconds", now - produce->session->started_at);
	for (size_t n = 0; produce->producer && producer_subscription(produce->producer, n, &channel); n++) {
		stats_channel(&stats, &channel.peer);
		stats_word(&stats, "state", state_of(&channel));
		stats_number(&stats, "records", channel.records);
		stats_number(&stats, "bytes", channel.bytes);
		stats_number(&stats, "lag", channel.outstanding);
		stats_number(&stats, "queued", channel.queued);
		stats_number(&stats, "dropped", channel.dropped);
		stats_seconds(&stats, "seconds", now - channel.since);
	}
	stats_print(&stats);
}

/* ---- facts ---- */

static struct record_origin origin_at(struct produce *produce, uint64_t sequence)
{
	return (struct record_origin){.stream = produce->stream, .from = produce->session->identity.public_key,
		.sequence = sequence, .wall = runtime_wall(produce->session->runtime)};
}

static void on_dead_letter(struct produce *produce, const struct streams_fact *fact)
{
	struct record_origin origin = origin_at(produce, fact->sequence);

	origin.picked = fact->picked;
	dead_letters_put(&produce->dead_letters, &(struct record_batch){fact->message, fact->records, fact->count}, &origin,
		fact->ticket);
}

/* An answer is complete, or will never come. Answers are printed in the order of the records. */
static void on_answered(struct produce *produce, const struct streams_fact *fact)
{
	struct record_origin origin = origin_at(produce, 0);

	if (!produce->settings.replies || !produce->out.output)
		return;
	if (fact->kind == PRODUCER_ANSWERED)
		replies_close(&produce->replies, fact->sequence);
	else if (fact->kind == PRODUCER_GAVE_UP)
		replies_fail(&produce->replies, fact->sequence, fact->status);
	else if (produce->messages.is_closing)
		replies_fail_gaps(&produce->replies, EXIT_UNAVAILABLE);
	else if (!id_is_zero(&fact->group) && producer_subscribers(produce->producer) == 0)
		for (uint64_t question = produce->replies.next; question < producer_written(produce->producer); question++)
			replies_fail(&produce->replies, question, EXIT_UNAVAILABLE);
	if (replies_write(&produce->replies, produce->settings.common.framing, produce->out.output, &origin) != OK)
		warn("a reply contains a NUL byte, which this framing cannot hold; it is lost and printed as empty");
}

void produce_on_fact(struct produce *produce, const struct streams_fact *fact)
{
	enum streams_fact_kind kind = fact->kind;

	if (fact->consumer) {
		collector_on_fact(&produce->hub, fact);
		return;
	}
	messages_on_fact(&produce->messages, runtime_now(produce->session->runtime), fact);
	if (kind == PRODUCER_GAVE_UP || kind == PRODUCER_UNDELIVERED)
		on_dead_letter(produce, fact);
	if (kind == PRODUCER_GAVE_UP || kind == PRODUCER_ANSWERED || kind == PRODUCER_FORGOT)
		on_answered(produce, fact);
	if (kind == PRODUCER_ANSWER)
		replies_append(&produce->replies, fact);
	if (!produce->messages.is_closing)
		spool_on_fact(&produce->spool, fact);
	blob_drop(fact->message);
}

/* Returns false if an older process has our identity. */
static bool pull_facts(struct produce *produce)
{
	struct node_fact fact;

	if (produce->router)
		return router_pull_facts(produce->router);
	while (node_next_fact(node_of(produce), &fact)) {
		if (session_hear(produce->session, &fact) && !produce->messages.is_closing)
			return false;
		if (fact.kind == NODE_STREAM)
			produce_on_fact(produce, &fact.stream);
	}
	return true;
}

/* ---- leaving ---- */

/* Records that were read and not yet sent go to --data or to --undelivered. Returns how many of them are not in --data. */
static uint64_t put_unsent_aside(struct produce *produce, msec now)
{
	uint64_t unsent = 0, count;
	struct blob *batch;

	while ((produce->has_run || produce->router) && (batch = intake_take_rest(&produce->intake, &count)) != NULL) {
		struct record_origin origin = origin_at(produce, spool_written(&produce->spool) + unsent);

		if (produce->settings.data && !produce->spool.has_failed && spool_has_room(&produce->spool, true)) {
			spool_write(&produce->spool, now, batch, count, NULL);
			continue;
		}
		dead_letters_put(&produce->dead_letters, &(struct record_batch){batch, blob_bytes(batch), count}, &origin, 0);
		blob_drop(batch);
		unsent += count;
	}
	return unsent;
}

/* Stores everything, and returns the exit status. status: as for messages_print_outcome. */
static int close_stream(struct produce *produce, msec now, int status)
{
	struct deletion_limits limits = spool_last_limits(&produce->spool);
	struct stream_outcome outcome;
	struct spool_closed closed;
	uint64_t unsent;
	bool is_stored;

	produce->messages.is_closing = true;
	node_shut_down_producer(node_of(produce), now, produce->producer);
	(void)pull_facts(produce);
	unsent = put_unsent_aside(produce, now);
	intake_close(&produce->intake);
	is_stored = dead_letters_close(&produce->dead_letters);
	node_dead_letters_stored(node_of(produce), now, produce->producer, produce->dead_letters.stored);
	closed = spool_close(&produce->spool, now, limits);
	(void)pull_facts(produce);
	collector_close(&produce->hub, now, closed.synced);
	closed.unwritten.lost += produce->dead_letters.unwritable + (is_stored && produce->settings.undelivered ? 0 : unsent);
	closed.unwritten.lost += produce->replies.unwritable;
	outcome = producer_outcome(produce->producer, closed.unwritten);
	if (status == EXIT_YES && (closed.has_failed || !is_stored))
		status = EXIT_IO;
	return messages_print_outcome(&produce->messages, now, produce->producer, &outcome, status);
}

static void leave(struct produce *produce, int status)
{
	msec now = runtime_now(produce->session->runtime);

	too_long_print_total(produce->intake.reader);
	if (session_stats_last(produce->session))
		produce_print_stats(produce, now);
	progress_end(&produce->progress);
	status = close_stream(produce, now, status == EXIT_YES && produce->session->died_of ? 128 + produce->session->died_of : status);
	node_stop_producing(node_of(produce), now, produce->producer);
	produce->producer = NULL;
	if (aside_flush(&produce->out) == STDIO_OK && produce->settings.replies && produce->out.is_blocked)
		report("output", NULL, "cannot write the last replies: stdout is blocked");
	aside_close(&produce->out);
	produce->status = status;
	if (!produce->router)
		session_leave(produce->session, status);
}

/* What was sent is valid, and consumers still get it. But nobody may take it for everything, so no end record follows. */
static void break_off(struct produce *produce, int status)
{
	if (produce->phase == BROKEN)
		return;
	intake_close(&produce->intake);
	collector_stop(&produce->hub);
	spool_stop_importing(&produce->spool);
	produce->phase = BROKEN;
	produce->broken = status;
	runtime_again(produce->session->runtime);
}

/* With --data, delivering more would only produce results that cannot be stored. */
static void storage_failed(struct produce *produce, msec now)
{
	if (produce->settings.data)
		produce->pause_at = msec_min(produce->pause_at, now);
	break_off(produce, EXIT_IO);
}

/* Handles facts and writes what follows from them. Returns false if the program has left. */
static bool serve_outputs(struct produce *produce, msec now)
{
	enum stdio_status out, letters;

	if (!pull_facts(produce)) {
		leave(produce, EXIT_REFUSED);
		return false;
	}
	out = aside_flush(&produce->out);
	if (out == STDIO_FAILED) {
		report("output", NULL, "cannot write to stdout: %s", strerror(errno));
		aside_close(&produce->out);
		break_off(produce, EXIT_IO);
	}
	letters = dead_letters_turn(&produce->dead_letters);
	if (letters == STDIO_FAILED)
		storage_failed(produce, now);
	node_dead_letters_stored(node_of(produce), now, produce->producer, produce->dead_letters.stored);
	if (out != STDIO_END && letters != STDIO_END)
		return true;
	produce->session->died_of = SIGPIPE;
	leave(produce, 128 + SIGPIPE);
	return false;
}

/* ---- records ---- */

static void end_stream(struct produce *produce, msec now)
{
	produce->phase = ENDING;
	produce->warn_at = now + LINGER_WARNING_AFTER;
	spool_stop_importing(&produce->spool);
	node_end(node_of(produce), now, produce->producer);
	runtime_again(produce->session->runtime);
}

/* Every record of the input was taken. Returns whether the inbox is imported and the producer has everything. */
static bool is_all_written(struct produce *produce)
{
	if (produce->session->died_of != 0)
		spool_stop_importing(&produce->spool);
	else if (produce->settings.follow)
		return false;
	if (!produce->has_scanned) {
		produce->has_scanned = true;
		spool_scan(&produce->spool);
		runtime_again(produce->session->runtime);
	}
	return spool_is_done(&produce->spool);   /* otherwise a turn follows when the disk has more */
}

static void conclude(struct produce *produce, msec now)
{
	if (!is_all_written(produce))
		return;
	intake_warn_of_cut(&produce->intake);
	if (produce->intake.is_cut)
		break_off(produce, 128 + produce->session->died_of);
	else
		end_stream(produce, now);
}

/* Sends the whole records that were read. Returns true if that was all of them, so that more can be read. */
static bool send_batches(struct produce *produce, msec now)
{
	bool is_urgent = produce->settings.data && produce->session->died_of != 0;
	struct blob *batch;
	uint64_t count;

	while (spool_has_room(&produce->spool, is_urgent)) {
		uint64_t most = is_urgent ? UINT64_MAX : pace_allows(&produce->pace, now);

		produce->is_held = most == 0;
		if (produce->settings.replies && replies_allow(&produce->replies, produce->records) < most)
			most = replies_allow(&produce->replies, produce->records);
		if (most == 0)
			return false;
		if (!intake_take(&produce->intake, most, &batch, &count)) {
			break_off(produce, EXIT_DATA);
			return false;
		}
		if (!batch)
			return true;
		pace_spend(&produce->pace, is_urgent ? 0 : count);
		produce->records += count;
		produce->bytes += blob_size(batch);
		spool_write(&produce->spool, now, batch, count, NULL);
	}
	return false;
}

/* Returns how many bytes may be read now. */
static size_t may_read(struct produce *produce)
{
	if (produce->intake.has_ended)
		return SIZE_MAX;
	if (aside_is_full(&produce->out) || dead_letters_are_full(&produce->dead_letters))
		return 0;
	if (produce->session->died_of != 0 || !produce->intake.is_readable)
		return SIZE_MAX;
	return spool_may_read(&produce->spool, record_reader_is_empty(produce->intake.reader));
}

static void run(struct produce *produce, msec now)
{
	uint64_t imported = spool_import(&produce->spool);
	enum stdio_status status = STDIO_OK;
	size_t work = 0;

	produce->has_run = true;
	producer_gather(produce->producer, false);
	produce->records += imported;
	while (status == STDIO_OK && work < TURN_BYTES) {
		size_t most = send_batches(produce, now) ? may_read(produce) : 0;

		status = most > 0 ? intake_read(&produce->intake, now, most, &work) : STDIO_AGAIN;
	}
	if (status == STDIO_FAILED)
		break_off(produce, EXIT_IO);
	else if (status == STDIO_OK || imported > 0)
		runtime_again(produce->session->runtime);
	if (produce->phase != RUNNING)
		return;
	/* The end does not have to wait for room: the disk may be full, or the rate used up. */
	if (status == STDIO_END || (produce->settings.data && !produce->settings.message && intake_is_exhausted(&produce->intake)))
		conclude(produce, now);
	else if (produce->session->died_of != 0 && record_reader_is_empty(produce->intake.reader))
		spool_stop_importing(&produce->spool);
}

static size_t counted_consumers(const struct produce *produce, size_t max)
{
	struct peer_rule rule = rule_of(&produce->counted);

	return producer_subscribers_of(produce->producer, runtime_now(produce->session->runtime), &rule, max);
}

static bool enough_consumers(const struct produce *produce)
{
	size_t needed = (size_t)produce->settings.min_consumers;

	/* At the start, as many are needed as the user asked for. Later one is enough: the user was told that the others left. */
	if (produce->phase == RUNNING && needed > 1)
		needed = 1;
	return counted_consumers(produce, needed) == needed;
}

static void no_consumer(const struct produce *produce)
{
	const char *network = produce->settings.common.network_text;
	char start[HINT_SIZE], words[OPTIONS_NETWORK_SIZE];

	options_network_words(&produce->settings.common, words);
	snprintf(start, sizeof start, "to start one: mosaik-consume %s %s", words, produce->stream);
	report("no-consumer", (const char *const[]){start, "--min-consumers 0 does not wait for consumers", NULL},
		"%zu of %llu consumers of stream '%s' on network '%s' connected within the wait (-w)",
		counted_consumers(produce, SIZE_MAX), (unsigned long long)produce->settings.min_consumers, produce->stream, network);
}

/*
 * Everything was sent to a consumer that will not come back, and another one would only be told that the stream has ended; or what
 * that one did not take waits for the next, which has until --linger to come.
 */
static bool is_through(struct produce *produce)
{
	return produce->records > 0 && producer_was_left(produce->producer) && intake_is_exhausted(&produce->intake) &&
		is_all_written(produce);
}

static void wait_for_consumers(struct produce *produce, msec now)
{
	if (is_through(produce)) {
		end_stream(produce, now);
		return;
	}
	if (produce->router && intake_has_failed(&produce->intake)) {
		break_off(produce, EXIT_IO);
		return;
	}
	if (produce->phase == RUNNING) {
		produce->phase = WAITING;
		produce->waiting_since = now;
		warn("no consumer is left: waiting for one");
	}
	if (common_waits_bounded(produce->session->common) && now - produce->waiting_since >= produce->session->common->wait) {
		if (!session_report_refusal(produce->session))
			no_consumer(produce);
		break_off(produce, session_found_nobody(produce->session));
	} else {
		awaited_turn(produce->session, now, &(struct awaited){AWAITED_CONSUMER, .thing = "stream", .name = produce->stream});
	}
}

/* When the program can leave after the end, or after a failure; MSEC_NEVER: it waits for an event. */
static msec leaves_at(const struct produce *produce)
{
	const struct produce_settings *settings = &produce->settings;
	bool is_archive = settings->keep > 0 && settings->linger == MSEC_NEVER;

	if (!aside_is_empty(&produce->out))
		return MSEC_NEVER;
	if (produce->phase == BROKEN && produce->drained_at != MSEC_NEVER && producer_is_acknowledged(produce->producer))
		return 0;
	if (produce->phase == BROKEN)
		return produce->drained_at == MSEC_NEVER || settings->linger == MSEC_NEVER ? MSEC_NEVER :
			produce->drained_at + settings->linger;
	/* After a signal, records in --data need not wait for a consumer that may come. */
	if (produce->session->died_of != 0 && settings->data &&
		(producer_subscribers(produce->producer) == 0 || (produce->is_paused && producer_is_acknowledged(produce->producer))))
		return 0;
	return is_archive ? MSEC_NEVER : producer_finishes_at(produce->producer);
}

static void finish(struct produce *produce, msec now)
{
	if (now >= produce->warn_at && producer_subscribers(produce->producer) == 0) {
		produce->warn_at = MSEC_NEVER;
		if (produce->settings.keep == 0)
			messages_warn_lingering(produce->producer);
	}
	if (produce->phase == BROKEN && produce->drained_at == MSEC_NEVER &&
		(produce->is_paused || (spool_is_done(&produce->spool) && producer_is_drained(produce->producer))))
		produce->drained_at = now;
	if (now < leaves_at(produce))
		return;
	if (produce->phase == ENDING)
		spool_maintain(&produce->spool, now);   /* a command in the inbox may have rewound a group */
	if (now >= leaves_at(produce))
		leave(produce, produce->phase == BROKEN ? produce->broken : EXIT_YES);
}

static void move(struct produce *produce, msec now)
{
	produce->is_held = false;
	if (now >= produce->pause_at && !produce->is_paused) {
		produce->is_paused = true;
		producer_pause(produce->producer);
	}
	if (session_is_late(produce->session, now)) {
		if (produce->session->died_of == 0)
			report("deadline", NULL, "the timeout (-W) expired");
		leave(produce, EXIT_DEADLINE);
	} else if (produce->phase == BROKEN || produce->phase == ENDING) {
		finish(produce, now);
	} else if (enough_consumers(produce) || (produce->session->died_of != 0 && produce->settings.data)) {
		produce->phase = RUNNING;
		collector_turn(&produce->hub, now);
		run(produce, now);
	} else {
		collector_turn(&produce->hub, now);
		wait_for_consumers(produce, now);
	}
}

static void turn(void *self, msec now)
{
	struct produce *produce = self;

	if (!serve_outputs(produce, now))
		return;
	if (!spool_turn(&produce->spool, now))
		storage_failed(produce, now);
	if (!produce->router && session_stats_due(produce->session, now))
		produce_print_stats(produce, now);
	progress_show(&produce->progress, now, &(struct progress_now){produce->records + produce->hub.records,
		produce->bytes + produce->hub.bytes, producer_subscribers(produce->producer), "consumers"});
	move(produce, now);
	/* Records just written may have had no consumer, and records just read must be passed on. */
	if (produce->producer)
		(void)serve_outputs(produce, now);
}

static msec deadline(void *self)
{
	const struct produce *produce = self;
	msec due = session_deadline(produce->session);

	if (produce->phase == WAITING && common_waits_bounded(produce->session->common))
		due = msec_min(due, produce->waiting_since + produce->session->common->wait);
	if (produce->is_held)
		due = msec_min(due, pace_due(&produce->pace));
	if (produce->producer && (produce->phase == ENDING || produce->phase == BROKEN))
		due = msec_min(due, leaves_at(produce));
	if (produce->intake.stop_by > runtime_now(produce->session->runtime))
		due = msec_min(due, produce->intake.stop_by);
	if (produce->warn_at > runtime_now(produce->session->runtime))
		due = msec_min(due, produce->warn_at);
	if (!produce->is_paused)
		due = msec_min(due, produce->pause_at);
	return msec_min(msec_min(due, spool_due(&produce->spool)), produce->progress.due);
}

static void on_signal(void *self, int number)
{
	struct produce *produce = self;
	msec now = runtime_now(produce->session->runtime);

	if (number == SIGUSR1) {
		produce_print_stats(produce, now);
		return;
	}
	/* On a signal, what was accepted is still sent, with an end record, for a limited time. */
	produce->session->died_of = number;
	produce->session->deadline = msec_min(produce->session->deadline, now + INTERRUPT_WITHIN);
	if (produce->settings.data)
		produce->pause_at = msec_min(produce->pause_at, now + PAUSE_AFTER);
	collector_stop(&produce->hub);
	if (produce->phase == RUNNING || (produce->phase == WAITING && (produce->has_run || produce->router) && produce->settings.data))
		intake_stop(&produce->intake, now);
	else if (produce->phase == WAITING)
		leave(produce, 128 + number);
}

const struct program produce_program = {turn, deadline, on_signal};

static void open_asides(struct produce *produce)
{
	const struct produce_settings *settings = &produce->settings;
	struct uv_loop_s *loop = runtime_loop(produce->session->runtime);

	if (settings->replies || settings->tee)
		aside_open(&produce->out, loop);
	if (settings->tee && settings->message)
		output_put(produce->out.output, bytes_of_text(settings->message));
	if (settings->undelivered)
		dead_letters_open(&produce->dead_letters, loop, settings->undelivered, settings->common.framing);
	produce->dead_letters.needs_all = settings->data != NULL;
}

static void open_producer(struct produce *produce)
{
	const struct produce_settings *settings = &produce->settings;
	struct producer_options options = {.subscribers_max = settings->max_consumers, .waiting_max = settings->max_waiting,
		.on_slow = settings->on_slow, .buffer = settings->buffer, .tell_undelivered = settings->undelivered != NULL,
		.max_stall = settings->max_stall, .linger = settings->linger, .tries_max = settings->retry,
		.wants_answers = settings->replies, .needs_consumer = settings->min_consumers > 0, .rate = settings->rate};

	rule_add_tags(&produce->accept, &settings->accept_tags);
	rule_add_rtt(&produce->accept, settings->max_rtt);
	rule_add_tickets(&produce->accept, &settings->tickets);
	rule_add_tags(&produce->counted, &settings->consumer_tags);
	options.accept = rule_of(&produce->accept);
	produce->producer = spool_produce(&produce->spool, produce->session, produce->stream, &options);
	producer_gather(produce->producer, settings->data && settings->min_consumers > 1);
}

void produce_open(struct produce *produce)
{
	const struct produce_settings *settings = &produce->settings;

	produce->messages.settings = settings;
	produce->messages.runtime = produce->session->runtime;
	produce->drained_at = produce->warn_at = produce->pause_at = MSEC_NEVER;
	produce->waiting_since = produce->router ? runtime_now(produce->session->runtime) : produce->session->started_at;
	produce->pace = pace_new(settings->rate, produce->waiting_since);
	produce->progress = produce->router || settings->message || (settings->tee && isatty(STDOUT_FILENO)) ? progress_none() :
		progress_begin(&settings->common, STDIN_FILENO, produce->session->started_at);
	open_asides(produce);
	open_producer(produce);
	collector_open(&produce->hub, &produce->spool, produce->session, settings);
	if (produce->router)
		intake_open_routed(&produce->intake, settings);
	else
		intake_open(&produce->intake, runtime_loop(produce->session->runtime), settings, settings->tee ? &produce->out : NULL);
}

void produce_free(struct produce *produce)
{
	rule_free(&produce->accept);
	intake_free(&produce->intake);
	replies_free(&produce->replies);
}

static void start(struct produce *produce)
{
	const struct produce_settings *settings = &produce->settings;
	struct keypair own;

	session_open(produce->session, &(struct session_options){.common = &settings->common, .program = &produce_program,
		.identity = spool_identity(&produce->spool, settings, produce->stream, &own),
		.data = settings->data, .self = produce, .record_max = settings->max_record, .shares = settings->message && !settings_keep(settings)});
	memory_wipe(&own, sizeof own);
	produce_open(produce);
	session_ready(produce->session);
}

static int write_to_inbox(const struct produce_settings *settings, const char *stream)
{
	struct id journal = spool_journal_id(settings, stream);

	if (settings->keep_text)
		warn("--keep has no effect here; give it to the producer that serves '%s'", settings->data);
	return settings->enqueue ? enqueue_run(settings, &journal) : group_command_run(settings, stream, &journal);
}

static void require_permissions(const struct produce_settings *settings, const char *stream)
{
	enum access_verb verb = settings->rewind || settings->delete_group ? ACCESS_WORK : ACCESS_WRITE;

	refusal_require(&settings->common, verb, &(struct access_target){"stream", stream});
	if (settings->collect)
		refusal_require(&settings->common, ACCESS_WORK, &(struct access_target){"stream", settings->collect});
}

int main(int argc, char **argv)
{
	struct session session;
	struct produce produce = {.settings = settings_defaults, .session = &session};
	int first = options_parse(&command, argc, argv, &produce.settings);
	int status;

	if (first != argc - 1 && produce.settings.common.framing == FRAMING_JSON) {
		status = router_run(&produce.settings, argv + first, (size_t)(argc - first));
		options_free(&command, &produce.settings);
		return status;
	}
	if (first != argc - 1)
		usage_error(first == argc ? "missing operand: STREAM" : "unexpected operand '%s': several streams need -j", argv[argc - 1]);
	options_id("stream", argv[first]);
	settings_read(&produce.settings);
	if (produce.settings.collect && strcmp(produce.settings.collect, argv[first]) == 0)
		usage_error("--collect: stream '%s' cannot collect itself; choose another name for the output stream", argv[first]);
	produce.stream = argv[first];
	require_permissions(&produce.settings, produce.stream);
	if (produce.settings.enqueue || produce.settings.rewind || produce.settings.delete_group) {
		status = write_to_inbox(&produce.settings, produce.stream);
	} else {
		start(&produce);
		status = session_run(&session);
		produce_free(&produce);
	}
	options_free(&command, &produce.settings);
	return status;
}
