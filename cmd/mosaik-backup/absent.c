/*
 * absent.c - see absent.h.
 */
#include "cmd/mosaik-backup/absent.h"

#include <stdio.h>

#include "program/client/placement.h"
#include "program/client/placement_group.h"
#include "program/options/exit.h"
#include "core/base/memory.h"
#include "core/base/table.h"
#include "core/wire/advice.h"
#include "mesh/discovery/pool_note.h"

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

bool absent_read_registry(const struct common *common, struct id_table *placed)
{
	if (placement_list(common, QUERY_STRONG, add_placed, &(struct registry_reading){common, placed}) == EXIT_YES)
		return true;
	report("not-saved", NULL,
		"the backup may lack stores, because the pool's registry was not read; start the pool, or name the stores");
	return false;
}

static size_t report_placed(const struct catalog *catalog, const struct id_table *placed, struct id_table *seen)
{
	char id[ID_SHORT_SIZE];
	size_t count = 0;

	for (size_t i = 0; i < placed->count; i++) {
		const struct id_table_slot *slot = &placed->slot[i];
		const struct pool_spec *spec = slot->value;

		if (id_table_get(seen, &slot->key) || pool_note_is_destroyed(catalog, &slot->key))
			continue;
		id_table_put(seen, &slot->key, seen);
		id_format_short(&slot->key, id);
		report("not-saved", NULL,
			"%s '%s' (id %s) is not in the backup, because it has no running replica; "
			"start one of its hosts, destroy it, or name the other stores",
			spec->kind, spec->name, id);
		count++;
	}
	return count;
}

static size_t report_remembered(const struct network_view *view, struct id_table *seen)
{
	size_t count = 0;

	for (size_t i = 0; i < view->overview.absent.count; i++) {
		const struct id_table_slot *slot = &view->overview.absent.slot[i];

		if (((const struct overview_absent *)slot->value)->fate == FATE_DISMISSED && !id_table_get(seen, &slot->key))
			id_table_put(seen, &slot->key, seen);
	}
	for (struct survey_cursor at = {.kind = REPORT_KNOWN_STORE}; survey_next(view->survey, &at);) {
		const struct report_known_store *store = &at.item.known;
		struct collection_shape shape;
		char id[ID_SHORT_SIZE];
		struct bytes name;

		if (id_table_get(seen, &store->group) || !stores_read_listed(store->listed, &shape, &name))
			continue;
		id_table_put(seen, &store->group, seen);
		id_format_short(&store->group, id);
		char text[ENTRY_NAME_MAX + 1];

		snprintf(text, sizeof text, "%.*s", (int)name.size, (const char *)name.data);
		report("not-saved", NULL,
			"%s '%s' (id %s) is not in the backup, because it no longer has a running replica; "
			"start one, or if the store was deleted, run %s",
			backup_kind_name(shape.kind), text, id, ADVICE("mosaik node dismiss %s", text));
		count++;
	}
	return count;
}

size_t absent_report(const struct catalog *catalog, const struct network_view *view, const struct listed_stores *served,
	const struct id_table *placed)
{
	struct id_table seen = {0};
	size_t count;

	for (size_t i = 0; i < served->count; i++)
		id_table_put(&seen, &served->store[i].id, &seen);
	count = report_placed(catalog, placed, &seen);
	count += report_remembered(view, &seen);
	id_table_fini(&seen);
	return count;
}
