/*
 * api_guard.h - decides from the header fields whether a caller may use the gateway.
 *
 * A browser adds Origin to every POST, so no web site can write. It sends the site's name as Host, so a gateway without a token
 * is safe from DNS rebinding.
 */
#ifndef CMD_GATEWAY_API_GUARD_H
#define CMD_GATEWAY_API_GUARD_H

#include "core/base/id.h"
#include "cmd/mosaik-gateway/api_error.h"

#define API_TOKEN_MIN 32 /* characters */
#define API_TOKEN_MAX 4096

struct api_caller {
	bool posts;
	const char *host, *origin, *authorization; /* NULL: absent */
};

bool api_guard_is_token(struct bytes token); /* within the limits, and visible ASCII */
/* token: the id_hash of the required token; zero: none. */
bool api_guard_admits(const struct id *token, const struct api_caller *caller, struct api_error *error);

#endif
