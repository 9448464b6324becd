/* pool_archives.c - see pool_archives.h. */
#include "cmd/mosaik-bootstrap/pool_archives.h"

#include <dirent.h>
#include <stdio.h>

#include "program/client/placement_group.h"
#include "disk/journal/replica_journal.h"
#include "disk/raftlog/archive_file.h"
#include "disk/raftlog/store_directory.h"

#define ARCHIVES_MAX 16 /* that are reported at a time */
#define LIST_EVERY 1000 /* msec */

static void set_fault(const struct pool_archives *archives, size_t number, const char *text)
{
	char about[sizeof "pool archive 18446744073709551615"];

	snprintf(about, sizeof about, "pool archive %zu", number);
	node_set_fault(runtime_node(archives->session->runtime), about, (struct node_fault){FAULT_ARCHIVE, .text = text});
}

static void find_owners(const char *data, struct number_table *owners)
{
	DIR *listing = opendir(data);
	const struct dirent *entry;
	uint64_t owner;

	while (listing && (entry = readdir(listing)) != NULL)
		if (pool_file_find_owner(entry->d_name, &owner))
			number_table_put(owners, owner, owners);
	if (listing)
		closedir(listing);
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
	struct number_table owners = {0};
	struct pool_record record;

	if (now < archives->list_at)
		return;
	find_owners(archives->data, &owners);
	archives->reported = 0;
	for (size_t n = 0; owners.count > 0 && n < registry_count(registry) && archives->reported < ARCHIVES_MAX; n++) {
		if (!registry_at(registry, n, &record) || number_table_get(&archives->agent->copies, record.generation))
			continue;
		const struct id group = placement_group(&record, archives->session->common);

		if (number_table_get(&owners, pool_file_owner_of(&group)))
			report_store(archives, &record.spec, &group);
	}
	for (size_t i = archives->reported; i < before; i++)
		set_fault(archives, i, NULL);
	archives->list_at = owners.count > 0 ? now + LIST_EVERY : MSEC_NEVER;
	number_table_fini(&owners);
}
