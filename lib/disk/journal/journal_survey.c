/* journal_survey.c - see journal_survey.h. The offsets file can be a second old, so the segments are read too. */
#include "disk/journal/journal_survey.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/minmax.h"
#include "disk/journal/journal_offsets.h"
#include "disk/journal/journal_scan.h"
#include "io/os/directory.h"

static int is_segment(const struct dirent *entry)
{
	return strspn(entry->d_name, "0123456789") == JOURNAL_NAME_SIZE - 1 && entry->d_name[JOURNAL_NAME_SIZE - 1] == '\0';
}

static uint64_t first_of(const struct dirent *segment)
{
	return strtoull(segment->d_name, NULL, 10);
}

/* Returns the offset after the leading batches that are older than `wall`. A segment that was just deleted counts as empty. */
static uint64_t skip_older(int directory, const struct id *stream, const struct dirent *segment, msec wall)
{
	struct journal_scan scan;
	struct journal_head head;

	if (journal_scan_open(&scan, directory, segment->d_name, stream, first_of(segment)) != 0)
		return first_of(segment);
	while (journal_scan_find(&scan, &head) && head.wall < wall)
		journal_scan_skip(&scan, &head);
	journal_scan_close(&scan);
	return scan.at.sequence;
}

/* Damaged records at the end keep their offsets. */
static uint64_t recorded_end(int directory, const struct id *stream)
{
	struct journal_offsets stored = {.runs = 0};
	uint64_t next = journal_offsets_read(directory, stream, &stored) == 0 ? stored.next : 0;

	journal_offsets_fini(&stored);
	return next;
}

static int survey_directory(int directory, const struct id *stream, msec wall, struct journal_survey *out)
{
	uint64_t next = recorded_end(directory, stream);
	struct dirent **segment;
	int count = scandirat(directory, ".", &segment, is_segment, alphasort);

	if (count < 0)
		return errno;
	if (count > 0)
		next = u64_max(next, skip_older(directory, stream, segment[count - 1], MSEC_NEVER));
	*out = (struct journal_survey){.first = count > 0 ? first_of(segment[0]) : next, .next = next, .since = next};
	for (int i = count - 1; i >= 0 && wall != MSEC_NEVER; i--) {
		out->since = u64_min(next, skip_older(directory, stream, segment[i], wall));
		if (out->since > first_of(segment[i]))
			break;
	}
	for (int i = 0; i < count; i++)
		free(segment[i]);
	free((void *)segment);
	return 0;
}

int journal_survey(const char *directory, const struct id *stream, msec wall, struct journal_survey *out)
{
	char id[ID_TEXT_SIZE], path[PATH_MAX];

	id_format(stream, id);
	int error = directory_join(directory, id, path);
	if (error != 0)
		return error;
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return errno;
	error = survey_directory(fd, stream, wall, out);
	close(fd);
	return error;
}
