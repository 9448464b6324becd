/*
 * api_guard.c - see api_guard.h.
 */
#include "cmd/mosaik-gateway/api_guard.h"

#include <stdio.h>
#include <strings.h>

#include "core/base/address.h"

#define SCHEME "Bearer "

bool api_guard_is_token(struct bytes token)
{
	for (size_t i = 0; i < token.size; i++)
		if (token.data[i] <= ' ' || token.data[i] > '~')
			return false;
	return token.size >= API_TOKEN_MIN && token.size <= API_TOKEN_MAX;
}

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

static bool has_token(const struct id *token, const char *field, struct api_error *error)
{
	struct id given;

	if (!field || strncasecmp(field, SCHEME, strlen(SCHEME)) != 0)
		return api_fail(error, 401, "token", "the header 'Authorization: Bearer TOKEN' is missing");
	field += strlen(SCHEME);
	field += strspn(field, " ");
	size_t size = strlen(field);

	while (size > 0 && strchr(" \t\r", field[size - 1]))
		size--;
	given = id_hash(bytes_of(field, size));
	return id_equal_secret(&given, token) || api_fail(error, 401, "token", "the token is wrong");
}

bool api_guard_admits(const struct id *token, const struct api_caller *caller, struct api_error *error)
{
	if (caller->posts && caller->origin)
		return api_fail(error, 403, "origin",
			"a POST must have no Origin header, because web sites may not use the gateway");
	if (!id_is_zero(token))
		return has_token(token, caller->authorization, error);
	return (caller->host && is_local_host(caller->host)) ||
		api_fail(error, 403, "origin", "without a token, the Host header must be localhost or a loopback address");
}
