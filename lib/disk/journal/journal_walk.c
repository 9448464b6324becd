/* journal_walk.c - see journal_walk.h. */
#include "disk/journal/journal_walk.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "disk/journal/journal_scan.h"
#include "streams/ledger/ranges.h"
#include "io/os/directory.h"

/* Collects the first offset of each segment. Returns 0 or errno. */
static int list_segments(DIR *list, struct ranges *out)
{
	char name[JOURNAL_NAME_SIZE];

	for (;;) {
		errno = 0;
		const struct dirent *entry = readdir(list);

		if (!entry)
			return errno;
		uint64_t first = strtoull(entry->d_name, NULL, 10);

		journal_segment_name(first, name);
		if (first < UINT64_MAX && strcmp(entry->d_name, name) == 0)
			ranges_add(out, first, first + 1);
	}
}

static int walk_segment(const struct journal_walk *walk, int directory, struct range offsets)
{
	uint64_t intact = JOURNAL_SEGMENT_HEAD; /* bytes */
	char name[JOURNAL_NAME_SIZE];
	struct journal_scan scan;
	struct journal_head head;

	journal_segment_name(offsets.first, name);
	int error = journal_scan_open(&scan, directory, name, &walk->stream, offsets.first);

	if (error != 0)
		return error;
	scan.end = offsets.end;
	for (; journal_scan_find(&scan, &head); journal_scan_skip(&scan, &head)) {
		if (!journal_scan_load(&scan, &head, NULL))
			continue;
		if (head.sequence + head.count > walk->first)
			walk->on_batch(walk->self, &head, buffer_bytes(&scan.scratch));
		intact += (uint64_t)head.length + head.size;
	}
	journal_scan_close(&scan);
	return scan.error == 0 && intact < scan.file.size ? EBADMSG : scan.error;
}

int journal_walk(const struct journal_walk *walk)
{
	char id[ID_TEXT_SIZE], path[PATH_MAX];
	struct ranges segments = {0};

	id_format(&walk->stream, id);
	if (directory_join(walk->directory, id, path) != 0)
		return ENAMETOOLONG;
	DIR *list = opendir(path);

	if (!list)
		return errno;
	int error = list_segments(list, &segments);

	for (uint64_t first = ranges_lowest(&segments, UINT64_MAX), end; first < UINT64_MAX; first = end) {
		end = ranges_next(&segments, first + 1).first;
		int failure = end > walk->first ? walk_segment(walk, dirfd(list), (struct range){first, end}) : 0;

		error = error != 0 ? error : failure;
	}
	ranges_fini(&segments);
	closedir(list);
	return error;
}
