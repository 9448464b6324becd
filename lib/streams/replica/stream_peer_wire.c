/* stream_peer_wire.c - see stream_peer_wire.h. */
#include "streams/replica/stream_peer_wire.h"

#include "core/wire/cbor.h"

#define STATUS_ITEMS 8

static size_t item_count(enum stream_peer_kind kind)
{
	return kind == STREAM_PEER_STATUS ? STATUS_ITEMS : kind == STREAM_PEER_PAGE ? 2 : 3;
}

void stream_peer_encode(const struct stream_peer_message *message, struct buffer *out)
{
	cbor_put_array(out, item_count(message->kind));
	cbor_put_uint(out, message->kind);
	if (message->kind == STREAM_PEER_STATUS) {
		cbor_put_uint(out, message->status.first);
		cbor_put_uint(out, message->status.end);
		cbor_put_uint(out, message->status.copied);
		cbor_put_int(out, message->status.wall);
		cbor_put_bool(out, message->status.is_full);
		cbor_put_bool(out, message->status.is_copying);
		stream_retention_put(out, message->status.retention);
	} else if (message->kind == STREAM_PEER_PAGE) {
		cbor_put_bytes(out, message->page);
	} else if (message->kind >= STREAM_PEER_REQUEST) {
		cbor_put_uint(out, message->number);
		cbor_put_bytes(out, message->page);
	} else {
		cbor_put_uint(out, message->offset);
		cbor_put_uint(out, message->number);
	}
}

enum error stream_peer_decode(struct bytes encoded, struct stream_peer_message *out)
{
	struct stream_peer_message read = {0};
	struct cbor in;

	size_t count = cbor_init_list(&in, encoded, STATUS_ITEMS);
	read.kind = (enum stream_peer_kind)cbor_uint_up_to(&in, STREAM_PEER_REPLY);
	if (read.kind < STREAM_PEER_STATUS || count != item_count(read.kind))
		return ERROR_MALFORMED;
	if (read.kind == STREAM_PEER_STATUS) {
		read.status.first = cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
		read.status.end = cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
		read.status.copied = cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
		read.status.wall = (msec)cbor_uint_up_to(&in, STREAM_NUMBER_MAX / 2);
		read.status.is_full = cbor_bool(&in);
		read.status.is_copying = cbor_bool(&in);
		read.status.retention = stream_retention_get(&in);
	} else if (read.kind == STREAM_PEER_PAGE) {
		read.page = cbor_bytes(&in);
	} else if (read.kind >= STREAM_PEER_REQUEST) {
		read.number = cbor_uint(&in);
		read.page = cbor_bytes(&in);
	} else {
		read.offset = cbor_uint_up_to(&in, STREAM_NUMBER_MAX - 1);
		read.number = cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
	}
	if (cbor_end(&in) != OK || (read.kind == STREAM_PEER_PAGE && !stream_page_is_valid(read.page)) ||
		((read.kind == STREAM_PEER_MISSING || read.kind == STREAM_PEER_LOST) && read.number <= read.offset))
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}
