/* consume_output.c - writes records to the output, and acknowledges those that are processed. */
#include <signal.h>

#include "client/consume/consume_internal.h"

void consume_write(struct consume *consume, const struct streams_fact *fact, uint64_t count)
{
	const struct consume_options *options = &consume->options;
	struct ack ack = {.link = fact->link, .next = readings_take(&consume->readings, fact, count)};
	size_t before = consume_pending(consume);
	struct consume_written written = consume_output(consume)->write(options->self, fact, count);
	struct output_batch batch = {.format = written.format,
		.framed_size = consume_output(consume)->framed_size,
		.message = fact->message,
		.records = fact->records,
		.picked = fact->picked,
		.first = fact->sequence,
		.position = consume_is_member(consume) ? ack.next - count : fact->sequence};

	ack.amount = consume_pending(consume) - before;
	ack.drained = written.is_counted ? count : 0;
	if (written.is_cut) {
		struct boundary end = output_batch_locate(&batch, ack.amount).before;

		ack.next = end.position;
		ack.drained = written.is_counted ? end.records : 0;
		if (consume_is_member(consume))
			node_fail(options->node, fact->link, fact->sequence + (ack.next - batch.position),
				&(struct member_failure){.failure = WORK_FAILURE(CONSUME_EXIT_DATA)});
		readings_cut(&consume->readings);
		consume_finish(consume, CONSUME_EXIT_DATA);
	}
	if (count > 1) {
		ack.batch = memory_copy(&batch, sizeof batch);
	} else {
		blob_drop(batch.message);
		memory_free(batch.format.metadata);
	}
	acks_add(&consume->acks, consume->now, &ack);
}

/* Drops the output that is not written yet, except for its first `kept` bytes. */
static void drop_pending(struct consume *consume, size_t kept)
{
	size_t pending = consume_pending(consume);

	if (pending <= kept) /* after a failed write, the rest of the current record is already gone */
		return;
	readings_cut(&consume->readings);
	acks_withdraw(&consume->acks, pending - kept);
	consume_output(consume)->keep_pending(consume->options.self, kept);
}

void consume_cut_output(struct consume *consume)
{
	drop_pending(consume, acks_split(&consume->acks, consume_pending(consume)).tail);
	consume_output(consume)->release_reserve(consume->options.self);
	consume->is_blocked = false;
}

/* The whole records that were written are still synced and acknowledged. */
static void fail_write(struct consume *consume)
{
	consume_output(consume)->retract(consume->options.self, acks_split(&consume->acks, consume_pending(consume)).head);
	drop_pending(consume, 0);
	consume->status = CONSUME_EXIT_IO;
	consume_enter(consume, CONSUME_FINISHING);
}

/* A signal that came first is the reason for the stop: it often ends the reader too. */
void consume_lose_reader(struct consume *consume)
{
	if (consume->signal == 0)
		consume->signal = SIGPIPE;
	consume_leave(consume, 128 + consume->signal);
}

bool consume_flush(struct consume *consume)
{
	if (consume->is_blocked)
		return false;
	enum consume_io result = consume_output(consume)->flush(consume->options.self);

	if (result == CONSUME_IO_AGAIN)
		consume->is_blocked = true;
	else if (result == CONSUME_IO_CLOSED)
		consume_lose_reader(consume);
	else if (result == CONSUME_IO_FAILED)
		fail_write(consume);
	return result == CONSUME_IO_DONE || result == CONSUME_IO_FAILED;
}

/*
 * The reader of a byte stream may know its end, as tar does, and exit before the end marker arrives. If more records
 * follow after all, their write fails.
 */
bool consume_may_lose_reader(const struct consume *consume)
{
	return consume->options.until_end && consume_output(consume)->is_byte_stream(consume->options.self) &&
		consume_pending(consume) == 0 && !consume_is_member(consume);
}

static bool acknowledges_for_good(const struct consume *consume)
{
	bool is_final = consume_is_member(consume);

	for (size_t i = 0; i < consume->options.stream_count; i++)
		is_final |= consume->source[i].is_spool;
	return is_final && !consume->options.subscription.peeks;
}

/*
 * The end of a stream, and the exit, acknowledge the bytes that are still in the pipe. If no second read can get those records,
 * both wait until the reader has read them, because it may fail first. A signal shortens the wait, and -W ends it.
 */
bool consume_awaits_reader(const struct consume *consume, msec now)
{
	const struct consume_output_ops *output = consume_output(consume);
	void *self = consume->options.self;

	return (!consume_is_reading(consume) || consume->readings.ended.count > 0) && !consume_has_commands(consume) &&
		acknowledges_for_good(consume) && now < consume->deadline && output->unread(self) > 0 &&
		!(output->has_lost_reader(self) && (consume->signal != 0 || consume_may_lose_reader(consume)));
}

static bool has_given_up_reader(const struct consume *consume)
{
	return (consume->signal != 0 || consume->now >= consume->deadline) && !consume_has_commands(consume) &&
		acknowledges_for_good(consume) && consume_output(consume)->unread(consume->options.self) > 0;
}

/* A file is synced when an end marker or the exit waits for that. */
bool consume_settle(struct consume *consume)
{
	const struct consume_output_ops *output = consume_output(consume);
	struct readings *readings = &consume->readings;
	void *self = consume->options.self;

	if (consume_awaits_reader(consume, consume->now)) {
		if (output->has_lost_reader(self))
			consume_lose_reader(consume);
		return false;
	}
	if (!consume_runner_is_idle(consume))
		return true;
	if (has_given_up_reader(consume))
		readings_cut(readings); /* an end marker would acknowledge the unread records too */
	if (readings->sync != READINGS_SYNCING && consume_is_reading(consume) && readings->ended.count == 0 &&
		!output->is_settled(self))
		return true;
	readings_start_sync(readings);
	enum consume_io result = output->settle(self);

	if (result == CONSUME_IO_DONE) {
		readings_finish_sync(readings, consume->options.node);
	} else if (result != CONSUME_IO_AGAIN) {
		readings_fail_sync(readings);
		consume_leave(consume, CONSUME_EXIT_IO);
	}
	return result == CONSUME_IO_DONE;
}

/* A record is processed once the reader of the pipe has read it, the file has synced it, or its command has succeeded. */
void consume_acknowledge(struct consume *consume)
{
	const struct consume_output_ops *output = consume_output(consume);
	void *self = consume->options.self;

	if (consume_reports_each(consume))
		return;
	uint64_t left = consume_has_commands(consume) ? consume_runner_unfinished(consume)
						      : output->pending(self) + output->unread(self) + output->unsynced(self);

	acks_send(&consume->acks, consume->now, &(struct acks_target){&consume->readings, consume->options.node}, left);
}

/* The reader of a pipe may fail after the exit, so unread bytes count as processed only if they can be read again. */
void consume_note_positions(struct consume *consume)
{
	const struct consume_output_ops *output = consume_output(consume);
	void *self = consume->options.self;

	if (consume_has_commands(consume)) {
		(void)acks_conclude(&consume->acks, &consume->readings, consume_runner_unfinished(consume), 0);
		return;
	}
	uint64_t pending = output->pending(self);
	uint64_t unread = output->has_lost_reader(self) || acknowledges_for_good(consume) ? output->unread(self) : 0;
	uint64_t drained = acks_conclude(&consume->acks, &consume->readings, pending + unread + output->unsynced(self),
		pending);

	consume_notify(consume, (struct consume_notice){.kind = CONSUME_DRAINED, .number = drained});
}
