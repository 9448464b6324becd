/* api_handle.h - leases and cursors (handle_text.h) as JSON members. They work through any gateway. */
#ifndef CMD_API_HANDLE_H
#define CMD_API_HANDLE_H

#include "program/api/api_request.h"
#include "program/verbs/handle_text.h"

/* Appends the JSON member "cursor" for a watch, and otherwise "lease". */
void api_handle_put(const struct api_request *request, const struct api_handle *handle, struct buffer *out);
/* Reads that member, which must be present. out->bytes borrows from *storage. Returns false if it is not one of this route. */
bool api_handle_read(const struct api_request *request, struct buffer *storage, struct api_handle *out,
	struct api_error *error);

/* The leases of the member `lease` or `leases`. */
struct api_leases {
	struct api_handle *lease;
	size_t count;
	struct buffer *storage; /* one for each */
};

/* Returns false if one is not a lease of this route. *out must be zeroed, and needs api_leases_fini in either case. */
bool api_leases_read(const struct api_request *request, struct api_leases *out, struct api_error *error);
void api_leases_fini(struct api_leases *leases);
/* Returns the failure that a `fail` reports. Its text borrows from *storage. */
struct work_failure api_failure_read(const struct api_request *request, struct buffer *storage);

#endif
