/*
 * replica_journal.c - see replica_journal.h. replica_files.c carries out the steps.
 *
 * A step that blocks takes the files away from the loop, and runs in a thread. Meanwhile, later steps wait in a queue, and the
 * status is the one that all of them will produce.
 */
#include "disk/journal/replica_journal.h"

#include "client/publish/write_watch.h"
#include "core/base/minmax.h"
#include "disk/journal/journal_edit.h"
#include "disk/journal/replica_files.h"
#include "io/os/thread_pool.h"

#define DEFERRED_MAX (8 * (size_t)MIB) /* bytes of appends that wait for a blocking step */

/* What the loop knows while a blocking step has the files. */
struct forecast {
	struct stream_disk_status status;
	struct spool_writes writes; /* the step counts as an unfinished write */
	uint64_t bytes; /* in segments */
	size_t appended; /* bytes in deferred steps */
	size_t cuts; /* running and deferred steps that move the end */
	int error; /* from before the step */
};

struct replica_journal {
	enum { FILES_WITHOUT_LOOP, FILES_ON_LOOP, FILES_IN_STEP } place;
	struct replica_files files;
	struct uv_loop_s *loop;
	struct write_watch watch;
	struct range extracted; /* by the last STEP_ARCHIVE_FROM; empty once its result is returned or outdated */
	enum stream_archive extraction; /* that result */
	size_t *closing;

	/* FILES_IN_STEP: the thread owns `files`, `step` and `has_succeeded`. */
	struct thread_pool_task task;
	struct replica_step step;
	bool has_succeeded;
	struct queue deferred; /* struct replica_step */
	struct forecast forecast;
};

/* ---- steps ---- */

static struct stream_disk_status status_of(const struct replica_files *files)
{
	if (files->error != 0)
		return (struct stream_disk_status){.is_busy = true};
	return (struct stream_disk_status){.owner = files->owner,
		.first = journal_edit_first(files->journal),
		.written = journal_written(files->journal),
		.synced = journal_synced(files->journal),
		.is_busy = !journal_has_room(files->journal)};
}

static struct forecast start_forecast(const struct replica_journal *self)
{
	struct spool_writes writes = journal_writes(self->files.journal);

	writes.started = writes.finished + 1;
	return (struct forecast){status_of(&self->files), writes, .bytes = replica_journal_bytes(self),
		.error = replica_journal_error(self)};
}

static void add_to_forecast(struct forecast *forecast, const struct replica_step *step)
{
	struct stream_disk_status *status = &forecast->status;

	if (step->kind == STEP_SET_OWNER) {
		status->owner = step->number;
	} else if (step->kind == STEP_APPEND) {
		status->written += step->batch.count;
		forecast->appended += blob_size(step->batch.records);
		status->is_busy |= forecast->appended >= DEFERRED_MAX;
	} else if (step->kind == STEP_SET_END || step->kind == STEP_ARCHIVE) {
		status->written = status->synced = step->number;
		status->first = u64_min(status->first, step->number);
		forecast->cuts++;
	}
}

static void request(struct replica_journal *self, struct replica_step step);

static void run_step(void *context)
{
	struct replica_journal *self = context;

	self->has_succeeded = replica_files_run(&self->files, &self->step);
}

static void end_step(void *context)
{
	struct replica_journal *self = context;
	struct queue deferred = self->deferred;
	struct replica_step step;

	if (self->step.kind == STEP_CLOSE) {
		(*self->closing)--;
		queue_fini(&self->deferred);
		memory_free(self);
		return;
	}
	if (self->step.kind == STEP_ARCHIVE_FROM)
		self->extraction = self->has_succeeded ? STREAM_ARCHIVE_DONE : STREAM_ARCHIVE_NO_ROOM;
	self->deferred = (struct queue){0};
	self->watch = (struct write_watch){0};
	replica_journal_attach(self, self->loop);
	while (queue_take(&deferred, &step, sizeof step))
		request(self, step);
	queue_fini(&deferred);
}

static void on_detached(void *context)
{
	struct replica_journal *self = context;

	thread_pool_submit(self->loop, &self->task, run_step, end_step, self);
}

static void request(struct replica_journal *self, struct replica_step step)
{
	if (self->place == FILES_IN_STEP) {
		*(struct replica_step *)queue_put(&self->deferred, sizeof step) = step;
	} else if (step.kind >= STEP_FIRST_BLOCKING) {
		self->forecast = start_forecast(self);
		self->place = FILES_IN_STEP;
		self->step = step;
		journal_detach(self->files.journal, on_detached, self);
	} else {
		(void)replica_files_run(&self->files, &step);
		return;
	}
	add_to_forecast(&self->forecast, &step);
}

/* ---- the operations ---- */

static struct stream_disk_status status(void *context)
{
	const struct replica_journal *self = context;
	struct stream_disk_status status = self->place == FILES_IN_STEP ? self->forecast.status : status_of(&self->files);

	status.is_full = !disk_reserve_is_whole(self->files.reserve);
	status.is_stalled = write_watch_is_stalled(&self->watch);
	status.is_cutting = replica_journal_holds_log(self);
	return status;
}

static void set_owner(void *self, uint64_t incarnation)
{
	request(self, (struct replica_step){STEP_SET_OWNER, .number = incarnation});
}

static void cut(struct replica_journal *self, enum replica_step_kind kind, uint64_t end)
{
	self->extracted = (struct range){0, 0};
	request(self, (struct replica_step){kind, .number = end});
}

static void archive(void *self)
{
	if (status(self).written > 0)
		cut(self, STEP_ARCHIVE, 0);
}

static void set_end(void *self, uint64_t end)
{
	cut(self, STEP_SET_END, end);
}

static enum stream_archive archive_from(void *context, uint64_t first)
{
	struct replica_journal *self = context;
	struct range wanted = {first, status(self).written};

	if (self->extraction == STREAM_ARCHIVE_PENDING)
		return STREAM_ARCHIVE_PENDING;
	if (self->extracted.first == wanted.first && self->extracted.end == wanted.end) {
		self->extracted = (struct range){0, 0};
		return self->extraction;
	}
	self->extracted = wanted;
	self->extraction = STREAM_ARCHIVE_PENDING;
	request(self, (struct replica_step){STEP_ARCHIVE_FROM, .number = first});
	return STREAM_ARCHIVE_PENDING;
}

static struct journal_batch copy_batch(const struct stream_batch *batch)
{
	return (struct journal_batch){blob_copy(batch->records), batch->first, batch->count, batch->written,
		stream_batch_stamp(batch)};
}

static void append(void *self, const struct stream_batch *batch)
{
	request(self, (struct replica_step){STEP_APPEND, .batch = copy_batch(batch)});
}

/* Only whole segments are deleted. They grow with the journal, so that a trim frees space on a small disk too. */
static void trim(void *context, uint64_t first, struct stream_retention retention)
{
	struct replica_journal *self = context;

	if (self->place == FILES_IN_STEP || self->files.error != 0)
		return;
	uint64_t bytes = u64_min(retention.bytes, u64_max(replica_journal_bytes(self), MIB));

	journal_edit_trim(self->files.journal, first, (struct journal_retention){bytes, retention.age});
}

static void patch(void *self, struct bytes page)
{
	struct replica_step step = {.kind = STEP_PATCH};
	struct stream_batch batch;

	while (stream_batch_next(&page, &batch))
		*(struct journal_batch *)queue_put(&step.patch, sizeof(struct journal_batch)) = copy_batch(&batch);
	request(self, step);
}

static void start_read(void *self, uint64_t offset, size_t size, bool wants_plain)
{
	request(self, (struct replica_step){STEP_READ, .number = offset, .size = size, .wants_plain = wants_plain});
}

static struct blob *page_of(const struct journal_part *part)
{
	const struct journal_bounds *bounds = part->batches.item;
	const struct stamp_span *span = part->stamps.item, *last = span + part->stamps.count - 1;
	struct stream_batch batch = {.first = part->sequence, .records = {blob_bytes(part->records).data, 0}};
	struct buffer page = {0};

	for (size_t i = 0; i < part->batches.count; i++) {
		uint64_t first = batch.first + batch.count;

		span += span < last && span[1].first == first;
		batch = (struct stream_batch){.first = first,
			.count = bounds[i].count,
			.written = bounds[i].wall,
			.produced = span->stamp.produced,
			.again = span->stamp.again,
			.origin = span->stamp.origin ? blob_bytes(span->stamp.origin) : bytes_of(NULL, 0),
			.records = bytes_of(batch.records.data + batch.records.size, bounds[i].size)};
		stream_batch_encode(&batch, &page);
	}
	return blob_from_buffer(&page);
}

static bool next_read(void *context, struct stream_disk_read *out)
{
	struct replica_journal *self = context;
	struct journal_part part;

	if (self->place == FILES_IN_STEP || replica_files_error(&self->files) != 0 ||
		!journal_next_part(self->files.journal, &part))
		return false;
	*out = (struct stream_disk_read){part.records ? page_of(&part) : NULL, part.sequence + part.count};
	journal_part_fini(&part);
	return true;
}

static bool next_damage(void *context, struct range *out)
{
	struct replica_journal *self = context;
	struct journal_notice notice;

	ASSERT(self->place == FILES_ON_LOOP);
	while (journal_next_notice(self->files.journal, &notice)) {
		if (notice.kind == JOURNAL_DAMAGED && notice.count > 0) {
			*out = (struct range){notice.first, notice.first + notice.count};
			return true;
		}
	}
	return false;
}

static uint64_t offset_at(void *context, uint64_t first, struct age_limit limit)
{
	const struct replica_journal *self = context;

	return self->place == FILES_IN_STEP ? STREAM_OFFSET_UNKNOWN : journal_offset_at(self->files.journal, first, limit);
}

static struct retention_clock get_clock(void *context, msec *pause)
{
	const struct replica_journal *self = context;

	ASSERT(self->place == FILES_ON_LOOP);
	return journal_get_clock(self->files.journal, pause);
}

static void put_clock(void *context, msec now, struct retention_clock *clock)
{
	struct replica_journal *self = context;

	if (self->place == FILES_ON_LOOP && self->files.error == 0)
		journal_put_clock(self->files.journal, now, clock);
}

const struct stream_disk_ops replica_journal_ops = {status, set_owner, archive, archive_from, append, set_end, trim, patch,
	start_read, next_read, next_damage, offset_at, get_clock, put_clock};

/* ---- the owner's interface ---- */

enum store_trouble replica_journal_open(const char *directory, const struct id *group, struct replica_journal **out)
{
	struct replica_journal *self = memory_new(sizeof *self);
	enum store_trouble trouble = replica_files_open(&self->files, directory, group);

	if (trouble == STORE_NO_TROUBLE)
		*out = self;
	else
		memory_free(self);
	return trouble;
}

void replica_journal_attach(struct replica_journal *self, struct uv_loop_s *loop)
{
	self->place = FILES_ON_LOOP;
	self->loop = loop;
	journal_attach(self->files.journal, loop);
}

void replica_journal_drop(struct replica_journal *self)
{
	ASSERT(self->place == FILES_WITHOUT_LOOP);
	(void)replica_files_run(&self->files, &(struct replica_step){.kind = STEP_CLOSE});
	memory_free(self);
}

void replica_journal_close(struct replica_journal *self, size_t *closing)
{
	self->closing = closing;
	(*closing)++;
	request(self, (struct replica_step){.kind = STEP_CLOSE});
}

static struct spool_writes writes_of(const struct replica_journal *self)
{
	return self->place == FILES_IN_STEP ? self->forecast.writes : journal_writes(self->files.journal);
}

static void keep_reserve(struct replica_journal *self, msec now, bool is_store_full)
{
	enum disk_shortage shortage = journal_is_full(self->files.journal) ? DISK_JOURNAL_WAITS : DISK_HAS_ROOM;
	uint64_t size;

	if (disk_reserve_plan(self->files.reserve, now, is_store_full ? DISK_LOG_WAITS : shortage, &size))
		request(self, (struct replica_step){STEP_RESIZE_RESERVE, .number = size});
}

void replica_journal_turn(struct replica_journal *self, msec now, bool is_store_full)
{
	__attribute__((uninitialized)) struct journal_notice notice;
	struct journal_batch batch;

	write_watch_update(&self->watch, now, writes_of(self));
	if (self->place == FILES_IN_STEP)
		return;
	while (journal_next_stored(self->files.journal, &batch)) {
		blob_drop(batch.records);
		stamp_drop(&batch.stamp);
	}
	while (journal_next_notice(self->files.journal, &notice))
		continue; /* the answers to reads report the same damage */
	keep_reserve(self, now, is_store_full);
}

msec replica_journal_deadline(const struct replica_journal *self)
{
	msec due = write_watch_deadline(&self->watch, writes_of(self));

	return self->place == FILES_IN_STEP ? due : msec_min(due, disk_reserve_deadline(self->files.reserve));
}

bool replica_journal_holds_log(const struct replica_journal *self)
{
	return (self->place == FILES_IN_STEP && self->forecast.cuts > 0) || replica_journal_error(self) != 0;
}

int replica_journal_error(const struct replica_journal *self)
{
	return self->place == FILES_IN_STEP ? self->forecast.error : replica_files_error(&self->files);
}

bool replica_journal_is_idle(const struct replica_journal *self)
{
	return self->place == FILES_ON_LOOP && journal_is_at_rest(self->files.journal);
}

uint64_t replica_journal_bytes(const struct replica_journal *self)
{
	return self->place == FILES_IN_STEP ? self->forecast.bytes : journal_measure(self->files.journal, 0).bytes;
}
