/*
 * api_guard.c - see api_guard.h.
 */
#include "program/api/api_guard.h"

#include <stdio.h>
#include <strings.h>

#include "core/base/address.h"
#include "core/base/base64.h"
#include "core/base/text.h"

static bool is_local_host(const char *host)
{
	const char *colon = strrchr(host, ':');
	size_t size = colon && colon[1 + strspn(colon + 1, "0123456789")] == '\0' ? (size_t)(colon - host) : strlen(host);
	char text[ADDRESS_TEXT_SIZE];
	struct address address;

	if (snprintf(text, sizeof text, "%.*s:1", (int)size, host) >= (int)sizeof text)
		return false;
	return strcasecmp(text, "localhost:1") == 0 || (address_parse(text, &address) == OK && address_is_loopback(&address));
}

static bool skip_scheme(struct bytes *field, const char *scheme)
{
	size_t size = strlen(scheme);

	if (field->size < size || strncasecmp((const char *)field->data, scheme, size) != 0)
		return false;
	*field = text_trim(bytes_of(field->data + size, field->size - size), " \t\r");
	return true;
}

/* In Basic authentication, the token is the password, and the user is ignored. */
static bool find_token(const struct token_list *tokens, struct bytes field, const struct token_grant **grant,
	struct api_error *error)
{
	struct buffer credentials = {0};

	if (skip_scheme(&field, "Basic ")) {
		field = base64_decode(field, &credentials) ? buffer_bytes(&credentials) : bytes_of(NULL, 0);
		(void)text_take(&field, ":");
	} else if (!skip_scheme(&field, "Bearer ")) {
		return api_fail(error, 401, "token", "the header 'Authorization: Bearer TOKEN' is missing");
	}
	*grant = token_list_find(tokens, field);
	buffer_fini_secret(&credentials);
	return *grant || api_fail(error, 401, "token", "the token is wrong");
}

bool api_guard_admits(const struct token_list *tokens, const struct api_caller *caller, const struct token_grant **grant,
	struct api_error *error)
{
	*grant = NULL;
	if (caller->posts && caller->origin)
		return api_fail(error, 403, "origin",
			"a POST must have no Origin header, because web sites may not use the gateway");
	if (tokens->count > 0)
		return find_token(tokens, bytes_of_text(caller->authorization ? caller->authorization : ""), grant, error);
	return (caller->host && is_local_host(caller->host)) ||
		api_fail(error, 403, "origin", "without a token, the Host header must be localhost or a loopback address");
}

/* ---- permissions ---- */

static bool is_addition(const struct api_request *request)
{
	return request->action == API_DO_APPEND ||
		(request->verb &&
			(strcmp(request->verb->row.name, "push") == 0 || strcmp(request->verb->row.name, "add") == 0));
}

/* Returns the name of a member with which an addition can remove or suppress the data of other callers, or NULL. */
static const char *find_destructive_member(const struct api_request *request)
{
	static const enum api_member destructive[] = {API_REPLACE, API_EVICT, API_AS, API_PUBLISHER, API_TTL};

	for (size_t i = 0; i < sizeof destructive / sizeof *destructive; i++)
		if (request->member[destructive[i]].name)
			return request->member[destructive[i]].name;
	return NULL;
}

bool api_guard_permits(const struct token_grant *grant, const struct api_request *request, const struct access_target *target,
	struct api_error *error)
{
	const struct api_need need = api_request_need(request);
	char permission[PERMISSION_TEXT_SIZE];

	if (token_grants(grant, need.verb, target) || token_grants(grant, need.other, target))
		return true;
	permission_format(need.verb, target, permission);
	if (!is_addition(request) || !token_grants_add(grant, target))
		return api_fail(error, 403, "not-allowed", "the token lacks %s", permission);
	const char *member = find_destructive_member(request);

	return !member || api_fail(error, 403, "not-allowed", "the token lacks %s, which '%s' needs", permission, member);
}

/* ---- signatures ---- */

/* Returns the header with the signature by this token, or NULL if there is none or the token cannot sign the request. */
static const char *signature_field(const struct token_grant *grant, const struct api_request *request,
	struct api_headers headers)
{
	const struct access_target target = {api_kind_name(request->kind), request->name};

	if (grant->header[0] == '\0' || api_route_media(request->route) == API_TAKES_JSON || !token_grants_add(grant, &target))
		return NULL;
	return headers.find(headers.self, grant->header);
}

bool api_guard_awaits_signature(const struct token_list *tokens, const struct api_request *request, struct api_headers headers)
{
	for (size_t i = 0; i < tokens->count; i++)
		if (signature_field(&tokens->grant[i], request, headers))
			return true;
	return false;
}

/* A store has two secrets while one replaces the other. */
const struct token_grant *api_guard_find_signer(const struct token_list *tokens, const struct api_request *request,
	struct api_headers headers, struct bytes body)
{
	for (size_t i = 0; i < tokens->count; i++) {
		const char *field = signature_field(&tokens->grant[i], request, headers);

		if (field && token_has_signed(&tokens->grant[i], body, bytes_of_text(field)))
			return &tokens->grant[i];
	}
	return NULL;
}
