/* replicated.c - see replicated.h. */
#include "cmd/mosaik-produce/replicated.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "core/wire/advice.h"
#include "core/wire/skill.h"
#include "io/os/disk_wait.h"
#include "program/client/remote.h"
#include "program/session/session_stats.h"
#include "cmd/mosaik-produce/collector.h"
#include "cmd/mosaik-produce/file_input.h"
#include "cmd/mosaik-produce/intake.h"
#include "cmd/mosaik-produce/numbered.h"
#include "cmd/mosaik-produce/spool.h"
#include "cmd/mosaik-produce/spool_report.h"
#include "cmd/mosaik-produce/too_long.h"
#include "io/keys/key.h"
#include "client/publish/forwarder.h"

#define IS_CLOSED "accepts no records until its start or restore has ended"
#define IS_REPLACED \
	"stream '%s' was replaced by a new one, so the spool holds its records back until the backup is restored; " \
	"if no restore will come, run %s"
#define TURN_BYTES ((size_t)MIB) /* read before the network is served again */
#define OUTAGE_WARNING FORWARDER_STALL_AFTER
#define ANSWER_WITHIN 1000 /* msec for a replica that was found at the end of the wait */
#define OUTAGE_MAX 30000 /* msec without progress, unless -w is given */
#define FAREWELL_WITHIN 1000 /* msec for a server to accept the last figures of the spool */
#define FAREWELL_POLL 5 /* msec */
#define WARNING_EVERY 60000 /* msec */

struct publication {
	const struct produce_settings *settings;
	const char *stream;
	struct common common; /* of the client */
	struct remote *remote;
	struct forwarder forwarder;
	struct spool spool; /* only with --data; it has no producer */
	struct journal_spool files;
	struct stream_run run[STREAM_RUNS_MAX];
	struct blob *origin;
	struct record_intake intake;
	struct file_input file_input;
	struct collector collector;
	int key_lock; /* of a collector; see spool_identity */
	struct spool_report report;
	struct progress progress;
	bool has_ended; /* the input */
	int input_status;
	bool is_refused; /* the wait has ended without a valid ticket */
	int signal;
	msec stop_at; /* from -W or a signal */
	msec warned_of; /* the start of the last outage that got a warning */
	msec full_quiet_until, outage_quiet_until;
	msec hold_quiet_until; /* 0: the spool is not known to hold back */
	uint64_t first_run; /* that the spool has stored */
	uint64_t losses, damaged; /* that were reported */
	bool has_earlier_loss; /* likewise */
};

/* ---- input ---- */

static void on_collected(void *collector, const struct streams_fact *fact)
{
	collector_on_fact(collector, fact);
}

static void end_input(struct publication *self, int status)
{
	self->has_ended = true;
	self->input_status = status;
	if (status == EXIT_YES && !self->intake.is_cut)
		forwarder_complete_input(&self->forwarder);
	intake_close(&self->intake);
}

static void write_batch(struct publication *self, msec now, struct blob *records, uint64_t count)
{
	forwarder_write(&self->forwarder, now,
		(struct spool_batch){records, count, {.produced = runtime_wall(remote_runtime(self->remote))}});
}

/* Returns whether all whole records that were read are written. At a stop, the rate does not apply. */
static bool write_batches(struct publication *self, msec now)
{
	uint64_t most, count;
	struct blob *records;

	while ((most = forwarder_admits(&self->forwarder, now)) > 0) {
		if (!intake_take(&self->intake, most, &records, &count)) {
			end_input(self, EXIT_DATA);
			return false;
		}
		if (records == NULL)
			return true;
		write_batch(self, now, records, count);
	}
	return self->forwarder.input.is_rate_limited && intake_is_exhausted(&self->intake);
}

static void read_input(struct publication *self, msec now)
{
	struct record_intake *intake = &self->intake;
	enum stdio_status status = STDIO_OK;

	file_input_turn(&self->file_input, now);
	if (self->signal == 0 && !file_input_feed(&self->file_input, now))
		end_input(self, EXIT_DATA);
	for (size_t work = 0; status == STDIO_OK && work < TURN_BYTES;) {
		if (self->has_ended || !write_batches(self, now))
			return;
		size_t most = intake->has_ended || !intake->is_readable
			? SIZE_MAX
			: input_gate_may_read(&self->forwarder.input, record_reader_is_empty(intake->reader));
		status = most > 0 ? intake_read(intake, now, most, &work) : STDIO_AGAIN;
	}
	if (status == STDIO_OK)
		runtime_again(remote_runtime(self->remote));
	else if (status != STDIO_AGAIN)
		end_input(self, status == STDIO_END ? EXIT_YES : EXIT_IO);
}

/* Records that were read from a pipe exist nowhere else. They can follow only a finished import. */
static void spool_rest(struct publication *self, msec now)
{
	uint64_t count, lost = 0;
	struct blob *records;

	self->forwarder.input.is_urgent = true;
	while ((records = intake_take_rest(&self->intake, &count)) != NULL) {
		if (forwarder_admits(&self->forwarder, now) > 0) {
			write_batch(self, now, records, count);
		} else {
			lost += count;
			blob_drop(records);
		}
	}
	if (lost == 0)
		return;
	report("storage", NULL, "%" PRIu64 " records were read and are lost: the spool was importing its inbox", lost);
	self->input_status = EXIT_IO;
}

/* Without a spool: leaves the input at a record boundary, and reports what its next reader will not get. */
static void drop_rest(struct publication *self)
{
	const struct appender *appender = &self->forwarder.appender;
	uint64_t count, dropped = self->forwarder.queued - appender->confirmed - appender_backlog(appender).unknown;
	struct blob *records;

	while ((records = intake_take_rest(&self->intake, &count)) != NULL) {
		dropped += count;
		blob_drop(records);
	}
	if (dropped > 0)
		report("unfinished", NULL, "%" PRIu64 " records were read and not published; %s", dropped,
			self->settings->id_by ? "publish the input again" : "--data DIR would keep them");
}

/* ---- the loop ---- */

static void report_spool(struct publication *self, msec now, enum report_fate fate)
{
	uint64_t first = forwarder_first_unconfirmed(&self->forwarder);
	struct long_records too_long = record_reader_long(self->intake.reader);
	char hint[REMOTE_HINT_SIZE];

	spool_measure_space(&self->spool);
	spool_report_update(&self->report, now,
		(struct spool_figures){spool_written(&self->spool) - first,
			self->spool.ops->measure(self->spool.journal, now, first),
			forwarder_stall(&self->forwarder, now, !remote_unlisted(self->remote, hint)),
			too_long.skipped + too_long.cut + self->forwarder.skipped, self->collector.missing_source},
		fate);
}

/* Without the last figures, the server reports that the publisher has vanished. A fault may precede the first catalog. */
static void post_farewell(struct publication *self, msec now, bool has_fault)
{
	const struct node *node = runtime_node(remote_runtime(self->remote));
	msec until = now + (has_fault && spool_report_expects_server(&self->settings->common) ? FAULT_WITHIN : FAREWELL_WITHIN);

	while ((!node_has_posted(node) || (has_fault && !node_has_reached_server(node))) && remote_now(self->remote) < until &&
		remote_wait(self->remote, false, remote_now(self->remote) + FAREWELL_POLL))
		continue;
}

static void print_hold(struct publication *self, msec now)
{
	enum appender_check check = self->forwarder.appender.check;

	if (check == APPENDER_REPLACED && now >= self->hold_quiet_until) {
		warn(IS_REPLACED, self->stream, ADVICE("mosaik-stream release %s", self->stream));
		self->hold_quiet_until = now + WARNING_EVERY;
	} else if (check == APPENDER_CHECKED && self->hold_quiet_until != 0) {
		warn("stream '%s' accepts the records of the spool again", self->stream);
		self->hold_quiet_until = 0;
	}
}

static void print_warnings(struct publication *self, msec now)
{
	const struct appender *appender = &self->forwarder.appender;

	if (appender->has_earlier_loss && !self->has_earlier_loss)
		warn("stream '%s' was recovered, restored or replaced, so records that '%s' has published earlier may be lost",
			self->stream, self->settings->data);
	self->has_earlier_loss = appender->has_earlier_loss;
	if (self->losses < appender->losses && appender->was_rolled_back)
		report("indeterminate", NULL,
			"stream '%s' was rolled back, and has lost records that were confirmed to this publisher; continuing",
			self->stream);
	else if (self->losses < appender->losses)
		report("indeterminate", NULL,
			"stream '%s' was recovered, restored or replaced at offset %" PRIu64
			", so records that were confirmed to this publisher may be lost; continuing",
			self->stream, appender->run_first);
	self->losses = appender->losses;
	if (self->damaged < self->forwarder.damaged)
		report("damaged", NULL, "%" PRIu64 " unconfirmed records in '%s' are unreadable and are skipped",
			self->forwarder.damaged - self->damaged, self->settings->data);
	self->damaged = self->forwarder.damaged;
	if ((appender->is_full || self->spool.lacks_space) && now >= self->full_quiet_until) {
		warn("stream '%s': %s%s; waiting for space, which only -W limits", self->stream,
			self->settings->id_by ? "it has no room for more ids (see its --dedup), " : "",
			appender->is_full ? "its quota is reached, or the disks of its replicas are full"
					  : "the disk of the spool is full");
		self->full_quiet_until = now + WARNING_EVERY;
	}
	if (!appender_is_done(appender) && appender->check != APPENDER_REPLACED &&
		now >= appender->progress_at + OUTAGE_WARNING &&
		(self->warned_of != appender->progress_at || now >= self->outage_quiet_until)) {
		char hint[REMOTE_HINT_SIZE];

		(void)remote_report_refusal(self->remote);
		warn("stream '%s' %s: %s%s%s", self->stream,
			appender->is_closed ? IS_CLOSED : "has no reachable leader that accepts records",
			self->settings->data ? "they wait in the spool" : "waiting",
			remote_unlisted(self->remote, hint) ? "; no node serves a replicated stream of that name" : "",
			remote_unlisted(self->remote, hint) ? hint : "");
		self->warned_of = appender->progress_at;
		self->outage_quiet_until = now + WARNING_EVERY;
	}
}

static bool expects_input(const struct publication *self)
{
	return !self->has_ended || (self->settings->follow && self->signal == 0 && self->input_status == EXIT_YES);
}

/* A spool outlasts any outage while it has an input. */
static msec gives_up_at(const struct publication *self)
{
	const struct appender *appender = &self->forwarder.appender;
	msec wait = self->settings->common.has_wait ? self->settings->common.wait : OUTAGE_MAX;

	if (appender_is_done(appender) || (self->settings->data && expects_input(self)))
		return MSEC_NEVER;
	if (!self->settings->data || appender->phase != APPENDER_STARTING)
		wait = msec_max(wait, OUTAGE_WARNING);
	if (!self->settings->data && appender->phase == APPENDER_STARTING) /* remote_find has used a part of the wait */
		return msec_max(msec_after(remote_started(self->remote), wait), appender->progress_at + ANSWER_WITHIN);
	return msec_after(appender->progress_at, wait);
}

static void store_first_run(struct publication *self)
{
	if (!self->settings->data || self->first_run == self->forwarder.appender.first_run)
		return;
	self->first_run = self->forwarder.appender.first_run;
	(void)journal_label_write_counter(&self->files.label, COUNTER_FIRST_RUN,
		(struct spool_counter){.number = {self->first_run}});
}

static enum appender_batching choose_batching(const struct publication *self)
{
	if (self->settings->no_compress)
		return APPENDER_PLAIN;
	return self->settings->files.count > 0 ? APPENDER_PACED : APPENDER_COMPRESSED;
}

static void add_stats(void *publication, struct stats *stats)
{
	const struct publication *self = publication;

	stats_number(stats, "records", self->forwarder.input.records + self->collector.records);
	stats_number(stats, "record_bytes", self->forwarder.input.bytes + self->collector.bytes);
	stats_number(stats, "confirmed", self->forwarder.appender.confirmed);
}

static void show_progress(struct publication *self, msec now)
{
	progress_show(&self->progress, now,
		&(struct progress_now){self->forwarder.input.records + self->collector.records,
			self->forwarder.input.bytes + self->collector.bytes, self->forwarder.appender.confirmed, "confirmed"});
}

static void turn(struct publication *self, msec now)
{
	struct appender *appender = &self->forwarder.appender;
	bool was_starting = appender->phase == APPENDER_STARTING;
	struct client_request request;
	struct client_fact fact;
	uint64_t ticket;

	while (remote_take(self->remote, &fact))
		if (appender_on_fact(appender, now, &fact))
			(void)remote_retry(self->remote, fact.reason);
	if (was_starting && appender->phase != APPENDER_STARTING)
		remote_pin_group(self->remote);
	if (self->settings->data)
		remote_follow_successor(self->remote);
	store_first_run(self);
	appender->batching = choose_batching(self);
	if (self->signal != 0 && !self->forwarder.input.is_urgent) {
		bool can_send = appender->phase != APPENDER_STARTING && appender->check != APPENDER_REPLACED;

		self->forwarder.input.is_urgent = true;
		self->stop_at = msec_min(self->stop_at, now + (can_send ? INTERRUPT_WITHIN : PUBLISHER_FINISH_WITHIN));
		intake_stop(&self->intake, now);
		collector_stop(&self->collector);
	}
	forwarder_turn(&self->forwarder, now);
	collector_turn(&self->collector, now, self->forwarder.synced);
	if (!self->has_ended && collector_report_destroyed(&self->collector))
		end_input(self, EXIT_UNAVAILABLE);
	if (!self->has_ended)
		read_input(self, now);
	while (appender_next(appender, now, &request) && (ticket = remote_send(self->remote, &request)) != 0)
		appender_sent(appender, now, ticket);
	print_hold(self, now);
	print_warnings(self, now);
	show_progress(self, now);
	if (spool_report_is_due(&self->report, now))
		report_spool(self, now, FATE_PRESENT);
}

static msec deadline(const struct publication *self, msec now)
{
	const msec due[] = {self->intake.stop_by, self->forwarder.appender.progress_at + OUTAGE_WARNING, self->stop_at,
		gives_up_at(self), spool_report_deadline(&self->report), self->collector.absent_at, self->progress.due};
	msec first = forwarder_deadline(&self->forwarder, now);

	for (size_t i = 0; i < sizeof due / sizeof due[0]; i++)
		first = msec_min(first, due[i] > now ? due[i] : MSEC_NEVER);
	return self->has_ended ? first : msec_min(first, file_input_deadline(&self->file_input));
}

/* A spool holds its records for the stream's successor. */
static bool is_destroyed(const struct publication *self)
{
	return !self->settings->data && remote_is_destroyed(self->remote);
}

/* Prints the reason if it is an error. */
static bool is_over(struct publication *self, msec now)
{
	enum forwarder_fault fault = forwarder_fault(&self->forwarder);

	if (fault == FORWARDER_NEEDS_RESEND)
		report("indeterminate", NULL,
			"stream '%s' may already have the next records, and can no longer recognise them%s", self->stream,
			self->settings->data ? "; --resend sends them anyway" : "");
	else if (fault == FORWARDER_TOO_LONG)
		report("too-large", NULL, "the next spooled record is over the maximum of %u bytes; --on-long skip drops it",
			STREAM_RECORD_MAX);
	else if (fault == FORWARDER_REJECTED)
		(void)remote_malformed();
	else if (fault == FORWARDER_UNSUPPORTED)
		(void)remote_outcome(self->remote, ERROR_OLDER_MEMBER);
	if (fault != FORWARDER_OK)
		return true;
	if (!expects_input(self) && forwarder_is_done(&self->forwarder))
		return self->signal != 0 || now >= self->stop_at || appender_finish(&self->forwarder.appender, now);
	if (is_destroyed(self)) {
		report("destroyed", NULL, "stream '%s' was destroyed", self->stream);
		return true;
	}
	if (now < msec_min(self->stop_at, gives_up_at(self)))
		return false;
	if (remote_report_refusal(self->remote))
		self->is_refused = true;
	else if (!expects_input(self) && forwarder_has_empty_spool(&self->forwarder))
		warn("stream '%s' was not reached, but the spool is empty", self->stream);
	else if (self->forwarder.appender.check == APPENDER_REPLACED)
		report("replaced", NULL, IS_REPLACED, self->stream, ADVICE("mosaik-stream release %s", self->stream));
	else if (now >= self->stop_at && self->signal == 0)
		report("deadline", NULL, "the timeout (-W) expired");
	else if (self->forwarder.appender.is_closed)
		report("busy", NULL, "stream '%s' " IS_CLOSED, self->stream);
	else if (now >= gives_up_at(self))
		report("no-leader", NULL, "stream '%s' had no reachable leader within the wait (-w)", self->stream);
	return true;
}

/* ---- opening and closing ---- */

/* Each network has its own journal, so the records for another one would stay behind unnoticed. */
static void check_network(const struct produce_settings *settings, const char *stream)
{
	struct journal_label label = spool_label(settings, stream);
	enum network_match match = network_match_of(journal_label_find_uses(&label));

	if (match == NETWORK_MISMATCHES)
		fail(EXIT_CONFIG, "other-network", NULL,
			"'%s' is the spool of stream '%s' on another network; "
			"give that network's secret, run 'mosaik node rekey', or use another directory",
			settings->data, stream);
	if (match == NETWORK_DOUBTFUL)
		warn("'%s' also has stream '%s' for another network; those records are not sent", settings->data, stream);
}

/* Damage matters only in unconfirmed records, which the forwarder counts when it reads them. */
static void on_journal_notice(const struct journal_notice *notice)
{
	if (notice->kind == JOURNAL_OFFSETS_LOST)
		warn("'%s' is damaged or missing, so it is unknown which records were published", notice->file);
	else if (notice->kind == JOURNAL_DAMAGED && notice->first != UINT64_MAX)
		warn("'%s' is damaged or missing", notice->file);
	else
		messages_on_journal(notice);
}

/* A publisher that was restarted during an outage finds its predecessor still waiting for the stream. */
static struct journal_found await_journal(struct publication *self)
{
	struct spool_wait wait = spool_wait_new(self->settings, remote_now(self->remote));
	struct journal_found found;

	while (!spool_try_journal(self->settings, remote_runtime(self->remote), self->stream, &self->files, &found)) {
		msec now = runtime_now_after_wait(remote_runtime(self->remote));

		if (!spool_wait_continues(&wait, now) || !remote_wait(self->remote, false, now + SPOOL_RETRY_AFTER) ||
			self->signal != 0)
			spool_refuse_in_use(self->settings);
	}
	return found;
}

static void open_forwarder(struct publication *self, msec now)
{
	const struct produce_settings *settings = self->settings;
	struct forwarder_options options = {.form = settings->form,
		.rate = settings->rate,
		.resends = settings->resend,
		.skips_long = settings->on_long == LONG_SKIP};
	char host[ENTRY_HOST_MAX + 1];

	self->origin = stamp_origin_new(&remote_session(self->remote)->identity.public_key,
		session_host_name(&settings->common, host));
	options.origin = blob_bytes(self->origin);
	key_entropy(&options.random, sizeof options.random);
	if (settings->as) {
		options.mark = (struct stream_mark){bytes_of_text(settings->as), .number = settings->after_mark};
		options.number_field = bytes_of_text(settings->number_by);
	}
	if (settings->id_by)
		options.id_field = bytes_of_text(settings->id_by);
	if (settings->data) {
		struct journal_found found = await_journal(self);

		now = runtime_now_after_wait(remote_runtime(self->remote));
		options.first_run = self->first_run = journal_label_read_counter(&self->files.label, COUNTER_FIRST_RUN)
							      .number[0];
		for (size_t i = 0; i < found.runs; i++)
			self->run[i] = (struct stream_run){found.run[i].number, found.run[i].first};
		options.past = (struct past){.first = found.first,
			.next = found.next,
			.run = self->run,
			.runs = found.runs,
			.offsets = found.offsets};
		self->spool = (struct spool){.ops = &journal_spool_ops, .journal = &self->files};
		self->files.on_notice = on_journal_notice;
		options.spool = &self->spool;
	}
	forwarder_init(&self->forwarder, now, &options);
	if (settings->data) {
		disk_wait_begin(settings->data, warn);
		journal_sync(self->files.journal);
		disk_wait_end();
	}
}

static void open_input(struct publication *self)
{
	struct runtime *runtime = remote_runtime(self->remote);

	self->file_input = (struct file_input){.settings = self->settings,
		.runtime = runtime,
		.gate = &self->forwarder.input,
		.journal = self->files.journal,
		.losses = &self->files.losses};
	if (self->settings->files.count > 0)
		file_input_open(&self->file_input, spool_label(self->settings, self->stream));
	spool_report_open(&self->report, &self->file_input, self->stream, &self->forwarder.inherited.spool);
	collector_open(&self->collector, &self->spool, remote_session(self->remote), self->settings, self->stream);
	if (settings_reads_stdin(self->settings))
		self->progress = progress_begin_input(&self->settings->common, runtime_now(runtime));
	else
		self->progress = progress_none();
	intake_open(&self->intake, runtime_loop(runtime), self->settings, NULL);
}

static void print_ids(const struct publication *self)
{
	const struct forwarder *forwarder = &self->forwarder;
	char fault[RECORD_ID_TEXT_SIZE];

	if (forwarder->id_reader.fault != RECORD_ID_OK) {
		record_id_describe(&forwarder->id_reader, fault);
		report("record-id", NULL, "%s", fault);
	}
	if (forwarder->appender.skipped > 0)
		inform("skipped %" PRIu64 " records whose ids stream '%s' already has", forwarder->appender.skipped,
			self->stream);
}

static void print_outcome(const struct publication *self, const struct forwarder_outcome *outcome)
{
	const char *data = self->settings->data;

	if (outcome->error == ENOENT) {
		report("storage", NULL,
			"files of '%s' are missing; %" PRIu64 " records were confirmed, and up to %" PRIu64
			" are lost, besides any in the inbox",
			data, outcome->confirmed, outcome->spooled + outcome->lost);
		return;
	}
	if (outcome->verdict == FORWARDED_UNSTORED)
		report("storage", NULL, "cannot write to '%s': %s; %" PRIu64 " records were read and are lost", data,
			outcome->error != 0 ? strerror(outcome->error) : "the disk is full", outcome->lost);
	if (data)
		report("stopped", NULL, "%" PRIu64 " records were confirmed, and %" PRIu64 " stay in '%s' for the next start",
			outcome->confirmed, outcome->spooled, data);
	else
		report("stopped", NULL,
			"%" PRIu64 " records were confirmed, the next %" PRIu64
			" have an unknown outcome, and no later one was published",
			outcome->confirmed, outcome->unknown);
}

static int finish(struct publication *self, msec now)
{
	static const int status_of[] = {[FORWARDED_UNSTORED] = EXIT_IO,
		[FORWARDED_MALFORMED] = EXIT_PROTOCOL,
		[FORWARDED_BAD_DATA] = EXIT_DATA,
		[FORWARDED_UNKNOWN] = EXIT_DEADLINE,
		[FORWARDED_SPOOLED] = EXIT_UNAVAILABLE,
		[FORWARDED_NONE] = EXIT_TEMPORARY,
		[FORWARDED_ALL] = EXIT_YES};
	struct long_records too_long = self->settings->files.count > 0 ? self->file_input.long_lines
								       : record_reader_long(self->intake.reader);

	progress_end(&self->progress);
	runtime_prepare_to_block(self->file_input.runtime);
	disk_wait_begin(self->settings->data, warn);
	if (self->input_status == EXIT_YES && !self->settings->as) {
		if (self->settings->data)
			spool_rest(self, now);
		else
			drop_rest(self);
		intake_warn_of_cut(&self->intake);
	}
	if (self->settings->data)
		report_spool(self, now, FATE_LEFT);
	file_input_close(&self->file_input);
	too_long.skipped += self->forwarder.skipped;
	too_long_print_total(too_long);
	struct forwarder_outcome outcome = forwarder_close(&self->forwarder, now, self->has_ended);
	disk_wait_end();
	collector_close(&self->collector, now, outcome.synced);
	if (self->key_lock >= 0)
		close(self->key_lock);
	int status = self->input_status != EXIT_YES ? self->input_status : status_of[outcome.verdict];
	if (self->is_refused && (status == EXIT_YES || status == EXIT_UNAVAILABLE || status == EXIT_TEMPORARY))
		status = EXIT_REFUSED;
	if (self->input_status == EXIT_YES && is_destroyed(self) && (status != EXIT_YES || !self->has_ended))
		status = EXIT_UNAVAILABLE;
	if (self->settings->id_by)
		print_ids(self);
	if (self->settings->as)
		numbered_report(&self->forwarder, self->settings, self->stream, status == EXIT_YES && self->signal == 0);
	else if (status != EXIT_YES || (self->signal != 0 && !self->settings->data))
		print_outcome(self, &outcome);
	intake_close(&self->intake);
	int cause = status == EXIT_DEADLINE && now < self->stop_at ? EXIT_UNAVAILABLE
								   : status; /* only -W is a requested stop */
	spool_report_end(&self->report, now, NULL, self->signal != 0 && status != EXIT_IO ? 128 + self->signal : cause);
	post_farewell(self, now, self->settings->data && (cause != status || status == EXIT_DATA));
	intake_free(&self->intake);
	spool_fini(&self->spool);
	blob_drop(self->origin);
	if (session_stats_last(remote_session(self->remote)))
		session_stats(remote_session(self->remote));
	remote_session(self->remote)->died_of = self->signal;
	return status;
}

int replicated_run(const struct produce_settings *settings, const char *stream)
{
	struct publication self = {.settings = settings, .stream = stream, .common = settings->common, .warned_of = MSEC_NEVER};
	struct remote_wanted wanted = {.common = &self.common,
		.kind = "stream",
		.name = stream,
		.permission = ACCESS_WRITE,
		.waiting = settings->data ? WAITS_FOR_GROUP : WAITS_FOR_FAILOVER,
		.is_brief = settings->message && !settings->data};
	struct keypair own;

	if (settings->data)
		check_network(settings, stream);
	self.key_lock = -1;
	if (settings->collect)
		wanted.joining = (struct catalog_joining){spool_identity(settings, stream, &own, &self.key_lock),
			settings->data, settings->max_record, on_collected, &self.collector};
	self.common.rules = settings->tickets;
	self.common.has_timeout = true; /* the loop below ends the wait for a leader */
	self.remote = settings->data ? remote_start(&wanted) : remote_find(&wanted);
	memory_wipe(&own, sizeof own);
	if (settings->id_by && !remote_has_capabilities(self.remote, SKILL_V0_9))
		return remote_free(self.remote, remote_outcome(self.remote, ERROR_OLDER_MEMBER));
	self.stop_at = remote_session(self.remote)->deadline;
	remote_session(self.remote)->own_stats = (struct session_own_stats){add_stats, &self};
	remote_deadline(self.remote, MSEC_NEVER);
	remote_capture_signals(self.remote, &self.signal);
	msec now = remote_now(self.remote);
	open_forwarder(&self, now);
	open_input(&self);
	file_input_announce(&self.file_input, remote_session(self.remote));
	do {
		now = remote_now(self.remote);
		turn(&self, now);
	} while (!is_over(&self, now) && remote_wait(self.remote, true, deadline(&self, now)));
	return remote_free(self.remote, finish(&self, now));
}
