/*
 * collection_resolve.c - resolve: ends a conflict between two histories of a store.
 */
#include "cmd/client/resolve.h"
#include "cmd/collections/collection_command.h"

int collection_resolve_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;

	return resolve_discard((struct remote_wanted){.common = &settings->common,
				       .kind = collection_kind_name(invocation->kind),
				       .name = invocation->store,
				       .key_path = settings->key_path,
				       .types = settings->types,
				       .id = settings->id},
		settings->discard);
}
