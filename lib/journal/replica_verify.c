/* replica_verify.c - see replica_verify.h. */
#include "journal/replica_verify.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "journal/journal_scan.h"

static void verify_file(int directory, const char *name, const struct id *group, struct ranges *missing)
{
	uint64_t first = strtoull(name, NULL, 10);
	char segment[JOURNAL_NAME_SIZE];
	struct journal_scan scan;
	struct journal_head head;

	journal_segment_name(first, segment);
	if (strcmp(name, segment) != 0 || journal_scan_open(&scan, directory, name, group, first) != 0)
		return;
	for (; journal_scan_find(&scan, &head); journal_scan_skip(&scan, &head))
		if (journal_scan_load(&scan, &head, NULL))
			ranges_remove(missing, head.sequence, head.sequence + head.count);
	journal_scan_close(&scan);
}

void replica_verify(const char *store, const struct id *group, struct ranges *missing)
{
	char id[ID_TEXT_SIZE], path[PATH_MAX];

	id_format(group, id);
	DIR *list = snprintf(path, sizeof path, "%s/journal/%s", store, id) < PATH_MAX ? opendir(path) : NULL;

	if (!list)
		return;
	for (const struct dirent *entry = readdir(list); entry; entry = readdir(list))
		verify_file(dirfd(list), entry->d_name, group, missing);
	closedir(list);
}
