/*
 * source_end.c - delivers a plain consumer's END_ACK, even if the path fails between END and the producer's FIN.
 *
 *      END arrives --> RECEIVED --- the producer closes the link ---> CONFIRMED
 *                       ^    |
 *                   END |    | the path fails
 *                       |    v
 *                  PLACED <- DUE      (a new link, at the offset of END)
 *
 * Without END_ACK, the producer would wait for the consumer and then report a loss. The source stays in SOURCE_ENDED meanwhile,
 * and its owner gets no facts. A group member needs none of this: it gets END only after the producer has all its results.
 */
#include "streams/protocol/source.h"

static bool is_path_failure(enum error reason)
{
	return reason == ERROR_IDLE || reason == ERROR_UNEXPECTED_CLOSE || reason == ERROR_NO_ANSWER ||
		reason == ERROR_UNREACHABLE;
}

static void send_if_ready(struct source *source, struct outbox *out)
{
	if (source->end.step == END_RECEIVED && source->end.is_acknowledged && source->link != NULL)
		outbox_send(out, source->link->id, stream_wire_end_ack(source->end.is_verified));
}

void source_end_begin(struct source *source)
{
	bool can_repeat = source->consumer->options.room == 0 && source->leaders == NULL;

	source->end = (struct source_end){.step = can_repeat ? END_RECEIVED : END_CONFIRMED, .link = source->link->id};
}

void source_end_acknowledge(struct source *source, struct outbox *out)
{
	if (source->end.is_acknowledged)
		return;
	source->end.is_acknowledged = true;
	source->end.is_verified = source->verified;
	if (source->state == SOURCE_ENDING) {
		outbox_send(out, source->link->id, stream_wire_end_ack(source->end.is_verified));
		source_finish(source);
	} else {
		send_if_ready(source, out);
	}
}

void source_end_unlinked(struct source *source, enum error reason)
{
	if (source->end.step != END_CONFIRMED)
		source->end.step = is_path_failure(reason) ? END_DUE : END_CONFIRMED;
}

bool source_is_repeating_end(const struct source *source)
{
	if (source->end.step == END_RECEIVED)
		return source->link->id != source->end.link;
	return source->end.step != END_CONFIRMED;
}

bool source_end_takes_progress(const struct source *source)
{
	return source_is_repeating_end(source) && source->end.step != END_DUE && !source->end.is_acknowledged;
}

enum error source_end_receive(struct source *source, const struct stream_message *message, struct outbox *out)
{
	if (message->kind == STREAM_SESSION && source->end.step == END_DUE) {
		source->session = message->session;
		source->has_session = true;
	} else if (message->kind == STREAM_PLACED) {
		if (source->end.step != END_DUE)
			return ERROR_MALFORMED;
		source->end.step = END_PLACED;
		if (source->read->acknowledged > source->read->first)
			outbox_send(out, source->link->id, stream_wire_taken(source->read->acknowledged));
	} else if (message->kind == STREAM_END) {
		/* END_ACK covers every record of the link, and the owner has seen none of them. */
		if (source->end.step != END_PLACED || message->sum.bytes > 0)
			return ERROR_MALFORMED;
		source->end.step = END_RECEIVED;
		send_if_ready(source, out);
	}
	return OK;
}
