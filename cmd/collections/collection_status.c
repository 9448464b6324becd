/*
 * collection_status.c - `status` and `members`: the state of a store as one replica sees it.
 */
#include <string.h>

#include "cmd/client/status.h"
#include "cmd/collections/collection_command.h"

int collection_status_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	const struct status_options wish = {.common = &settings->common,
		.shown = strcmp(invocation->verb, "members") == 0 ? STATUS_MEMBERS : STATUS_WHOLE,
		.is_local = settings->local,
		.follows = settings->follow};
	struct collection_shape shape;
	struct remote *remote;

	status_check(&wish);
	remote = collection_find(invocation,
		(struct remote_wanted){.is_local = true,
			.prefers_seed = true,
			.is_brief = true,
			.is_persistent = true,
			.access = REMOTE_PREFER_SERVING},
		&shape);
	return remote_free(remote, status_show(&wish, remote));
}
