/*
 * api_handle.h - leases and cursors: the strings that carry state from one request to the next, through any gateway.
 *
 *      base64url([1, id, number, count, bytes, length unless it is 0, checksum])
 *
 * The checksum also covers the kind and name of the route. It detects mistakes, and is no protection against forgery.
 */
#ifndef CMD_GATEWAY_API_HANDLE_H
#define CMD_GATEWAY_API_HANDLE_H

#include "cmd/mosaik-gateway/api_request.h"

struct api_handle {
	struct id id; /* lease: the holder. Cursor: the history */
	uint64_t number; /* lease: the fencing token. Cursor: the version */
	uint64_t count; /* job: the attempt. Cursor: the changes of that version that were delivered */
	struct bytes bytes; /* job: its key. Lock: the history. Cursor: a digest of the filter. Borrowed */
	msec length; /* of a lease, if its holder has chosen one; otherwise 0 */
};

/* Appends the JSON member "cursor" for a watch, and otherwise "lease". */
void api_handle_put(const struct api_request *request, const struct api_handle *handle, struct buffer *out);
/* Reads that member, which must be present. out->bytes borrows from *storage. Returns false if it is not one of this route. */
bool api_handle_read(const struct api_request *request, struct buffer *storage, struct api_handle *out,
	struct api_error *error);

#endif
