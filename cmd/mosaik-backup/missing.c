/* missing.c - see missing.h. */
#include "cmd/mosaik-backup/missing.h"

#include <string.h>

#include "client/backup/backup_settings.h"
#include "cmd/shared/client/placement.h"
#include "cmd/shared/options/exit.h"
#include "cmd/shared/options/setting_text.h"
#include "core/base/memory.h"
#include "stores/pool/pool_fit.h"
#include "stores/pool/pool_settings.h"

static bool is_listed(const struct listed_stores *listed, enum collection_kind kind, const char *name)
{
	for (size_t i = 0; i < listed->count; i++)
		if (listed->store[i].shape.kind == kind && strcmp(listed->store[i].name, name) == 0)
			return true;
	return false;
}

/* Lowers the placement until the pool has hosts for it, or nothing is left to lower. Returns the exit status. */
static int fit_to_pool(const struct common *common, const char *kind, const char *name, struct store_settings *settings)
{
	struct pool_census census;
	int status;

	do {
		const struct pool_spec spec = pool_settings_to_spec(kind, name, settings);

		status = placement_census(common, &spec, &census);
	} while (status == EXIT_YES && pool_fit_lower(&census, settings));
	return status;
}

static void warn_of_placement(const char *kind, const char *name, const struct store_settings *saved,
	const struct store_settings *fitted)
{
	const struct store_settings lost = store_settings_select(saved, store_settings_differences(saved, fitted));
	char advice[ADVICE_SIZE];

	if (store_settings_has(&lost, SETTING_ON))
		warn("%s '%s' was placed without its tag '%s', which no host has", kind, name, saved->tag);
	if (saved->replicas != fitted->replicas)
		warn("%s '%s' has fewer replicas than when it was saved, because the pool has too few hosts for it", kind,
			name);
	if (lost.named != 0)
		inform("when the pool has the hosts, run %s", setting_text_edit_command(kind, name, &lost, advice));
}

static int create_store(const struct common *common, const struct backup_store *saved, const char *name)
{
	const char *kind = backup_kind_name(saved->shape.kind);
	const struct store_settings founding = backup_settings_founding(saved);
	struct store_settings fitted = founding;
	struct pool_spec spec = pool_settings_to_spec(kind, name, &founding);

	if (!id_is_zero(&saved->key) || strlen(name) > POOL_NAME_MAX || !pool_spec_is_valid(&spec)) {
		report("no-replica", NULL, "%s '%s' cannot be placed, because of its %s; serve it first", kind, name,
			id_is_zero(&saved->key) ? "name" : "key");
		return EXIT_UNAVAILABLE;
	}
	int status = fit_to_pool(common, kind, name, &fitted);

	if (status != EXIT_YES)
		return status;
	spec = pool_settings_to_spec(kind, name, &fitted);
	status = placement_ensure(common, &spec, &fitted);
	if (status == EXIT_YES)
		warn_of_placement(kind, name, &founding, &fitted);
	if (status == EXIT_YES && saved->settings.named == 0)
		inform("%s '%s' was saved with 0.7, so only its types, capacity and retention are known; "
		       "its other settings have their defaults",
			kind, name);
	return status;
}

int missing_create(const struct backup_settings *settings, const struct backup_request *request, struct id_table *created)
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

		if (result == EXIT_YES)
			id_table_put(created, &saved->id, created);
		status = stores_worse(status, result);
	}
	memory_free(listed.store);
	return status;
}
