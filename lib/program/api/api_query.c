/*
 * api_query.c - see api_query.h.
 */
#include "program/api/api_query.h"

#include <strings.h>

#include "core/base/text.h"
#include "program/formats/json_put.h"
#include "program/values/values.h"

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

struct header_names {
	char name[API_QUERY_HEADERS_MAX][TOKEN_HEADER_SIZE];
	size_t count;
};

bool api_query_refuse(struct api_error *error)
{
	return api_fail(error, 400, "route",
		"a URL must have no query, except one ?priority= of add.raw, and one ?headers= of add.raw or append.raw; "
		"operands and options belong in the body");
}

/* A signature counts too, because a reader of the store could send the body again with it. */
static bool has_credentials(const char *name, const struct token_list *tokens)
{
	static const char *const known[] = {"Authorization", "Proxy-Authorization", "Cookie", "X-Api-Key", "X-Gitlab-Token",
		"X-Hub-Signature", "X-Hub-Signature-256", "X-Gitea-Signature", "X-Gogs-Signature", "X-Forgejo-Signature"};

	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (strcasecmp(name, known[i]) == 0)
			return true;
	for (size_t i = 0; i < tokens->count; i++)
		if (strcasecmp(name, tokens->grant[i].header) == 0)
			return true;
	return false;
}

static bool read_names(struct bytes list, const struct token_list *tokens, struct header_names *out, struct api_error *error)
{
	do {
		const struct bytes word = text_span(&list, NAME_CHARACTERS);

		if (word.size == 0 || word.size >= TOKEN_HEADER_SIZE || out->count == API_QUERY_HEADERS_MAX ||
			(list.size > 0 && list.data[0] != ','))
			return api_fail(error, 400, "route", "?headers= takes 1 to %d names of headers, separated by commas",
				API_QUERY_HEADERS_MAX);
		const char *name = memcpy(out->name[out->count], word.data, word.size);

		if (has_credentials(name, tokens))
			return api_fail(error, 400, "route", "the header %s has credentials, so it cannot be stored", name);
		for (size_t i = 0; i < out->count; i++)
			if (strcasecmp(name, out->name[i]) == 0)
				return api_fail(error, 400, "route", "?headers= names %s twice", name);
		out->count++;
	} while (text_skip(&list, ","));
	return true;
}

static void wrap_body(const struct header_names *names, struct api_headers headers, struct api_request *request)
{
	struct api_value *body = &request->member[request->verb ? API_VALUE : API_DATA];
	struct buffer object = {0};

	json_put_open(&object, NULL, '{');
	json_put_open(&object, "headers", '{');
	for (size_t i = 0; i < names->count; i++) {
		const char *value = headers.find(headers.self, names->name[i]);

		if (value) {
			json_put_name(&object, NULL);
			values_member(names->name[i], TYPE_BYTES, text_trim(bytes_of_text(value), " \t"), &object);
		} else {
			json_put_null(&object, names->name[i]);
		}
	}
	json_put_close(&object, "}");
	json_put_name(&object, NULL);
	values_member("body", TYPE_BYTES, body->json, &object);
	json_put_close(&object, "}");
	buffer_fini(&request->object);
	request->object = object;
	body->json = buffer_bytes(&object);
}

static bool decode(const char *encoded, struct buffer *out, struct api_error *error)
{
	return api_request_decode(bytes_of_text(encoded), out) ||
		api_fail(error, 400, "route", "a %% in the query must be followed by two hexadecimal digits");
}

static bool read_headers(const char *encoded, struct api_headers headers, const struct token_list *tokens,
	struct api_request *request, struct api_error *error)
{
	struct header_names names = {.count = 0};
	struct buffer list = {0};
	bool is_valid = decode(encoded, &list, error) && read_names(buffer_bytes(&list), tokens, &names, error);

	if (is_valid)
		wrap_body(&names, headers, request);
	buffer_fini(&list);
	return is_valid;
}

static bool read_priority(const char *encoded, struct api_request *request, struct api_error *error)
{
	bool is_valid = decode(encoded, &request->priority, error);

	request->member[API_PRIORITY].json = buffer_bytes(&request->priority);
	return is_valid;
}

bool api_query_read(const struct http_query *query, struct api_headers headers, const struct token_list *tokens,
	struct api_request *request, struct api_error *error)
{
	const char *priority = NULL, *names = NULL;

	if (query->count == 0)
		return true;
	if (query->count > HTTP_ARGUMENTS_MAX || api_route_media(request->route) != API_TAKES_RAW)
		return api_query_refuse(error);
	for (const struct http_argument *argument = query->argument; argument < query->argument + query->count; argument++) {
		if (!priority && request->verb && strcmp(argument->name, "priority") == 0)
			priority = argument->value;
		else if (!names && strcmp(argument->name, "headers") == 0)
			names = argument->value;
		else
			return api_query_refuse(error);
	}
	return (!priority || read_priority(priority, request, error)) &&
		(!names || read_headers(names, headers, tokens, request, error));
}
