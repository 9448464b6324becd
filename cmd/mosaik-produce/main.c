/*
 * mosaik-produce - turns stdin into a stream. This file connects a publisher (publish/publisher.h) to the input and outputs.
 *
 * The program buffers only one batch at a time: what a consumer cannot take stays in the pipe. Records also go to
 * --tee and --undelivered, and reading waits for both.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "cmd/mosaik-produce/enqueue.h"
#include "cmd/mosaik-produce/group_command.h"
#include "cmd/mosaik-produce/produce.h"
#include "cmd/mosaik-produce/replicated.h"
#include "cmd/mosaik-produce/router.h"
#include "cmd/mosaik-produce/too_long.h"
#include "io/os/disk_wait.h"
#include "program/session/awaited.h"
#include "program/stdio/stats.h"
#include "program/session/refusal.h"
#include "node/delivery.h"

#define NAME_CHECK_WITHIN 10000    /* msec after the start in which the catalog may still be arriving */
#define TURN_BYTES (1024 * 1024)   /* bytes read in one turn, before the network gets its share */

static struct node *node_of(struct produce *produce)
{
	return runtime_node(produce->session->runtime);
}

static const char *state_of(const struct subscription_stats *channel)
{
	return channel->ended ? "ended" : channel->queued > 0 ? "behind" : "running";
}

static struct long_records long_records_of(const struct produce *produce)
{
	return produce->settings.files.count > 0 ? produce->file_input.long_lines : record_reader_long(produce->intake.reader);
}

void produce_print_stats(struct produce *produce, msec now)
{
	struct stats stats = stats_begin("mosaik-produce", produce->settings.common.json);
	struct stream_backlog backlog = {0, 0};
	struct subscription_stats channel;

	spool_measure(&produce->publisher.spool, now);
	if (produce->producer)
		backlog = producer_backlog(produce->producer, now);
	if (produce->router)
		stats_word(&stats, "stream", produce->stream);
	stats_number(&stats, "records", produce->publisher.input.records + produce->hub.records);
	stats_number(&stats, "bytes", produce->publisher.input.bytes + produce->hub.bytes);
	stats_number(&stats, "consumers", produce->producer ? producer_subscribers(produce->producer) : 0);
	stats_number(&stats, "waiting", produce->producer ? producer_waiting(produce->producer) : 0);
	stats_number(&stats, "refused", produce->messages.refused);
	stats_number(&stats, "undelivered", produce->dead_letters.records);
	stats_number(&stats, "skipped", long_records_of(produce).skipped);
	stats_number(&stats, "cut", long_records_of(produce).cut);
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
		record_form_at(produce->files.forms.span, fact->sequence, fact->sequence + fact->count), fact->ticket);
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
	if (kind == PRODUCER_UNSUBSCRIBED)
		produce->is_verified |= fact->acknowledged && fact->verified;
	if (kind == PRODUCER_ANSWER)
		replies_append(&produce->replies, fact);
	publisher_on_fact(&produce->publisher, runtime_now(produce->session->runtime), fact);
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

static void report_spool(struct produce *produce, msec now, enum report_fate fate)
{
	struct spool_figures figures = spool_report_plain_figures(&produce->publisher.spool, now);
	struct long_records too_long = record_reader_long(produce->intake.reader);

	figures.long_records = too_long.skipped + too_long.cut;
	figures.missing_source = produce->hub.missing_source;
	spool_report_update(&produce->report, now, figures, fate);
}

/* ---- leaving ---- */

static void pull_last_facts(void *self)
{
	(void)pull_facts(self);
}

static bool take_rest(void *self, struct spool_batch *out)
{
	struct produce *produce = self;

	out->records = intake_take_rest(&produce->intake, &out->count);
	out->stamp = (struct stamp){.produced = runtime_wall(produce->session->runtime)};
	return out->records != NULL;
}

static bool dead_letter(void *self, struct spool_batch batch, uint64_t offset)
{
	struct produce *produce = self;
	struct record_origin origin = origin_at(produce, offset);

	dead_letters_put(&produce->dead_letters, &(struct record_batch){batch.records, blob_bytes(batch.records), batch.count}, &origin,
		RECORD_FORM_UNKNOWN, 0);
	return produce->settings.undelivered != NULL;
}

static bool sync_dead_letters(void *self, uint64_t *ticket)
{
	struct produce *produce = self;

	disk_wait_end(); /* this file may be on another disk than the spool */
	disk_wait_begin(produce->settings.undelivered, warn);
	bool is_stored = dead_letters_close(&produce->dead_letters);

	disk_wait_end();
	disk_wait_begin(produce->settings.data, warn);
	*ticket = produce->dead_letters.stored;
	return is_stored;
}

static void leave(struct produce *produce, msec now, enum publisher_cause cause)
{
	const int status_of[] = {[PUBLISHER_DONE] = EXIT_YES, [PUBLISHER_STOPPED] = 128 + produce->session->died_of,
		[PUBLISHER_TIMED_OUT] = EXIT_DEADLINE, [PUBLISHER_NO_CONSUMER] = produce->status, [PUBLISHER_BAD_INPUT] = EXIT_DATA,
		[PUBLISHER_IO_ERROR] = EXIT_IO, [PUBLISHER_NO_INPUT] = EXIT_UNAVAILABLE, [PUBLISHER_REFUSED] = EXIT_REFUSED};

	if (cause == PUBLISHER_TIMED_OUT && produce->session->died_of == 0)
		report("deadline", NULL, "the timeout (-W) expired");
	runtime_prepare_to_block(produce->session->runtime);
	disk_wait_begin(produce->settings.data, warn);
	report_spool(produce, now, FATE_LEFT);
	file_input_close(&produce->file_input);
	too_long_print_total(long_records_of(produce));
	if (session_stats_last(produce->session))
		produce_print_stats(produce, now);
	progress_end(&produce->progress);
	produce->messages.is_closing = true;
	struct publisher_closed closed = publisher_close(&produce->publisher, now, cause);
	disk_wait_end();
	if (produce->publisher.has_accepted && cause != PUBLISHER_BAD_INPUT)
		intake_warn_of_cut(&produce->intake);
	if (produce->key_lock >= 0)
		close(produce->key_lock);
	intake_close(&produce->intake);
	collector_close(&produce->hub, now, closed.synced);
	closed.unwritten.lost += produce->dead_letters.unwritable + produce->replies.unwritable;
	struct stream_outcome outcome = producer_outcome(produce->producer, closed.unwritten);
	produce->status = messages_print_outcome(&produce->messages, now, produce->producer, &outcome, status_of[closed.cause]);
	if (produce->settings.common.transfer && produce->status == EXIT_YES && !produce->is_verified) {
		report("vanished", NULL, "the transfer is incomplete: the receiver did not confirm its end");
		produce->status = EXIT_IO;
	}
	spool_report_end(&produce->report, now, produce->producer,
		produce->publisher.spool.phase == SPOOL_FAILED ? EXIT_IO :
		produce->session->died_of != 0 ? status_of[PUBLISHER_STOPPED] : produce->status);
	spool_report_linger(&produce->report, produce->session);
	compression_thread_close(&produce->compression);
	node_stop_producing(node_of(produce), now, produce->producer);
	produce->producer = NULL;
	if (aside_flush(&produce->out) == STDIO_OK && produce->settings.replies && produce->out.is_blocked)
		report("output", NULL, "cannot write the last replies: stdout is blocked");
	aside_close(&produce->out);
	if (!produce->router)
		session_leave(produce->session, produce->status);
}

/* Handles facts and writes what follows from them. Returns false if the program has left. */
static bool serve_outputs(struct produce *produce, msec now)
{
	enum stdio_status out, letters;

	if (!pull_facts(produce)) {
		leave(produce, now, PUBLISHER_REFUSED);
		return false;
	}
	out = aside_flush(&produce->out);
	if (out == STDIO_FAILED) {
		report("output", NULL, "cannot write to stdout: %s", strerror(errno));
		aside_close(&produce->out);
		publisher_fail(&produce->publisher, now, PUBLISHER_IO_ERROR);
	}
	letters = dead_letters_turn(&produce->dead_letters);
	spool_report_letters(&produce->report, now, dead_letters_writes(&produce->dead_letters));
	if (letters == STDIO_FAILED)
		publisher_fail_storage(&produce->publisher, now);
	node_dead_letters_stored(node_of(produce), now, produce->producer, produce->dead_letters.stored);
	if (out != STDIO_END && letters != STDIO_END)
		return true;
	produce->session->died_of = SIGPIPE;
	leave(produce, now, PUBLISHER_STOPPED);
	return false;
}

/* ---- records ---- */

/* Sends the whole records that were read. Returns true if that was all of them, so that more can be read. */
static bool send_batches(struct produce *produce, msec now)
{
	struct publisher *publisher = &produce->publisher;
	struct spool_batch batch;

	for (;;) {
		uint64_t most = input_gate_admits(&publisher->input, now);

		if (produce->settings.replies && replies_allow(&produce->replies, publisher->input.records) < most)
			most = replies_allow(&produce->replies, publisher->input.records);
		if (most == 0)
			return false;
		record_reader_widen(produce->intake.reader, producer_is_compressing(produce->producer));
		if (!intake_take(&produce->intake, most, &batch.records, &batch.count)) {
			publisher_fail(publisher, now, PUBLISHER_BAD_INPUT);
			return false;
		}
		if (!batch.records)
			return true;
		batch.stamp = (struct stamp){.produced = runtime_wall(produce->session->runtime)};
		publisher_write(publisher, now, batch);
	}
}

/* Returns how many bytes may be read now. */
static size_t may_read(struct produce *produce)
{
	if (produce->intake.has_ended)
		return SIZE_MAX;
	if (aside_is_full(&produce->out) || dead_letters_are_full(&produce->dead_letters))
		return 0;
	if (!produce->intake.is_readable)
		return SIZE_MAX;
	return input_gate_may_read(&produce->publisher.input, record_reader_is_empty(produce->intake.reader));
}

static enum publisher_fed feed(void *self, msec now)
{
	struct produce *produce = self;
	enum stdio_status status = STDIO_OK;
	size_t work = 0;

	collector_turn(&produce->hub, now, producer_written(produce->producer));
	if (!produce->intake.has_ended && !dead_letters_are_full(&produce->dead_letters) && !file_input_feed(&produce->file_input, now))
		publisher_fail(&produce->publisher, now, PUBLISHER_BAD_INPUT);
	while (status == STDIO_OK && work < TURN_BYTES) {
		size_t most = send_batches(produce, now) ? may_read(produce) : 0;

		status = most > 0 ? intake_read(&produce->intake, now, most, &work) : STDIO_AGAIN;
	}
	if (status == STDIO_FAILED)
		publisher_fail(&produce->publisher, now, PUBLISHER_IO_ERROR);
	else if (status == STDIO_OK)
		runtime_again(produce->session->runtime);
	/* The end does not have to wait for room: the disk may be full, or the rate used up. */
	if (status == STDIO_END || (produce->settings.data && !produce->settings.message && intake_is_exhausted(&produce->intake)))
		return produce->intake.is_cut ? PUBLISHER_FED_CUT : PUBLISHER_FED_ALL;
	return PUBLISHER_FED_SOME;
}

static enum publisher_input input(void *self)
{
	return intake_state(&((struct produce *)self)->intake);
}

static bool is_exhausted(void *self)
{
	return intake_is_exhausted(&((struct produce *)self)->intake);
}

static bool is_flushed(void *self)
{
	return aside_is_empty(&((struct produce *)self)->out);
}

static void notify(void *self, msec now, enum publisher_event event)
{
	struct produce *produce = self;

	switch (event) {
	case PUBLISHER_NEEDS_TURN:
		runtime_again(produce->session->runtime);
		break;
	case PUBLISHER_AWAITS_CONSUMERS:
		collector_turn(&produce->hub, now, producer_written(produce->producer));
		awaited_turn(produce->session, now, &(struct awaited){AWAITED_CONSUMER, .thing = "stream", .name = produce->stream});
		break;
	case PUBLISHER_LOST_CONSUMERS:
		if (!produce->settings.common.transfer)
			warn("no consumer is left: waiting for one");
		break;
	case PUBLISHER_WAIT_EXPIRED:
		collector_turn(&produce->hub, now, producer_written(produce->producer));
		if (!session_report_refusal(produce->session))
			messages_report_no_consumer(&produce->settings, produce->stream,
				producer_subscribers_of(produce->producer, now, &produce->publisher.options.counted, SIZE_MAX));
		produce->status = session_found_nobody(produce->session);
		break;
	case PUBLISHER_LINGERS:
		messages_warn_lingering(produce->producer);
		break;
	case PUBLISHER_BROKE:
		if (produce->publisher.cause != PUBLISHER_NO_CONSUMER)
			intake_close(&produce->intake);
		collector_stop(&produce->hub);
		break;
	}
}

static const struct publisher_ops ops = {feed, input, is_exhausted, is_flushed, notify, pull_last_facts, take_rest, dead_letter,
	sync_dead_letters};

/* ---- the program ---- */

/*
 * The consumers of a replicated stream ignore this producer. One that has been running only warns. So does one with a host file,
 * because an entry does not prove the permission `serve`.
 */
static void check_name(struct produce *produce, msec now)
{
	const struct catalog *catalog = node_catalog(node_of(produce));
	struct id stream = producer_stream(produce->producer);

	if (produce->name_checked >= catalog->revision)
		return;
	produce->name_checked = replica_note_is_listed(catalog, &stream) ? UINT64_MAX : catalog->revision;
	if (produce->name_checked != UINT64_MAX)
		return;
	if (node_access(node_of(produce)) || (produce->publisher.has_accepted && now - produce->session->started_at > NAME_CHECK_WITHIN)) {
		warn("stream '%s' is listed as replicated, and its consumers ignore this producer: use --replicated", produce->stream);
		return;
	}
	report("in-use", NULL, "stream '%s' is replicated: use --replicated, or another name", produce->stream);
	produce->status = EXIT_CONFIG;
	publisher_fail(&produce->publisher, now, PUBLISHER_NO_CONSUMER);
}

static void turn(void *self, msec now)
{
	struct produce *produce = self;

	if (!serve_outputs(produce, now))
		return;
	compression_thread_turn(&produce->compression, produce->session->runtime, produce->producer);
	check_name(produce, now);
	if (collector_report_destroyed(&produce->hub))
		publisher_fail(&produce->publisher, now, PUBLISHER_NO_INPUT);
	file_input_turn(&produce->file_input, now);
	if (spool_report_is_due(&produce->report, now))
		report_spool(produce, now, FATE_PRESENT);
	if (!produce->router && session_stats_due(produce->session, now))
		produce_print_stats(produce, now);
	progress_show(&produce->progress, now, &(struct progress_now){produce->publisher.input.records + produce->hub.records,
		produce->publisher.input.bytes + produce->hub.bytes, producer_subscribers(produce->producer), "consumers"});
	if (runtime_holds_links(produce->session->runtime))
		producer_extend_roll_call(produce->producer, now);
	if (!publisher_turn(&produce->publisher, now))
		leave(produce, now, produce->publisher.cause);
	else if (produce->publisher.phase == PUBLISHER_FINISHING && produce->intake.is_readable)
		runtime_again(produce->session->runtime);
	/* Records just written may have had no consumer, and records just read must be passed on. */
	if (produce->producer && serve_outputs(produce, now))
		compression_thread_turn(&produce->compression, produce->session->runtime, produce->producer);
}

static msec deadline(void *self)
{
	const struct produce *produce = self;
	msec now = runtime_now(produce->session->runtime);
	msec due = msec_min(produce->session->stats_due, publisher_deadline(&produce->publisher, now));

	if (produce->hub.absent_at > now)
		due = msec_min(due, produce->hub.absent_at);
	if (produce->intake.stop_by > now)
		due = msec_min(due, produce->intake.stop_by);
	due = msec_min(due, msec_min(file_input_deadline(&produce->file_input), spool_report_deadline(&produce->report)));
	return msec_min(due, produce->progress.due);
}

static void on_signal(void *self, int number)
{
	struct produce *produce = self;
	msec now = runtime_now(produce->session->runtime);

	if (produce->session->is_lingering)
		return;
	if (number == SIGUSR1) {
		produce_print_stats(produce, now);
		return;
	}
	/* On a signal, what was accepted is still sent, with an end record, for a limited time. */
	produce->session->died_of = number;
	produce->messages.is_inbox_quiet = true;
	produce->session->deadline = msec_min(produce->session->deadline, now + INTERRUPT_WITHIN);
	collector_stop(&produce->hub);
	if (!publisher_stop(&produce->publisher, now, produce->session->deadline))
		leave(produce, now, produce->publisher.cause);
	else if (produce->publisher.phase == PUBLISHER_WAITING || produce->publisher.phase == PUBLISHER_RUNNING)
		intake_stop(&produce->intake, now);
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
		.max_stall = settings_max_stall(settings), .linger = settings_linger(settings), .tries_max = settings->retry,
		.backoff = settings->backoff,
		.is_linger_default = settings->linger == LINGER_UNSET, .allows_pauses = settings_allow_pauses(settings),
		.wants_answers = settings->replies, .needs_consumer = settings->min_consumers > 0, .rate = settings->rate,
		.compresses = !settings->no_compress};

	rule_add_tags(&produce->accept, &settings->accept_tags);
	rule_add_rtt(&produce->accept, settings->max_rtt);
	rule_add_tickets(&produce->accept, &settings->tickets);
	rule_add_tags(&produce->counted, &settings->consumer_tags);
	options.accept = rule_of(&produce->accept);
	publisher_init(&produce->publisher, produce->router ? runtime_now(produce->session->runtime) : produce->session->started_at,
		&(struct publisher_options){.ops = &ops, .self = produce, .consumers_min = (size_t)settings->min_consumers,
			.counted = rule_of(&produce->counted), .wait = settings->common.has_wait ? settings->common.wait : MSEC_NEVER,
			.linger = settings_linger(settings), .deadline = produce->session->deadline, .rate = settings->rate,
			.form = settings->form, .follows = settings->follow, .is_read_ahead = produce->router != NULL},
		spool_open(produce->session->runtime, produce->stream, options, &produce->messages, &produce->files));
	produce->producer = produce->publisher.spool.producer;
}

static void open_files(struct produce *produce)
{
	produce->file_input = (struct file_input){.settings = &produce->settings, .runtime = produce->session->runtime,
		.gate = &produce->publisher.input, .journal = produce->files.journal, .losses = &produce->files.losses};
	if (produce->settings.files.count > 0)
		file_input_open(&produce->file_input, spool_label(&produce->settings, produce->stream));
	spool_report_open(&produce->report, &produce->file_input, produce->stream, &produce->session->identity.public_key);
}

void produce_open(struct produce *produce)
{
	const struct produce_settings *settings = &produce->settings;

	produce->messages.settings = settings;
	produce->messages.runtime = produce->session->runtime;
	produce->progress = produce->router || settings->message || (settings->tee && isatty(STDOUT_FILENO)) ? progress_none() :
		settings_reads_stdin(settings) ? progress_begin_input(&settings->common, produce->session->started_at) :
		progress_begin(&settings->common, STDIN_FILENO, produce->session->started_at);
	open_asides(produce);
	open_producer(produce);
	collector_open(&produce->hub, &produce->publisher.spool, produce->session, settings, produce->stream);
	open_files(produce);
	if (produce->router)
		intake_open_routed(&produce->intake, settings);
	else
		intake_open(&produce->intake, runtime_loop(produce->session->runtime), settings, settings->tee ? &produce->out : NULL);
}

void produce_free(struct produce *produce)
{
	publisher_fini(&produce->publisher);
	rule_free(&produce->accept);
	intake_free(&produce->intake);
	replies_free(&produce->replies);
}

static void start(struct produce *produce)
{
	const struct produce_settings *settings = &produce->settings;
	struct keypair own;

	session_open(produce->session, &(struct session_options){.common = &settings->common, .program = &produce_program,
		.identity = spool_identity(settings, produce->stream, &own, &produce->key_lock),
		.data = settings->data, .self = produce, .record_max = settings->max_record, .shares = settings->message && !settings_keep(settings)});
	memory_wipe(&own, sizeof own);
	produce_open(produce);
	file_input_announce(&produce->file_input, produce->session);
}

static int write_to_inbox(struct produce_settings *settings, const char *stream)
{
	struct id journal = spool_label(settings, stream).journal;

	if (settings->keep_text)
		warn("--keep has no effect here; give it to the producer that serves '%s'", settings->data);
	spool_become_owner(settings, &journal);
	if (settings->enqueue)
		spool_adopt_destination(settings, &journal);
	return settings->enqueue ? enqueue_run(settings, stream) : group_command_run(settings, stream);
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

	if (first != argc - 1 && produce.settings.replicated && produce.settings.files.count == 0)
		usage_error("--replicated needs exactly one STREAM");
	if (first != argc - 1 && produce.settings.common.framing == FRAMING_JSON) {
		status = router_run(&produce.settings, argv + first, (size_t)(argc - first));
		options_free(&command, &produce.settings);
		return status;
	}
	if (first < argc - 1 && produce.settings.files.count > 0)
		usage_error("unexpected operand '%s': quote the pattern of --file, or the shell expands it", argv[first]);
	if (first != argc - 1)
		usage_error(first == argc ? "missing operand: STREAM" : "unexpected operand '%s': send a file with -F raw STREAM <FILE, and a text with -m; several streams need -j", argv[argc - 1]);
	options_id("stream", argv[first]);
	settings_read(&produce.settings);
	if (produce.settings.collect && strcmp(produce.settings.collect, argv[first]) == 0)
		usage_error("--collect: stream '%s' cannot collect itself; choose another name for the output stream", argv[first]);
	produce.stream = argv[first];
	require_permissions(&produce.settings, produce.stream);
	if (produce.settings.enqueue || produce.settings.rewind || produce.settings.delete_group) {
		status = write_to_inbox(&produce.settings, produce.stream);
	} else if (produce.settings.replicated) {
		status = replicated_run(&produce.settings, produce.stream);
	} else {
		start(&produce);
		status = session_run(&session);
		produce_free(&produce);
	}
	options_free(&command, &produce.settings);
	return status;
}
