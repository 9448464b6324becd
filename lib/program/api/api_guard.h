/*
 * api_guard.h - decides from the header fields whether a caller may use the gateway.
 *
 * A browser adds Origin to every POST, so no web site can write. It sends the site's name as Host, so a gateway without a token
 * is safe from DNS rebinding.
 */
#ifndef CMD_API_GUARD_H
#define CMD_API_GUARD_H

#include "program/api/api_request.h"
#include "mesh/access/token_list.h"

#define API_BEARER_CHALLENGE "Bearer realm=\"mosaik\""
#define API_BASIC_CHALLENGE "Basic realm=\"mosaik\""

struct api_caller {
	bool posts;
	const char *host, *origin, *authorization; /* NULL: absent */
};

struct api_headers { /* of a request */
	const char *(*find)(const void *self, const char *name); /* ignores the case; NULL: absent */
	const void *self;
};

/* tokens: empty if none is required. Sets *grant to the caller's entry in that list, or to NULL. */
bool api_guard_admits(const struct token_list *tokens, const struct api_caller *caller, const struct token_grant **grant,
	struct api_error *error);
/* target: of the request. A request without its body passes if some body would be allowed. */
bool api_guard_permits(const struct token_grant *grant, const struct api_request *request, const struct access_target *target,
	struct api_error *error);

/* Whether the route is plain, its store has a secret, and the header of that secret is present. It needs no body. */
bool api_guard_awaits_signature(const struct token_list *tokens, const struct api_request *request, struct api_headers headers);
/* body: as it was sent. Returns the secret that has signed it, borrowed. NULL: there is none. */
const struct token_grant *api_guard_find_signer(const struct token_list *tokens, const struct api_request *request,
	struct api_headers headers, struct bytes body);

#endif
