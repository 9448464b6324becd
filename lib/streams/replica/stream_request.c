/* stream_request.c - see stream_request.h. */
#include "streams/replica/stream_request.h"

#include "core/wire/cbor.h"
#include "streams/replica/stream_query.h"

#define KIND 8

static_assert(KIND > STREAM_QUERY_MARKS, "a request is no other query");

void stream_request_encode(const struct stream_request *request, struct buffer *out)
{
	cbor_put_array(out, 3);
	cbor_put_uint(out, KIND);
	cbor_put_uint(out, request->id);
	cbor_put_bytes(out, request->body);
}

enum error stream_request_decode(struct bytes encoded, struct stream_request *out)
{
	struct stream_request read;
	struct cbor in;

	cbor_init_array(&in, encoded, 3);
	uint64_t kind = cbor_uint(&in);

	read.id = cbor_uint(&in);
	read.body = cbor_bytes(&in);
	if (cbor_end(&in) != OK || kind != KIND)
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

bool stream_request_is(struct bytes query)
{
	struct stream_request request;

	return stream_request_decode(query, &request) == OK;
}
