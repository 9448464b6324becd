/* journal.c - opens and closes a journal, and collects its notices. journal_internal.h lists the other parts. */
#include "disk/journal/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/keys/key.h"
#include "io/os/file.h"
#include "disk/journal/journal_internal.h"
#include "disk/raftlog/store_directory.h"

/* ---- notices ---- */

void journal_notify(struct journal *journal, struct journal_event event)
{
	*(struct journal_event *)queue_put(&journal->events, sizeof event) = event;
}

/* Returns the first part of the range that was not reported yet, which may be empty. */
static struct journal_range unreported(const struct journal *journal, struct journal_range range)
{
	const struct journal_range *known = journal->damaged.item;

	for (size_t i = 0; i < journal->damaged.count && known[i].first < range.end; i++) {
		if (known[i].first > range.first)
			range.end = known[i].first;
		else if (known[i].end > range.first)
			range.first = known[i].end;
	}
	return range;
}

/* The list stays sorted. */
static void remember_damage(struct journal *journal, struct journal_range range)
{
	struct journal_range *at = queue_put(&journal->damaged, sizeof range);

	for (; at != journal->damaged.item && at[-1].first > range.first; at--)
		at[0] = at[-1];
	*at = range;
}

void journal_report_damage(struct journal *journal, uint64_t segment, struct journal_range range)
{
	while (range.first < range.end) {
		struct journal_range part = unreported(journal, range);

		if (part.first >= part.end)
			return;
		journal_notify(journal, (struct journal_event){JOURNAL_DAMAGED, segment, part.first, part.end - part.first, 0});
		remember_damage(journal, part);
		range.first = part.end;
	}
}

void journal_report_header(struct journal *journal, struct journal_segment *segment)
{
	if (!segment->was_reported)
		journal_notify(journal,
			(struct journal_event){JOURNAL_DAMAGED, segment->first, segment->first, 0, JOURNAL_SEGMENT_HEAD});
	segment->was_reported = true;
}

bool journal_next_notice(struct journal *journal, struct journal_notice *out)
{
	char id[ID_TEXT_SIZE], name[JOURNAL_NAME_SIZE] = JOURNAL_OFFSETS_NAME;
	struct journal_event event;

	if (!queue_take(&journal->events, &event, sizeof event))
		return false;
	*out = (struct journal_notice){.kind = event.kind, .first = event.first, .count = event.count, .bytes = event.bytes};
	if (event.kind == JOURNAL_TAIL_CUT || event.kind == JOURNAL_DAMAGED)
		journal_segment_name(event.segment, name);
	else if (event.kind == JOURNAL_POSITIONS_CUT)
		snprintf(name, sizeof name, JOURNAL_POSITIONS_NAME);
	id_format(&journal->options.stream, id);
	snprintf(out->file, sizeof out->file, "%s/%s/%s", journal->options.directory, id, name);
	return true;
}

/* ---- releasing ---- */

void journal_drop_batches(struct queue *batches)
{
	struct journal_batch batch;

	while (queue_take(batches, &batch, sizeof batch)) {
		blob_drop(batch.records);
		stamp_drop(&batch.stamp);
	}
	queue_fini(batches);
}

static void journal_free(struct journal *journal)
{
	const int fd[] = {journal->job.tail.fd, journal->directory, journal->lock};
	struct queue *const queue[] = {&journal->marks, &journal->events, &journal->damaged, &journal->to_delete,
		&journal->job.to_delete, &journal->job.batches, &journal->requests, &journal->parts, &journal->seeks,
		&journal->readings};
	struct journal_part part;
	struct journal_request request;
	struct journal_reading reading;

	for (size_t i = 0; i < sizeof fd / sizeof fd[0]; i++)
		if (fd[i] >= 0)
			close(fd[i]);
	journal_drop_batches(&journal->waiting);
	journal_drop_batches(&journal->stored);
	while (queue_take(&journal->readings, &reading, sizeof reading)) {
		journal_drop_batches(&reading.patch.batches);
		journal_part_fini(&reading.part);
	}
	while (queue_take(&journal->requests, &request, sizeof request))
		journal_drop_batches(&request.patch);
	while (journal_next_part(journal, &part))
		journal_part_fini(&part);
	for (size_t i = 0; i < sizeof queue / sizeof queue[0]; i++)
		queue_fini(queue[i]);
	for (size_t i = 0; i < AUX_ORDERS; i++) {
		queue_fini(&journal->aux[i].waiting);
		queue_fini(&journal->aux[i].running);
	}
	buffer_fini(&journal->recovered_positions);
	buffer_fini(&journal->positions);
	sync_set_fini(&journal->inputs);
	sync_set_fini(&journal->job.inputs);
	journal_offsets_fini(&journal->state);
	uv_sem_destroy(&journal->writer.done);
	uv_sem_destroy(&journal->aux_writer.done);
	uv_sem_destroy(&journal->reader.done);
	memory_free(journal);
}

void journal_settle(struct journal *journal)
{
	void (*on_detached)(void *self) = journal->on_detached;

	if (journal->open_timers > 0 || journal->writer.is_queued || journal->reader.is_queued || journal->aux_writer.is_queued)
		return;
	journal->on_detached = NULL;
	if (journal->is_closed)
		journal_free(journal);
	else if (on_detached)
		on_detached(journal->detached_self);
}

/* ---- the loop ---- */

void journal_attach(struct journal *journal, struct uv_loop_s *loop)
{
	ASSERT(!journal->options.loop && journal->open_timers == 0);
	journal->options.loop = loop;
	uv_timer_init(loop, &journal->retry);
	uv_timer_init(loop, &journal->checkpoint);
	journal->retry.data = journal->checkpoint.data = journal;
	journal->open_timers = 2;
	journal_write_start(journal);
	journal_read_start(journal);
}

static void on_timer_closed(uv_handle_t *handle)
{
	struct journal *journal = handle->data;

	journal->open_timers--;
	journal_settle(journal);
}

static void leave_loop(struct journal *journal)
{
	journal->options.loop = NULL;
	uv_close((uv_handle_t *)&journal->retry, on_timer_closed);
	uv_close((uv_handle_t *)&journal->checkpoint, on_timer_closed);
}

void journal_detach(struct journal *journal, void (*done)(void *self), void *self)
{
	ASSERT(journal->options.loop && !journal->aux_writer.is_queued);
	journal->on_detached = done;
	journal->detached_self = self;
	leave_loop(journal);
}

/* ---- tasks ---- */

void journal_task_start(struct journal *journal, struct journal_task *task, thread_pool_step *work, thread_pool_step *after)
{
	ASSERT(!task->is_queued && !journal->is_closed);
	task->is_running = task->is_queued = true;
	thread_pool_submit(journal->options.loop, &task->work, work, after, journal);
}

bool journal_is_at_rest(const struct journal *journal)
{
	return !journal->writer.is_queued && !journal->aux_writer.is_queued && !journal->reader.is_queued &&
		queue_is_empty(&journal->waiting) && queue_is_empty(&journal->parts);
}

void journal_task_wait(struct journal_task *task)
{
	if (task->is_running)
		uv_sem_wait(&task->done);
	task->is_running = false;
}

bool journal_task_end(struct journal *journal, struct journal_task *task)
{
	journal_task_wait(task);
	task->is_queued = false;
	if (!journal->is_closed)
		return true;
	journal_settle(journal);
	return false;
}

void journal_finish_job(struct journal *journal)
{
	if (!journal->writer.is_running)
		return;
	journal_task_wait(&journal->writer);
	journal_write_collect(journal);
}

void journal_sync(struct journal *journal)
{
	journal_finish_job(journal);
	journal_write_now(journal);
	journal_write_start(journal);
}

/* ---- opening ---- */

static int open_directory(struct journal *journal)
{
	char path[STORE_PATH_MAX];
	int error = store_directory_create(journal->options.directory, &journal->options.stream, path);

	if (error == 0)
		error = store_directory_lock(path, &journal->lock);
	if (error == 0 && (journal->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
		error = errno;
	journal->job.directory = journal->directory;
	return error;
}

static int load_positions(struct journal *journal)
{
	struct positions_limit limit = {journal->state.next, journal->state.run, journal->state.runs};
	struct positions_found found;
	int error = journal_positions_recover(journal->directory, limit, &found);

	journal->recovered_positions = found.changes;
	journal->job.has_positions = found.end > found.first;
	journal->has_lost_positions = found.exists && !journal->job.has_positions;
	journal->snapshot_end = UINT64_MAX;
	if (found.unreadable > 0)
		journal_notify(journal, (struct journal_event){.kind = JOURNAL_POSITIONS_CUT, .bytes = found.unreadable});
	return error;
}

/* A journal that was restored from an older copy uses offsets again, which a newer file `clock` must not cover. */
static void load_clock(struct journal *journal)
{
	struct retention_clock *time = &journal->state.clock.time;

	journal_clock_read(journal->directory, &journal->state.clock);
	journal->clock_file = journal->state.clock;
	while (time->sightings > 0 && time->sighting[time->sightings - 1].end > journal->state.next)
		time->sightings--;
}

/* Reads the offsets file and the segments, and removes the clean-shutdown file. */
static int load(struct journal *journal, struct journal_found *found)
{
	struct journal_offsets *state = &journal->state;
	int offsets_error = journal_offsets_read(journal->directory, &journal->options.stream, state);
	uint64_t recorded = state->next;
	bool is_new, had_file;
	int error;

	if (offsets_error != 0 && offsets_error != ENOENT && offsets_error != EBADMSG)
		return offsets_error;
	error = journal_recover(journal, offsets_error != 0);
	if (error == 0)
		error = load_positions(journal);
	if (error != 0)
		return error;
	load_clock(journal);
	is_new = offsets_error == ENOENT && state->next == 0;
	if (offsets_error != 0)
		state->retention = (struct journal_retention){is_new ? 0 : UINT64_MAX, MSEC_NEVER};
	found->has_lost_offsets = offsets_error != 0 && !is_new;
	if (found->has_lost_offsets)
		journal_notify(journal, (struct journal_event){.kind = JOURNAL_OFFSETS_LOST});
	if (journal->options.replaces_retention)
		state->retention = journal->options.retention;
	(void)unlinkat(journal->directory, JOURNAL_PATCH_NAME, 0);
	had_file = unlinkat(journal->directory, JOURNAL_CLEAN_NAME, 0) == 0;
	if ((!had_file && errno != ENOENT) || fsync(journal->directory) != 0)
		return errno;
	/* Records after the recorded end mean that the offsets file and `clean` were restored from an older copy. */
	found->was_clean = is_new || (had_file && offsets_error == 0 && recorded == state->next);
	return 0;
}

/* The high half of a run number counts starts. The random low half distinguishes runs of two copies of the journal. */
static int begin_run(struct journal *journal)
{
	struct journal_offsets *state = &journal->state;
	const struct journal_segment *last = journal_table_last(journal);
	uint64_t before = state->runs > 0 ? state->run[state->runs - 1].number >> 32 : 0;
	uint32_t entropy;

	if (state->runs == JOURNAL_RUNS_MAX)
		memmove(state->run, state->run + 1, --state->runs * sizeof state->run[0]);
	key_entropy(&entropy, sizeof entropy);
	state->run[state->runs++] = (struct journal_run){(before + 1) << 32 | entropy, state->next};
	journal->next = state->next;
	journal->job.tail = (struct journal_file){-1, journal->options.stream, last->first, last->size};
	journal->is_urgent = true;
	journal_write_now(journal);
	return journal->error;
}

enum store_trouble journal_open(const struct journal_options *options, struct journal **out, struct journal_found *found)
{
	struct journal *journal = memory_new(sizeof *journal);
	struct journal_found loaded = {0};
	int error;

	journal->options = *options;
	journal->options.loop = NULL;
	journal->directory = journal->lock = journal->job.tail.fd = -1;
	journal->boot_id = journal_clock_boot_id();
	journal->observed_at = MSEC_NEVER;
	error = uv_sem_init(&journal->writer.done, 0) | uv_sem_init(&journal->reader.done, 0) |
		uv_sem_init(&journal->aux_writer.done, 0);
	ASSERT(error == 0);
	thread_pool_prepare();
	error = open_directory(journal);
	if (error == 0)
		error = load(journal, &loaded);
	if (error == 0)
		error = begin_run(journal);
	if (error != 0) {
		journal_free(journal);
		return error == ENOTSUP ? STORE_NEWER : store_trouble_of(error);
	}
	journal->offsets_capacity = journal_offsets_capacity(journal->directory);
	if (options->loop)
		journal_attach(journal, options->loop);
	*found = (struct journal_found){.first = journal_table_at(journal, 0)->first,
		.next = journal->next,
		.run = journal->state.run,
		.runs = journal->state.runs,
		.offsets = buffer_bytes(&journal->state.offsets),
		.was_clean = loaded.was_clean,
		.has_lost_offsets = loaded.has_lost_offsets,
		.retention = journal->state.retention};
	*out = journal;
	return STORE_NO_TROUBLE;
}

/* ---- closing ---- */

/* Failure loses nothing: the next start only marks more records as redelivered. */
static void mark_clean(const struct journal *journal)
{
	int fd = openat(journal->directory, JOURNAL_CLEAN_NAME, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return;
	close(fd);
	(void)fsync(journal->directory);
}

/* Tries to store the consumer offsets even after a failed read or write of a segment. */
static void store_offsets_anyway(struct journal *journal)
{
	struct buffer file = {0};

	journal_offsets_encode(&journal->state, &journal->options.stream, &file);
	if (journal_offsets_write(journal->directory, buffer_bytes(&file), &journal->job.offsets_successes) == 0)
		journal->offsets_synced = journal->offsets_version;
	buffer_fini(&file);
}

/* The next start would not find the records of a segment that was deleted or renamed after its last write. */
static bool is_segment_lost(const struct journal *journal, size_t n)
{
	const struct journal_segment *segment = journal_table_at(journal, n);
	struct journal_range records = unreported(journal,
		(struct journal_range){segment->first, journal_table_end(journal, n)});
	char name[JOURNAL_NAME_SIZE];

	journal_segment_name(segment->first, name);
	return records.first < records.end && faccessat(journal->directory, name, F_OK, 0) != 0 && errno == ENOENT;
}

static bool has_lost_segment(const struct journal *journal)
{
	for (size_t n = 0; n < journal_table_count(journal); n++)
		if (is_segment_lost(journal, n))
			return true;
	return false;
}

bool journal_lacks_files(const struct journal *journal)
{
	struct file_inode directory;

	return journal->error == ENOENT || (file_inode_at(journal->directory, "", &directory) == 0 && directory.links == 0) ||
		(journal_table_at(journal, 0)->first < journal_synced(journal) && is_segment_lost(journal, 0));
}

struct journal_closed journal_close(struct journal *journal)
{
	struct journal_closed closed = {.has_offsets = true};

	if (!journal)
		return closed;
	ASSERT(!journal->is_closed);
	if (journal->state.clock.time.sightings > 0 || journal->state.clock.time.grace > 0)
		journal_trim_save_clock(journal);
	journal->is_closed = true;
	journal_task_wait(&journal->reader);
	journal_aux_flush(journal);
	journal->is_urgent = journal->is_urgent || (journal->is_dirty && queue_is_empty(&journal->waiting));
	journal_write_now(journal);
	if (journal->error == 0 && has_lost_segment(journal))
		journal->error = ENOENT;
	if (journal->error != 0)
		store_offsets_anyway(journal);
	closed.error = journal->error != 0   ? journal->error
		: journal->batches_full != 0 ? journal->batches_full
					     : journal->offsets_full;
	closed.next = journal->state.next;
	closed.has_offsets = journal->offsets_synced == journal->offsets_version;
	if (closed.error == 0)
		mark_clean(journal);
	if (journal->options.loop)
		leave_loop(journal);
	else
		journal_settle(journal);
	return closed;
}
