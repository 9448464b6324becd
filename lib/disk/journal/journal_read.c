/*
 * journal_read.c - reading, in order, in one task of the thread pool at a time.
 *
 *     journal_read -> requests -> readings -> parts -> journal_next_part
 */
#include <errno.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/search.h"
#include "disk/journal/journal_internal.h"
#include "streams/records/compression.h"
#include "streams/records/time_gap.h"

#define SEEK_DISTANCE (2 * JOURNAL_SCAN_WINDOW) /* bytes that a read skips before its position is worth storing */
#define SEEKS_MAX 4096
#define READINGS_MAX 16 /* small reads that share one task, and then one turn of the loop */

void journal_part_fini(struct journal_part *part)
{
	struct stamp_span span;

	while (queue_take(&part->stamps, &span, sizeof span))
		stamp_drop(&span.stamp);
	queue_fini(&part->stamps);
	queue_fini(&part->batches);
	blob_drop(part->records);
	part->records = NULL;
}

static int open_segment(struct journal_scan *scan, const struct journal_reading *reading)
{
	char name[JOURNAL_NAME_SIZE];
	int error;

	journal_segment_name(reading->segment.first, name);
	error = journal_scan_open(scan, reading->directory, name, &reading->stream, reading->segment.first);
	if (error != 0)
		return error;
	if (scan->file.size > reading->segment.size)
		scan->file.size = reading->segment.size;
	scan->end = reading->end;
	scan->at = reading->cursor;
	return 0;
}

/* ---- in the thread ---- */

static void add_stamp(struct journal_part *part, const struct journal_head *head)
{
	const struct stamp_span *span = part->stamps.item;
	const struct stamp *last = part->stamps.count > 0 ? &span[part->stamps.count - 1].stamp : NULL;
	struct bytes origin = bytes_of(head->origin, head->origin_size);
	struct stamp stamp = {.produced = head->produced, .again = head->again};

	if (origin.size > 0 && last && last->origin && bytes_equal(blob_bytes(last->origin), origin))
		stamp.origin = blob_keep(last->origin);
	else if (origin.size > 0)
		stamp.origin = blob_copy(origin);
	if (last && stamp_equal(last, &stamp))
		stamp_drop(&stamp);
	else
		*(struct stamp_span *)queue_put(&part->stamps, sizeof *span) = (struct stamp_span){head->sequence, stamp};
}

/* Merges consecutive intact batches, beginning with `head`. Returns false if that batch is damaged. */
static bool gather(struct journal_scan *scan, struct journal_head *head, size_t size, struct journal_part *part)
{
	uint64_t start = head->position, left = scan->file.size - start;
	size_t room = left < size ? (size_t)left : size, plain_size = 0;

	room = room < head->size ? head->size : room;
	*part = (struct journal_part){.records = blob_new(JOURNAL_HEADROOM, room), .sequence = head->sequence};
	while (journal_scan_load(scan, head, part->records->data + part->records->end)) {
		plain_size += compression_plain_size(bytes_of(part->records->data + part->records->end, head->size));
		if (plain_size > size && part->count > 0)
			break;
		part->records->end += head->size;
		part->count += head->count;
		add_stamp(part, head);
		*(struct journal_bounds *)queue_put(&part->batches,
			sizeof(struct journal_bounds)) = (struct journal_bounds){head->count, head->size, head->wall};
		journal_scan_skip(scan, head);
		/* Headers count towards the limit, which bounds the stamps of many tiny batches. */
		if (!journal_scan_find(scan, head) || head->sequence != scan->at.sequence ||
			head->position + head->size - start > room)
			break;
	}
	if (part->count == 0)
		journal_part_fini(part);
	return part->count > 0;
}

static void read_part(struct journal_scan *scan, struct journal_reading *reading)
{
	const uint64_t sequence = reading->sequence;
	struct journal_part *part = &reading->part;
	struct journal_head head;
	bool is_found;
	uint64_t first;

	while ((is_found = journal_scan_find(scan, &head)) && head.sequence + head.count <= sequence)
		journal_scan_skip(scan, &head);
	first = scan->at.sequence;
	if (is_found && head.sequence <= sequence) {
		if (head.position > reading->cursor.position + SEEK_DISTANCE)
			reading->sought = (struct journal_cursor){head.position, head.sequence};
		if (gather(scan, &head, reading->size, part))
			return;
		first = head.sequence;
	}
	/* The damage extends to the next intact batch. */
	while (is_found && !(head.sequence > sequence && journal_scan_load(scan, &head, NULL))) {
		journal_scan_skip(scan, &head);
		is_found = journal_scan_find(scan, &head);
	}
	if (is_found)
		scan->at = (struct journal_cursor){head.position, head.sequence};
	*part = (struct journal_part){.sequence = first, .count = (is_found ? head.sequence : scan->end) - first};
}

/* Other errors, such as EMFILE or EACCES, must not make intact records count as lost. */
bool journal_read_is_damage(int error)
{
	return error == ENOENT || error == EINVAL || error == EIO || error == EBADMSG || error == EUCLEAN;
}

static void read_segment(struct journal_reading *reading)
{
	__attribute__((uninitialized)) struct journal_scan scan;
	int error = open_segment(&scan, reading);

	if (error == 0) {
		read_part(&scan, reading);
		reading->cursor = scan.at;
		reading->has_bad_header = scan.has_bad_header;
		error = scan.error;
		journal_scan_close(&scan);
	} else {
		reading->part = (struct journal_part){.sequence = reading->segment.first,
			.count = reading->end - reading->segment.first};
	}
	reading->error = journal_read_is_damage(error) ? 0 : error;
}

/* Returns the plain form of all batches, or NULL if one of them is invalid. */
static struct blob *plain_records(const struct journal_part *part, size_t plain_size)
{
	const struct journal_bounds *batch = part->batches.item;
	struct blob *plain = blob_new(JOURNAL_HEADROOM, plain_size);
	struct bytes records = {blob_bytes(part->records).data, 0};

	for (size_t i = 0; i < part->batches.count; i++) {
		records = bytes_of(records.data + records.size, batch[i].size);
		if (!compression_is_used(records)) {
			memcpy(plain->data + plain->end, records.data, records.size);
		} else if (!compression_decode(records, batch[i].count, plain->data + plain->end)) {
			blob_drop(plain);
			return NULL;
		}
		plain->end += compression_plain_size(records);
	}
	return plain;
}

/* Leaves a part with an invalid batch unchanged, so that its reader finds and reports that batch. */
static void decompress(struct journal_part *part)
{
	struct journal_bounds *batch = part->batches.item;
	struct bytes records = {blob_bytes(part->records).data, 0};
	size_t plain_size = 0;

	for (size_t i = 0; i < part->batches.count; i++) {
		records = bytes_of(records.data + records.size, batch[i].size);
		if (compression_is_used(records) && !compression_has_valid_sizes(records, batch[i].count))
			return;
		plain_size += compression_plain_size(records);
	}
	struct blob *plain = plain_size > blob_size(part->records) ? plain_records(part, plain_size) : NULL;

	if (!plain)
		return;
	records = bytes_of(blob_bytes(part->records).data, 0);
	for (size_t i = 0; i < part->batches.count; i++) {
		records = bytes_of(records.data + records.size, batch[i].size);
		batch[i].size = (uint32_t)compression_plain_size(records);
	}
	blob_drop(part->records);
	part->records = plain;
}

static bool is_in_segment(const struct journal_reading *reading)
{
	return reading->sequence >= reading->segment.first && reading->sequence < reading->end;
}

static void in_thread(void *self)
{
	struct journal *journal = self;

	for (size_t i = journal->readings.first; i < journal->readings.count; i++) {
		struct journal_reading *reading = (struct journal_reading *)journal->readings.item + i;

		if (!queue_is_empty(&reading->patch.batches))
			journal_patch_run(reading);
		else if (is_in_segment(reading))
			read_segment(reading);
		if (reading->wants_plain && reading->part.records)
			decompress(&reading->part);
	}
	uv_sem_post(&journal->reader.done);
}

/* ---- in the loop ---- */

static void put_part(struct journal *journal, struct journal_part part)
{
	*(struct journal_part *)queue_put(&journal->parts, sizeof part) = part;
}

/* Returns how many of the stored positions are at or before the offset. */
static size_t count_seeks(const struct journal *journal, uint64_t sequence)
{
	const struct journal_cursor *seek = journal->seeks.item;
	size_t low = 0, high = journal->seeks.count;

	SEARCH_FIRST(low, high, middle, seek[middle].sequence <= sequence);
	return low;
}

/* A full index drops every second position. */
static void add_seek(struct journal *journal, struct journal_cursor at)
{
	struct journal_cursor *seek = journal->seeks.item;

	if (journal->seeks.count == SEEKS_MAX) {
		journal->seeks.count /= 2;
		for (size_t i = 0; i < journal->seeks.count; i++)
			seek[i] = seek[2 * i + 1];
	}
	size_t before = count_seeks(journal, at.sequence), after = journal->seeks.count - before;

	(void)queue_put(&journal->seeks, sizeof at);
	seek = journal->seeks.item;
	memmove(seek + before + 1, seek + before, after * sizeof at);
	seek[before] = at;
}

void journal_read_forget_positions(struct journal *journal)
{
	memset(journal->cursor, 0, sizeof journal->cursor);
	queue_fini(&journal->seeks);
}

static struct journal_reading plan(const struct journal *journal, size_t n, uint64_t sequence)
{
	struct journal_reading reading = {.directory = journal->directory,
		.stream = journal->options.stream,
		.segment = *journal_table_at(journal, n),
		.end = journal_table_end(journal, n),
		.sequence = sequence};
	const struct journal_cursor *seek = journal->seeks.item;
	size_t before = count_seeks(journal, sequence);

	reading.cursor = (struct journal_cursor){JOURNAL_SEGMENT_HEAD, reading.segment.first};
	if (before > 0 && seek[before - 1].sequence > reading.segment.first)
		reading.cursor = seek[before - 1];
	for (size_t i = 0; i < JOURNAL_CURSORS; i++) {
		struct journal_cursor at = journal->cursor[i].at;

		if (journal->cursor[i].segment == reading.segment.first && at.sequence <= sequence &&
			at.sequence > reading.cursor.sequence)
			reading.cursor = at;
	}
	return reading;
}

static void collect(struct journal *journal, const struct journal_reading *reading)
{
	struct journal_part part = reading->part;
	bool is_deleted = reading->segment.first < journal_table_at(journal, 0)->first;

	if (!is_in_segment(reading)) {
		part.sequence = reading->sequence;
		part.count = reading->sequence < reading->segment.first ? reading->segment.first - reading->sequence : 0;
		put_part(journal, part);
		return;
	}
	if (reading->error != 0) {
		journal->error = journal->error != 0 ? journal->error : reading->error;
		journal_part_fini(&part);
		return;
	}
	if (reading->has_bad_header && !is_deleted && part.records)
		journal_report_header(journal, journal_table_at(journal, journal_table_find(journal, reading->sequence)));
	if (!part.records) {
		uint64_t end = part.sequence + part.count;

		ASSERT(part.sequence <= reading->sequence && reading->sequence < end && end <= journal->state.next);
		if (!is_deleted)
			journal_report_damage(journal, reading->segment.first, (struct journal_range){part.sequence, end});
		part = (struct journal_part){.sequence = reading->sequence, .count = end - reading->sequence};
	}
	put_part(journal, part);
	if (reading->sought.position > 0)
		add_seek(journal, reading->sought);
	journal->cursor[journal->next_cursor].segment = reading->segment.first;
	journal->cursor[journal->next_cursor].at = reading->cursor;
	journal->next_cursor = (journal->next_cursor + 1) % JOURNAL_CURSORS;
}

static void after_thread(void *self);

/* Returns the size of the request, or JOURNAL_PART_MAX for a patch, which runs alone. */
static size_t weight_of(const struct journal_request *request)
{
	return queue_is_empty(&request->patch) ? u64_max(request->size, JOURNAL_PART_MAX / READINGS_MAX) : JOURNAL_PART_MAX;
}

/* Every request goes through the thread pool, even one without records, so that each answer wakes the loop. */
void journal_read_start(struct journal *journal)
{
	struct journal_request request;
	const struct journal_request *next;
	size_t weight = 0;

	if (!journal->options.loop || journal->reader.is_running)
		return;
	while (queue_take(&journal->requests, &request, sizeof request)) {
		if (!queue_is_empty(&request.patch))
			journal_patch_prepare(journal, request.sequence);
		struct journal_reading reading = plan(journal, journal_table_find(journal, request.sequence), request.sequence);

		reading.patch.batches = request.patch;
		reading.size = request.size;
		reading.wants_plain = request.wants_plain;
		*(struct journal_reading *)queue_put(&journal->readings, sizeof reading) = reading;
		weight += weight_of(&request);
		next = queue_first(&journal->requests, sizeof request);
		if (next && weight + weight_of(next) > JOURNAL_PART_MAX)
			break;
	}
	if (weight > 0)
		journal_task_start(journal, &journal->reader, in_thread, after_thread);
}

static void after_thread(void *self)
{
	struct journal *journal = self;
	struct journal_reading reading;

	if (!journal_task_end(journal, &journal->reader))
		return;
	while (queue_take(&journal->readings, &reading, sizeof reading)) {
		if (queue_is_empty(&reading.patch.batches))
			collect(journal, &reading);
		else
			journal_patch_collect(journal, &reading);
	}
	journal_read_start(journal);
	journal_settle(journal);
}

void journal_read_request(struct journal *journal, struct journal_request request)
{
	ASSERT(!journal->is_closed);
	*(struct journal_request *)queue_put(&journal->requests, sizeof request) = request;
	journal_read_start(journal);
}

void journal_read(struct journal *journal, uint64_t sequence)
{
	journal_read_request(journal, (struct journal_request){.sequence = sequence, .size = JOURNAL_PART_MAX});
}

bool journal_next_part(struct journal *journal, struct journal_part *out)
{
	return queue_take(&journal->parts, out, sizeof *out);
}

uint64_t journal_offset_at(struct journal *journal, uint64_t first, struct age_limit limit)
{
	struct retention_clock clock = journal->state.clock.time;
	struct journal_scan scan;

	if (journal->observed_at == MSEC_NEVER)
		clock = journal_clock_resumed(&journal->state.clock, limit.wall);
	for (size_t n = journal_table_find(journal, first); n < journal_table_count(journal); n++) {
		if (retention_clock_is_older(&clock, journal_table_records(journal, n), limit))
			continue;
		struct journal_reading reading = plan(journal, n, 0);
		int error = open_segment(&scan, &reading);

		if (journal_read_is_damage(error))
			return reading.segment.first;
		if (error != 0) {
			journal->error = journal->error != 0 ? journal->error : error;
			return STREAM_OFFSET_UNKNOWN;
		}
		journal_scan_skip_older(&scan, first, &clock, limit);
		journal_scan_close(&scan);
		if (scan.at.sequence < reading.end)
			return scan.at.sequence;
	}
	return journal->state.next;
}

uint64_t journal_start_at(struct journal *journal, struct age_limit limit)
{
	uint64_t first = journal_table_count(journal) > 0 ? journal_table_at(journal, 0)->first : journal->state.next;

	return time_gap_start(journal_offset_at(journal, 0, limit), first, journal->deleted_until, limit);
}
