/* missing.c - see missing.h. */
#include "cmd/mosaik-backup/missing.h"

#include <stdio.h>
#include <string.h>

#include "client/backup/backup_stream.h"
#include "cmd/shared/client/placement.h"
#include "cmd/shared/options/exit.h"
#include "core/base/memory.h"

static bool is_listed(const struct listed_stores *listed, enum collection_kind kind, const char *name)
{
	for (size_t i = 0; i < listed->count; i++)
		if (listed->store[i].shape.kind == kind && strcmp(listed->store[i].name, name) == 0)
			return true;
	return false;
}

static int create_store(const struct common *common, const struct backup_store *saved, const char *name)
{
	struct pool_spec spec = {.capacity = saved->shape.capacity};
	struct buffer types = {0};

	snprintf(spec.kind, sizeof spec.kind, "%s", backup_kind_name(saved->shape.kind));
	snprintf(spec.name, sizeof spec.name, "%.*s", POOL_NAME_MAX, name);
	if (saved->shape.kind == BACKUP_STREAM) {
		const struct stream_retention retention = backup_stream_retention(saved->content);

		spec.keep_bytes = retention.bytes;
		spec.keep_age = retention.age;
		spec.attempts = STREAM_ATTEMPTS_DEFAULT;
	} else {
		collection_types_print(&saved->shape, &types);
		snprintf(spec.types, sizeof spec.types, "%.*s", (int)types.size, (const char *)types.data);
		buffer_fini(&types);
	}
	if (id_is_zero(&saved->key) && strlen(name) <= POOL_NAME_MAX && pool_spec_is_valid(&spec))
		return placement_create(common, &spec);
	report("no-replica", NULL, "%s '%s' cannot be placed, because of its %s; serve it first", spec.kind, name,
		id_is_zero(&saved->key) ? "name" : "key");
	return EXIT_UNAVAILABLE;
}

int missing_create(const struct backup_settings *settings, const struct backup_request *request)
{
	struct backup_settings at_once = *settings;
	int status = EXIT_YES;
	size_t created = 0;

	if (settings->common.rules.count > 0)
		usage_error("--create would restore stores without ticket rules, which a placed store "
			    "cannot have; serve them first");
	/* Only the wait for the pool is wanted, not that for a first store. */
	at_once.common.wait = 0;
	placement_await(&settings->common);
	struct listed_stores listed = stores_find(&at_once, &(struct texts){0});

	for (size_t i = 0; i < request->backup->count; i++) {
		const struct backup_store *saved = &request->backup->store[i];
		const char *name = backup_target_name(request, saved);

		if (!backup_is_requested(request, saved) || is_listed(&listed, saved->shape.kind, name))
			continue;
		int result = create_store(&settings->common, saved, name);

		created += result == EXIT_YES;
		status = stores_worse(status, result);
	}
	if (created > 0)
		inform("created %zu store%s; a backup does not record --replicas, --on, --quota, --retry "
		       "or timings, so these have their defaults",
			created, created == 1 ? "" : "s");
	memory_free(listed.store);
	return status;
}
