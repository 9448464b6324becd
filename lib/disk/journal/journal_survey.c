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
#include "io/os/host.h"

static int is_segment(const struct dirent *entry)
{
	return strspn(entry->d_name, "0123456789") == JOURNAL_NAME_SIZE - 1 && entry->d_name[JOURNAL_NAME_SIZE - 1] == '\0';
}

static uint64_t first_of(const struct dirent *segment)
{
	return strtoull(segment->d_name, NULL, 10);
}

struct survey_source {
	int directory;
	const struct id *stream;
	struct journal_offsets stored; /* empty if the file is unreadable */
};

/* Returns the offset after the leading batches that are older than the limit. A segment that was just deleted is empty. */
static uint64_t skip_older(const struct survey_source *source, const struct dirent *segment, struct age_limit limit)
{
	struct journal_scan scan;

	if (journal_scan_open(&scan, source->directory, segment->d_name, source->stream, first_of(segment)) != 0)
		return first_of(segment);
	journal_scan_skip_older(&scan, 0, &source->stored.clock.time, limit);
	journal_scan_close(&scan);
	return scan.at.sequence;
}

/* As skip_older, for the complete segments that the offsets file lists. It does no I/O. */
static uint64_t skip_listed(const struct journal_offsets *stored, struct age_limit limit)
{
	const struct journal_segment *listed = stored->segments.item;
	uint64_t end = 0;

	for (size_t i = 0; i + 1 < stored->segments.count; i++) {
		struct dated_records records = {listed[i].first, listed[i + 1].first, listed[i].until};

		if (!retention_clock_is_older(&stored->clock.time, records, limit))
			break;
		end = records.end;
	}
	return end;
}

/* Dates need not ascend, so the search starts at the oldest segment, as in journal_offset_at. */
static uint64_t search(struct survey_source *source, struct dirent *const *segment, int count, msec date)
{
	msec wall = host_wall();
	const struct age_limit limit = {wall, wall - date};

	journal_clock_read(source->directory, &source->stored.clock);
	source->stored.clock.time = journal_clock_resumed(&source->stored.clock, wall);
	uint64_t offset = u64_max(first_of(segment[0]), skip_listed(&source->stored, limit));

	for (int i = 0; i < count; i++)
		if (first_of(segment[i]) == offset)
			offset = skip_older(source, segment[i], limit);
	return offset;
}

static int survey_directory(int directory, const struct id *stream, msec wall, struct journal_survey *out)
{
	struct survey_source source = {.directory = directory, .stream = stream};
	struct dirent **segment;
	int count = scandirat(directory, ".", &segment, is_segment, alphasort);

	if (count < 0)
		return errno;
	/* Damaged records at the end keep their offsets. */
	uint64_t next = journal_offsets_read(directory, stream, &source.stored) == 0 ? source.stored.next : 0;

	if (count > 0)
		next = u64_max(next, skip_older(&source, segment[count - 1], (struct age_limit){MSEC_NEVER, 0}));
	*out = (struct journal_survey){.first = count > 0 ? first_of(segment[0]) : next, .next = next, .since = next};
	if (count > 0 && wall != MSEC_NEVER)
		out->since = u64_min(next, search(&source, segment, count, wall));
	journal_offsets_fini(&source.stored);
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
