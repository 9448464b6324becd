/*
 * caller.h - decides which token a request has, and whether there is room for it.
 *
 * The tokens may be reloaded at any time, so a request keeps only the hash of its token.
 */
#ifndef GATEWAY_CALLER_H
#define GATEWAY_CALLER_H

#include "cmd/mosaik-gateway/routes.h"
#include "program/api/api_guard.h"

struct caller { /* the `context` of an http_request */
	enum {
		CALLER_NOT_COUNTED,
		CALLER_COUNTED, /* in the load of its token */
		CALLER_UNVERIFIED /* in gateway.unverified: its signed body has not arrived */
	} state;
	struct id token; /* zero: none is known */
	char label[TOKEN_NAME_SIZE]; /* for the log: the token's name or line; empty: none */
	struct buffer keys; /* for the log */
};

struct api_headers caller_headers(const struct http_exchange *exchange);
size_t caller_count_all(const struct gateway *gateway); /* open requests */

/* At the head. *grant is borrowed; NULL: the gateway has no tokens, or the request is a signed POST. */
bool caller_identify(struct gateway *gateway, struct http_exchange *exchange, const struct http_request *request,
	const struct token_grant **grant, struct api_error *error);
/* Then, unless the request is answered at once: counts it, if the limits of open requests allow that. */
bool caller_enter(struct gateway *gateway, const struct http_request *request, struct api_error *error);
/* At the body: checks the signature, or that the token still exists. */
bool caller_confirm(struct gateway *gateway, struct http_exchange *exchange, const struct http_request *request,
	struct api_error *error);
bool caller_may_wait(const struct gateway *gateway, const struct caller *caller, struct api_error *error);
void caller_leave(struct gateway *gateway, struct caller *caller); /* also if it has not entered; frees its keys */

#endif
