/*
 * fallback.h - proposes a command that needs SKILL_JOBS, or its older equivalent while a member lacks that capability.
 */
#ifndef CMD_FALLBACK_H
#define CMD_FALLBACK_H

#include "cmd/shared/client/remote.h"

struct fallback {
	const char *consequence;     /* of the older command, for the warning */
	bool is_active;              /* the last proposal was the older command */
	bool has_warned;
};

/* Like remote_ask. Warns once if it has to send `older`. */
MUST_CHECK enum error fallback_propose(struct fallback *fallback, struct remote *remote, struct bytes newer, struct bytes older,
	struct client_fact *answer);
/* For a caller that has sent the newer command by itself and has received ERROR_OLDER_MEMBER. */
void fallback_activate(struct fallback *fallback);

#endif
