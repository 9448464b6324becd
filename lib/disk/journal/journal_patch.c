/*
 * journal_patch.c - merges the intact batches of a segment with replacements into a new file, which then takes its name.
 *
 * Records that stay missing become zero bytes, because a reader expects at least one byte for each record that it skips.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "disk/journal/journal_internal.h"

/* A segment of this size ends after its last intact batch, so that the repair of a large hole takes linear time. */
#define SPLIT_SIZE (8u * MIB)

struct segment_merge {
	struct journal_file file;
	struct journal_patch *patch;
	size_t used; /* batches of the patch */
	int error;
};

/* ---- in the thread ---- */

static void write_batch(struct segment_merge *merge, const struct journal_batch *batch)
{
	struct journal_patch *patch = merge->patch;
	size_t written;

	if (merge->error != 0 || batch->sequence < patch->end)
		return;
	merge->file.size += batch->sequence - patch->end;
	merge->error = journal_segment_append(&merge->file, batch, 1, &written);
	patch->end = batch->sequence + batch->count;
	patch->segment.size = merge->file.size;
	patch->segment.since = msec_min(patch->segment.since, batch->wall);
	patch->segment.until = msec_max(patch->segment.until, batch->wall);
}

static void write_replacements(struct segment_merge *merge, uint64_t end)
{
	const struct journal_batch *batch = merge->patch->batches.item;

	for (; merge->used < merge->patch->batches.count && batch[merge->used].sequence + batch[merge->used].count <= end;
		merge->used++)
		write_batch(merge, &batch[merge->used]);
}

static void copy_if_intact(struct segment_merge *merge, struct journal_scan *scan, const struct journal_head *head)
{
	struct journal_batch batch = {blob_new(0, head->size), head->sequence, head->count, head->wall,
		{head->produced, head->origin_size > 0 ? blob_copy(bytes_of(head->origin, head->origin_size)) : NULL,
			.again = head->again}};

	if (journal_scan_load(scan, head, batch.records->data)) {
		batch.records->end = head->size;
		write_replacements(merge, head->sequence);
		write_batch(merge, &batch);
	}
	blob_drop(batch.records);
	stamp_drop(&batch.stamp);
}

static void merge_segment(struct segment_merge *merge, const struct journal_reading *reading, const char *name)
{
	struct journal_scan scan;
	struct journal_head head;
	int error = journal_scan_open(&scan, reading->directory, name, &reading->stream, reading->segment.first);

	if (error == 0) {
		scan.end = reading->end;
		for (; merge->error == 0 && journal_scan_find(&scan, &head); journal_scan_skip(&scan, &head))
			copy_if_intact(merge, &scan, &head);
		error = scan.error;
		journal_scan_close(&scan);
	}
	if (merge->error == 0 && !journal_read_is_damage(error))
		merge->error = error;
	write_replacements(merge, reading->end);
}

void journal_patch_run(struct journal_reading *reading)
{
	struct segment_merge merge = {.file = {.stream = reading->stream, .first = reading->segment.first},
		.patch = &reading->patch};
	int directory = reading->directory;
	char name[JOURNAL_NAME_SIZE];

	reading->patch.segment = reading->segment;
	reading->patch.end = reading->segment.first;
	journal_segment_name(reading->segment.first, name);
	merge.file.fd = openat(directory, JOURNAL_PATCH_NAME, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (merge.file.fd < 0) {
		reading->error = errno;
		return;
	}
	merge.error = journal_segment_begin(&merge.file);
	reading->patch.segment.size = merge.file.size;
	merge_segment(&merge, reading, name);
	if (merge.error == 0 &&
		(fsync(merge.file.fd) != 0 || renameat(directory, JOURNAL_PATCH_NAME, directory, name) != 0 ||
			fsync(directory) != 0))
		merge.error = errno;
	close(merge.file.fd);
	if (merge.error != 0)
		(void)unlinkat(directory, JOURNAL_PATCH_NAME, 0);
	reading->error = merge.error;
}

/* ---- in the loop ---- */

/* Lists a segment that has no file yet. */
static void insert_segment(struct journal *journal, size_t n, uint64_t first)
{
	size_t later = journal_table_count(journal) - n;

	(void)queue_put(&journal->state.segments, sizeof(struct journal_segment));
	struct journal_segment *segment = journal_table_at(journal, n);

	ASSERT(later > 0 && first < segment->first);
	memmove(segment + 1, segment, later * sizeof *segment);
	*segment = (struct journal_segment){.first = first, .since = MSEC_NEVER, .before = segment->before};
}

void journal_patch_prepare(struct journal *journal, uint64_t sequence)
{
	if (sequence < journal_table_at(journal, 0)->first)
		insert_segment(journal, 0, sequence);
}

static void update_table(struct journal *journal, const struct journal_patch *patch)
{
	size_t n = journal_table_find(journal, patch->segment.first);

	if (journal_table_at(journal, n)->first != patch->segment.first) {
		*(uint64_t *)queue_put(&journal->to_delete, sizeof(uint64_t)) = patch->segment.first; /* trimmed meanwhile */
		return;
	}
	*journal_table_at(journal, n) = patch->segment;
	if (patch->segment.size >= SPLIT_SIZE && patch->end < journal_table_end(journal, n))
		insert_segment(journal, n + 1, patch->end);
	for (n++; n < journal_table_count(journal); n++) {
		struct journal_segment *segment = journal_table_at(journal, n);

		segment->before = segment[-1].before + segment[-1].size;
	}
}

void journal_patch_collect(struct journal *journal, struct journal_reading *reading)
{
	journal_drop_batches(&reading->patch.batches);
	journal_read_forget_positions(journal);
	if (reading->error == 0)
		update_table(journal, &reading->patch);
	else if (journal->error == 0 && !journal_job_is_full(reading->error))
		journal->error = reading->error;
	journal->is_urgent = true;
	journal_write_start(journal);
}
