/*
 * stream_replica_tail.c - cuts the journal without losing records.
 *
 * The journal can be ahead of the Raft log: after a start, and after a copy from other replicas. The records of this tail
 * were committed, but a rollback of other members may have removed them from the stream. The tail is therefore hidden, and
 * compared with the records that are then appended. If those differ, the rest of the tail is archived before it is cut.
 *
 *      UNREAD --> READING --> READ --(page used up)--> UNREAD
 *                    |          '---(other records)--> OBSOLETE <--> OBSOLETE_WITHOUT_ROOM
 *                    '--(damage)--> UNREADABLE
 */
#include "core/base/minmax.h"
#include "streams/replica/stream_replica_internal.h"

#define ARCHIVE_RETRY 1000 /* msec */

static struct stream_disk_status whole_journal(const struct stream_replica *replica)
{
	return replica->options.disk->status(replica->options.disk_self);
}

static void enter(struct stream_replica *replica, enum tail_phase phase)
{
	blob_drop(replica->tail.page);
	replica->tail.page = NULL;
	replica->tail.phase = phase;
	replica->needs_turn = true;
}

static bool is_obsolete(const struct journal_tail *tail)
{
	return tail->phase == TAIL_IS_OBSOLETE || tail->phase == TAIL_IS_OBSOLETE_WITHOUT_ROOM;
}

static void move_to(struct stream_replica *replica, uint64_t first)
{
	replica->tail.first = first;
	enter(replica, first < whole_journal(replica).written ? TAIL_IS_UNREAD : TAIL_IS_ABSENT);
}

struct stream_disk_status stream_replica_disk(const struct stream_replica *replica)
{
	struct stream_disk_status disk = whole_journal(replica);
	const struct journal_tail *tail = &replica->tail;

	if (tail->phase == TAIL_IS_ABSENT)
		return disk;
	disk.written = u64_min(disk.written, tail->first);
	disk.synced = u64_min(disk.synced, tail->first);
	disk.is_busy = tail->phase != TAIL_IS_READ;
	disk.is_full |= tail->phase == TAIL_IS_OBSOLETE_WITHOUT_ROOM;
	return disk;
}

bool stream_replica_can_append(const struct stream_replica *replica)
{
	struct stream_disk_status disk = stream_replica_disk(replica);

	return !disk.is_busy && (!disk.is_full || replica->tail.phase == TAIL_IS_READ);
}

void stream_tail_hide(struct stream_replica *replica, uint64_t first)
{
	if (first < stream_replica_disk(replica).written)
		move_to(replica, first);
}

void stream_tail_forget(struct stream_replica *replica)
{
	enter(replica, TAIL_IS_ABSENT);
}

/* Whether ordinary appends will bring the journal up to date. set_end delays the writes of the Raft log. */
static bool is_only_slow(const struct stream_replica *replica, struct stream_disk_status disk)
{
	const struct unsynced_batch *batch = stream_replica_backlog_at(replica, disk.written);
	struct range gap = stream_replica_gap(replica);

	return !disk.is_full && replica->rewrite_from == UINT64_MAX && gap.first == gap.end &&
		(batch ? batch->range.first <= disk.written : disk.written == gap.first);
}

void stream_tail_skip_deleted(struct stream_replica *replica, uint64_t first)
{
	if (replica->tail.phase != TAIL_IS_ABSENT && first > replica->tail.first && !is_obsolete(&replica->tail))
		move_to(replica, first);
	struct stream_disk_status disk = stream_replica_disk(replica);

	if (replica->tail.phase == TAIL_IS_OBSOLETE_WITHOUT_ROOM && first >= whole_journal(replica).written)
		stream_tail_forget(replica);
	if (disk.synced < disk.written && !disk.is_full)
		return; /* set_end would wait for a write that may hang */
	if (replica->tail.phase == TAIL_IS_ABSENT && disk.written <= first && disk.synced < first &&
		!is_only_slow(replica, disk))
		replica->options.disk->set_end(replica->options.disk_self, first);
}

bool stream_tail_leave_hole(struct stream_replica *replica, uint64_t end)
{
	if (replica->tail.phase == TAIL_IS_ABSENT)
		replica->options.disk->set_end(replica->options.disk_self, end);
	else if (!is_obsolete(&replica->tail))
		enter(replica, TAIL_IS_OBSOLETE);
	return replica->tail.phase == TAIL_IS_ABSENT;
}

/* Compares the batch, which has the first record of the tail, with the tail's first batch. */
static void compare(struct stream_replica *replica, struct stream_batch batch)
{
	struct journal_tail *tail = &replica->tail;
	struct bytes later = tail->unmatched;
	struct stream_batch ours;
	bool has_batch = stream_batch_next(&later, &ours);

	ASSERT(has_batch);
	uint64_t our_end = ours.first + ours.count;
	struct range both = {tail->first, u64_min(our_end, batch.first + batch.count)};

	if (!stream_batch_equal(ours, batch, both)) {
		enter(replica, TAIL_IS_OBSOLETE);
		return;
	}
	tail->first = both.end;
	if (both.end == our_end)
		tail->unmatched = later;
	if (tail->unmatched.size == 0)
		move_to(replica, both.end);
}

static bool continues_journal(const struct stream_replica *replica, const struct stream_batch *batch)
{
	uint64_t written = stream_replica_disk(replica).written;

	return batch->first <= written && written < batch->first + batch->count;
}

static bool append_rest(struct stream_replica *replica, struct stream_batch batch)
{
	struct range rest = {stream_replica_disk(replica).written, UINT64_MAX};
	struct buffer room = {0};
	bool is_readable = !stream_batch_is_divided(&batch, rest) || stream_batch_decompress(&batch, &room);

	if (is_readable && stream_batch_clip(&batch, rest))
		replica->options.disk->append(replica->options.disk_self, &batch);
	buffer_fini(&room);
	return is_readable;
}

bool stream_replica_append(struct stream_replica *replica, struct bytes page)
{
	struct stream_batch batch;

	while (stream_batch_next(&page, &batch)) {
		while (replica->tail.phase == TAIL_IS_READ && continues_journal(replica, &batch))
			compare(replica, batch);
		if (replica->tail.phase != TAIL_IS_ABSENT && replica->tail.phase != TAIL_IS_READ)
			break;
		if (continues_journal(replica, &batch) && !append_rest(replica, batch))
			return false;
	}
	return true;
}

static void on_page(struct stream_replica *replica, const struct record_fetch *fetch)
{
	struct journal_tail *tail = &replica->tail;

	if (tail->phase != TAIL_IS_READING || fetch->offset != tail->first)
		return;
	if (fetch->outcome == FETCH_READ) {
		enter(replica, TAIL_IS_READ);
		tail->page = blob_copy(buffer_bytes(&fetch->page));
		tail->unmatched = blob_bytes(tail->page);
	} else if (fetch->outcome != FETCH_MISSING) {
		enter(replica, TAIL_IS_UNREAD);
	} else if (tail->first < whole_journal(replica).first) {
		enter(replica, TAIL_IS_OBSOLETE); /* a rollback has undone a deletion that came with the tail */
	} else {
		enter(replica, TAIL_IS_UNREADABLE);
	}
}

/* An entry of a later term follows every entry that was committed when the tail was written. */
static bool is_missing_from_log(const struct stream_replica *replica)
{
	struct annex_view view = group_annex_view(replica->options.group);

	return !view.is_restoring && !view.needs_snapshot && view.state_term > replica->tail.term &&
		stream_replica_summary(replica)->extents.next <= replica->tail.first;
}

static void cut(struct stream_replica *replica)
{
	const struct stream_replica_options *options = &replica->options;
	struct journal_tail *tail = &replica->tail;
	enum stream_archive archive = STREAM_ARCHIVE_DONE;

	if (is_obsolete(tail))
		archive = options->disk->archive_from(options->disk_self, tail->first);
	if (archive == STREAM_ARCHIVE_NO_ROOM)
		tail->phase = TAIL_IS_OBSOLETE_WITHOUT_ROOM;
	if (archive != STREAM_ARCHIVE_DONE) {
		tail->retry_at = replica->now + ARCHIVE_RETRY;
		return;
	}
	struct range removed = {tail->first, whole_journal(replica).written};

	if (is_obsolete(tail))
		replica->archived = removed;
	else
		replica->rewritten = removed;
	options->disk->set_end(options->disk_self, tail->first);
	stream_tail_forget(replica);
}

void stream_tail_turn(struct stream_replica *replica)
{
	struct journal_tail *tail = &replica->tail;

	if (tail->phase == TAIL_IS_UNREAD && tail->first < whole_journal(replica).synced) {
		tail->phase = TAIL_IS_READING;
		stream_fetch_start(replica,
			&(struct record_fetch){.done = on_page,
				.offset = tail->first,
				.size = stream_fetch_bulk_size(replica),
				.is_local = true,
				.is_in_tail = true});
	}
	if (tail->phase == TAIL_IS_READ && is_missing_from_log(replica))
		enter(replica, TAIL_IS_OBSOLETE);
	if (tail->phase == TAIL_IS_OBSOLETE_WITHOUT_ROOM && replica->now < tail->retry_at)
		return;
	if ((is_obsolete(tail) || tail->phase == TAIL_IS_UNREADABLE) && queue_is_empty(&replica->reading))
		cut(replica);
}

msec stream_tail_deadline(const struct stream_replica *replica)
{
	bool waits = replica->tail.phase == TAIL_IS_OBSOLETE_WITHOUT_ROOM && queue_is_empty(&replica->reading);

	return waits ? replica->tail.retry_at : MSEC_NEVER;
}
