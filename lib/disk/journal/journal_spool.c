/* journal_spool.c - see journal_spool.h. */
#include "disk/journal/journal_spool.h"

#include <errno.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "disk/journal/journal_internal.h"
#include "io/os/host.h"

static struct journal *journal_of(const struct journal_spool *files)
{
	return files->journal;
}

static struct inbox *inbox_of(const struct journal_spool *files)
{
	return files->inbox;
}

static struct spool_journal_state state(void *self)
{
	const struct journal_spool *files = self;
	const struct journal *journal = files->journal;

	return (struct spool_journal_state){.written = journal_written(journal),
		.synced = journal_synced(journal),
		.offsets_put = journal_offsets_version(journal),
		.offsets_synced = journal_offsets_synced(journal),
		.forms = files->forms.span,
		.writes = journal_writes(journal),
		.has_room = journal_has_room(journal),
		.is_idle = journal_is_idle(journal),
		.is_full = journal_is_full(journal),
		.are_offsets_blocked = journal_offsets_are_blocked(journal),
		.is_importing = inbox_is_importing(inbox_of(self)),
		.error = journal_error(journal) != 0 ? journal_error(journal) : inbox_error(inbox_of(self))};
}

static uint64_t free_bytes(void *self)
{
	const struct journal_spool *files = self;
	struct statvfs disk;

	if (statvfs(files->directory, &disk) != 0 || disk.f_blocks == 0)
		return UINT64_MAX;
	return (uint64_t)(geteuid() == 0 ? disk.f_bfree : disk.f_bavail) * disk.f_frsize;
}

static void append(void *self, struct spool_batch batch)
{
	struct journal_spool *files = self;
	msec wall = batch.stamp.origin ? host_wall() : batch.stamp.produced;

	files->input.first = journal_written(files->journal);
	if (files->input.end == 0)
		files->input.start = files->input.first;
	files->input.end = files->input.first + batch.count;
	journal_forms_note(&files->forms, files->input);
	journal_append(files->journal, batch.records, batch.count, wall, &batch.stamp);
}

static void begin_input(void *self, enum record_form form, uint64_t start)
{
	struct journal_spool *files = self;

	files->input = (struct form_span){form, .start = start, .end = UINT64_MAX};
}

static void complete(void *self)
{
	struct journal_spool *files = self;

	files->input.done = files->input.end;
	if (files->input.done > 0 && files->input.done == journal_written(files->journal))
		journal_forms_note(&files->forms, files->input);
}

static bool next_synced(void *self, struct spool_batch *out)
{
	struct journal_batch batch;

	if (!journal_next_stored(journal_of(self), &batch)) {
		inbox_remove_synced(inbox_of(self));
		return false;
	}
	*out = (struct spool_batch){batch.records, batch.count, batch.stamp};
	return true;
}

static void start_read(void *self, uint64_t offset)
{
	journal_read(journal_of(self), offset);
}

static bool next_read(void *self, struct supply *out)
{
	struct journal_spool *files = self;

	journal_part_fini(&files->part);
	if (!journal_next_part(files->journal, &files->part))
		return false;
	*out = (struct supply){files->part.records, files->part.count, files->part.sequence, .stamps = &files->part.stamps};
	files->part.records = NULL;
	return true;
}

static bool next_damage(void *self, uint64_t *first, uint64_t *count)
{
	const struct journal_spool *files = self;
	struct journal_notice notice;

	while (journal_next_notice(journal_of(self), &notice) || inbox_next_notice(inbox_of(self), &notice)) {
		files->on_notice(&notice);
		if (notice.kind == JOURNAL_DAMAGED || notice.kind == JOURNAL_OFFSETS_LOST) {
			*first = notice.first;
			*count = notice.count;
			return true;
		}
	}
	return false;
}

static uint64_t offset_at_date(void *self, msec date)
{
	msec wall = host_wall();

	return journal_offset_at(journal_of(self), 0, (struct age_limit){wall, wall - date});
}

static uint64_t offset_at(void *self, msec age, msec date)
{
	msec wall = host_wall();

	return journal_start_at(journal_of(self), (struct age_limit){wall, date != 0 ? wall - date : age});
}

static struct backlog_size measure(void *self, msec now, uint64_t offset)
{
	struct journal_extent extent = journal_measure(journal_of(self), offset);

	return (struct backlog_size){extent.bytes, extent.wall > 0 ? now - (host_wall() - extent.wall) : now};
}

static void put_offsets(void *self, struct bytes offsets)
{
	journal_put_offsets(journal_of(self), offsets);
}

static void put_filters(void *self, struct bytes filters)
{
	journal_filters_put(&((struct journal_spool *)self)->filters, filters);
}

static size_t offsets_reserved(void *self)
{
	return journal_offsets_reserved(journal_of(self));
}

static uint64_t trim(void *self, msec now, struct deletion_limits limits, bool lacks_space, bool *is_over)
{
	struct journal_needs needs = {limits.needed, limits.wanted, lacks_space};

	return journal_trim(journal_of(self), needs, now, host_wall(), is_over);
}

static void scan(void *self)
{
	inbox_scan(inbox_of(self));
}

static uint64_t enqueued(void *self)
{
	return inbox_backlog(inbox_of(self));
}

static uint64_t import_part(void *self)
{
	struct journal_spool *files = self;

	return inbox_import(files->inbox, host_wall(), &files->forms);
}

static bool next_command(void *self, struct group_change *out)
{
	struct inbox_command order;

	if (!inbox_next_command(inbox_of(self), &order))
		return false;
	*out = (struct group_change){.name = order.group, .deletes = order.kind == INBOX_DELETE_GROUP};
	if (order.kind == INBOX_REWIND_END)
		out->offset = UINT64_MAX;
	else if (order.kind == INBOX_REWIND_OFFSET)
		out->offset = order.value;
	else if (order.kind == INBOX_REWIND_TIME)
		out->offset = offset_at_date(self, (msec)order.value);
	return true;
}

static struct spool_journal_end close_files(void *self)
{
	journal_filters_retry(&((struct journal_spool *)self)->filters);
	struct journal_closed closed = journal_close(journal_of(self));
	int error = closed.error == ENOSPC || closed.error == EDQUOT ? 0 : closed.error;

	journal_filters_fini(&((struct journal_spool *)self)->filters);
	return (struct spool_journal_end){closed.next, inbox_close(inbox_of(self), &closed), error, closed.has_offsets};
}

const struct spool_journal_ops journal_spool_ops = {state, free_bytes, append, next_synced, start_read, next_read, next_damage,
	offset_at, measure, put_offsets, offsets_reserved, trim, scan, enqueued, import_part, next_command, close_files,
	complete, put_filters, begin_input};

/* ---- losses ---- */

static void begin_update(void *self)
{
	struct journal_spool *files = self;

	spool_losses_begin_update(&files->losses, &files->update);
}

static void run_update(void *self)
{
	struct journal_spool *files = self;

	spool_losses_run_update(&files->update);
}

static void end_update(void *self)
{
	struct journal_spool *files = self;

	spool_losses_end_update(&files->losses, &files->update);
}

static void request_update(void *self)
{
	static const struct journal_aux_ops ops = {AUX_BEFORE_LATER_WRITES, begin_update, run_update, end_update};

	journal_aux_request(journal_of(self), &ops, self);
}

void journal_spool_defer_losses(struct journal_spool *files)
{
	files->losses.defer = request_update;
	files->losses.owner = files;
}

void journal_spool_flush_losses(struct journal_spool *files)
{
	journal_aux_flush(files->journal);
	files->losses.defer = NULL;
}
