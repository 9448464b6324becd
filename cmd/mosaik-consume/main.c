/*
 * mosaik-consume - writes streams to stdout.
 *
 * Batches are pulled from the node only while little is waiting for stdout, and the producer gets its credit back as
 * they are pulled. So a reader that stops also stops the producer. An end record is acknowledged when everything
 * before it was written, and a file has it on its disk. With a command, records go to the command instead, and the next
 * batch is pulled only when the last command of the present one was started.
 *
 * However the program stops, it tells each producer which records were processed completely and which may have been seen.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "cmd/mosaik-consume/filter.h"
#include "cmd/mosaik-consume/intake.h"
#include "cmd/mosaik-consume/mismatch.h"
#include "cmd/mosaik-consume/ordered.h"
#include "cmd/mosaik-consume/replicated.h"
#include "cmd/mosaik-consume/resume.h"
#include "cmd/mosaik-consume/unserved.h"
#include "program/lease/record_argument.h"
#include "program/session/awaited.h"
#include "program/session/refusal.h"
#include "io/os/stdio.h"
#include "io/runtime/runtime.h"
#include "node/node_lookup.h"

#define SETTLE_WITHIN 5000         /* msec behind the deadline in which a file may still be synced */
#define ANSWER_WITHIN 3000         /* msec for the sources to confirm that they have no record */
#define FIRST_IDLE_MIN 500         /* msec that even a shorter --idle allows for finding the producers */
#define CATALOG_WITHIN 1000        /* msec; see knows_all_producers */
#define FEW_RECORDS 100            /* of --last, for which a connection with large packets is not worth its handshake */
#define READER_POLL 5              /* msec; no event tells a writer that its pipe has become empty */

static void on_output(void *self)
{
	struct consume *consume = self;

	consume->writable = true;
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
	struct acks_target to = {&consume->readings, consume_node(consume)};

	acks_send(&consume->acks, now, &to, consume->runner ? runner_unfinished(consume->runner) :
		output_pending(consume->output) + output_unread(consume->output) + output_unsynced(consume->output));
}

/* Bytes in a pipe count as processed, because its reader gets them after we exit, unless that reader is gone. */
static void conclude_receipts(struct consume *consume)
{
	uint64_t pending = output_pending(consume->output);
	uint64_t unread = output_has_lost_reader(consume->output) ? output_unread(consume->output) : 0;
	uint64_t left = pending + unread + output_unsynced(consume->output);

	if (consume->runner)
		acks_conclude(&consume->acks, &consume->readings, runner_unfinished(consume->runner), 0);
	else
		mismatch_report_drained(consume, acks_conclude(&consume->acks, &consume->readings, left, pending));
}

/* Keeps the node running until every producer has confirmed the acknowledgement of its end marker. */
static bool await_confirmations(void *self, msec now, bool takes_facts)
{
	struct consume *consume = self;
	size_t unconfirmed = 0;

	(void)takes_facts;
	for (size_t i = 0; i < consume->source_count; i++)
		unconfirmed += consumer_unconfirmed(consume->source[i].consumer);
	if (unconfirmed > 0 && now < consume->confirm_by && !consume->session.was_signalled)
		return true;
	for (size_t i = 0; i < consume->source_count; i++)
		node_stop_consuming(consume_node(consume), now, consume->source[i].consumer);
	consume->source_count = 0;
	return false;
}

static msec confirmation_deadline(void *self)
{
	return ((const struct consume *)self)->confirm_by;
}

static void leave(struct consume *consume, int status)
{
	msec now = runtime_now(consume->session.runtime);
	struct parting why = readings_why(status, consume->session.died_of);

	if (session_stats_last(&consume->session))
		print_stats(consume, now);
	replicated_warn_at_exit(consume, status);
	filter_check_fields(consume, true);
	status = mismatch_check_exit(consume, intake_check_exit(consume, status));
	runner_close(consume->runner);
	conclude_receipts(consume);
	readings_part(&consume->readings, consume_node(consume), &why);
	for (size_t i = 0; i < consume->source_count; i++)
		node_part_all(consume_node(consume), consume->source[i].consumer, &why);
	consume->confirm_by = msec_min(now + RECONNECT_WITHIN, consume->session.deadline);
	consume->session.linger = (struct session_linger){await_confirmations, confirmation_deadline, consume};
	output_close(consume->output);
	named_file_fini(&consume->output_file);
	consume->output = NULL;
	progress_end(&consume->progress);
	session_leave(&consume->session, status);
}

/* ---- stdout ---- */

/* With a command: returns whether it has run for everything that was taken. */
static bool is_used_up(const struct consume *consume)
{
	return !consume->runner || runner_is_idle(consume->runner);
}

/* Drops the output that is not written yet, except for its first `kept` bytes. */
static void drop_output(struct consume *consume, size_t kept)
{
	size_t pending = output_pending(consume->output), dropped = pending > kept ? pending - kept : 0;

	if (dropped == 0)   /* after a failed write, the rest of the current record is already gone */
		return;
	readings_cut(&consume->readings);
	acks_withdraw(&consume->acks, dropped);
	output_keep_pending(consume->output, kept);
}

/* Completes the record that is being written, and starts no other. */
static void stop_output(struct consume *consume)
{
	drop_output(consume, acks_split(&consume->acks, output_pending(consume->output)).tail);
	output_release_reserve(consume->output);
	consume->writable = true;
}

static void report_output(struct consume *consume, int error)
{
	if (!consume->output_failed)
		report("stdout", NULL, "cannot write to stdout: %s", error == ENOENT ? "the file was deleted" : strerror(error));
	consume->output_failed = true;
	consume->done = true;
	consume->status = EXIT_IO;
}

/* The whole records that were written are still synced and acknowledged. */
static void cannot_write(struct consume *consume)
{
	int error = errno;

	output_retract(consume->output, acks_split(&consume->acks, output_pending(consume->output)).head);
	drop_output(consume, 0);
	report_output(consume, error);
}

/* A signal that came first is the reason for the stop: it often ends the reader too. */
static void lose_reader(struct consume *consume)
{
	if (consume->session.died_of == 0)
		consume->session.died_of = SIGPIPE;
	leave(consume, 128 + consume->session.died_of);
}

/* false: stdout was rotated and cannot be reopened, which is reported. */
static bool follow_rotation(struct consume *consume)
{
	enum named_file_status status = named_file_follow(&consume->output_file, output_sync_state(consume->output));

	if (status == NAMED_FILE_BUSY)
		consume->writable = false;
	if (status == NAMED_FILE_RENAMED)
		warn("the file of stdout was renamed and is still written; restart this consumer before the file is "
		     "compressed or deleted, or records are lost");
	if (status != NAMED_FILE_FAILED)
		return true;
	if (!consume->output_failed)
		report("stdout", NULL, "cannot reopen '%s' after its rotation: %s", consume->output_file.path, strerror(errno));
	consume->output_failed = true;
	return false;
}

/* Returns true if nothing is pending any more. */
static bool flush(struct consume *consume)
{
	if (consume->writable && output_pending(consume->output) > 0 && !follow_rotation(consume)) {
		cannot_write(consume);
		return true;
	}
	if (!consume->writable)
		return false;
	switch (output_flush(consume->output)) {
	case STDIO_OK:
		return true;
	case STDIO_AGAIN:
		consume->writable = false;
		return false;
	case STDIO_END:
		lose_reader(consume);
		return false;
	case STDIO_FAILED:
		break;
	}
	cannot_write(consume);
	return true;
}

/*
 * A byte stream is over for its reader where that says so: tar leaves at its end mark. Whether this was everything, only the
 * end record tells. If more comes after all, it cannot be written, and that is the failure.
 */
static bool may_reader_leave(const struct consume *consume)
{
	enum framing framing = consume->framing;

	return consume->settings.end && (framing == FRAMING_RAW || framing == FRAMING_WHOLE) && output_pending(consume->output) == 0 &&
		!consume->worker.is_on;
}

static bool acknowledges_for_good(const struct consume *consume)
{
	bool is_final = consume->worker.is_on;

	for (size_t i = 0; i < consume->source_count; i++)
		is_final |= consume->source[i].is_spool;
	return is_final && !consume->settings.peek;
}

/*
 * The end of a stream, and the exit, acknowledge the bytes that are still in the pipe. If no second read can get those records,
 * both wait until the reader has read them, because it may fail first. A signal or -W ends the wait.
 */
static bool awaits_reader(const struct consume *consume)
{
	return (consume->done || consume->readings.ended.count > 0) && !consume->runner && acknowledges_for_good(consume) &&
		consume->session.died_of == 0 && !session_is_late(&consume->session, runtime_now(consume->session.runtime)) &&
		output_unread(consume->output) > 0 &&
		!(output_has_lost_reader(consume->output) && may_reader_leave(consume));
}

/* When everything is written: returns whether it is also where it stays, as far as anybody waits for that. */
static bool settle(struct consume *consume)
{
	enum stdio_status status = STDIO_OK;

	if (awaits_reader(consume)) {
		if (output_has_lost_reader(consume->output))
			lose_reader(consume);
		return false;
	}
	if (is_used_up(consume))
		status = readings_settle(&consume->readings, consume_node(consume), consume->output, consume->done);
	if (status == STDIO_FAILED) {
		report_output(consume, errno);
		leave(consume, EXIT_IO);
	}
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
	return !replicated_awaits_leader(consume);
}

/* Returns until when the lost producers may be alive behind a failed path or our own restarted tunnel, or 0. */
static msec awaits_lost_until(const struct consume *consume)
{
	return consume->lost.count > 0 ? msec_max(consume->awaits_lost_until, runtime_recovers_until(consume->session.runtime)) : 0;
}

/* One producer can be read to its end before the catalog lists the others. So the exit waits for the catalog. */
static bool knows_all_producers(struct consume *consume, msec now)
{
	if ((consume->settings.to.kind == LIMIT_NONE && consume->source_count == 1) ||
		node_count(consume_node(consume)).exchange.completed > 0)
		return true;
	if (consume->catalog_due == MSEC_NEVER)
		consume->catalog_due = now + CATALOG_WITHIN;
	return now >= consume->catalog_due;
}

static bool is_given(msec span)
{
	return span != MSEC_NEVER;
}

static void no_producer(struct consume *consume)
{
	struct unserved unserved = {.common = &consume->settings.common, .catalog = node_catalog(consume_node(consume)),
		.now = runtime_now(consume->session.runtime), .rule = &consume->rule, .stream = consume->source[0].name,
		.streams = consume->source_count, .not_allowed = consume->refusals.not_allowed};

	for (size_t i = 0; i < consume->source_count; i++)
		unserved.listed += node_producers_listed(consume_node(consume), consume->source[i].consumer);
	if (session_report_refusal(&consume->session) || refusals_report_barred(&consume->refusals)) {
		consume_finish(consume, EXIT_REFUSED);
		return;
	}
	if (replicated_awaits_leader(consume) && !unserved.not_allowed)
		report("no-leader", NULL, "stream '%s' had no reachable leader within the wait (-w), or awaits a restore", unserved.stream);
	else
		unserved_report(&unserved);
	consume_finish(consume, unserved.not_allowed ? EXIT_REFUSED : session_found_nobody(&consume->session));
}

/* When -w expires; MSEC_NEVER: it has no limit. */
static msec wait_ends_at(const struct consume *consume)
{
	const struct common *common = &consume->settings.common;

	return common_waits_bounded(common) ? consume->session.started_at + common->wait : MSEC_NEVER;
}

/* Every known producer has ended. A stream without any is an error, after -w if that is given. */
static void conclude(struct consume *consume, msec now)
{
	bool is_unserved = false;

	for (size_t i = 0; i < consume->source_count && !consume->done; i++) {
		const struct consume_source *source = &consume->source[i];

		if (source->has_producer || consume->lost.count > 0)
			continue;
		if (consume->settings.common.has_wait && now < wait_ends_at(consume))
			return;
		is_unserved = true;
		unserved_report(&(struct unserved){.common = &consume->settings.common, .catalog = node_catalog(consume_node(consume)),
			.now = now, .rule = &consume->rule, .stream = source->name, .streams = 1,
			.listed = node_producers_listed(consume_node(consume), source->consumer)});
	}
	intake_conclude(consume);
	if (is_unserved && consume->status == EXIT_YES)
		consume->status = EXIT_UNAVAILABLE;
}

/* Returns the stream of a listed producer that --to has not read to its end, or NULL. Lost producers have their own error. */
static const struct consume_source *find_unread(const struct consume *consume, msec now, struct id *peer)
{
	for (size_t i = 0; i < consume->source_count && consume->lost.count == 0; i++)
		if (member_lease_find_unread(consume->source[i].consumer, now, peer))
			return &consume->source[i];
	return NULL;
}

/* With --to, returns whether a listed producer, or one of --min-producers, is missing. Fails when none was read for -w. */
static bool awaits_unread(struct consume *consume, msec now)
{
	const struct consume_settings *settings = &consume->settings;
	bool is_between = settings->to.kind != LIMIT_NONE && consume->ends > 0 && consume->readings.running.count == 0;
	struct id peer;
	const struct consume_source *source = is_between ? find_unread(consume, now, &peer) : NULL;

	if (!is_between || consume->done || (!source && consume->ends + consume->lost.count >= settings->min_producers)) {
		consume->unread_due = MSEC_NEVER;
		return false;
	}
	if (consume->unread_due == MSEC_NEVER && common_waits_bounded(&settings->common))
		consume->unread_due = msec_after(now, settings->common.wait);
	if (now < consume->unread_due)
		return true;
	if (source)
		unserved_report_unread(source->name, &peer);
	else
		report("no-producer", NULL, "the output is incomplete: only %u of %llu producers (--min-producers) were found within the wait (-w)",
			consume->ends, (unsigned long long)settings->min_producers);
	consume_finish(consume, EXIT_UNAVAILABLE);
	return true;
}

/* Returns the records that wait for their batch. */
static void return_queued(struct consume *consume)
{
	consume->records -= runner_return_queued(consume->runner);
	worker_report(&consume->worker, consume_node(consume), consume->runner);
}

/* A batch may mix streams, so the records of other groups return too. */
static void return_queued_at_pause(struct consume *consume)
{
	for (struct consume_source *source = consume->source; source < consume->source + consume->source_count; source++) {
		bool was_on_hold = source->is_on_hold;

		source->is_on_hold = consumer_is_on_hold(source->consumer);
		if (source->is_on_hold && !was_on_hold)
			return_queued(consume);
	}
}

/* Drops the records whose commands were not started. A group member returns them at once. */
static void start_no_more(struct consume *consume)
{
	struct runner_rest rest;

	ASSERT(consume->done);
	(void)intake_take_prefetched(consume);
	if (consume->runner && runner_has_queued(consume->runner)) {
		return_queued(consume);
		readings_cut(&consume->readings);
	}
	if (!consume->runner || !runner_has_job(consume->runner))
		return;
	rest = runner_drop_job(consume->runner);
	consume->records -= rest.count;
	readings_cut(&consume->readings);
	if (consume->worker.is_on)
		worker_return(&consume->worker, consume_node(consume), &rest);
}

/* A signal or the deadline. If that leaves work unfinished, `status` replaces the success of -c, --for or --idle. */
static void interrupt(struct consume *consume, int signal_number, int status)
{
	const char *killed = "; running commands are killed, and their records stay unacknowledged; --for lets them finish";
	bool kills_commands = consume->runner && !runner_is_idle(consume->runner);

	if (consume->status <= EXIT_NO && (!is_used_up(consume) || output_pending(consume->output) > 0))
		consume->done = false;
	if (!consume->done && status == EXIT_DEADLINE && consume->session.died_of == 0)
		report("deadline", NULL, "the timeout (-W) expired%s", kills_commands ? killed : "");
	consume_finish(consume, status);
	start_no_more(consume);
	if (consume->runner)
		runner_interrupt(consume->runner, signal_number);
	else
		stop_output(consume);
}

static bool was_served(const struct consume *consume)
{
	for (size_t i = 0; i < consume->source_count; i++)
		if (consume->source[i].has_producer && consume->source[i].leader != LEADER_UNKNOWN)
			return true;
	return consume->readings.running.count > 0 || consume->records > 0 || consume->ends > 0;
}

/* A group member gets more records only when it has acknowledged those that it holds. */
static bool holds_records(const struct consume *consume)
{
	if (!consume->worker.is_on)
		return false;
	if (consume->worker.solo.state == SOLO_REQUESTING)
		return true;
	return consume->runner ? !runner_is_idle(consume->runner) : !queue_is_empty(&consume->acks.marks);
}

/* While stdout or a command is busy, nothing more is taken. Silence then says nothing about the producers. */
static bool is_busy(const struct consume *consume)
{
	return !consume->writable || (consume->runner && runner_has_job(consume->runner)) || holds_records(consume) ||
		replicated_awaits_leader(consume) || ordered_is_pending(consume);
}

/* Whether a source of this stream has confirmed that it has nothing more, as far as --idle and --for can tell. */
static bool has_answered(const struct consume *consume, const struct consume_source *source)
{
	struct channel_stats channel;

	for (size_t i = 0; i < consume->lost.count; i++)
		if (consume->lost.slot[i].value == source)
			return false;
	for (size_t n = 0; source->leader == LEADER_UNKNOWN && consumer_channel(source->consumer, n, &channel); n++)
		if (channel.state == CHANNEL_RUNNING && (catalog_is_suspected(node_catalog(consume_node(consume)), &channel.peer) ||
			runtime_stream_is_silent(consume->session.runtime, &channel.peer)))
			return false;
	return source->has_producer && source->leader < LEADER_LOST && member_lease_is_answered(source->consumer, consume->probed_at);
}

enum time_limit { TIME_LIMIT_IDLE, TIME_LIMIT_TOTAL };

/* Success of --idle, and status 1, both mean that no record waits. Only the sources can confirm that. */
static bool needs_answers(const struct consume *consume, enum time_limit limit)
{
	return limit == TIME_LIMIT_IDLE || consume->records == 0;
}

/* Probes the sources once, and returns whether an answer may still arrive. A source may have frozen a moment ago. */
static bool awaits_answers(struct consume *consume, msec now, enum time_limit limit)
{
	bool is_first = consume->probed_at == 0, is_answered = true;

	if (consume->done || !needs_answers(consume, limit))
		return false;
	consume->probed_at = is_first ? now : consume->probed_at;
	for (size_t i = 0; i < consume->source_count; i++) {
		if (is_first)
			node_probe_producers(consume_node(consume), now, consume->source[i].consumer);
		is_answered &= member_lease_is_answered(consume->source[i].consumer, consume->probed_at);
	}
	return !is_answered && now < consume->probed_at + ANSWER_WITHIN;
}

/* The end of --idle or --for. A stream that was never served is an error. */
static void finish_on_time(struct consume *consume, enum time_limit limit)
{
	int status = consume->records > 0 ? EXIT_YES : EXIT_NO;
	char hint[AWAITED_HINT_SIZE];

	if (!consume->done && ordered_report_stuck(consume))
		consume_finish(consume, EXIT_DATA);
	if (!consume->done && consume->probed_at != 0)
		ordered_warn_waiting(consume);
	for (size_t i = 0; i < consume->source_count && !consume->done; i++) {
		const struct consume_source *source = &consume->source[i];

		if (has_answered(consume, source) || (!needs_answers(consume, limit) && source->has_producer))
			continue;
		awaited_hint(node_catalog(consume_node(consume)), source->name, hint);
		if (source->has_producer)
			hint[0] = '\0';
		if (refusals_report_barred(&consume->refusals)) {
			consume_finish(consume, EXIT_REFUSED);
		} else if (consume->refusals.not_allowed && !source->has_producer) {
			report("refused", NULL, "no producer of stream '%s' accepts this consumer", source->name);
			status = EXIT_REFUSED;
		} else {
			report(source->leader >= LEADER_LOST ? "no-leader" : "no-producer", NULL,
				"it is unknown whether stream '%s' has unread records, because a producer or leader does not answer%s",
				source->name, hint);
			status = session_found_nobody(&consume->session);
		}
	}
	consume_finish(consume, status);
}

/* After a pause of this process, timers fire before the socket is read. So a deadline that is seen late is extended once. */
static bool has_been_idle(struct consume *consume, msec now)
{
	msec due = consume->last_record_at + consume->settings.idle;

	if (now >= due && consume->idle_ends_at <= due)
		consume->idle_ends_at = now + 1 + msec_min(now - due, consume->settings.idle);
	return now >= msec_max(due, consume->idle_ends_at);
}

/* is_dry: everything that has arrived was taken. */
static void look_at_clock(struct consume *consume, msec now, bool is_dry)
{
	const struct consume_settings *settings = &consume->settings;

	if (session_is_late(&consume->session, now)) {
		interrupt(consume, SIGKILL, EXIT_DEADLINE);
	} else if (is_given(settings->idle) && is_dry && !is_busy(consume) && has_been_idle(consume, now)) {
		if (replicated_confirms_idle(consume, now) && !awaits_answers(consume, now, TIME_LIMIT_IDLE))
			finish_on_time(consume, TIME_LIMIT_IDLE);
	} else if (is_given(settings->run_for) && now - consume->session.started_at >= settings->run_for) {
		if (awaits_answers(consume, now, TIME_LIMIT_TOTAL))
			return;
		finish_on_time(consume, TIME_LIMIT_TOTAL);
		start_no_more(consume);
	} else if (!was_served(consume) && now >= wait_ends_at(consume)) {
		no_producer(consume);
	} else if (!was_served(consume) && !consume->done && !replicated_awaits_leader(consume)) {
		awaited_turn(&consume->session, now, &(struct awaited){AWAITED_PRODUCER, .thing = "stream", .name = consume->source[0].name,
			.note = settings->last > 0 ? " ('mosaik produce --data DIR --keep 1G --follow STREAM' retains records)" : NULL});
	}
}

/* Fails although -c, --for or --idle has already chosen another status. */
static void finish_with_error(struct consume *consume, int status)
{
	if (consume->status <= EXIT_NO)
		consume->status = status;
	consume->done = true;
	start_no_more(consume);
}

static void stop_at_failure(struct consume *consume)
{
	if (!consume->worker.is_on)
		readings_cut(&consume->readings);
	if (consume->status > EXIT_NO)
		return;
	if (consume->worker.is_on)
		report("command", NULL, "a command failed (--strict)");
	else
		report("command", NULL, "a command failed, so its record and the later ones are not acknowledged; "
			"--as GROUP retries failures, and sh -c 'COMMAND || true' ignores them");
	finish_with_error(consume, EXIT_DATA);
}

/* Returns as runner_start does. A member gets one message for each free slot, so it takes them all before it polls its slots. */
static int start_commands(struct consume *consume)
{
	bool has_job = intake_take_prefetched(consume) || runner_has_job(consume->runner) || runner_has_queued(consume->runner);
	int status = !has_job || follow_rotation(consume) ? 0 : EXIT_IO;

	while (status == 0 && runner_has_job(consume->runner)) {
		status = runner_start(consume->runner);
		if (status != 0 || !consume->worker.is_on || runner_has_job(consume->runner))
			break;
		if (!intake_take_prefetched(consume) && runner_room(consume->runner) > 0) {
			(void)intake_pull(consume);
			(void)intake_take_prefetched(consume);
		}
	}
	return status != 0 || !runner_has_queued(consume->runner) ? status : runner_start_batches(consume->runner, consume->done);
}

/*
 * A failed command ends the program, unless a consumer group retries its record. Returns true if a batch was finished and
 * there may be more.
 */
static bool run_commands(struct consume *consume)
{
	bool had_job = runner_has_job(consume->runner);
	struct runner_ended ended = runner_reap(consume->runner);
	int status;

	worker_report(&consume->worker, consume_node(consume), consume->runner);
	if (ended.interrupted > 0)
		readings_cut(&consume->readings);
	if (ended.status == 128 + SIGPIPE && consume->session.died_of == 0)
		consume->session.died_of = SIGPIPE;
	if (ended.status != 0)
		finish_with_error(consume, ended.status);
	if (ended.failed > 0 && (consume->settings.strict || !consume->worker.is_on))
		stop_at_failure(consume);
	if (consume->worker.is_on)
		return_queued_at_pause(consume);
	status = start_commands(consume);
	if (status != 0) {
		worker_report(&consume->worker, consume_node(consume), consume->runner);
		readings_cut(&consume->readings);
		finish_with_error(consume, status);
	}
	solo_turn(&consume->worker.solo, runtime_now(consume->session.runtime), runner_is_idle(consume->runner));
	if (intake_wants_records(consume))
		worker_request(&consume->worker, consume_node(consume));
	return had_job && !runner_has_job(consume->runner);
}

/* A slow reader is waited for, but not beyond the deadline. */
static void give_up_reader(struct consume *consume)
{
	if (consume->session.died_of == 0 && consume->status != EXIT_DEADLINE && !consume->is_refused)
		report("deadline", NULL, "the timeout (-W) expired while stdout was blocked");
	leave(consume, EXIT_DEADLINE);
}

/* A disk may take a moment longer than a reader: what it has already counts. */
static msec give_up_at(const struct consume *consume)
{
	return consume->session.deadline == MSEC_NEVER ? MSEC_NEVER : consume->session.deadline + SETTLE_WITHIN;
}

/* No record can be acknowledged any more, so commands and a blocked stdout get only as long as after a signal. */
static void stop_if_refused(struct consume *consume, msec now)
{
	if (consume->is_refused || !session_is_refused(&consume->session))
		return;
	consume->is_refused = true;
	consume->session.deadline = msec_min(consume->session.deadline, now + INTERRUPT_WITHIN);
	interrupt(consume, SIGTERM, EXIT_REFUSED);
}

static void stop_by_signal(struct consume *consume, msec now, int number)
{
	consume->drain_until = MSEC_NEVER;
	consume->session.died_of = number;
	consume->session.deadline = msec_min(consume->session.deadline, now + INTERRUPT_WITHIN);
	interrupt(consume, number, 128 + number);
}

/* Defers stop_by_signal until --drain expires or a second signal arrives. */
static void start_drain(struct consume *consume, msec now, int number)
{
	consume->drain_until = msec_after(now, consume->settings.drain);
	consume->session.died_of = number;
	finish_with_error(consume, 128 + number);
	runtime_forget_signals(consume->session.runtime);
	inform("stopping after the running commands; a second signal stops them");
}

static void check_drain(struct consume *consume, msec now)
{
	if (now < consume->drain_until)
		return;
	if (!is_used_up(consume))
		warn("--drain has expired; the running commands are stopped");
	stop_by_signal(consume, now, consume->session.died_of);
}

static void turn(void *self, msec now)
{
	struct consume *consume = self;
	bool more = intake_pull(consume), is_written;

	stop_if_refused(consume, now);
	if (holds_records(consume) || ordered_is_pending(consume))
		replicated_restart_idle(consume, now);   /* --idle counts from the last acknowledgement */
	if (consume->runner)
		more |= run_commands(consume);
	check_drain(consume, now);
	if (session_stats_due(&consume->session, now))
		print_stats(consume, now);
	progress_show(&consume->progress, now,
		&(struct progress_now){consume->records, consume->bytes, consume->readings.running.count, "producers"});
	is_written = flush(consume);
	if (consume->session.leaving)
		return;   /* stdout is gone */
	/* Who shares gets more only when it has taken what it has. */
	if (acks_are_due(&consume->acks, now) || (consume->worker.is_on && is_written && !consume->done))
		give_receipts(consume, now);
	replicated_turn(consume, now);
	filter_check_fields(consume, false);
	ordered_turn(consume);
	look_at_clock(consume, now, !more);
	if (!is_written && session_is_late(&consume->session, now)) {
		is_written = flush(consume);   /* only the rest of one record is pending now */
		if (!is_written && !consume->session.leaving)
			give_up_reader(consume);
	}
	if (!is_written)
		return;
	if (more)
		runtime_again(consume->session.runtime);   /* otherwise nothing might wake us */
	(void)settle(consume);
	if (consume->session.leaving)
		return;
	if (consume->settings.end && !awaits_unread(consume, now) && all_ended(consume) && now >= awaits_lost_until(consume) &&
		knows_all_producers(consume, now))
		conclude(consume, now);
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
	msec answers_due = consume->probed_at != 0 ? consume->probed_at + ANSWER_WITHIN : 0;

	if (consume->runner)
		due = msec_min(due, msec_min(runner_deadline(consume->runner), consume->drain_until));
	due = msec_min(due, msec_min(consume->progress.due, consume->acks.due));
	if (consume->output && awaits_reader(consume))
		due = msec_min(due, runtime_now(consume->session.runtime) + READER_POLL);
	/* A deadline about which turn() would do nothing must be left out: the loop would run again and again without sleeping. */
	if (consume->done)
		return due;
	due = msec_min(due, replicated_deadline(consume));
	due = msec_min(due, solo_deadline(&consume->worker.solo));
	if (is_given(settings->idle) && !is_busy(consume))
		due = msec_min(due, msec_max(consume->last_record_at + settings->idle, msec_max(answers_due, consume->idle_ends_at)));
	if (consume->unread_due > runtime_now(consume->session.runtime))
		due = msec_min(due, consume->unread_due);
	if (consume->catalog_due > runtime_now(consume->session.runtime))
		due = msec_min(due, consume->catalog_due);
	if (awaits_lost_until(consume) > runtime_now(consume->session.runtime))
		due = msec_min(due, awaits_lost_until(consume));
	if (is_given(settings->run_for))
		due = msec_min(due, msec_max(consume->session.started_at + settings->run_for, answers_due));
	if (!was_served(consume) || wait_ends_at(consume) > runtime_now(consume->session.runtime))
		due = msec_min(due, wait_ends_at(consume));
	return due;
}

static void on_signal(void *self, int number)
{
	struct consume *consume = self;

	if (consume->session.leaving || (number == SIGPIPE && may_reader_leave(consume)))
		return;
	if (number == SIGUSR1) {
		print_stats(consume, runtime_now(consume->session.runtime));
		return;
	}
	if (number == SIGPIPE) {
		lose_reader(consume);
		return;
	}
	if (consume->settings.drain > 0 && consume->session.died_of == 0 && !is_used_up(consume))
		start_drain(consume, runtime_now(consume->session.runtime), number);
	else
		stop_by_signal(consume, runtime_now(consume->session.runtime), number);
}

static const struct program program = {turn, deadline, on_signal};

/* argv: the command; NULL: none */
static void start(struct consume *consume, int count, char **stream, char **argv)
{
	const struct consume_settings *settings = &consume->settings;
	struct consumer_options options = settings_consumer(settings, argv != NULL);

	settings_criteria(settings, &consume->criteria);
	rule_add_peers(&consume->rule, &settings->producers);
	rule_add_tags(&consume->rule, &settings->producer_tags);
	rule_add_rtt(&consume->rule, settings->max_rtt);
	rule_add_tickets(&consume->rule, &settings->tickets);
	for (int i = 0; i < count; i++)
		refusal_require(&settings->common, settings_permission(settings),
			&(struct access_target){"stream", stream[i]});
	options.producers = rule_of(&consume->rule);
	options.criteria = buffer_bytes(&consume->criteria);
	session_open(&consume->session, &(struct session_options){.common = &settings->common, .program = &program,
		.self = consume, .record_max = settings->max_record, .shares = settings->last > 0 && settings->last <= FEW_RECORDS});
	node_lookup_start_early(consume_node(consume));
	consume->last_record_at = consume->session.started_at + msec_max(0, FIRST_IDLE_MIN - settings->idle);
	consume->output = output_open(runtime_loop(consume->session.runtime), STDOUT_FILENO, on_output, consume);
	output_require_name(consume->output);
	named_file_init(&consume->output_file, STDOUT_FILENO, settings->common.framing != FRAMING_RAW);
	consume->writable = true;
	consume->catalog_due = consume->unread_due = MSEC_NEVER;
	consume->drain_until = MSEC_NEVER;
	consume->framing = settings->common.framing;
	if (argv) {
		consume->runner = runner_new(consume->session.runtime, argv, settings, &consume->acks);
	} else {
		runtime_mind_reader(consume->session.runtime);
		output_hold_reserve(consume->output);
		if (settings->as && !settings->no_sync && output_sync_writes(consume->output))
			options.room = settings_room(settings, GROUP_MEMBER_RECORDS_SYNCED);
	}
	consume->worker = (struct worker){.is_on = options.room > 0, .answers = options.answers};
	consume->readings = (struct readings){.has_commands = argv != NULL, .is_shared = options.room > 0};
	consume->acks = acks_new(options.room > 0 && !argv);
	consume->progress = argv ? progress_none() : progress_begin(&settings->common, STDOUT_FILENO, consume->session.started_at);
	consume->source_count = (size_t)count;
	consume->source = memory_new((size_t)count * sizeof *consume->source);
	settings_update_ages(settings, runtime_wall(consume->session.runtime) -
		(runtime_now_after_wait(consume->session.runtime) - consume->session.started_at), &options);
	options = resume_begin(consume, &options);
	for (int i = 0; i < count; i++) {
		consume->source[i].name = stream[i];
		consume->source[i].consumer = node_consume(consume_node(consume), consume->session.started_at, stream[i], &options);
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
		usage_error("missing operand: STREAM");
	for (int i = first; i < last; i++)
		options_id("stream", argv[i]);
	settings_read(&consume.settings);
	consume.raw.output = consume.settings.form;
	record_argument_check_placeholder(argv + last, consume.settings.style.argument);
	if (consume.settings.cursor.offset > 0 && last - first > 1)
		usage_error("--from CURSOR belongs to one stream, but %d are given", last - first);
	start(&consume, last - first, argv + first, last < argc ? argv + last : NULL);
	status = session_run(&consume.session);
	readings_free(&consume.readings);
	acks_free(&consume.acks);
	id_table_fini(&consume.lost);
	refusals_free(&consume.refusals);
	worker_free(&consume.worker);
	buffer_fini(&consume.criteria);
	rule_free(&consume.rule);
	runner_free(consume.runner);
	for (int i = 0; i < last - first; i++)
		id_table_fini(&consume.source[i].denying);
	memory_free(consume.source);
	options_free(&command, &consume.settings);
	return status;
}
