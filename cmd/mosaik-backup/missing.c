/* missing.c - see missing.h. */
#include "cmd/mosaik-backup/missing.h"

#include <string.h>

#include "client/backup/backup_settings.h"
#include "program/client/placement.h"
#include "program/options/exit.h"
#include "core/base/memory.h"
#include "stores/pool/pool_settings.h"

static bool is_listed(const struct listed_stores *listed, enum collection_kind kind, const char *name)
{
	for (size_t i = 0; i < listed->count; i++)
		if (listed->store[i].shape.kind == kind && strcmp(listed->store[i].name, name) == 0)
			return true;
	return false;
}

static int create_store(const struct common *common, const struct backup_store *saved, const char *name)
{
	const char *kind = backup_kind_name(saved->shape.kind);
	const struct store_settings founding = backup_settings_founding(saved);
	struct pool_spec spec = pool_settings_to_spec(kind, name, &founding);

	if (!id_is_zero(&saved->key) || strlen(name) > POOL_NAME_MAX || !pool_spec_is_valid(&spec)) {
		report("no-replica", NULL, "%s '%s' cannot be placed, because of its %s; serve it first", kind, name,
			id_is_zero(&saved->key) ? "name" : "key");
		return EXIT_UNAVAILABLE;
	}
	int status = placement_ensure(common, &spec, &founding);

	if (status == EXIT_YES && saved->settings.named == 0)
		inform("%s '%s' was saved with 0.7, so only its types, capacity and retention are known; "
		       "its other settings have their defaults",
			kind, name);
	return status;
}

int missing_create(const struct backup_settings *settings, const struct backup_request *request, struct id_table *created,
	struct id_table *failed)
{
	struct backup_settings at_once = *settings;
	int status = EXIT_YES;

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

		id_table_put(result == EXIT_YES ? created : failed, &saved->id, created);
		status = stores_worse(status, result);
	}
	memory_free(listed.store);
	return status;
}
