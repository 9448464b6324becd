/*
 * journal_write.c - appending, and the choice of the writer thread's next job.
 *
 *     journal_append -> waiting -> (written and synced by a job) -> stored -> journal_next_stored
 */
#include <unistd.h>

#include "core/base/check.h"
#include "disk/journal/journal_internal.h"

#define METADATA_GROWTH 1024 /* bytes of the offsets file that are left for new segments and runs */
#define PENDING_MAX (8u * 1024 * 1024)   /* bytes of memory in batches that wait for the disk */
#define BATCHES_KEPT 128                 /* slots of an empty queue; a burst of small batches needs thousands */
#define NSEC_PER_MSEC 1000000
#define FULL_RETRY 500                   /* msec */
#define CHECKPOINT_DELAY 900             /* msec from a sync until `places` records it */

static size_t memory_of(const struct blob *records)
{
	return records->capacity + sizeof(struct journal_batch);
}

static void release_if_empty(struct queue *batches)
{
	if (queue_is_empty(batches) && batches->capacity > BATCHES_KEPT)
		queue_fini(batches);
}

/* Whether a batch written at `wall` would make a segment that began at `since` span too much of the retention time. */
static bool exceeds_time_span(const struct journal *journal, msec since, msec wall)
{
	msec age = journal->state.retention.age;

	return age != MSEC_NEVER && (wall > since ? wall - since : since - wall) > age / JOURNAL_AGE_PARTS;
}

void journal_write_roll(struct journal *journal)
{
	journal_table_add(journal, (struct journal_segment){.first = journal->state.next, .since = MSEC_NEVER});
}

static void choose_batches(struct journal *journal)
{
	const struct journal_batch *batch = queue_first(&journal->waiting, sizeof *batch);
	const struct journal_segment *last = journal_table_last(journal);
	size_t count = journal->waiting.count - journal->waiting.first;
	msec since;

	if (last->first < journal->state.next &&
		(last->size >= journal_table_segment_max(journal) || exceeds_time_span(journal, last->since, batch->wall)))
		journal_write_roll(journal);
	last = journal_table_last(journal);
	since = last->first < journal->state.next ? last->since : batch->wall;
	for (size_t i = 0; i < count && !exceeds_time_span(journal, since, batch[i].wall); i++)
		*(struct journal_batch *)queue_put(&journal->job.batches, sizeof *batch) = batch[i];
}

static void choose_positions(struct journal *journal)
{
	bool compacts = journal->positions.size > 0 && journal->snapshot_end <= journal->state.next;

	buffer_append(&journal->job.positions, buffer_bytes(&journal->positions));
	sync_set_move(&journal->job.inputs, &journal->inputs);
	journal->job.compact_below = compacts ? journal->state.next : UINT64_MAX;
	if (compacts)
		journal->snapshot_end = UINT64_MAX;
}

/* Fills in the job. false: there is nothing to do now. */
static bool plan(struct journal *journal)
{
	struct journal_job *job = &journal->job;
	bool deletes = !queue_is_empty(&journal->to_delete), retries = journal->may_retry || deletes;
	bool has_input = (!queue_is_empty(&journal->waiting) || journal->positions.size > 0) &&
		(retries || (journal->batches_full == 0 && journal->is_run_stored));
	bool has_offsets = deletes || (journal->is_urgent && (retries || journal->offsets_full == 0));
	struct aux_queue *aux = &journal->aux[AUX_BEFORE_LATER_WRITES];
	struct queue empty = job->to_delete;

	if (journal->error != 0 || (!has_input && !has_offsets && queue_is_empty(&aux->waiting)))
		return false;
	ASSERT(queue_is_empty(&job->batches) && queue_is_empty(&job->to_delete) && job->offsets.size == 0);
	journal_aux_prepare(aux);
	if (has_input)
		choose_positions(journal);
	if (has_input && !queue_is_empty(&journal->waiting))
		choose_batches(journal);
	if (job->tail.first != journal_table_last(journal)->first) {
		if (job->tail.fd >= 0)
			close(job->tail.fd);
		job->tail = (struct journal_file){-1, journal->options.stream, journal_table_last(journal)->first, 0};
	}
	if (has_offsets) {
		journal_offsets_encode(&journal->state, &journal->options.stream, &job->offsets);
		journal->offsets_in_job = journal->offsets_version;
		journal->is_dirty = journal->is_urgent = false;
	}
	job->to_delete = journal->to_delete;
	job->first = journal_table_at(journal, 0)->first;
	job->needs_offsets = !journal->is_run_stored;
	journal->to_delete = empty;
	journal->is_deleting = deletes;
	journal->may_retry = false;
	return true;
}

/* Returns the error if it means a full disk, which is temporary. Records any other error as fatal, and returns 0. */
static int classify_error(struct journal *journal, int error)
{
	if (journal_job_is_full(error))
		return error;
	if (journal->error == 0)
		journal->error = error;
	return 0;
}

void journal_write_collect(struct journal *journal)
{
	struct journal_job *job = &journal->job;
	struct journal_batch batch;
	int batches_full = classify_error(journal, job->batches_error);

	if (job->offsets.size > 0) {
		journal->offsets_capacity = job->offsets_capacity;
		journal->offsets_full = classify_error(journal, job->offsets_error);
		journal->is_urgent = journal->is_urgent || job->offsets_error != 0;
		if (job->offsets_error == 0) {
			journal->offsets_synced = journal->offsets_in_job;
			journal->is_run_stored = true;
		}
	}
	if (!queue_is_empty(&job->batches) || job->positions.size > 0)
		journal->batches_full = batches_full;
	if (job->input_error != 0)
		journal->input_error = job->input_error;
	if (job->positions_written > 0)
		buffer_drop_front(&journal->positions, job->positions_written);
	buffer_fini(&job->positions);
	/* While a job without batches ran, journal_trim may have begun another segment. */
	if (journal_table_last(journal)->first == job->tail.first)
		journal_table_last(journal)->size = job->tail.size;
	for (size_t i = 0; i < job->written && queue_take(&journal->waiting, &batch, sizeof batch); i++) {
		journal_table_add_time(journal, batch.sequence, batch.wall);
		journal->state.next = batch.sequence + batch.count;
		journal->pending -= memory_of(batch.records);
		journal->is_dirty = true;
		*(struct journal_batch *)queue_put(&journal->stored, sizeof batch) = batch;
	}
	job->batches.count = 0;
	release_if_empty(&job->batches);
	release_if_empty(&journal->waiting);
	buffer_fini(&job->offsets);
	journal->is_deleting = false;
	journal_aux_finish(&journal->aux[AUX_BEFORE_LATER_WRITES]);
}

static void run_job(struct journal *journal)
{
	journal_aux_run(&journal->aux[AUX_BEFORE_LATER_WRITES]);
	journal_job_run(&journal->job);
}

void journal_write_now(struct journal *journal)
{
	bool has_batches = true;

	journal->may_retry = true;
	while (plan(journal)) {
		run_job(journal);
		journal_write_collect(journal);
		has_batches = has_batches && journal->batches_full == 0 && !queue_is_empty(&journal->waiting);
		if (!has_batches && journal->is_dirty)
			journal->is_urgent = true;
	}
}

/* ---- in the background ---- */

static void on_retry(uv_timer_t *timer)
{
	struct journal *journal = timer->data;

	journal->may_retry = true;
	journal_write_start(journal);
}

static void on_checkpoint(uv_timer_t *timer)
{
	struct journal *journal = timer->data;

	journal->is_urgent = journal->is_urgent || journal->is_dirty;
	journal_write_start(journal);
}

static void in_thread(void *self)
{
	struct journal *journal = self;
	uint64_t start = uv_hrtime();

	run_job(journal);
	journal->job.elapsed = (msec)((uv_hrtime() - start) / NSEC_PER_MSEC) + 1; /* rounded up, because 0 means none */
	uv_sem_post(&journal->writer.done);
}

static void after_thread(void *self)
{
	struct journal *journal = self;
	bool has_result = journal->writer.is_running; /* journal_sync may have collected it */

	if (!journal_task_end(journal, &journal->writer))
		return;
	journal->writes.finished++;
	journal->writes.last_time = journal->job.elapsed;
	if (has_result)
		journal_write_collect(journal);
	journal_write_start(journal);
	journal_settle(journal);
}

void journal_write_start(struct journal *journal)
{
	if (!journal->options.loop)
		return;
	if (!journal->writer.is_queued && plan(journal)) {
		journal->writes.started++;
		journal_task_start(journal, &journal->writer, in_thread, after_thread);
	}
	if (journal->error != 0)
		return;
	if (journal_is_full(journal) && !uv_is_active((uv_handle_t *)&journal->retry))
		uv_timer_start(&journal->retry, on_retry, FULL_RETRY, 0);
	if (!journal->is_dirty)
		uv_timer_stop(&journal->checkpoint);
	else if (!journal->is_urgent && !uv_is_active((uv_handle_t *)&journal->checkpoint))
		uv_timer_start(&journal->checkpoint, on_checkpoint, CHECKPOINT_DELAY, 0);
}

/* ---- the interface ---- */

bool journal_has_room(const struct journal *journal)
{
	return journal->pending < PENDING_MAX && !journal_is_full(journal) && journal->error == 0;
}

void journal_append(struct journal *journal, struct blob *records, uint64_t count, msec wall, const struct stamp *stamp)
{
	struct journal_batch batch = {records, journal->next, count, msec_max(0, wall), stamp_keep(stamp)};

	ASSERT(!journal->is_closed && count > 0 && blob_size(records) >= count);
	*(struct journal_batch *)queue_put(&journal->waiting, sizeof batch) = batch;
	journal->next += count;
	journal->pending += memory_of(records);
	journal_write_start(journal);
}

bool journal_next_stored(struct journal *journal, struct journal_batch *out)
{
	bool has_batch = queue_take(&journal->stored, out, sizeof *out);

	release_if_empty(&journal->stored);
	return has_batch;
}

uint64_t journal_written(const struct journal *journal)
{
	return journal->next;
}

uint64_t journal_synced(const struct journal *journal)
{
	return journal->state.next;
}

bool journal_is_idle(const struct journal *journal)
{
	return queue_is_empty(&journal->waiting) && queue_is_empty(&journal->stored);
}

bool journal_is_full(const struct journal *journal)
{
	return journal->error == 0 && (journal->batches_full != 0 || journal->offsets_full != 0);
}

struct spool_writes journal_writes(const struct journal *journal)
{
	return journal->writes;
}

int journal_error(const struct journal *journal)
{
	return journal->error;
}

void journal_put_offsets(struct journal *journal, struct bytes offsets)
{
	struct buffer copy = {0}; /* `offsets` may point into the buffer that journal_open exposed */

	ASSERT(!journal->is_closed);
	buffer_append(&copy, offsets);
	buffer_fini(&journal->state.offsets);
	journal->state.offsets = copy;
	journal->offsets_version++;
	journal->is_urgent = true;
	journal_write_start(journal);
}

void journal_put_positions(struct journal *journal, const struct journal_positions *positions)
{
	ASSERT(!journal->is_closed && positions->end >= journal->next);
	journal_positions_encode(positions, journal->state.run[journal->state.runs - 1].number, &journal->positions);
	if (positions->inputs)
		sync_set_move(&journal->inputs, positions->inputs);
	buffer_fini(&journal->recovered_positions);
	if (positions->is_snapshot && journal->snapshot_end == UINT64_MAX)
		journal->snapshot_end = positions->end;
	if (positions->end == journal->next)
		journal_write_start(journal);
}

bool journal_has_lost_positions(const struct journal *journal)
{
	return journal->has_lost_positions;
}

bool journal_is_storing_positions(const struct journal *journal)
{
	return journal->positions.size > 0 && journal->error == 0 && !journal_is_full(journal);
}

int journal_input_error(const struct journal *journal)
{
	return journal->input_error;
}

struct bytes journal_recovered_positions(const struct journal *journal)
{
	return buffer_bytes(&journal->recovered_positions);
}

size_t journal_offsets_reserved(const struct journal *journal)
{
	struct buffer file = {0};

	if (journal->offsets_capacity == 0)
		return 0;
	journal_offsets_encode(&journal->state, &journal->options.stream, &file);
	size_t metadata = file.size - journal->state.offsets.size + METADATA_GROWTH;
	buffer_fini(&file);
	return journal->offsets_capacity > metadata ? journal->offsets_capacity - metadata : 1;
}

uint64_t journal_offsets_version(const struct journal *journal)
{
	return journal->offsets_version;
}

bool journal_offsets_are_blocked(const struct journal *journal)
{
	return journal->offsets_full != 0;
}

uint64_t journal_offsets_synced(const struct journal *journal)
{
	return journal->offsets_synced;
}
