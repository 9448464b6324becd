/* journal_table.c - the list of segments, and estimates of size and age from it. */
#include "core/base/check.h"
#include "core/base/search.h"
#include "disk/journal/journal_internal.h"

#define SEGMENT_MIN ((uint64_t)1024 * 1024)
#define SEGMENT_MAX (64 * SEGMENT_MIN)
#define BACKLOG_PARTS 64 /* segments grow with a spool, so that their list stays short */
#define MARK_EVERY 1000  /* msec between two entries of the time index */
#define MARKS_MAX 4096

size_t journal_table_count(const struct journal *journal)
{
	return journal->state.segments.count - journal->state.segments.first;
}

struct journal_segment *journal_table_at(const struct journal *journal, size_t n)
{
	ASSERT(n < journal_table_count(journal));
	return (struct journal_segment *)journal->state.segments.item + journal->state.segments.first + n;
}

struct journal_segment *journal_table_last(const struct journal *journal)
{
	return journal_table_at(journal, journal_table_count(journal) - 1);
}

uint64_t journal_table_end(const struct journal *journal, size_t n)
{
	return n + 1 < journal_table_count(journal) ? journal_table_at(journal, n + 1)->first : journal->state.next;
}

struct dated_records journal_table_records(const struct journal *journal, size_t n)
{
	const struct journal_segment *segment = journal_table_at(journal, n);

	return (struct dated_records){segment->first, journal_table_end(journal, n), segment->until};
}

size_t journal_table_find(const struct journal *journal, uint64_t sequence)
{
	size_t low = 1, high = journal_table_count(journal);

	SEARCH_FIRST(low, high, middle, journal_table_at(journal, middle)->first <= sequence);
	return low - 1;
}

uint64_t journal_table_bytes(const struct journal *journal, size_t n)
{
	const struct journal_segment *last = journal_table_last(journal);

	return n < journal_table_count(journal) ? last->before + last->size - journal_table_at(journal, n)->before : 0;
}

uint64_t journal_table_segment_max(const struct journal *journal)
{
	uint64_t size = journal->state.retention.bytes / JOURNAL_AGE_PARTS;

	if (journal->state.retention.bytes == 0)
		size = journal_table_bytes(journal, 0) / BACKLOG_PARTS;
	return size < SEGMENT_MIN ? SEGMENT_MIN : size > SEGMENT_MAX ? SEGMENT_MAX : size;
}

void journal_table_add(struct journal *journal, struct journal_segment entry)
{
	entry.before = 0;
	if (journal_table_count(journal) > 0) {
		const struct journal_segment *last = journal_table_last(journal);

		ASSERT(entry.first > last->first);
		entry.before = last->before + last->size;
	}
	*(struct journal_segment *)queue_put(&journal->state.segments, sizeof entry) = entry;
}

/* Drops every second mark of the older half, so that precision falls with age. */
static void thin_out(struct queue *marks)
{
	struct journal_mark *mark = marks->item;
	size_t kept = 0;

	for (size_t i = 0; i < marks->count; i++)
		if (i % 2 == 0 || i >= marks->count / 2)
			mark[kept++] = mark[i];
	marks->count = kept;
}

void journal_table_add_time(struct journal *journal, uint64_t sequence, msec wall)
{
	struct journal_segment *last = journal_table_last(journal);
	struct queue *marks = &journal->marks;
	const struct journal_mark *mark = marks->item;

	if (last->since == MSEC_NEVER)
		last->since = wall;
	last->until = msec_max(last->until, wall);
	if (marks->count > 0 && mark[marks->count - 1].sequence >= last->first && wall >= mark[marks->count - 1].wall &&
		wall - mark[marks->count - 1].wall < MARK_EVERY)
		return;
	if (marks->count == MARKS_MAX)
		thin_out(marks);
	*(struct journal_mark *)queue_put(marks, sizeof *mark) = (struct journal_mark){sequence, wall};
}

/* Returns the last mark at or before the offset; NULL: there is none. */
static const struct journal_mark *find_mark(const struct journal *journal, uint64_t sequence)
{
	const struct journal_mark *mark = journal->marks.item;
	size_t low = 0, high = journal->marks.count;

	SEARCH_FIRST(low, high, middle, mark[middle].sequence <= sequence);
	return low > 0 ? &mark[low - 1] : NULL;
}

struct journal_extent journal_measure(const struct journal *journal, uint64_t sequence)
{
	size_t n = journal_table_find(journal, sequence);
	const struct journal_segment *segment = journal_table_at(journal, n);
	const struct journal_mark *mark;
	struct journal_extent extent = {0, 0};
	double passed;

	if (sequence < segment->first)
		sequence = segment->first;
	if (sequence >= journal->state.next)
		return extent;
	passed = (double)(sequence - segment->first) / (double)(journal_table_end(journal, n) - segment->first);
	extent.bytes = journal_table_bytes(journal, n) - (uint64_t)(passed * (double)segment->size);
	mark = find_mark(journal, sequence);
	if (mark && mark->sequence >= segment->first)
		extent.wall = mark->wall;
	else if (segment->since <= segment->until)
		extent.wall = segment->since + (msec)(passed * (double)(segment->until - segment->since));
	return extent;
}
