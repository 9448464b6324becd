/* sim_journal.c - see sim_journal.h. */
#include "tests/sim/sim_journal.h"

#include "core/wire/cbor.h"

#define PENDING_MAX 32 /* records that wait for a sync */
#define PART_MAX 8 /* records of one read or import */
#define PAYLOAD_SIZE (SIM_JOURNAL_RECORD_SIZE - 2)

static uint64_t smaller(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static void put_record(struct blob *blob, uint64_t number)
{
	blob->end += cbor_bytes_head(blob->data + blob->end, PAYLOAD_SIZE);
	memset(blob->data + blob->end, 0, PAYLOAD_SIZE);
	bytes_put_be32(blob->data + blob->end, (uint32_t)number);
	blob->end += PAYLOAD_SIZE;
}

struct spool_batch sim_journal_batch(uint64_t first_number, uint64_t count)
{
	struct spool_batch batch = {.records = blob_new(BATCH_HEADROOM, count * SIM_JOURNAL_RECORD_SIZE), .count = count};

	for (uint64_t i = 0; i < count; i++)
		put_record(batch.records, first_number + i);
	return batch;
}

static struct spool_journal_state state(void *self)
{
	const struct sim_journal *journal = self;

	return (struct spool_journal_state){.written = journal->written,
		.synced = journal->synced,
		.offsets_put = journal->offsets_put,
		.offsets_synced = journal->offsets_synced,
		.has_room = journal->written - journal->synced < PENDING_MAX && !journal->is_full && journal->error == 0,
		.is_idle = queue_is_empty(&journal->waiting) && queue_is_empty(&journal->stored),
		.is_full = journal->is_full,
		.is_importing = journal->inbox_imported < journal->inbox_scanned,
		.error = journal->error,
		.forms = journal->forms};
}

static uint64_t free_bytes(void *self)
{
	const struct sim_journal *journal = self;

	return journal->capacity - smaller(journal->capacity, (journal->synced - journal->first) * SIM_JOURNAL_RECORD_SIZE);
}

static void put_batch(struct sim_journal *journal, struct spool_batch batch)
{
	struct bytes rest = blob_bytes(batch.records), record;

	ASSERT(journal->written + batch.count <= SIM_JOURNAL_RECORDS);
	while (records_next(&rest, &record))
		journal->number[journal->written++] = bytes_get_be32(record.data);
	batch.stamp = stamp_keep(&batch.stamp);
	*(struct spool_batch *)queue_put(&journal->waiting, sizeof batch) = batch;
}

static void append(void *self, struct spool_batch batch)
{
	ASSERT(!state(self).is_importing);
	put_batch(self, batch);
}

static bool next_synced(void *self, struct spool_batch *out)
{
	struct sim_journal *journal = self;

	return queue_take(&journal->stored, out, sizeof *out);
}

static void start_read(void *self, uint64_t offset)
{
	struct sim_journal *journal = self;

	ASSERT(offset < journal->synced);
	*(uint64_t *)queue_put(&journal->reads, sizeof offset) = offset;
}

static bool next_read(void *self, struct supply *out)
{
	struct sim_journal *journal = self;
	uint64_t offset;

	if (!queue_take(&journal->answers, &offset, sizeof offset))
		return false;
	if (offset < journal->first) {
		*out = (struct supply){.count = journal->first - offset, .sequence = offset};
		return true;
	}
	*out = (struct supply){.count = smaller(PART_MAX, journal->synced - offset), .sequence = offset};
	out->blob = blob_new(BATCH_HEADROOM, out->count * SIM_JOURNAL_RECORD_SIZE);
	for (uint64_t i = 0; i < out->count; i++)
		put_record(out->blob, journal->number[offset + i]);
	return true;
}

static bool next_damage(void *self, uint64_t *first, uint64_t *count)
{
	(void)self;
	*first = *count = 0;
	return false;
}

static uint64_t offset_at(void *self, msec age, msec date)
{
	(void)date;
	(void)age;
	return ((struct sim_journal *)self)->first;
}

static struct backlog_size measure(void *self, msec now, uint64_t offset)
{
	return (struct backlog_size){(state(self).synced - offset) * SIM_JOURNAL_RECORD_SIZE, now};
}

static void put_offsets(void *self, struct bytes offsets)
{
	struct sim_journal *journal = self;

	buffer_clear(&journal->new_offsets);
	buffer_append(&journal->new_offsets, offsets);
	journal->offsets_put++;
}

static size_t offsets_reserved(void *self)
{
	(void)self;
	return 4096;
}

static uint64_t trim(void *self, msec now, struct deletion_limits limits, bool lacks_space, bool *is_over)
{
	struct sim_journal *journal = self;
	uint64_t first = lacks_space || journal->is_full ? limits.needed : limits.wanted;

	(void)now;
	ASSERT(first <= journal->synced);
	if (first > journal->deletable)
		journal->deletable = first;
	*is_over = false;
	return journal->deletable;
}

static void scan(void *self)
{
	struct sim_journal *journal = self;

	journal->inbox_scanned = journal->inbox_end;
}

static uint64_t enqueued(void *self)
{
	struct sim_journal *journal = self;

	scan(journal);
	return journal->inbox_scanned - journal->inbox_imported;
}

static uint64_t import_part(void *self)
{
	struct sim_journal *journal = self;
	uint64_t count = state(self).has_room ? smaller(PART_MAX, journal->inbox_scanned - journal->inbox_imported) : 0;

	if (count > 0)
		put_batch(journal, sim_journal_batch(journal->inbox_imported, count));
	journal->inbox_imported += count;
	return count;
}

static bool next_command(void *self, struct group_change *out)
{
	(void)self;
	(void)out;
	return false;
}

static struct spool_journal_end close_journal(void *self)
{
	struct sim_journal *journal = self;

	sim_journal_work(journal);
	journal->is_dirty = journal->error != 0 || journal->is_full;
	return (struct spool_journal_end){journal->synced, journal->inbox_end - journal->inbox_first, journal->error,
		journal->offsets_synced == journal->offsets_put};
}

static void complete(void *self)
{
	struct sim_journal *journal = self;

	if (journal->forms.form != RECORD_FORM_RAW)
		journal->forms = (struct form_span){RECORD_FORM_RAW, .end = UINT64_MAX, .done = journal->written};
}

const struct spool_journal_ops sim_journal_ops = {state, free_bytes, append, next_synced, start_read, next_read, next_damage,
	offset_at, measure, put_offsets, offsets_reserved, trim, scan, enqueued, import_part, next_command, close_journal,
	complete, NULL, NULL};

static void discard_unsynced(struct sim_journal *journal)
{
	struct spool_batch batch;

	while (queue_take(&journal->waiting, &batch, sizeof batch) || next_synced(journal, &batch)) {
		blob_drop(batch.records);
		stamp_drop(&batch.stamp);
	}
	queue_fini(&journal->waiting);
	queue_fini(&journal->stored);
	queue_fini(&journal->reads);
	queue_fini(&journal->answers);
	buffer_fini(&journal->new_offsets);
	journal->written = journal->synced;
	journal->deletable = journal->first;
	journal->inbox_imported = journal->inbox_first;
	journal->offsets_put = journal->offsets_synced = 0;
	journal->is_full = false;
	journal->forms = (struct form_span){0};
}

struct past sim_journal_open(struct sim_journal *journal)
{
	bool was_clean = !journal->is_dirty;

	ASSERT(journal->runs < STREAM_RUNS_MAX);
	discard_unsynced(journal);
	scan(journal);
	journal->is_dirty = true;
	journal->run[journal->runs] = (struct stream_run){(uint64_t)(journal->runs + 1) << 32, journal->synced};
	journal->runs++;
	return (struct past){.first = journal->first,
		.next = journal->synced,
		.run = journal->run,
		.runs = journal->runs,
		.offsets = buffer_bytes(&journal->offsets),
		.was_clean = was_clean,
		.is_spool = true};
}

bool sim_journal_has_work(const struct sim_journal *journal)
{
	return journal->synced < journal->written || journal->offsets_synced < journal->offsets_put ||
		journal->first < journal->deletable || !queue_is_empty(&journal->reads);
}

void sim_journal_work(struct sim_journal *journal)
{
	const struct spool_batch *next;
	uint64_t offset;

	if (journal->error != 0)
		return;
	if (journal->offsets_synced < journal->offsets_put) {
		buffer_clear(&journal->offsets);
		buffer_append(&journal->offsets, buffer_bytes(&journal->new_offsets));
		journal->offsets_synced = journal->offsets_put;
	}
	journal->first = journal->deletable;
	while ((next = queue_first(&journal->waiting, sizeof *next)) != NULL &&
		blob_size(next->records) <= free_bytes(journal)) {
		if (journal->inbox_first < journal->inbox_imported && journal->number[journal->synced] == journal->inbox_first)
			journal->inbox_first += next->count;
		journal->synced += next->count;
		(void)queue_take(&journal->waiting, queue_put(&journal->stored, sizeof *next), sizeof *next);
	}
	journal->is_full = next != NULL;
	while (queue_take(&journal->reads, &offset, sizeof offset))
		*(uint64_t *)queue_put(&journal->answers, sizeof offset) = offset;
}

void sim_journal_fini(struct sim_journal *journal)
{
	discard_unsynced(journal);
	buffer_fini(&journal->offsets);
}
