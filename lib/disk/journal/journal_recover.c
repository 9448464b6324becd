/*
 * journal_recover.c - crash recovery: compares the segments that the offsets file lists with the files that exist.
 *
 * The last segment is read whole, and so is any file whose size differs from the listed one. Damage in the others is found when
 * their records are requested. Nothing is changed before every file was accepted.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "disk/journal/journal_internal.h"

#define DIGITS (JOURNAL_NAME_SIZE - 1)

/* A segment that is listed in `places`, or exists as a file, or both. */
struct journal_candidate {
	struct journal_segment entry;
	bool is_listed;
	bool exists;
	uint64_t file_size;
};

struct journal_recovery {
	struct journal *journal;
	struct queue candidates; /* struct journal_candidate */
	struct queue markers;    /* uint64_t */
	uint64_t first;          /* earlier records were deleted on purpose */
	bool has_lost_offsets;
};

static void add(struct journal_recovery *recovery, struct journal_candidate candidate)
{
	*(struct journal_candidate *)queue_put(&recovery->candidates, sizeof candidate) = candidate;
}

static int add_file(struct journal_recovery *recovery, const char *name)
{
	uint64_t first = strtoull(name, NULL, 10);
	struct stat info;

	if (strspn(name, "0123456789") != DIGITS || first > UINT64_MAX / 8)
		return 0;
	if (strcmp(name + DIGITS, JOURNAL_MARKER) == 0) {
		*(uint64_t *)queue_put(&recovery->markers, sizeof first) = first;
		recovery->first = first > recovery->first ? first : recovery->first;
	} else if (name[DIGITS] == '\0') {
		if (fstatat(recovery->journal->directory, name, &info, 0) != 0)
			return errno;
		add(recovery,
			(struct journal_candidate){.entry = {.first = first, .since = MSEC_NEVER},
				.exists = true,
				.file_size = (uint64_t)info.st_size});
	}
	return 0;
}

static int list_files(struct journal_recovery *recovery)
{
	int fd = openat(recovery->journal->directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *list = fd < 0 ? NULL : fdopendir(fd);
	int error = list ? 0 : errno;

	while (list && error == 0) {
		const struct dirent *entry;

		errno = 0;
		entry = readdir(list);
		error = entry ? add_file(recovery, entry->d_name) : errno;
		if (!entry)
			break;
	}
	if (list)
		closedir(list);
	else if (fd >= 0)
		close(fd);
	return error;
}

static int compare(const void *a, const void *b)
{
	const struct journal_candidate *one = a, *other = b;

	return one->entry.first < other->entry.first ? -1 : one->entry.first > other->entry.first;
}

/* Sorts the candidates, merges duplicates, and schedules the segments whose deletion was interrupted for deletion. */
static void merge(struct journal_recovery *recovery)
{
	struct journal_candidate *candidate = recovery->candidates.item;
	size_t kept = 0;

	if (recovery->candidates.count > 0)
		qsort(candidate, recovery->candidates.count, sizeof *candidate, compare);
	for (size_t i = 0; i < recovery->candidates.count; i++) {
		struct journal_candidate one = candidate[i];

		if (one.entry.first < recovery->first) {
			if (one.exists)
				*(uint64_t *)queue_put(&recovery->journal->to_delete, sizeof(uint64_t)) = one.entry.first;
		} else if (kept == 0 || candidate[kept - 1].entry.first != one.entry.first) {
			candidate[kept++] = one;
		} else if (one.is_listed) {
			candidate[kept - 1].entry = one.entry;
			candidate[kept - 1].is_listed = true;
		} else if (one.exists) {
			candidate[kept - 1].exists = true;
			candidate[kept - 1].file_size = one.file_size;
		}
	}
	recovery->candidates.count = kept;
}

static int gather(struct journal_recovery *recovery)
{
	struct queue *listed = &recovery->journal->state.segments;
	struct journal_segment entry;
	int error;

	if (!queue_is_empty(listed))
		recovery->first = journal_table_at(recovery->journal, 0)->first;
	while (queue_take(listed, &entry, sizeof entry))
		add(recovery, (struct journal_candidate){.entry = entry, .is_listed = true});
	error = list_files(recovery);
	/* The first segment must exist, if its offset is known; an empty directory begins with one. */
	if (recovery->first > 0 || queue_is_empty(&recovery->candidates))
		add(recovery, (struct journal_candidate){.entry = {.first = recovery->first, .since = MSEC_NEVER}});
	merge(recovery);
	return error;
}

static int open_last(struct journal *journal, struct journal_scan *scan)
{
	uint64_t first = journal_table_last(journal)->first;
	char name[JOURNAL_NAME_SIZE];

	journal_segment_name(first, name);
	return journal_scan_open(scan, journal->directory, name, &journal->options.stream, first);
}

/* Reads the segment that was added last, and reports damage before intact batches. Returns the end of the last intact one. */
static struct journal_cursor check(struct journal *journal, struct journal_scan *scan)
{
	struct journal_cursor good = scan->at;
	struct journal_head head;

	while (journal_scan_find(scan, &head)) {
		journal_scan_skip(scan, &head);
		if (!journal_scan_load(scan, &head, NULL))
			continue;
		journal_report_damage(journal, scan->file.first, (struct journal_range){good.sequence, head.sequence});
		journal_table_add_time(journal, head.sequence, head.wall);
		good = scan->at;
	}
	if (scan->has_bad_header && good.sequence > scan->file.first)
		journal_report_header(journal, journal_table_last(journal));
	return good;
}

/* Format 1 has no list of segments. To keep startup fast, only the times are read, from the first batch headers. */
static int read_times(struct journal *journal, struct journal_scan *scan, const struct journal_candidate *successor)
{
	struct journal_segment *segment = journal_table_last(journal);
	struct journal_scan later;
	struct journal_head head;
	char name[JOURNAL_NAME_SIZE];

	if (journal_scan_find(scan, &head))
		segment->since = head.wall;
	journal_segment_name(successor->entry.first, name);
	if (journal_scan_open(&later, journal->directory, name, &journal->options.stream, successor->entry.first) == 0) {
		if (journal_scan_find(&later, &head) && head.wall >= segment->since)
			segment->until = head.wall;
		journal_scan_close(&later);
	}
	if (segment->until == 0)
		(void)check(journal, scan);
	return scan->error;
}

static int recover_sealed(struct journal *journal, const struct journal_candidate *candidate)
{
	struct journal_range range = {candidate->entry.first, candidate[1].entry.first};
	struct journal_scan scan;
	int error;

	if (!candidate->exists) {
		journal_report_damage(journal, range.first, range);
		return 0;
	}
	if (candidate->is_listed && candidate->entry.size == candidate->file_size)
		return 0;
	error = open_last(journal, &scan);
	if (error != 0)
		return error;
	scan.end = range.end;
	if (scan.format == 1 && !candidate->is_listed) {
		error = read_times(journal, &scan, candidate + 1);
	} else {
		range.first = check(journal, &scan).sequence;
		error = scan.error;
		journal_report_damage(journal, candidate->entry.first, range);
	}
	journal_scan_close(&scan);
	return error == EIO ? 0 : error;
}

/* Truncates the last segment to `size` bytes and syncs it: a killed process may have left intact but unsynced batches. */
static int cut_and_sync(struct journal *journal, uint64_t size)
{
	struct journal_segment *last = journal_table_last(journal);
	char name[JOURNAL_NAME_SIZE];
	int fd, error = 0;

	journal_segment_name(last->first, name);
	fd = openat(journal->directory, name, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return errno;
	if (size < last->size) {
		error = ftruncate(fd, (off_t)size) == 0 ? 0 : errno;
		journal_notify(journal,
			(struct journal_event){JOURNAL_TAIL_CUT, last->first, .first = journal->state.next,
				.bytes = last->size - size});
		last->size = size;
	}
	if (error == 0 && fsync(fd) != 0)
		error = errno;
	close(fd);
	return error;
}

/* Sets the synced end. *is_reusable: batches may be appended to the segment. */
static int recover_last(struct journal_recovery *recovery, bool *is_reusable)
{
	struct journal *journal = recovery->journal;
	struct journal_segment *last = journal_table_last(journal);
	size_t damaged_before = journal->damaged.count;
	struct journal_cursor good;
	struct journal_scan scan;
	int error = open_last(journal, &scan);

	if (error != 0)
		return error;
	good = check(journal, &scan);
	journal_scan_close(&scan);
	/* Without `places`, any batch with a valid header may have been synced and sent. */
	if (recovery->has_lost_offsets)
		journal->state.next = scan.at.sequence;
	if (good.sequence < journal->state.next) {
		if (scan.error != 0 && scan.error != EIO)
			return scan.error;
		journal_report_damage(journal, last->first, (struct journal_range){good.sequence, journal->state.next});
		return cut_and_sync(journal, last->size);
	}
	if (scan.error != 0 && good.position < last->size)
		return scan.error; /* bytes that could not be read are not known to be a torn tail */
	journal->state.next = good.sequence;
	/* A damaged segment is sealed, so that later starts do not report the same loss again. */
	*is_reusable = scan.format >= 2 && !scan.has_bad_header && last->size >= JOURNAL_SEGMENT_HEAD &&
		journal->damaged.count == damaged_before;
	return cut_and_sync(journal, good.position);
}

static int recover_all(struct journal_recovery *recovery)
{
	struct journal *journal = recovery->journal;
	const struct journal_candidate *candidate = recovery->candidates.item;
	size_t count = recovery->candidates.count;
	struct journal_segment *last;
	bool is_reusable = false;
	int error = 0;

	ASSERT(count > 0);
	for (size_t i = 0; i < count && error == 0; i++) {
		journal_table_add(journal, candidate[i].entry);
		journal_table_last(journal)->size = candidate[i].file_size;
		if (i + 1 < count)
			error = recover_sealed(journal, &candidate[i]);
	}
	if (error != 0)
		return error;
	last = journal_table_last(journal);
	if (journal->state.next < last->first)
		journal->state.next = last->first;
	if (candidate[count - 1].exists)
		error = recover_last(recovery, &is_reusable);
	else
		journal_report_damage(journal, last->first, (struct journal_range){last->first, journal->state.next});
	if (!is_reusable && last->first < journal->state.next)
		journal_write_roll(journal);
	else if (!is_reusable)
		last->size = 0; /* it has no records, and gets a new header */
	return error;
}

/* Only the newest marker is needed until `places` is written again. */
static void keep_one_marker(struct journal_recovery *recovery)
{
	struct journal_job *job = &recovery->journal->job;
	char name[JOURNAL_MARKER_SIZE];
	uint64_t first;

	while (queue_take(&recovery->markers, &first, sizeof first)) {
		journal_job_marker_name(first, name);
		if (first == recovery->first)
			job->marker = first;
		else
			(void)unlinkat(job->directory, name, 0);
	}
}

int journal_recover(struct journal *journal, bool has_lost_offsets)
{
	struct journal_recovery recovery = {.journal = journal, .has_lost_offsets = has_lost_offsets};
	int error = gather(&recovery);

	if (error == 0)
		error = recover_all(&recovery);
	if (error == 0)
		keep_one_marker(&recovery);
	queue_fini(&recovery.candidates);
	queue_fini(&recovery.markers);
	return error;
}
