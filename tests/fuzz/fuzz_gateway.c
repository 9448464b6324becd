/*
 * fuzz_gateway.c - a request to the gateway: one byte for the store's types, the path, a line feed and the body.
 *
 * The body also serves as header fields. Every refusal must be valid JSON with a status of 4xx.
 */
#include "program/api/api_guard.h"
#include "program/api/api_handle.h"
#include "program/api/api_keys.h"
#include "program/api/api_lines.h"
#include "program/api/api_operands.h"
#include "program/api/api_query.h"
#include "stores/values/document.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_refusal(const struct api_error *error)
{
	struct buffer line = {0}, parsed = {0};
	struct document_fault fault;

	ASSERT(error->status >= 400 && error->status < 500);
	api_error_put(error, API_NOT_APPLIED, bytes_of(NULL, 0), &line);
	ASSERT(document_read(buffer_bytes(&line), DOCUMENT_AS_GIVEN, &parsed, &fault));
	buffer_fini(&line);
	buffer_fini(&parsed);
}

static bool read_numbered(const struct api_request *request, struct buffer *records, struct api_error *error)
{
	struct buffer name = {0}, field = {0};
	bool is_valid = api_operands_publisher(request, &name, error);

	if (is_valid && request->action == API_DO_APPEND)
		is_valid = api_operands_records(request, records, error) &&
			api_operands_number_field(request, buffer_bytes(records), &field, error);
	buffer_fini(&name);
	buffer_fini(&field);
	return is_valid;
}

static bool divide_lines(const struct api_value *lines, struct buffer *out)
{
	uint64_t count = 0;

	for (struct bytes rest = lines->json; rest.size > 0; buffer_clear(out))
		count += api_lines_take_part(&rest, out);
	ASSERT(count == lines->number);
	return true;
}

static bool encode(const struct api_request *request, enum type type, struct buffer *out, struct api_error *error)
{
	const struct collection_shape shape = {.kind = request->kind, .type = {type, type, type}};
	struct api_operands operands;
	struct api_handle handle;
	bool is_valid;

	if (request->kind == API_STREAM && (request->member[API_LEASE].name || request->member[API_LEASES].name))
		return api_group_read_leases(request->member, out, error);
	if (request->member[API_LEASE].name || request->member[API_CURSOR].name)
		return api_handle_read(request, out, &handle, error);
	if (request->member[API_AS].name)
		return read_numbered(request, out, error);
	if (request->action == API_DO_TXN)
		return api_operands_steps(request, &shape, out, error);
	if (api_route_media(request->route) == API_TAKES_LINES)
		return divide_lines(&request->member[API_RECORDS], out);
	if (request->action == API_DO_APPEND)
		return api_operands_records(request, out, error);
	if (request->action == API_DO_BATCH)
		return (request->verb ? api_operands_prefix : api_operands_keys)(request, &shape, out, error);
	if (!request->verb)
		return true;
	is_valid = api_operands_read(request, &shape, &operands, error);
	ASSERT(!is_valid || verb_takes(request->verb, operands.call.count));
	while (is_valid && verb_next(&operands.call, out))
		buffer_clear(out);
	api_operands_fini(&operands);
	return is_valid;
}

static void check_guard(const char *field)
{
	const struct token_list none = {0}, one = {&(struct token_grant){.hash = {{1}}}, .count = 1};
	const struct token_grant *grant;
	struct api_error error;

	ASSERT(!api_guard_admits(&one, &(struct api_caller){.authorization = field}, &grant, &error));
	if (!api_guard_admits(&none, &(struct api_caller){.host = field}, &grant, &error))
		check_refusal(&error);
}

static const char *find_header(const void *field, const char *name)
{
	return strlen(name) % 2 ? field : NULL;
}

/* A body that is stored with its headers must be JSON. */
static void check_query(const char *path, const char *field)
{
	static const char *const names[] = {"priority", "headers"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		const struct http_query query = {1, {{names[i], field}}};
		struct buffer parsed = {0}, keys = {0};
		struct api_request request;
		struct api_error error;

		if (api_request_read(path, bytes_of_text(field), &request, &error)) {
			api_keys_describe(&request, &keys);
			ASSERT(keys.size < API_KEYS_TEXT_MAX + 3 * API_KEY_TEXT_MAX);
			if (api_query_read(&query, (struct api_headers){find_header, field}, &(struct token_list){0}, &request,
				    &error))
				ASSERT(i == 0 ||
					document_read(buffer_bytes(&request.object), DOCUMENT_AS_GIVEN, &parsed,
						&(struct document_fault){0}));
			else
				check_refusal(&error);
		}
		api_request_fini(&request);
		buffer_fini(&parsed);
		buffer_fini(&keys);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end = size > 1 ? memchr(data + 1, '\n', size - 1) : NULL;
	struct buffer text = {0}, out = {0};
	struct api_error error = {0};
	struct api_request request;

	if (!end)
		return 0;
	size_t body_at = (size_t)(end - data) + 1;

	buffer_append(&text, bytes_of(data, size));
	buffer_append(&text, bytes_of("", 1));
	text.data[body_at - 1] = '\0';
	const char *path = (const char *)text.data + 1, *field = (const char *)text.data + body_at;

	if (!api_request_read(path, bytes_of(data + body_at, size - body_at), &request, &error) ||
		!encode(&request, (enum type)(data[0] % TYPES), &out, &error))
		check_refusal(&error);
	(void)api_framing_wants_json(path, field);
	check_query(path, field);
	if (!api_lines_check_type(field, data[0] % 2, bytes_of(data, size), &error))
		check_refusal(&error);
	check_guard(field);
	api_request_fini(&request);
	buffer_fini(&text);
	buffer_fini(&out);
	return 0;
}
