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
#include "base/one_line.h"
#include "cmd/formats/framing.h"
#include "cmd/mosaik-produce/accounts.h"
#include "cmd/mosaik-produce/aside.h"
#include "cmd/mosaik-produce/spool.h"
#include "cmd/mosaik-produce/hub.h"
#include "cmd/mosaik-produce/pace.h"
#include "cmd/mosaik-produce/replies.h"
#include "cmd/mosaik-produce/settings.h"
#include "cmd/mosaik-produce/too_long.h"
#include "cmd/shared/awaited.h"
#include "cmd/shared/rules.h"
#include "cmd/shared/session.h"
#include "cmd/shared/stats.h"
#include "runtime/stdio.h"

#define TURN_BYTES (1024 * 1024)   /* bytes read in one turn, before the network gets its share */
#define HINT_SIZE 512

enum produce_phase { WAITING, RUNNING, ENDING, BROKEN };

struct produce {
	struct produce_settings settings;
	struct session session;
	const char *stream;
	struct producer *producer;
	struct rule accept;
	struct rule counted;         /* --consumer-tag */
	struct record_reader *reader;
	struct pace pace;
	bool is_held;                /* only the rate keeps us from sending */
	struct spool spool;
	struct hub hub;
	struct replies replies;
	struct aside answers;        /* --replies: stdout */
	struct aside tee;
	struct aside undelivered;
	struct progress progress;
	struct input *input;         /* NULL with -m, and once it has ended */
	enum produce_phase phase;
	int broken;                  /* BROKEN: the exit status */
	bool input_ended;
	bool has_read;               /* something came from stdin */
	bool is_cut;                 /* a signal came before the end of an input that is nothing without it */
	bool reading;                /* false while input_read must wait for ready() */
	struct accounts accounts;
	msec waiting_since;
	msec ended_at;
	uint64_t records;
	uint64_t bytes;
	uint64_t undelivered_records;
	uint64_t long_told;          /* how many records over the maximum there were when the user was last told */
};

static void on_input(void *self)
{
	struct produce *produce = self;

	produce->reading = true;
}

static struct node *node_of(struct produce *produce)
{
	return runtime_node(produce->session.runtime);
}

static const char *state_of(const struct subscription_stats *channel)
{
	return channel->ended ? "ended" : channel->queued > 0 ? "behind" : "running";
}

static void print_stats(const struct produce *produce, msec now)
{
	struct stats stats = stats_begin("mosaik-produce", produce->settings.common.json);
	struct subscription_stats channel;

	stats_number(&stats, "records", produce->records);
	stats_number(&stats, "bytes", produce->bytes);
	stats_number(&stats, "consumers", produce->producer ? producer_subscribers(produce->producer) : 0);
	stats_number(&stats, "waiting", produce->producer ? producer_waiting(produce->producer) : 0);
	stats_number(&stats, "refused", produce->accounts.refused);
	stats_number(&stats, "undelivered", produce->undelivered_records);
	stats_number(&stats, "skipped", record_reader_long(produce->reader).skipped);
	stats_number(&stats, "cut", record_reader_long(produce->reader).cut);
	stats_seconds(&stats, "seconds", now - produce->session.started_at);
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

static void leave(struct produce *produce, int status)
{
	msec now = runtime_now(produce->session.runtime);

	too_long_sum_up(produce->reader);
	if (session_stats_last(&produce->session))
		print_stats(produce, now);
	hub_close(&produce->hub, now);
	spool_close(&produce->spool, produce->producer);
	node_stop_producing(node_of(produce), now, produce->producer);
	produce->producer = NULL;
	input_close(produce->input);
	produce->input = NULL;
	aside_close(&produce->answers);
	aside_close(&produce->tee);
	aside_close(&produce->undelivered);
	progress_end(&produce->progress);
	session_leave(&produce->session, status);
}

/* ---- consumers come and go ---- */

static void on_undelivered(struct produce *produce, const struct streams_fact *fact)
{
	struct record_origin origin = {.stream = produce->stream, .from = produce->session.identity.public_key,
		.sequence = fact->sequence, .wall = runtime_wall(produce->session.runtime)};

	enum error error = OK;

	if (produce->undelivered.output)   /* NULL: the file could not be written to */
		error = record_write(produce->settings.common.framing, produce->undelivered.output,
			&(struct record_batch){fact->message, fact->records, UINT64_MAX}, &origin);
	if (error != OK)   /* -m and json records may contain a NUL, which -0 cannot write */
		warn("an undelivered record contains a NUL byte: it cannot be written with this framing");
	produce->undelivered_records += fact->count;
	blob_drop(fact->message);
}

/* No answer comes any more, or the last part of it is here: those whose turn it is are printed. */
static void on_answered(struct produce *produce, const struct streams_fact *fact)
{
	struct record_origin origin = {.stream = produce->stream, .from = produce->session.identity.public_key,
		.wall = runtime_wall(produce->session.runtime)};

	if (!produce->answers.output)
		return;
	replies_close(&produce->replies, fact->sequence, fact->status);
	if (replies_write(&produce->replies, produce->settings.common.framing, produce->answers.output, &origin) != OK)
		warn("an answer contains a NUL byte: it cannot be written with this framing, and is left out");
}

static void on_stream_fact(struct produce *produce, const struct streams_fact *fact)
{
	switch (fact->kind) {
	case PRODUCER_UNSUBSCRIBED:
		accounts_left(&produce->accounts, fact);
		break;
	case PRODUCER_REFUSED:
		accounts_refused(&produce->accounts, fact);
		break;
	case PRODUCER_GAVE_UP:
		accounts_gave_up(&produce->accounts, fact);
		on_answered(produce, fact);
		on_undelivered(produce, fact);
		break;
	case PRODUCER_ANSWER:
		replies_hear(&produce->replies, fact);
		blob_drop(fact->message);
		break;
	case PRODUCER_ANSWERED:
		on_answered(produce, fact);
		break;
	case PRODUCER_UNDELIVERED:
		on_undelivered(produce, fact);
		break;
	case PRODUCER_FORGOT:
		accounts_forgot(&produce->accounts, fact);
		break;
	case PRODUCER_SUBSCRIBED:
	case PRODUCER_WANTED:
	case PRODUCER_SOUGHT:
		spool_hear(&produce->spool, fact);
		break;
	case PRODUCER_QUEUED:
	case PRODUCER_ROOM:
		break;
	case CONSUMER_SUBSCRIBED:
	case CONSUMER_QUEUED:
	case CONSUMER_BATCH:
	case CONSUMER_GAP:
	case CONSUMER_OVERSIZED:
	case CONSUMER_ENDED:
	case CONSUMER_LOST:
		produce->bytes += fact->records.size;
		produce->records += hub_hear(&produce->hub, runtime_now(produce->session.runtime), produce->producer, fact);
		break;
	}
}

static void pull_facts(struct produce *produce)
{
	struct node_fact fact;

	while (node_next_fact(node_of(produce), &fact)) {
		if (session_hear(&produce->session, &fact)) {
			leave(produce, EXIT_REFUSED);
			return;
		}
		if (fact.kind == NODE_STREAM)
			on_stream_fact(produce, &fact.stream);
	}
}

/* What was sent is valid, and consumers still get it. But nobody may take it for everything, so no end record follows. */
static void break_off(struct produce *produce, int status)
{
	input_close(produce->input);
	produce->input = NULL;
	produce->phase = BROKEN;
	produce->broken = status;
	runtime_again(produce->session.runtime);
}

/* Returns false if the program has left, or is about to. */
static bool flush_aside(struct produce *produce, struct aside *aside)
{
	switch (aside_flush(aside)) {
	case STDIO_OK:
	case STDIO_AGAIN:
		return true;
	case STDIO_END:
		produce->session.died_of = SIGPIPE;
		leave(produce, 128 + SIGPIPE);
		return false;
	case STDIO_FAILED:
		break;
	}
	report("output", NULL, "cannot write to %s: %s", aside->what, strerror(errno));
	aside_close(aside);
	break_off(produce, EXIT_IO);
	return false;
}

static bool flush_asides(struct produce *produce)
{
	return flush_aside(produce, &produce->answers) && flush_aside(produce, &produce->tee) && flush_aside(produce, &produce->undelivered);
}

/* ---- records ---- */

static void input_failed(struct produce *produce)
{
	report("stdin", NULL, "cannot read stdin: %s", strerror(errno));
	break_off(produce, EXIT_IO);
}

static void framing_failed(struct produce *produce, enum error error)
{
	static const char *const hints[] = {"--on-long skip goes on without such records, --on-long cut with the beginning of each",
		"--max-record allows larger ones", NULL};

	report("framing", error == ERROR_FRAME_TOO_LARGE ? hints : NULL, "%s", record_reader_where(produce->reader));
	break_off(produce, EXIT_DATA);
}

static void input_is_over(struct produce *produce)
{
	input_close(produce->input);
	produce->input = NULL;
	produce->input_ended = true;
	record_reader_end(produce->reader);
}

/*
 * A signal may come when half a record was read, and half a job or half a path must not pass for a whole one: the stream
 * ends behind the last whole record. What has no records ends nowhere but at the end of the input.
 */
static void stop_reading(struct produce *produce)
{
	enum framing framing = produce->settings.common.framing;

	if (input_is_at_end(produce->input)) {
		input_is_over(produce);
		return;
	}
	input_close(produce->input);
	produce->input = NULL;
	produce->input_ended = true;
	produce->is_cut = framing == FRAMING_RAW || framing == FRAMING_WHOLE;
}

/* Windows and its shells write UTF-16. It is sent as it is, like everything, but few readers expect that. */
static void tell_wide(struct produce *produce, struct bytes input)
{
	if (is_utf16(input) && !produce->has_read && produce->settings.common.framing == FRAMING_LINES)
		warn("the input is UTF-16: it is sent as it is, and --where and --prefix find nothing in it ('iconv -f UTF-16 -t UTF-8' "
			"makes it readable)");
	produce->has_read = true;
}

/* Does one read(2) and adds its size to *moved. Returns false if nothing more can be read in this turn. */
static bool fill(struct produce *produce, size_t *moved)
{
	size_t room, size;
	uint8_t *space;

	if (!produce->input || !produce->reading || aside_is_full(&produce->tee) || aside_is_full(&produce->undelivered))
		return produce->input_ended;
	space = record_reader_space(produce->reader, &room);
	switch (input_read(produce->input, space, room, &size)) {
	case STDIO_OK:
		if (produce->tee.output)
			output_put(produce->tee.output, bytes_of(space, size));
		tell_wide(produce, bytes_of(space, size));
		record_reader_filled(produce->reader, size);
		*moved += size;
		return true;
	case STDIO_AGAIN:
		produce->reading = false;
		return false;
	case STDIO_END:
		input_is_over(produce);
		return true;
	case STDIO_FAILED:
		break;
	}
	input_failed(produce);
	return false;
}

static void end_stream(struct produce *produce)
{
	produce->phase = ENDING;
	produce->ended_at = runtime_now(produce->session.runtime);
	produce->accounts.is_ending = true;
	node_end(node_of(produce), runtime_now(produce->session.runtime), produce->producer);
}

/* Everything that can be sent was sent. */
static void conclude(struct produce *produce)
{
	if (!record_reader_is_empty(produce->reader))
		warn("stopped inside a record: what was read of it is not sent");
	if (produce->is_cut)
		break_off(produce, 128 + produce->session.died_of);
	else
		end_stream(produce);
}

/* Sends what is framed. Returns false after an error, at the end, or if the rate allows no more now. */
static bool send_batches(struct produce *produce)
{
	struct blob *batch;
	uint64_t count;
	enum error error;

	while (spool_has_room(&produce->spool, produce->producer)) {
		msec now = runtime_now(produce->session.runtime);
		uint64_t most = pace_allows(&produce->pace, now);

		produce->is_held = most == 0;
		if (produce->settings.replies && replies_allow(&produce->replies, produce->records) < most)
			most = replies_allow(&produce->replies, produce->records);
		if (most == 0)
			return false;
		record_reader_limit(produce->reader, most);
		error = record_reader_batch(produce->reader, &batch, &count);
		too_long_tell(produce->reader, &produce->long_told);
		if (error != OK) {
			framing_failed(produce, error);
			return false;
		}
		if (!batch)
			break;
		pace_spend(&produce->pace, count);
		produce->records += count;
		produce->bytes += blob_size(batch);
		spool_write(&produce->spool, now, produce->producer, batch, count);
	}
	if (produce->input_ended && spool_has_room(&produce->spool, produce->producer)) {
		if (!spool_is_done(&produce->spool))
			return false;   /* a turn follows when the disk has more */
		conclude(produce);
		return false;
	}
	return true;
}

static void run(struct produce *produce)
{
	size_t moved = 0;

	while (moved < TURN_BYTES) {
		if (!send_batches(produce) || !spool_has_room(&produce->spool, produce->producer))
			return;
		if (!fill(produce, &moved))
			return;
	}
	runtime_again(produce->session.runtime);
}

static size_t counted_consumers(const struct produce *produce)
{
	struct peer_rule rule = rule_of(&produce->counted);

	return rule.count == 0 ? producer_subscribers(produce->producer) : producer_subscribers_of(produce->producer, runtime_now(produce->session.runtime), &rule);
}

static bool enough_consumers(const struct produce *produce)
{
	size_t consumers = counted_consumers(produce);

	/* At the start, as many are needed as the user asked for. Later one is enough: the user was told that the others left. */
	return consumers >= produce->settings.min_consumers || (produce->phase == RUNNING && consumers > 0);
}

static void no_consumer(const struct produce *produce)
{
	const char *network = produce->settings.common.network_text;
	char start[HINT_SIZE], words[OPTIONS_NETWORK_SIZE];

	options_network_words(&produce->settings.common, words);
	snprintf(start, sizeof start, "to start one: mosaik-consume %s %s", words, produce->stream);
	report("no-consumer", (const char *const[]){start, "--min-consumers 0 waits for nobody", NULL},
		"%zu of %llu consumers of stream '%s' on network '%s' came within the wait", counted_consumers(produce),
		(unsigned long long)produce->settings.min_consumers, produce->stream, network);
}

/*
 * Everything was sent to a consumer that will not come back, and another one would only be told that the stream has ended; or what
 * that one did not take waits for the next, which has until --linger to come.
 */
static bool is_through(const struct produce *produce)
{
	bool is_left = produce->accounts.left_for_good || producer_away(produce->producer) > 0;

	return produce->records > 0 && is_left && record_reader_is_empty(produce->reader) &&
		(produce->input_ended || input_is_at_end(produce->input));
}

static void wait_for_consumers(struct produce *produce, msec now)
{
	if (is_through(produce)) {
		if (produce->input)
			input_is_over(produce);
		produce->accounts.vanished += !produce->accounts.left_content;
		end_stream(produce);
		return;
	}
	if (produce->phase == RUNNING) {
		produce->phase = WAITING;
		produce->waiting_since = now;
		warn("no consumer is left: waiting for one");
	}
	if (common_waits_bounded(produce->session.common) && now - produce->waiting_since >= produce->session.common->wait) {
		no_consumer(produce);
		node_give_up_readers(node_of(produce), produce->producer);
		break_off(produce, session_found_nobody(&produce->session));
	} else {
		awaited_turn(&produce->session, now, &(struct awaited){AWAITED_CONSUMER, .thing = "stream", .name = produce->stream});
	}
}

static bool asides_are_empty(const struct produce *produce)
{
	return aside_is_empty(&produce->answers) && aside_is_empty(&produce->tee) && aside_is_empty(&produce->undelivered);
}

/* --keep, --data: records that nobody took, though nobody had enough of them. */
static uint64_t left_over(const struct produce *produce)
{
	uint64_t untaken = producer_untaken(produce->producer), new = producer_written(produce->producer) - produce->accounts.enough;

	if (!settings_keep(&produce->settings))
		return 0;
	return untaken < new ? untaken : new;
}

/* After the end: nobody is here or awaited, and everything is written. */
static bool is_deserted(const struct produce *produce)
{
	return produce->phase == ENDING && producer_subscribers(produce->producer) + producer_away(produce->producer) == 0 &&
		asides_are_empty(produce);
}

/* Until when somebody may come for what is left over. */
static msec gives_up_at(const struct produce *produce)
{
	msec linger = produce->settings.linger;

	return linger == MSEC_NEVER ? MSEC_NEVER : produce->ended_at + linger;
}

/* --keep --linger inf: an archive, there for whoever comes. */
static bool serves_on(const struct produce *produce)
{
	return produce->settings.keep_text && produce->settings.linger == MSEC_NEVER;
}

static void finish(struct produce *produce, msec now)
{
	if (!is_deserted(produce) || serves_on(produce) || (left_over(produce) > 0 && now < gives_up_at(produce)))
		return;
	accounts_left_over(&produce->accounts, left_over(produce), produce->settings.data);
	leave(produce, accounts_close(&produce->accounts));
}

static void move(struct produce *produce, msec now)
{
	produce->is_held = false;
	if (session_is_late(&produce->session, now)) {
		if (produce->session.died_of == 0)
			report("deadline", NULL, "not done within the timeout");
		leave(produce, EXIT_DEADLINE);
	} else if (produce->phase == BROKEN) {
		if (producer_is_drained(produce->producer) && asides_are_empty(produce))
			leave(produce, produce->broken);
	} else if (produce->phase == ENDING) {
		finish(produce, now);
	} else if (enough_consumers(produce)) {
		produce->phase = RUNNING;
		run(produce);
	} else {
		wait_for_consumers(produce, now);
	}
}

static void turn(void *self, msec now)
{
	struct produce *produce = self;

	pull_facts(produce);
	if (produce->session.leaving || !flush_asides(produce))
		return;
	if (session_stats_due(&produce->session, now))
		print_stats(produce, now);
	progress_show(&produce->progress, now, &(struct progress_now){produce->records, produce->bytes,
		producer_subscribers(produce->producer), "consumers"});
	if (spool_turn(&produce->spool, now, produce->producer) != 0 && produce->phase != BROKEN)
		break_off(produce, EXIT_IO);
	hub_turn(&produce->hub, produce->producer);
	move(produce, now);
	/* Records just written may have had no consumer, and records just read must be passed on. */
	if (!produce->session.leaving) {
		pull_facts(produce);
		if (!produce->session.leaving)
			flush_asides(produce);
	}
}

static msec deadline(void *self)
{
	const struct produce *produce = self;
	msec due = session_deadline(&produce->session);

	if (produce->phase == WAITING && common_waits_bounded(produce->session.common))
		due = msec_min(due, produce->waiting_since + produce->session.common->wait);
	if (produce->is_held)
		due = msec_min(due, pace_due(&produce->pace));
	if (produce->producer && is_deserted(produce))
		due = msec_min(due, gives_up_at(produce));
	return msec_min(msec_min(due, spool_due(&produce->spool)), produce->progress.due);
}

static void on_signal(void *self, int number)
{
	struct produce *produce = self;
	msec now = runtime_now(produce->session.runtime);

	if (number == SIGUSR1) {
		print_stats(produce, now);
		return;
	}
	/* On a signal, what was accepted is still sent, with an end record, for a limited time. */
	produce->session.died_of = number;
	produce->session.deadline = msec_min(produce->session.deadline, now + INTERRUPT_WITHIN);
	hub_stop(&produce->hub);
	if (produce->phase == RUNNING && produce->input)
		stop_reading(produce);
	else if (produce->phase == RUNNING)
		produce->input_ended = true;
	else if (produce->phase == WAITING)
		leave(produce, 128 + number);
}

static const struct program program = {turn, deadline, on_signal};

static void take_message(struct produce *produce, const char *message)
{
	size_t left = strlen(message);

	while (left > 0) {
		size_t room;
		uint8_t *space = record_reader_space(produce->reader, &room);
		size_t part = left < room ? left : room;

		memcpy(space, message, part);
		record_reader_filled(produce->reader, part);
		message += part;
		left -= part;
	}
	record_reader_end(produce->reader);
	produce->input_ended = true;
}

static void open_asides(struct produce *produce)
{
	struct uv_loop_s *loop = runtime_loop(produce->session.runtime);

	if (produce->settings.replies)
		(void)aside_open(&produce->answers, loop, NULL);
	if (produce->settings.tee && aside_open(&produce->tee, loop, NULL) && produce->settings.message)
		output_put(produce->tee.output, bytes_of_text(produce->settings.message));
	if (produce->settings.undelivered && !aside_open(&produce->undelivered, loop, produce->settings.undelivered))
		fail(EXIT_IO, "undelivered", NULL, "cannot open '%s': %s", produce->settings.undelivered, strerror(errno));
}

static void open_producer(struct produce *produce)
{
	const struct produce_settings *settings = &produce->settings;
	struct producer_options options = {.subscribers_max = settings->max_consumers, .waiting_max = settings->max_waiting,
		.on_slow = settings->on_slow, .buffer = settings->buffer, .tell_undelivered = settings->undelivered != NULL && !settings_keep(settings),
		.max_stall = settings->max_stall, .linger = settings->linger, .tries_max = settings->retry,
		.wants_answers = settings->replies};

	rule_add_tags(&produce->accept, &settings->accept_tags);
	rule_add_rtt(&produce->accept, settings->max_rtt);
	rule_add_tickets(&produce->accept, &settings->tickets);
	rule_add_tags(&produce->counted, &settings->consumer_tags);
	options.accept = rule_of(&produce->accept);
	produce->producer = spool_produce(&produce->spool, &produce->session, produce->stream, &options);
}

static void start(struct produce *produce)
{
	const struct produce_settings *settings = &produce->settings;
	enum framing framing = settings->message ? FRAMING_WHOLE : settings->common.framing;
	struct keypair own;

	session_open(&produce->session, &(struct session_options){.common = &settings->common, .program = &program,
		.identity = spool_identity(&produce->spool, settings, produce->stream, &own),
		.self = produce, .record_max = settings->max_record, .shares = settings->message && !settings_keep(settings)});
	memory_wipe(&own, sizeof own);
	produce->accounts.has_siding = settings->undelivered != NULL;
	produce->accounts.tells_all = settings->common.verbose > 0;
	produce->waiting_since = produce->session.started_at;
	produce->pace = pace_new(settings->rate, produce->session.started_at);
	produce->progress = settings->message || (settings->tee && isatty(STDOUT_FILENO)) ? progress_none() :
		progress_begin(&settings->common, STDIN_FILENO, produce->session.started_at);
	open_asides(produce);
	open_producer(produce);
	hub_open(&produce->hub, &produce->spool, &produce->session, settings);
	produce->reader = record_reader_new(framing, settings->max_record);
	record_reader_on_long(produce->reader, settings->on_long);
	if (settings->message) {
		take_message(produce, settings->message);
	} else if (!settings->collect) {
		produce->input = input_open(runtime_loop(produce->session.runtime), STDIN_FILENO, on_input, produce);
		produce->reading = true;
	}
	session_ready(&produce->session);
}

int main(int argc, char **argv)
{
	struct produce produce = {.settings = settings_defaults};
	int first = options_parse(&command, argc, argv, &produce.settings);
	int status;

	if (first != argc - 1)
		usage_error(first == argc ? "which stream?" : "one stream only: '%s' is one too many", argv[argc - 1]);
	options_id("stream", argv[first]);
	settings_read(&produce.settings);
	if (produce.settings.collect && strcmp(produce.settings.collect, argv[first]) == 0)
		usage_error("--collect: '%s' would be fed with itself", argv[first]);
	produce.stream = argv[first];
	start(&produce);
	status = session_run(&produce.session);
	rule_free(&produce.accept);
	record_reader_free(produce.reader);
	replies_free(&produce.replies);
	options_free(&command, &produce.settings);
	return status;
}
