/*
 * stream_request.h - a request to the leader of a replicated stream, about state that only the leader has.
 *
 *      client -- linearizable query --> any replica -- REQUEST --> leader -- STREAM_EVENT_REQUEST --> its owner
 *
 * The query is the CBOR array [8, id, body]. It needs the permission `work`. The replicas do not read the body or the reply.
 * The client sends it with client_request.has_effect, so it is resent until a reply arrives. The owner must therefore
 * recognise an id whose effect is committed, also under a later leader. The results besides a reply are:
 *
 *      ERROR_OLDER_MEMBER    a replica of 0.8 has not had its `end-upgrade`
 *      ERROR_NOT_ALLOWED     this replica only reads
 *      ERROR_INDETERMINATE   the leader has changed or has not replied within STREAM_REQUEST_TIMEOUT, or the link is full
 */
#ifndef REPLICATED_STREAM_REQUEST_H
#define REPLICATED_STREAM_REQUEST_H

#include "core/base/bytes.h"
#include "core/base/error.h"

#define STREAM_REQUEST_TIMEOUT 5000 /* msec */
#define STREAM_REQUESTS_MAX 8192 /* that wait at one replica; a further one ends as ERROR_INDETERMINATE, and is resent */

struct stream_request {
	uint64_t id; /* random, and the same in every copy */
	struct bytes body; /* borrowed */
};

void stream_request_encode(const struct stream_request *request, struct buffer *out); /* appends */
MUST_CHECK enum error stream_request_decode(struct bytes encoded, struct stream_request *out);
bool stream_request_is(struct bytes query);

#endif
