/* pool_archives.c - see pool_archives.h. */
#include "cmd/mosaik-bootstrap/pool_archives.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "program/client/placement_group.h"
#include "core/base/text.h"
#include "disk/journal/replica_journal.h"
#include "disk/raftlog/archive_file.h"
#include "disk/raftlog/store_directory.h"
#include "disk/raftlog/store_survey.h"

#define ARCHIVES_MAX 16 /* that are reported at a time */
#define LIST_EVERY 1000 /* msec */

static void set_fault(const struct pool_archives *archives, size_t number, const char *text)
{
	char about[sizeof "pool archive 18446744073709551615"];

	snprintf(about, sizeof about, "pool archive %zu", number);
	node_set_fault(runtime_node(archives->session->runtime), about, (struct node_fault){FAULT_ARCHIVE, .text = text});
}

/* What the data directory holds beside its stores. */
struct archives_found {
	struct number_table owners; /* of archives; see pool_file_find_owner */
	size_t kept; /* directories */
	char first[NAME_MAX + 1]; /* of those, by name */
};

static void find_leftovers(const char *data, struct archives_found *out)
{
	DIR *listing = opendir(data);
	const struct dirent *entry;
	uint64_t owner;

	while (listing && (entry = readdir(listing)) != NULL) {
		if (pool_file_find_owner(entry->d_name, &owner))
			number_table_put(&out->owners, owner, out);
		if (text_starts_with(bytes_of_text(entry->d_name), STORE_KEPT_PREFIX) &&
			(out->kept++ == 0 || strcmp(entry->d_name, out->first) < 0))
			snprintf(out->first, sizeof out->first, "%s", entry->d_name);
	}
	if (listing)
		closedir(listing);
}

static void report_kept(const struct pool_archives *archives, const struct archives_found *found)
{
	char more[sizeof " (and 18446744073709551615 more)"] = "", text[2 * ENTRY_NAME_MAX];

	if (found->kept > 1)
		snprintf(more, sizeof more, " (and %zu more)", found->kept - 1);
	snprintf(text, sizeof text, "'%.80s'%s may have data that no store has; see 'Kept copies' in mosaik-pool(7)",
		found->first, more);
	node_set_trouble(runtime_node(archives->session->runtime), "pool kept", found->kept > 0 ? text : NULL);
}

static void report_store(struct pool_archives *archives, const struct pool_spec *spec, const struct id *group)
{
	struct archive_name name[ARCHIVES_MAX];
	size_t count = archive_file_list(archives->data, group, name, ARCHIVES_MAX - archives->reported);
	char stem[ID_TEXT_SIZE], path[STORE_PATH_MAX], text[2 * ENTRY_NAME_MAX];

	for (size_t i = 0; i < count; i++) {
		snprintf(text, sizeof text, "%s '%.60s' has an archive: %.*s in '%.200s'", spec->kind, spec->name,
			ARCHIVE_NAME_SIZE, name[i].text, archives->data);
		set_fault(archives, archives->reported++, text);
	}
	store_directory_stem(REPLICA_ARCHIVE_STEM, group, stem);
	if (archives->reported < ARCHIVES_MAX && store_directory_find_aside(archives->data, stem, path)) {
		snprintf(text, sizeof text, "%s '%.60s' has archived the records of an earlier copy in '%.200s'", spec->kind,
			spec->name, path);
		set_fault(archives, archives->reported++, text);
	}
}

void pool_archives_on_disk(struct pool_archives *archives, msec now)
{
	if (archives->list_at == MSEC_NEVER)
		archives->list_at = now + LIST_EVERY;
}

void pool_archives_turn(struct pool_archives *archives, msec now, const struct registry *registry)
{
	const size_t before = archives->reported;
	struct archives_found found = {0};
	struct pool_record record;

	if (now < archives->list_at)
		return;
	find_leftovers(archives->data, &found);
	report_kept(archives, &found);
	archives->reported = 0;
	for (size_t n = 0; found.owners.count > 0 && n < registry_count(registry) && archives->reported < ARCHIVES_MAX; n++) {
		if (!registry_at(registry, n, &record) || number_table_get(&archives->agent->copies, record.generation))
			continue;
		const struct id group = placement_group(&record, archives->session->common);

		if (number_table_get(&found.owners, pool_file_owner_of(&group)))
			report_store(archives, &record.spec, &group);
	}
	for (size_t i = archives->reported; i < before; i++)
		set_fault(archives, i, NULL);
	archives->list_at = found.owners.count + found.kept > 0 ? now + LIST_EVERY : MSEC_NEVER;
	number_table_fini(&found.owners);
}
