/*
 * source_request.c - the messages with which a source asks for a subscription.
 *
 * A consumer with LIMIT_AGE first peeks at an empty range that starts at this age. The answer has the offset, which then
 * becomes its limit. So the limit is looked up once, and the producer needs no message for it.
 */
#include "streams/protocol/source.h"

static struct blob *make_request(const struct source *source)
{
	const struct consumer_options *options = &source->consumer->options;
	struct reader_claim reader = {.key = source->consumer->key};

	if (options->room > 0)
		return stream_wire_join(&(struct stream_message){.stream = options->stream,
			.criteria = options->criteria,
			.name = options->crew,
			.reader = reader,
			.room = options->room,
			.answers = options->answers});
	if (source->knows_next || source_is_repeating_end(source) || stream_run_is_persistent(source->read->run)) {
		reader.run = source->read->run;
		reader.next = source->next;
	}
	return stream_wire_attach(&options->stream, options->criteria, &reader);
}

/* An age does not depend on the clocks, but shifts with the message's delay. A date always selects the same record. */
static void send_start(const struct source *source, msec now, struct origin from, msec date, struct outbox *out)
{
	if (from.kind == ORIGIN_AGE)
		from.value += (uint64_t)(now - source->consumer->since);
	outbox_send(out, source->link->id, stream_wire_since(from));
	if (from.kind == ORIGIN_AGE && date != 0)
		outbox_send(out, source->link->id, stream_wire_date(date));
}

static struct blob *make_intro(const struct source *source, msec now)
{
	const struct consumer_options *options = &source->consumer->options;
	const struct read_state *read = source->read;
	struct stream_intro intro = {.uptime = now - source->consumer->since,
		.record_max = options->record_max,
		.wants_stamps = options->wants_stamps,
		.runs_commands = options->runs_commands,
		.to = options->to,
		.run = read->run,
		.first = read->first,
		.acknowledged = read->acknowledged,
		.next = read->next};

	if (options->label != NULL)
		intro.label = bytes_of_text(options->label);
	if (source_seeks_limit(source))
		intro.to = (struct stream_limit){LIMIT_OFFSET, 0};
	else if (options->to.kind == LIMIT_AGE || (options->to.kind == LIMIT_END && read->limit <= INT64_MAX))
		intro.to = (struct stream_limit){LIMIT_OFFSET, read->limit};
	return stream_wire_intro(&intro);
}

static void send_others(const struct source *source, struct outbox *out)
{
	const struct consumer *consumer = source->consumer;
	struct buffer list = {0};

	if (consumer->streams->catalog != NULL)
		roll_call_list(consumer->streams->catalog, &consumer->options, &list);
	if (list.size > 0)
		outbox_send(out, source->link->id, stream_wire_others(&consumer->options.stream, buffer_bytes(&list)));
	buffer_fini(&list);
}

bool source_seeks_limit(const struct source *source)
{
	return source->consumer->options.to.kind == LIMIT_AGE && source->read->limit > INT64_MAX;
}

static void seek_limit(const struct source *source, msec now, struct outbox *out)
{
	const struct consumer *consumer = source->consumer;

	send_start(source, now, (struct origin){ORIGIN_AGE, consumer->options.to.offset}, consumer->options.to_date, out);
	outbox_send(out, source->link->id, stream_wire_peek());
	outbox_send(out, source->link->id,
		stream_wire_attach(&consumer->options.stream, bytes_of(NULL, 0), &(struct reader_claim){.key = consumer->key}));
}

static struct stream_work work_of(const struct consumer_options *options)
{
	return (struct stream_work){options->mode.retry.backoff, options->batch, options->rejects};
}

void source_send_request(const struct source *source, msec now, struct outbox *out)
{
	struct stream_work work = work_of(&source->consumer->options);

	outbox_send(out, source->link->id, make_intro(source, now));
	if (source_seeks_limit(source)) {
		seek_limit(source, now, out);
		return;
	}
	if (source->consumer->options.from.kind != ORIGIN_USUAL)
		send_start(source, now, source->consumer->options.from, source->consumer->options.from_date, out);
	if (source->consumer->options.wants_about)
		outbox_send(out, source->link->id, stream_wire_describe());
	if (source->consumer->options.spares_spool)
		outbox_send(out, source->link->id, stream_wire_spare());
	if (!group_mode_is_default(&source->consumer->options.mode))
		outbox_send(out, source->link->id, stream_wire_mode(&source->consumer->options.mode));
	if (source->consumer->options.room > 0)
		outbox_send(out, source->link->id, stream_wire_work(&work));
	if (source->consumer->options.room_max > source->consumer->options.room)
		outbox_send(out, source->link->id, stream_wire_grow(source->consumer->options.room_max));
	if (source->consumer->options.peeks)
		outbox_send(out, source->link->id, stream_wire_peek());
	else if (source->leaders == NULL)
		send_others(source, out);
	outbox_send(out, source->link->id, make_request(source));
}
