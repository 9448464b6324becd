/* consume.c - see consume.h. This part has the turn, the phases and the exit. */
#include "client/consume/consume.h"

#include <signal.h>

#include "client/consume/consume_internal.h"

static constexpr msec FIRST_IDLE_MIN = 500; /* that even a shorter --idle allows for finding the producers */
static constexpr msec STOP_WITHIN = 2000; /* after a signal, to deliver what was accepted */
static constexpr msec SETTLE_WITHIN = 5000; /* after the deadline, in which a file may still be synced */
static constexpr msec KILL_EVERY = 5; /* after the deadline, until the commands have ended */
static constexpr msec READER_POLL = 5; /* no event tells a writer that its pipe has become empty */

void consume_enter(struct consume *consume, enum consume_phase phase)
{
	if (phase > consume->phase)
		consume->phase = phase;
}

void consume_finish(struct consume *consume, int status)
{
	if (!consume_is_reading(consume))
		return;
	consume->status = status;
	consume_enter(consume, CONSUME_FINISHING);
}

void consume_fail(struct consume *consume, int status, struct consume_notice notice)
{
	ASSERT(status > CONSUME_EXIT_NO);
	consume_notify(consume, notice);
	consume_finish(consume, status);
}

void consume_abort(struct consume *consume, int status)
{
	ASSERT(status > CONSUME_EXIT_NO);
	if (consume->status <= CONSUME_EXIT_NO)
		consume->status = status;
	consume_enter(consume, CONSUME_FINISHING);
	consume_start_no_more(consume);
}

/* After a signal or the deadline, a successor may continue. A reader that exits, like head, has had enough. */
static struct parting reason_to_part(int status, int signal)
{
	bool is_stopped = signal != 0 ? signal != SIGPIPE : status == CONSUME_EXIT_DEADLINE;

	return (struct parting){.content = is_stopped || status <= CONSUME_EXIT_NO || signal == SIGPIPE, .stopped = is_stopped};
}

void consume_leave(struct consume *consume, int status)
{
	const struct consume_options *options = &consume->options;
	struct parting why = reason_to_part(status, consume->signal);

	ASSERT(consume->phase < CONSUME_PARTED);
	consume_notify(consume, (struct consume_notice){.kind = CONSUME_LEAVING});
	if (status <= CONSUME_EXIT_NO)
		consume_leader_at_exit(consume);
	if (status <= CONSUME_EXIT_NO && consume->flaw != CONSUME_FLAW_NONE) {
		consume_notify(consume, (struct consume_notice){.kind = CONSUME_INCOMPLETE});
		status = CONSUME_EXIT_DATA;
	}
	consume->status = options->driver->review(options->self, status);
	if (consume_has_commands(consume))
		consume_commands(consume)->close(options->self);
	if (!consume_reports_each(consume)) {
		consume_note_positions(consume);
		readings_part(&consume->readings, options->node, &why);
	}
	for (size_t i = 0; i < options->stream_count; i++)
		node_part_all(options->node, consume->source[i].consumer, &why);
	consume->confirm_by = msec_min(consume->now + CONSUME_RECONNECT_WITHIN, consume->deadline);
	consume_enter(consume, CONSUME_PARTED);
	options->driver->exit(options->self, consume->status);
}

/* If the stop leaves work unfinished, `status` replaces the success of -c, --for or --idle. */
static void stop(struct consume *consume, int signal, int status)
{
	bool has_commands = !consume_runner_is_idle(consume);

	if (consume_is_reading(consume) ||
		(consume->status <= CONSUME_EXIT_NO && (has_commands || consume_pending(consume) > 0))) {
		if (status == CONSUME_EXIT_DEADLINE && consume->signal == 0)
			consume_notify(consume, (struct consume_notice){.kind = CONSUME_EXPIRED, .number = has_commands});
		consume->status = status;
	}
	consume_enter(consume, CONSUME_STOPPING);
	consume_start_no_more(consume);
	if (consume_has_commands(consume))
		consume_runner_signal(consume, signal);
	else
		consume_cut_output(consume);
}

static void stop_by_signal(struct consume *consume, int number)
{
	consume->signal = number;
	consume->deadline = msec_min(consume->deadline, consume->now + STOP_WITHIN);
	stop(consume, number, 128 + number);
}

/* No record can be acknowledged any more, so commands and a blocked output get only as long as after a signal. */
static void stop_if_refused(struct consume *consume)
{
	if (consume->is_refused || !consume->options.driver->is_refused(consume->options.self))
		return;
	consume->is_refused = true;
	consume->deadline = msec_min(consume->deadline, consume->now + STOP_WITHIN);
	stop(consume, SIGTERM, CONSUME_EXIT_REFUSED);
}

static void start_drain(struct consume *consume, int number)
{
	consume->drain_until = msec_after(consume->now, consume->options.drain);
	consume->signal = number;
	consume_abort(consume, 128 + number);
	consume_enter(consume, CONSUME_DRAINING);
	consume_notify(consume, (struct consume_notice){.kind = CONSUME_DRAIN_STARTED});
}

static void check_drain(struct consume *consume)
{
	if (consume->phase != CONSUME_DRAINING || consume->now < consume->drain_until)
		return;
	if (!consume_runner_is_idle(consume))
		consume_notify(consume, (struct consume_notice){.kind = CONSUME_DRAIN_EXPIRED});
	stop_by_signal(consume, consume->signal);
}

static void abandon_output(struct consume *consume)
{
	if (consume->signal == 0 && consume->status != CONSUME_EXIT_DEADLINE && !consume->is_refused)
		consume_notify(consume, (struct consume_notice){.kind = CONSUME_OUTPUT_STALLED});
	consume_leave(consume, CONSUME_EXIT_DEADLINE);
}

/* A sync gets longer than a reader, because it decides about records that are already written. */
static msec sync_deadline(const struct consume *consume)
{
	return msec_after(consume->deadline, SETTLE_WITHIN);
}

static bool has_parted(const struct consume *consume)
{
	return consume->phase >= CONSUME_PARTED;
}

/* Returns true if nothing is pending for the output. */
static bool check_time(struct consume *consume, bool is_written, bool is_dry)
{
	if (consume->now < consume->deadline) {
		consume_check_limits(consume, is_dry);
		return is_written;
	}
	stop(consume, SIGKILL, CONSUME_EXIT_DEADLINE);
	if (is_written || consume_flush(consume)) /* only the rest of one record is pending after the stop */
		return true;
	if (!has_parted(consume))
		abandon_output(consume);
	return false;
}

static void leave_if_finished(struct consume *consume)
{
	(void)consume_settle(consume);
	if (has_parted(consume))
		return;
	consume_check_end(consume);
	if (consume_is_reading(consume) || !consume_runner_is_idle(consume))
		return;
	if (consume_settle(consume))
		consume_leave(consume, consume->status);
	else if (!has_parted(consume) && consume->now >= sync_deadline(consume))
		abandon_output(consume);
}

void consume_init(struct consume *consume, msec now, const struct consume_options *options)
{
	bool is_member = options->subscription.room > 0;

	ASSERT(options->stream_count > 0 && (options->batch.size == 0 || (is_member && options->parallel > 0)));
	*consume = (struct consume){.options = *options,
		.now = now,
		.started_at = now,
		.deadline = options->deadline,
		.source = memory_new(options->stream_count * sizeof *consume->source),
		.readings = {.is_shared = is_member},
		.acks = acks_new(is_member),
		.timers = {.last_record_at = now + msec_max(0, FIRST_IDLE_MIN - options->idle),
			.unread_due = MSEC_NEVER,
			.catalog_due = MSEC_NEVER}};
	for (size_t i = 0; i < options->stream_count; i++)
		consume->source[i].name = options->streams[i];
	if (consume_has_commands(consume))
		consume_runner_init(consume);
}

void consume_subscribe(struct consume *consume, const struct consumer_options *options)
{
	for (size_t i = 0; i < consume->options.stream_count; i++)
		consume->source[i].consumer = node_consume(consume->options.node, consume->now, consume->source[i].name,
			options);
}

void consume_fini(struct consume *consume)
{
	consume_runner_fini(consume);
	prefetch_fini(&consume->member.prefetch);
	number_table_fini(&consume->member.returned);
	acks_free(&consume->acks);
	readings_fini(&consume->readings);
	id_table_fini(&consume->lost);
	for (size_t i = 0; i < consume->options.stream_count; i++)
		id_table_fini(&consume->source[i].denying);
	memory_free(consume->source);
}

bool consume_turn(struct consume *consume, msec now)
{
	ASSERT(!has_parted(consume));
	consume->now = now;
	consume->wants_turn = false;
	bool has_more = consume_pull(consume);

	stop_if_refused(consume);
	if (consume_has_work(consume))
		consume_restart_idle(consume); /* --idle counts from the last acknowledgement */
	if (consume_has_commands(consume))
		has_more |= consume_run_commands(consume);
	check_drain(consume);
	bool is_written = consume_flush(consume);

	if (has_parted(consume))
		return false;
	/* A member gets more records only after it has acknowledged those that it has. */
	if (acks_are_due(&consume->acks, now) || (consume_is_member(consume) && is_written && consume_is_reading(consume)))
		consume_acknowledge(consume);
	consume_leader_turn(consume);
	consume_watch_groups(consume);
	if (check_time(consume, is_written, !has_more)) {
		consume->wants_turn |= has_more;
		leave_if_finished(consume);
	}
	return consume->wants_turn;
}

/* A deadline at which a turn does nothing must be left out, or the loop would spin. */
msec consume_deadline(const struct consume *consume, msec now)
{
	bool awaits_sync = !consume_is_reading(consume) && consume->readings.sync == READINGS_SYNCING;
	msec due = msec_min(awaits_sync ? sync_deadline(consume) : consume->deadline, consume->acks.due);

	if (has_parted(consume))
		return consume->confirm_by;
	if (consume->phase == CONSUME_STOPPING && now >= consume->deadline && !consume_runner_is_idle(consume))
		return now + KILL_EVERY;
	if (consume_has_commands(consume))
		due = msec_min(due, consume_runner_deadline(consume, now));
	if (consume->phase == CONSUME_DRAINING)
		due = msec_min(due, consume->drain_until);
	if (consume_awaits_reader(consume, now))
		due = msec_min(due, now + READER_POLL);
	if (!consume_is_reading(consume))
		return due;
	due = msec_min(due, msec_min(consume_leader_deadline(consume), solo_deadline(&consume->member.solo)));
	return msec_min(due, consume_limits_deadline(consume, now));
}

void consume_on_writable(struct consume *consume)
{
	consume->is_blocked = false;
}

void consume_on_signal(struct consume *consume, msec now, int number)
{
	consume->now = now;
	if (has_parted(consume) || (number == SIGPIPE && consume_may_lose_reader(consume)))
		return;
	if (number == SIGPIPE)
		consume_lose_reader(consume);
	else if (consume->options.drain > 0 && consume->signal == 0 && consume->phase < CONSUME_DRAINING &&
		!consume_runner_is_idle(consume))
		start_drain(consume, number);
	else
		stop_by_signal(consume, number);
}

bool consume_confirm(struct consume *consume, msec now, bool is_urgent)
{
	size_t unconfirmed = 0;

	ASSERT(has_parted(consume));
	if (consume->phase == CONSUME_CLOSED)
		return false;
	for (size_t i = 0; i < consume->options.stream_count; i++)
		unconfirmed += consumer_unconfirmed(consume->source[i].consumer);
	if (unconfirmed > 0 && now < consume->confirm_by && !is_urgent)
		return true;
	for (size_t i = 0; i < consume->options.stream_count; i++) {
		node_stop_consuming(consume->options.node, now, consume->source[i].consumer);
		consume->source[i].consumer = NULL;
	}
	consume_enter(consume, CONSUME_CLOSED);
	return false;
}

void consume_resubscribe(struct consume *consume, const struct consumer_options *options, const struct id *producer)
{
	ASSERT(consume->options.stream_count == 1 && consume->records == 0 && consume_is_reading(consume));
	node_part_all(consume->options.node, consume->source->consumer, &(struct parting){.content = true});
	node_stop_consuming(consume->options.node, consume->now, consume->source->consumer);
	consume_subscribe(consume, options);
	consume->timers.last_record_at = consume->now;
	if (producer != NULL)
		consume->counted = *producer;
}

struct consume_source *consume_source_of(const struct consume *consume, const struct streams_fact *fact)
{
	size_t i = 0;

	while (i + 1 < consume->options.stream_count && consume->source[i].consumer != fact->consumer)
		i++;
	ASSERT(consume->source[i].consumer == fact->consumer);
	return &consume->source[i];
}
