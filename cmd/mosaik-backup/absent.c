/*
 * absent.c - see absent.h.
 */
#include "cmd/mosaik-backup/absent.h"

#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "cmd/shared/client/placement.h"
#include "cmd/shared/client/placement_group.h"
#include "core/base/memory.h"
#include "core/base/table.h"
#include "cmd/shared/options/state_directory.h"
#include "io/os/file.h"
#include "mesh/discovery/pool_note.h"

#define MARKER "backup-forced" /* an empty file; only its modification time counts */

/* Returns MSEC_NEVER if there is no marker, or if the clock was set back. */
static msec marker_age(const struct id *network)
{
	char path[STATE_PATH_SIZE];
	struct timespec now;
	struct stat marker;
	msec age;

	if (!state_path(network, MARKER, path) || stat(path, &marker) != 0 || clock_gettime(CLOCK_REALTIME, &now) != 0)
		return MSEC_NEVER;
	age = (now.tv_sec - marker.st_mtim.tv_sec) * 1000 + (now.tv_nsec - marker.st_mtim.tv_nsec) / 1000000;
	return age < 0 ? MSEC_NEVER : age;
}

static void write_marker(const struct id *network)
{
	char directory[STATE_PATH_SIZE];
	int error = state_directory_create(network, directory);

	if (error == 0)
		error = file_replace(directory,
			&(struct file_replacement){.name = MARKER, .temporary = MARKER ".new", .mode = 0600});
	if (error != 0)
		warn("cannot write below XDG_STATE_HOME: %s; the next backup warns of these stores again", strerror(error));
}

struct registry_reading {
	const struct common *common;
	struct id_table *placed;
};

static void add_placed(void *self, const struct pool_record *record)
{
	const struct registry_reading *reading = self;
	struct id group = placement_group(record, reading->common);

	if (record->phase == POOL_LIVE && !id_table_get(reading->placed, &group))
		id_table_put(reading->placed, &group, memory_copy(&record->spec, sizeof record->spec));
}

/* The stores do not depend on the registry, so neither does their backup. */
void absent_read_registry(const struct common *common, struct id_table *placed)
{
	if (placement_list(common, add_placed, &(struct registry_reading){common, placed}) != EXIT_YES)
		warn("the pool's registry was not read, so a placed store without a running replica may go unnoticed");
}

static void warn_of_placed(const struct catalog *catalog, const struct id_table *placed, struct id_table *seen)
{
	char id[ID_SHORT_SIZE];

	for (const struct id_table_slot *slot = placed->slot; slot != NULL && slot < placed->slot + placed->count; slot++) {
		const struct pool_spec *spec = slot->value;

		if (id_table_get(seen, &slot->key) || pool_note_is_destroyed(catalog, &slot->key))
			continue;
		id_table_put(seen, &slot->key, seen);
		id_format_short(&slot->key, id);
		warn("%s '%s' (id %s) is not in the backup, because it has no running replica; "
		     "start one of its hosts, or destroy it",
			spec->kind, spec->name, id);
	}
}

void absent_warn(const struct backup_settings *settings, struct catalog_client *client, const struct network_view *view,
	const struct listed_stores *served, const struct id_table *placed)
{
	msec now = catalog_client_now(client), forced_ago = marker_age(&settings->common.network);
	struct id_table seen = {0};
	size_t warnings = 0;

	for (size_t i = 0; i < served->count; i++)
		id_table_put(&seen, &served->store[i].id, &seen);
	warn_of_placed(catalog_client_catalog(client), placed, &seen);
	for (size_t i = 0; i < view->overview.absent.count; i++) {
		const struct id_table_slot *slot = &view->overview.absent.slot[i];

		if (((const struct overview_absent *)slot->value)->fate == FATE_DISMISSED && !id_table_get(&seen, &slot->key))
			id_table_put(&seen, &slot->key, &seen);
	}
	for (struct survey_cursor at = {.kind = REPORT_KNOWN_STORE}; survey_next(view->survey, &at);) {
		const struct report_known_store *store = &at.item.known;
		struct collection_shape shape;
		char id[ID_SHORT_SIZE];
		struct bytes name;

		if (id_table_get(&seen, &store->group) || store->age + (now - at.from->answered_at) > forced_ago ||
			!stores_read_listed(store->listed, &shape, &name))
			continue;
		id_table_put(&seen, &store->group, &seen);
		id_format_short(&store->group, id);
		warn("%s '%.*s' (id %s) is not in the backup, because it no longer has a running replica%s",
			backup_kind_name(shape.kind), (int)name.size, (const char *)name.data, id,
			settings->force ? ""
					: "; start one, or if the store was deleted, "
					  "run 'mosaik node dismiss', or save once with --force");
		warnings++;
	}
	id_table_fini(&seen);
	if (warnings > 0 && settings->force)
		write_marker(&settings->common.network);
}
