/*
 * absent.c - see absent.h.
 */
#include "cmd/mosaik-backup/absent.h"

#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "core/base/table.h"
#include "cmd/shared/options/state_directory.h"
#include "io/os/file.h"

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

void absent_warn(const struct backup_settings *settings, msec now, const struct network_view *view,
	const struct listed_stores *served)
{
	msec forced_ago = marker_age(&settings->common.network);
	struct id_table seen = {0};
	size_t warnings = 0;

	for (size_t i = 0; i < served->count; i++)
		id_table_put(&seen, &served->store[i].id, &seen);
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
