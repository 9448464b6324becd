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
