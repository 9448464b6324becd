/* stream_sim_disk.c - the Raft store and the journal of a simulated host; see stream_sim.h. Each can stall on its own. */
#include "core/base/minmax.h"
#include "tests/sim/stream_sim.h"

#define PAGE_RECORDS 16
#define UNSYNCED_MAX 40 /* records */

/* ---- the Raft store ---- */

static void drop_entries(struct sim_raft_store *store, uint64_t below, uint64_t from)
{
	struct queue *entries = &store->entries;
	const struct log_entry *entry = entries->item;

	while (!queue_is_empty(entries) && entry[entries->count - 1].head.index >= from)
		blob_drop(entry[--entries->count].payload);
	while (!queue_is_empty(entries) && entry[entries->first].head.index < below)
		blob_drop(entry[entries->first++].payload);
}

static void drop_chunks(struct sim_raft_store *store, uint64_t below)
{
	while (store->chunks.count > 0 && store->chunks.slot[0].key < below)
		blob_drop(number_table_remove(&store->chunks, store->chunks.slot[0].key));
}

void stream_sim_store(struct stream_host *host, struct persist *persist)
{
	struct sim_raft_store *store = &host->store;

	host->world->oracle->on_persist(host, persist);
	if (persist->has_hard)
		store->hard = persist->hard;
	if (persist->chunk) {
		ASSERT(persist->chunk_number == 0);
		blob_drop(number_table_get(&store->chunks, persist->chunk_of));
		number_table_put(&store->chunks, persist->chunk_of, blob_keep(persist->chunk));
	}
	if (persist->has_meta) {
		store->meta = persist->meta;
		drop_chunks(store, store->meta.index);
	}
	drop_entries(store, persist->log_first, persist->truncate_from > 0 ? persist->truncate_from : UINT64_MAX);
	for (size_t i = 0; i < persist->count; i++)
		*(struct log_entry *)queue_put(&store->entries, sizeof(struct log_entry)) = (struct log_entry){
			persist->entry[i].head, blob_keep(persist->entry[i].payload)};
	persist_free(persist);
}

struct image stream_sim_image(const struct stream_host *host, struct blob **chunk)
{
	const struct sim_raft_store *store = &host->store;

	*chunk = number_table_get(&store->chunks, store->meta.index);
	return (struct image){.hard = store->hard,
		.meta = store->meta,
		.chunk = chunk,
		.entry = queue_first(&store->entries, sizeof(struct log_entry)),
		.count = store->entries.count - store->entries.first,
		.committed = store->committed};
}

/* ---- the journal ---- */

static struct sim_record_journal *journal_of(void *self)
{
	return &((struct stream_host *)self)->journal;
}

static void erase(struct sim_record_journal *journal, uint64_t first, uint64_t end)
{
	for (uint64_t offset = first; offset < end; offset++)
		journal->value[offset] = 0;
}

static void cancel_reads(struct sim_record_journal *journal)
{
	struct stream_disk_read answer;

	while (queue_take(&journal->answers, &answer, sizeof answer))
		blob_drop(answer.page);
	queue_fini(&journal->answers);
	queue_fini(&journal->requests);
}

static struct stream_disk_status status(void *self)
{
	struct stream_disk_status status = journal_of(self)->status;

	status.first = journal_of(self)->first;
	status.is_busy = status.written - status.synced >= UNSYNCED_MAX;
	status.is_cutting = ((struct stream_host *)self)->uncut != NULL;
	return status;
}

static void begin_cut(struct stream_host *host)
{
	struct stream_world *world = host->world;
	const struct queue *waiting = &host->store.waiting;

	if (world->cut_time_max == 0 || host->uncut)
		return;
	host->uncut = memory_new(sizeof *host->uncut);
	host->uncut->status = host->journal.status;
	host->uncut->status.first = host->journal.first;
	memcpy(host->uncut->value, host->journal.value, sizeof host->uncut->value);
	if (!queue_is_empty(waiting))
		host->uncut->last_token = ((struct persist **)waiting->item)[waiting->count - 1]->token;
	host->uncut->until = world->now + (msec)rng_below(&world->rng, (uint64_t)world->cut_time_max);
}

static void end_cut(struct stream_host *host)
{
	memory_free(host->uncut);
	host->uncut = NULL;
	host->has_input = true;
}

/* Records that were damaged meanwhile stay damaged. */
static void undo_cut(struct stream_host *host)
{
	struct sim_record_journal *journal = &host->journal;
	const struct sim_uncut_journal *uncut = host->uncut;
	uint64_t kept = u64_min(journal->status.synced, uncut->status.synced);

	stream_sim_log(host, "loses a cut; its journal ends at", uncut->status.synced);
	host->world->count[SEEN_UNDONE_CUTS]++;
	erase(journal, kept, STREAM_SIM_RECORDS);
	for (uint64_t offset = kept; offset < uncut->status.synced; offset++) {
		journal->value[offset] = uncut->value[offset];
		if (uncut->value[offset] == 0 && offset >= uncut->status.first)
			ranges_add(&journal->torn, offset, offset + 1);
	}
	journal->first = uncut->status.first;
	journal->status.owner = uncut->status.owner;
	journal->status.written = journal->status.synced = uncut->status.synced;
}

static void set_owner(void *self, uint64_t incarnation)
{
	journal_of(self)->status.owner = incarnation;
}

static void archive(void *self)
{
	struct stream_host *host = self;

	host->world->oracle->on_journal(host, JOURNAL_IS_ARCHIVED, 0);
	if (host->journal.status.written > 0)
		begin_cut(host);
	stream_sim_wipe_journal(host);
}

static enum stream_archive archive_from(void *self, uint64_t first)
{
	struct stream_host *host = self;

	if (host->journal.status.is_full)
		return STREAM_ARCHIVE_NO_ROOM;
	if (host->uncut || rng_below(&host->world->rng, 2) == 0)
		return STREAM_ARCHIVE_PENDING;
	stream_sim_log(host, "archives its journal from", first);
	host->journal.status.synced = host->journal.status.written;
	host->world->oracle->on_journal(host, JOURNAL_TAIL_IS_ARCHIVED, first);
	return STREAM_ARCHIVE_DONE;
}

static void write_batch(struct stream_host *host, struct stream_batch batch)
{
	struct buffer room = {0};

	host->world->count[SEEN_COMPRESSED] += compression_is_used(batch.records);
	for (int tries = 0; !stream_batch_decompress(&batch, &room); tries++)
		ASSERT(tries < 10); /* a test may make libzstd fail at random */
	host->world->oracle->on_batch(host, batch);
	for (uint64_t i = 0; i < batch.count; i++)
		host->journal.value[batch.first + i] = stream_sim_next_value(&batch.records);
	buffer_fini(&room);
}

static void append(void *self, const struct stream_batch *batch)
{
	struct stream_host *host = self;

	stream_sim_require(host->world, batch->first == host->journal.status.written, "a batch does not continue the journal");
	write_batch(host, *batch);
	host->journal.status.written += batch->count;
}

static void set_end(void *self, uint64_t end)
{
	struct stream_host *host = self;
	struct sim_record_journal *journal = &host->journal;

	stream_sim_log(host, "sets the end of its journal to", end);
	stream_sim_require(host->world,
		end <= journal->status.written || journal->status.synced == journal->status.written || journal->status.is_full,
		"skipping records blocks on an unfinished write");
	host->world->oracle->on_journal(host, JOURNAL_IS_CUT, end);
	begin_cut(host);
	erase(journal, u64_min(end, journal->status.synced), journal->status.written);
	journal->status.written = journal->status.synced = end;
	journal->first = u64_min(journal->first, end);
}

static void trim(void *self, uint64_t first, struct stream_retention retention)
{
	struct sim_record_journal *journal = journal_of(self);

	(void)retention;
	if (status(self).is_cutting)
		return;
	first = u64_min(first, journal->status.synced);
	erase(journal, journal->first, first);
	journal->first = u64_max(journal->first, first);
}

static void patch(void *self, struct bytes page)
{
	struct stream_host *host = self;
	struct stream_batch batch;

	host->world->count[SEEN_PATCHES]++;
	stream_sim_require(host->world, stream_page_range(page).end <= host->journal.status.synced,
		"a patch is beyond the end");
	while (rng_below(&host->world->rng, 8) > 0 && stream_batch_next(&page, &batch))
		write_batch(host, batch);
}

static void start_read(void *self, uint64_t offset, size_t size, bool wants_plain)
{
	(void)wants_plain;
	ASSERT(size > 0 && offset < journal_of(self)->status.synced);
	*(uint64_t *)queue_put(&journal_of(self)->requests, sizeof offset) = offset;
}

/* As in a real journal, a page may start before the requested record. */
static struct stream_disk_read read_page(const struct stream_host *host, uint64_t offset)
{
	const struct sim_record_journal *journal = &host->journal;
	uint64_t first = offset - (offset > 0 && journal->value[offset - 1] != 0), end = offset;
	struct buffer records = {0}, room = {0};

	while (end < journal->status.synced && journal->value[end] == 0)
		end++;
	if (end > offset)
		return (struct stream_disk_read){.end = end};
	for (end = first; end < u64_min(journal->status.synced, first + PAGE_RECORDS) && journal->value[end] != 0; end++)
		stream_sim_put_sized_record(host->world, &records, journal->value[end]);
	struct stream_batch batch = {first, end - first, .records = buffer_bytes(&records)};

	stream_sim_draw_form(host->world, &batch, &room);
	struct blob *page = stream_batch_to_page(&batch);

	buffer_fini(&records);
	buffer_fini(&room);
	return (struct stream_disk_read){.page = page};
}

static bool next_read(void *self, struct stream_disk_read *out)
{
	return queue_take(&journal_of(self)->answers, out, sizeof *out);
}

static bool next_damage(void *self, struct range *out)
{
	struct ranges *torn = &journal_of(self)->torn;

	*out = ranges_next(torn, 0);
	ranges_remove(torn, out->first, out->end);
	return out->first < out->end;
}

/* The journal has no dates, so a search is as precise as the extents. */
static uint64_t offset_at(void *self, uint64_t first, struct age_limit limit)
{
	(void)self;
	(void)limit;
	return first;
}

static struct retention_clock get_clock(void *self, msec *pause)
{
	const struct stream_host *host = self;

	*pause = msec_max(0, host->world->now - host->journal.clock_put_at);
	return host->journal.clock;
}

static void put_clock(void *self, msec now, struct retention_clock *clock)
{
	struct sim_record_journal *journal = journal_of(self);

	if (status(self).is_cutting || !retention_clock_take_change(clock))
		return;
	journal->clock = *clock;
	journal->clock.save_in = 0; /* it is not stored */
	journal->clock_put_at = now;
}

const struct stream_disk_ops stream_sim_journal_ops = {status, set_owner, archive, archive_from, append, set_end, trim, patch,
	start_read, next_read, next_damage, offset_at, get_clock, put_clock};

/* ---- both ---- */

void stream_sim_disk_step(struct stream_host *host)
{
	struct sim_record_journal *journal = &host->journal;
	msec now = host->world->now;
	struct persist *persist;
	uint64_t offset;

	while (now >= host->store.stalled_until && queue_take(&host->store.waiting, &persist, sizeof(struct persist *))) {
		uint64_t token = persist->token;

		stream_sim_store(host, persist);
		group_persisted(host->group, now, token, OK);
		host->has_input = true;
	}
	if (host->uncut && now < host->uncut->until)
		return;
	if (host->uncut)
		end_cut(host);
	if (journal->status.synced < journal->status.written && now >= journal->stalled_until && !journal->status.is_full) {
		journal->status.synced = journal->status.written;
		host->has_input = true;
	}
	while (queue_take(&journal->requests, &offset, sizeof offset)) {
		*(struct stream_disk_read *)queue_put(&journal->answers, sizeof(struct stream_disk_read)) = read_page(host,
			offset);
		host->has_input = true;
	}
}

/* Some unsynced writes survive. In the journal, they may follow one that is torn. */
void stream_sim_disk_crash(struct stream_host *host)
{
	struct sim_record_journal *journal = &host->journal;
	struct rng *rng = &host->world->rng;
	uint64_t synced = journal->status.synced, end = synced + rng_below(rng, journal->status.written - synced + 1);
	struct persist *persist;

	while (rng_below(rng, 2) && queue_take(&host->store.waiting, &persist, sizeof(struct persist *)))
		stream_sim_store(host, persist);
	while (queue_take(&host->store.waiting, &persist, sizeof(struct persist *)))
		persist_free(persist);
	cancel_reads(journal);
	if (host->uncut && rng_below(rng, 4) > 0) {
		undo_cut(host);
		synced = end = journal->status.synced;
	}
	if (host->uncut)
		end_cut(host);
	erase(journal, end, journal->status.written);
	journal->status.written = journal->status.synced = end;
	if (end > synced + 1 && rng_below(rng, 4) > 0) {
		erase(journal, synced, end - 1);
		ranges_add(&journal->torn, synced, end - 1);
		host->world->count[SEEN_TORN_WRITES]++;
	}
}

void stream_sim_wipe_journal(struct stream_host *host)
{
	cancel_reads(&host->journal);
	ranges_fini(&host->journal.torn);
	memset(&host->journal, 0, sizeof host->journal);
}

void stream_sim_wipe(struct stream_host *host)
{
	ASSERT(!host->group);
	stream_sim_wipe_journal(host);
	drop_entries(&host->store, 0, 0);
	drop_chunks(&host->store, UINT64_MAX);
	queue_fini(&host->store.entries);
	queue_fini(&host->store.waiting);
	number_table_fini(&host->store.chunks);
	host->store = (struct sim_raft_store){0};
}

void stream_sim_copy_disk(struct stream_host *to, const struct stream_host *from)
{
	struct blob *chunk;
	struct image image = stream_sim_image(from, &chunk);
	uint64_t synced = from->journal.status.synced;

	stream_sim_wipe(to);
	to->store = (struct sim_raft_store){.hard = image.hard, .meta = image.meta, .committed = image.committed};
	if (chunk)
		number_table_put(&to->store.chunks, image.meta.index, blob_keep(chunk));
	for (size_t i = 0; i < image.count; i++)
		*(struct log_entry *)queue_put(&to->store.entries,
			sizeof(struct log_entry)) = (struct log_entry){image.entry[i].head, blob_keep(image.entry[i].payload)};
	to->journal.status = (struct stream_disk_status){.owner = from->journal.status.owner,
		.written = synced,
		.synced = synced};
	to->journal.first = from->journal.first;
	memcpy(to->journal.value, from->journal.value, synced * sizeof *to->journal.value);
	for (struct range torn = ranges_next(&from->journal.torn, 0); torn.first < torn.end;
		torn = ranges_next(&from->journal.torn, torn.end))
		ranges_add(&to->journal.torn, torn.first, torn.end);
}
