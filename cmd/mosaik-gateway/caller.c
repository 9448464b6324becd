/*
 * caller.c - see caller.h.
 */
#include "cmd/mosaik-gateway/caller.h"

#include <stdio.h>

#include "core/base/minmax.h"

static const char *find_header(const void *exchange, const char *name)
{
	return http_request_header(exchange, name);
}

struct api_headers caller_headers(const struct http_exchange *exchange)
{
	return (struct api_headers){find_header, exchange};
}

size_t caller_count_all(const struct gateway *gateway)
{
	return http_server_exchanges(gateway->server) + gateway->runner.lingering;
}

/* ---- tokens ---- */

static void set_token(struct caller *caller, const struct token_grant *grant)
{
	caller->token = grant->hash;
	if (grant->name[0] != '\0')
		memcpy(caller->label, grant->name, sizeof caller->label);
	else
		snprintf(caller->label, sizeof caller->label, "line:%zu", grant->line);
}

static bool is_signed(const struct gateway *gateway, const struct http_exchange *exchange, const char *path)
{
	__attribute__((uninitialized)) struct api_request route;

	return api_request_read_path(path, &route, &(struct api_error){0}) &&
		api_guard_awaits_signature(&gateway->tokens, &route, caller_headers(exchange));
}

/* A valid bearer token comes first, because Gitea sends its signature headers even without a secret. */
bool caller_identify(struct gateway *gateway, struct http_exchange *exchange, const struct http_request *request,
	const struct token_grant **grant, struct api_error *error)
{
	const struct api_caller head = {.posts = strcmp(request->method, "POST") == 0,
		.host = request->head.host,
		.origin = http_request_header(exchange, "Origin"),
		.authorization = http_request_header(exchange, "Authorization")};
	struct caller *caller = request->context;

	if (api_guard_admits(&gateway->tokens, &head, grant, error)) {
		if (*grant)
			set_token(caller, *grant);
		return true;
	}
	if (error->status != 401 || !head.posts || !is_signed(gateway, exchange, request->path))
		return false;
	caller->state = CALLER_UNVERIFIED;
	gateway->unverified++;
	http_keep_sent_body(exchange);
	return true;
}

/* ---- limits ---- */

static size_t three_quarters(size_t count)
{
	return count - count / 4;
}

static size_t load_of(const struct gateway *gateway, const struct caller *caller)
{
	return gateway->tokens.count > 1 ? token_load_of(&gateway->runner.load, &caller->token) : 0;
}

static bool count_in_token(struct gateway *gateway, struct caller *caller, struct api_error *error)
{
	size_t share = three_quarters(gateway->settings.requests_max);

	if (load_of(gateway, caller) >= share)
		return api_fail(error, 503, "busy",
			"this token has reached its limit of %zu open requests (3/4 of --max-requests)", share);
	token_load_add(&gateway->runner.load, &caller->token);
	caller->state = CALLER_COUNTED;
	return true;
}

bool caller_enter(struct gateway *gateway, const struct http_request *request, struct api_error *error)
{
	size_t most = gateway->settings.requests_max, unverified_max = u64_max(most / 4, 1);
	struct caller *caller = request->context;

	if (caller_count_all(gateway) >= most)
		return api_fail(error, 503, "busy", "the gateway has reached its limit of %zu open requests (--max-requests)",
			most);
	if (caller->state != CALLER_UNVERIFIED)
		return count_in_token(gateway, caller, error);
	/* Anyone can begin such a request. */
	return gateway->unverified <= unverified_max ||
		api_fail(error, 503, "busy", "at most %zu signed bodies can arrive at once (1/4 of --max-requests)",
			unverified_max);
}

bool caller_confirm(struct gateway *gateway, struct http_exchange *exchange, const struct http_request *request,
	struct api_error *error)
{
	struct caller *caller = request->context;
	const struct token_grant *signer;
	__attribute__((uninitialized)) struct api_request route;

	if (caller->state != CALLER_UNVERIFIED) {
		const struct token_grant *grant = token_list_find_hash(&gateway->tokens, &caller->token);

		return gateway->tokens.count == 0 || (grant && grant->header[0] == '\0') ||
			api_fail(error, 401, "token", "the token was revoked");
	}
	if (!api_request_read_path(request->path, &route, error))
		return false;
	signer = api_guard_find_signer(&gateway->tokens, &route, caller_headers(exchange), request->sent_body);
	if (!signer)
		return api_fail(error, 401, "token", "the signature does not match the body");
	caller_leave(gateway, caller);
	set_token(caller, signer);
	return count_in_token(gateway, caller, error);
}

/* Requests that wait must leave room for the renewals, releases and writes that they wait for. */
bool caller_may_wait(const struct gateway *gateway, const struct caller *caller, struct api_error *error)
{
	size_t most = three_quarters(gateway->settings.requests_max);

	if (caller_count_all(gateway) > most)
		return api_fail(error, 503, "busy",
			"watches and waits are refused beyond %zu open requests (3/4 of --max-requests)", most);
	return load_of(gateway, caller) <= three_quarters(most) ||
		api_fail(error, 503, "busy",
			"watches and waits are refused beyond %zu open requests of one token (9/16 of --max-requests)",
			three_quarters(most));
}

void caller_leave(struct gateway *gateway, struct caller *caller)
{
	if (caller->state == CALLER_COUNTED)
		token_load_remove(&gateway->runner.load, &caller->token);
	gateway->unverified -= caller->state == CALLER_UNVERIFIED;
	caller->state = CALLER_NOT_COUNTED;
	buffer_fini(&caller->keys);
}
