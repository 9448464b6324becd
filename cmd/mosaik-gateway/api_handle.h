/* api_handle.h - leases and cursors (handle_text.h) as JSON members. They work through any gateway. */
#ifndef CMD_GATEWAY_API_HANDLE_H
#define CMD_GATEWAY_API_HANDLE_H

#include "cmd/mosaik-gateway/api_request.h"
#include "cmd/shared/verbs/handle_text.h"

/* Appends the JSON member "cursor" for a watch, and otherwise "lease". */
void api_handle_put(const struct api_request *request, const struct api_handle *handle, struct buffer *out);
/* Reads that member, which must be present. out->bytes borrows from *storage. Returns false if it is not one of this route. */
bool api_handle_read(const struct api_request *request, struct buffer *storage, struct api_handle *out,
	struct api_error *error);

#endif
