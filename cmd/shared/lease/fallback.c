/*
 * fallback.c - see fallback.h.
 */
#include "cmd/shared/lease/fallback.h"

#include "cmd/shared/options/options.h"

void fallback_activate(struct fallback *fallback)
{
	if (!fallback->has_warned)
		warn("a replica runs an older version, or is down and its version is unknown: %s", fallback->consequence);
	fallback->is_active = fallback->has_warned = true;
}

enum error fallback_propose(struct fallback *fallback, struct remote *remote, struct bytes newer, struct bytes older,
	struct client_fact *answer)
{
	enum error error = ERROR_OLDER_MEMBER;

	fallback->is_active = false;
	if (remote_has_capabilities(remote, SKILL_JOBS))
		error = remote_ask(remote, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = newer}, answer);
	if (error != ERROR_OLDER_MEMBER)
		return error;
	fallback_activate(fallback);
	return remote_ask(remote, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = older}, answer);
}
