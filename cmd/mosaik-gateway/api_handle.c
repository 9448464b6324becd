/*
 * api_handle.c - see api_handle.h.
 */
#include "cmd/mosaik-gateway/api_handle.h"

#include "cmd/shared/formats/json_put.h"

static struct handle_scope scope_of(const struct api_request *request)
{
	return (struct handle_scope){request->kind, request->name, request->action == API_DO_WATCH};
}

void api_handle_put(const struct api_request *request, const struct api_handle *handle, struct buffer *out)
{
	json_put_name(out, request->action == API_DO_WATCH ? "cursor" : "lease");
	buffer_append(out, bytes_of_text("\""));
	handle_text_put(scope_of(request), handle, out);
	buffer_append(out, bytes_of_text("\""));
}

bool api_handle_read(const struct api_request *request, struct buffer *storage, struct api_handle *out, struct api_error *error)
{
	const struct api_value *value = &request->member[request->action == API_DO_WATCH ? API_CURSOR : API_LEASE];
	struct bytes text = bytes_of(value->json.data + 1, value->json.size - 2);

	if (handle_text_read(scope_of(request), text, storage, out) &&
		(request->kind != API_LOCK || out->bytes.size == ID_SIZE))
		return true;
	return api_fail(error, 400, "operand", "the %s is damaged, or does not belong to '%s'", value->name, request->name);
}
