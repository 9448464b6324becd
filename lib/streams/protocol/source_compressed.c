/*
 * source_compressed.c - decompresses the batches that a source receives, no faster than its owner processes them.
 *
 * Flow control limits only the bytes on the link. So a COMPRESSED message, and every message after it, is deferred while the
 * owner holds a full window of plain records. Deferred messages have not been received: they are lost with their link.
 *
 * With FORWARDS_BATCHES, the blob of the plain records has the compressed form in its headroom. Any other blob of a batch
 * either has no headroom, or has the head of a message before its records.
 */
#include <string.h>

#include "core/base/minmax.h"
#include "streams/protocol/source.h"
#include "streams/records/compression.h"

#define HELD_MAX ((size_t)4 * MIB) /* bytes */

static bool must_wait(const struct stream_link *link, const struct stream_message *message)
{
	return message->kind == STREAM_COMPRESSED && link->uncredited >= HELD_MAX;
}

bool source_defer(struct stream_link *link, const struct arrival *arrival)
{
	if (queue_is_empty(&link->deferred) && !must_wait(link, arrival->message))
		return false;
	*(struct blob **)queue_put(&link->deferred, sizeof(struct blob *)) = blob_keep(arrival->blob);
	return true;
}

void source_resume(struct streams *streams, msec now, struct stream_link *link, struct outbox *out)
{
	struct stream_message message;
	struct blob **first, *blob;
	enum error error = OK;

	stream_timer_set(streams, &link->timer, MSEC_NEVER);
	while (error == OK && link->role == LINK_SOURCE && (first = queue_first(&link->deferred, sizeof(struct blob *)))) {
		error = stream_wire_decode(blob_bytes(*first), &message);
		if (error != OK || must_wait(link, &message) || !queue_take(&link->deferred, &blob, sizeof(struct blob *)))
			break;
		error = streams_handle(streams, now, link, &(struct arrival){.blob = blob, .message = &message}, out);
		blob_drop(blob);
	}
	if (error != OK && link->role == LINK_SOURCE) {
		source_unlinked(link->source, now, error);
		streams_close_link(streams, link, error, out);
	}
}

void source_drop_deferred(struct stream_link *link)
{
	struct blob *blob;

	while (queue_take(&link->deferred, &blob, sizeof(struct blob *)))
		blob_drop(blob);
	queue_fini(&link->deferred);
}

void source_credit(struct streams *streams, struct stream_link *link, size_t bytes, struct outbox *out)
{
	ASSERT(bytes <= link->uncredited);
	size_t received = u64_min(bytes, link->uncredited - link->expansion);

	link->uncredited -= bytes;
	link->expansion -= bytes - received;
	if (received > 0)
		outbox_consumed(out, link->id, received);
	if (!queue_is_empty(&link->deferred) && link->uncredited < HELD_MAX)
		stream_timer_set(streams, &link->timer, 0);
}

enum error source_receive_compressed(struct source *source, msec now, const struct stream_message *message, struct outbox *out)
{
	if (!compression_is_used(message->records) || !compression_has_valid_sizes(message->records, message->count))
		return ERROR_MALFORMED;
	size_t size = compression_plain_size(message->records);
	struct blob *records = blob_new(source->consumer->options.forwarding == FORWARDS_BATCHES ? message->records.size : 0,
		size);
	struct stream_message plain = *message;
	enum error error = ERROR_MALFORMED;

	if (compression_decode(message->records, message->count, records->data + records->start)) {
		memcpy(records->data, message->records.data, records->start);
		records->end += size;
		plain.kind = STREAM_BATCH;
		plain.records = blob_bytes(records);
		error = source_receive_records(source, now, &(struct arrival){records, &plain, .expansion = size}, out);
	}
	blob_drop(records);
	return error;
}

struct bytes source_compressed_form(const struct streams_fact *batch)
{
	const struct blob *blob = batch->message;

	return bytes_of(blob->data, batch->records.data == blob_bytes(blob).data ? blob->start : 0);
}
