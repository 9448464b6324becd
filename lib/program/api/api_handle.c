/*
 * api_handle.c - see api_handle.h.
 */
#include "program/api/api_handle.h"

#include "program/formats/json_put.h"
#include "core/base/memory.h"
#include "stores/values/document.h"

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

bool api_leases_read(const struct api_request *request, struct api_leases *out, struct api_error *error)
{
	const struct api_value *all = &request->member[API_LEASES];
	struct bytes rest = all->json, json = request->member[API_LEASE].json;

	out->count = all->name ? all->number : 1;
	out->lease = memory_new(out->count * sizeof *out->lease);
	out->storage = memory_new(out->count * sizeof *out->storage);
	for (size_t i = 0; i < out->count; i++) {
		if (all->name)
			(void)document_element(&rest, &json);
		if (json.data[0] != '"' ||
			!handle_text_read(scope_of(request), bytes_of(json.data + 1, json.size - 2), &out->storage[i],
				&out->lease[i]))
			return api_fail(error, 400, "operand", "lease %zu is damaged, or does not belong to '%s'", i,
				request->name);
	}
	return true;
}

void api_leases_fini(struct api_leases *leases)
{
	for (size_t i = 0; i < leases->count; i++)
		buffer_fini(&leases->storage[i]);
	memory_free(leases->storage);
	memory_free(leases->lease);
	*leases = (struct api_leases){.count = 0};
}

struct work_failure api_failure_read(const struct api_request *request, struct buffer *storage)
{
	const struct api_value *member = request->member;

	if (member[API_ERROR].name)
		(void)document_text(member[API_ERROR].json, storage);
	return (struct work_failure){.status = member[API_STATUS].name ? (int)member[API_STATUS].number : -1,
		.is_rejected = member[API_REJECT].name != NULL,
		.delay = member[API_RETRY_DELAY].name ? (msec)member[API_RETRY_DELAY].number : MSEC_NEVER,
		.error = work_error_cut(buffer_bytes(storage))};
}
