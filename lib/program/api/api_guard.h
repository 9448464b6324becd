/*
 * api_guard.h - decides from the header fields whether a caller may use the gateway.
 *
 * A browser adds Origin to every POST, so no web site can write. It sends the site's name as Host, so a gateway without a token
 * is safe from DNS rebinding.
 */
#ifndef CMD_API_GUARD_H
#define CMD_API_GUARD_H

#include "program/api/api_error.h"
#include "mesh/access/token_list.h"

struct api_caller {
	bool posts;
	const char *host, *origin, *authorization; /* NULL: absent */
};

/* tokens: empty if none is required. Sets *grant to the caller's entry in that list, or to NULL. */
bool api_guard_admits(const struct token_list *tokens, const struct api_caller *caller, const struct token_grant **grant,
	struct api_error *error);

#endif
