/* journal_edit.c - see journal_edit.h. journal_patch.c rewrites segments. */
#include "disk/journal/journal_edit.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "disk/journal/journal_internal.h"

/* Truncates the last segment after the batches that end at this offset or earlier. Returns 0 or errno. */
static int cut_last(struct journal *journal, uint64_t end)
{
	struct journal_segment *last = journal_table_last(journal);
	char name[JOURNAL_NAME_SIZE];
	struct journal_scan scan;
	struct journal_head head;

	journal_segment_name(last->first, name);
	int error = journal_scan_open(&scan, journal->directory, name, &journal->options.stream, last->first);

	if (error != 0)
		return error == ENOENT ? 0 : error;
	while (journal_scan_find(&scan, &head) && head.sequence + head.count <= end)
		journal_scan_skip(&scan, &head);
	journal_scan_close(&scan);
	if (scan.at.position >= last->size)
		return 0;
	last->size = scan.at.position;
	int fd = openat(journal->directory, name, O_WRONLY | O_CLOEXEC);

	if (fd < 0)
		return errno;
	error = ftruncate(fd, (off_t)last->size) == 0 && fsync(fd) == 0 ? 0 : errno;
	close(fd);
	return error;
}

/* The list of segments may be empty afterwards. After a crash, the deleted records count as damaged. Returns 0 or errno. */
static int delete_from(struct journal *journal, uint64_t end)
{
	char name[JOURNAL_NAME_SIZE];

	while (journal_table_count(journal) > 0 && journal_table_last(journal)->first >= end) {
		journal_segment_name(journal_table_last(journal)->first, name);
		if (unlinkat(journal->directory, name, 0) != 0 && errno != ENOENT)
			return errno;
		journal->state.segments.count--;
	}
	for (size_t i = 0; i < journal->state.runs; i++)
		if (journal->state.run[i].first > end)
			journal->state.run[i].first = end;
	journal->marks.count = 0;
	journal_read_forget_positions(journal);
	return journal_table_count(journal) > 0 && end < journal->state.next ? cut_last(journal, end) : 0;
}

void journal_edit_set_end(struct journal *journal, uint64_t end)
{
	journal_finish_job(journal);
	journal_write_now(journal);
	if (journal->error == 0 && end <= journal->state.next)
		journal->error = delete_from(journal, end);
	if (journal->error != 0)
		return;
	journal_drop_batches(&journal->waiting);
	journal->pending = 0;
	journal->batches_full = 0;
	journal->next = journal->state.next = end;
	journal_write_roll(journal);
	if (journal->job.tail.fd >= 0)
		close(journal->job.tail.fd);
	journal->job.tail = (struct journal_file){-1, journal->options.stream, end, 0};
	journal->is_urgent = true;
	journal_sync(journal);
}

uint64_t journal_edit_first(const struct journal *journal)
{
	return journal_table_count(journal) > 0 ? journal_table_at(journal, 0)->first : 0;
}

void journal_edit_trim(struct journal *journal, uint64_t first, struct journal_retention retention)
{
	journal->state.retention = retention;
	while (journal->error == 0 && journal_table_at(journal, 0)->first < journal->state.next &&
		journal_table_end(journal, 0) <= first &&
		(journal_table_count(journal) > 1 || queue_is_empty(&journal->job.batches)))
		journal_trim_oldest(journal);
	if (!queue_is_empty(&journal->to_delete))
		journal_write_start(journal);
}

void journal_edit_patch(struct journal *journal, struct queue *batches)
{
	const struct journal_batch *first = queue_first(batches, sizeof *first);

	ASSERT(first && first->sequence < journal->state.next);
	if (first->sequence >= journal_table_last(journal)->first) {
		/* The writer must leave the segment first. */
		journal_finish_job(journal);
		journal_write_roll(journal);
		journal->is_urgent = true;
		journal_sync(journal);
	} else if (first->sequence < journal_table_at(journal, 0)->first) {
		journal_sync(journal); /* a pending deletion could have the name of the new segment */
	}
	journal_read_request(journal, (struct journal_request){.sequence = first->sequence, .patch = *batches});
	*batches = (struct queue){0};
}

void journal_edit_read(struct journal *journal, uint64_t sequence, size_t size, bool wants_plain)
{
	journal_read_request(journal, (struct journal_request){.sequence = sequence, .size = size, .wants_plain = wants_plain});
}
