/* replica_journal.c - see replica_journal.h. */
#include "disk/journal/replica_journal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "core/base/minmax.h"
#include "disk/journal/journal_edit.h"
#include "disk/journal/journal_extract.h"
#include "io/os/directory.h"
#include "disk/raftlog/store_directory.h"

#define RESERVE_RETRY 500 /* msec */

struct replica_journal {
	const char *directory;
	char path[PATH_MAX]; /* DIR/ID/journal */
	char extract[PATH_MAX]; /* DIR/ID/extract */
	struct journal_options options;
	struct journal *journal;
	uint64_t owner;
	int error;
	int reserve; /* descriptor */
	msec reserve_at; /* of the next attempt to allocate the reserve; MSEC_NEVER: it is allocated */
};

/* ---- the reserve ---- */

static void release_reserve(struct replica_journal *files, msec now)
{
	/* Some file systems reuse blocks only after a sync. */
	if (ftruncate(files->reserve, 0) == 0)
		(void)fsync(files->reserve);
	files->reserve_at = now + RESERVE_RETRY;
}

static void allocate_reserve(struct replica_journal *files, msec now)
{
	struct statvfs system;

	files->reserve_at = now + RESERVE_RETRY;
	if (fstatvfs(files->reserve, &system) == 0 && system.f_blocks > 0 &&
		(uint64_t)system.f_bavail * system.f_frsize < REPLICA_FREE_MIN)
		return;
	if (posix_fallocate(files->reserve, 0, REPLICA_RESERVE) == 0)
		files->reserve_at = MSEC_NEVER;
	else
		release_reserve(files, now);
}

static void delete_quarantined_reserve(const struct replica_journal *files)
{
	char stem[ID_TEXT_SIZE], quarantined[STORE_PATH_MAX], path[PATH_MAX];

	store_directory_stem("damaged", &files->options.stream, stem);
	if (store_directory_find_aside(files->directory, stem, quarantined) &&
		directory_join(quarantined, "reserve", path) == 0)
		(void)unlink(path);
}

static int open_reserve(struct replica_journal *files, const char *store)
{
	char path[PATH_MAX];
	struct stat info;
	int error = directory_join(store, "reserve", path);

	if (error != 0)
		return error;
	files->reserve = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (files->reserve < 0 || fstat(files->reserve, &info) != 0)
		return errno;
	if ((uint64_t)info.st_blocks * 512 >= REPLICA_RESERVE)
		files->reserve_at = MSEC_NEVER;
	else
		allocate_reserve(files, 0);
	return 0;
}

/* ---- the operations ---- */

static enum store_trouble open_journal(struct replica_journal *files)
{
	struct journal_found found;
	enum store_trouble trouble = journal_open(&files->options, &files->journal, &found);

	if (trouble != STORE_NO_TROUBLE)
		return trouble;
	files->owner = found.offsets.size == sizeof files->owner ? bytes_get_be64(found.offsets.data) : 0;
	return store_trouble_of(directory_sync_parent(files->path));
}

static struct stream_disk_status status(void *self)
{
	const struct replica_journal *files = self;

	if (files->error != 0)
		return (struct stream_disk_status){.is_busy = true};
	return (struct stream_disk_status){.owner = files->owner,
		.first = journal_edit_first(files->journal),
		.written = journal_written(files->journal),
		.synced = journal_synced(files->journal),
		.is_busy = !journal_has_room(files->journal),
		.is_full = files->reserve_at != MSEC_NEVER};
}

static void set_owner(void *self, uint64_t incarnation)
{
	struct replica_journal *files = self;
	uint8_t encoded[sizeof incarnation];

	if (replica_journal_error(files) != 0)
		return;
	files->owner = incarnation;
	bytes_put_be64(encoded, incarnation);
	journal_put_offsets(files->journal, bytes_of(encoded, sizeof encoded));
}

/* The old journal stays open until there is a new one, so that `journal` is valid after a failure too. */
static void archive(void *self)
{
	struct replica_journal *files = self;
	struct journal *old = files->journal;
	char stem[ID_TEXT_SIZE], archived[STORE_PATH_MAX];

	if (files->error != 0 || journal_written(old) == 0)
		return;
	store_directory_stem(REPLICA_ARCHIVE_STEM, &files->options.stream, stem);
	files->error = store_directory_set_aside(files->directory, files->path, stem, archived);
	if (files->error == 0 && open_journal(files) != STORE_NO_TROUBLE)
		files->error = errno != 0 ? errno : EIO;
	if (files->journal != old)
		(void)journal_close(old);
}

static bool archive_from(void *self, uint64_t first)
{
	struct replica_journal *files = self;
	char stem[ID_TEXT_SIZE], archived[STORE_PATH_MAX];

	if (files->error != 0)
		return false;
	journal_sync(files->journal);
	store_directory_stem(REPLICA_ARCHIVE_STEM, &files->options.stream, stem);
	int error = journal_extract(files->path, files->extract, &files->options.stream, first);

	if (error == 0)
		error = store_directory_set_aside(files->directory, files->extract, stem, archived);
	if (error != ENOSPC && error != EDQUOT)
		files->error = error;
	return error == 0;
}

static void append(void *self, const struct stream_batch *batch)
{
	struct replica_journal *files = self;
	struct stamp stamp = stream_batch_stamp(batch);

	ASSERT(batch->first == journal_written(files->journal));
	journal_append(files->journal, blob_copy(batch->records), batch->count, batch->written, &stamp);
	stamp_drop(&stamp);
}

static void set_end(void *self, uint64_t end)
{
	struct replica_journal *files = self;

	if (files->error == 0)
		journal_edit_set_end(files->journal, end);
}

/* Only whole segments are deleted. They grow with the journal, so that a trim frees space on a small disk too. */
static void trim(void *self, uint64_t first, struct stream_retention retention)
{
	struct replica_journal *files = self;

	if (files->error != 0)
		return;
	uint64_t bytes = u64_min(retention.bytes, u64_max(replica_journal_bytes(files), MIB));

	journal_edit_trim(files->journal, first, (struct journal_retention){bytes, retention.age});
}

static void patch(void *self, struct bytes page)
{
	struct replica_journal *files = self;
	struct queue batches = {0};
	struct stream_batch batch;

	while (stream_batch_next(&page, &batch))
		*(struct journal_batch *)queue_put(&batches, sizeof(struct journal_batch)) = (struct journal_batch){
			blob_copy(batch.records), batch.first, batch.count, batch.written, stream_batch_stamp(&batch)};
	journal_edit_patch(files->journal, &batches);
}

static void start_read(void *self, uint64_t offset, size_t size)
{
	journal_edit_read(((struct replica_journal *)self)->journal, offset, size);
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

static bool next_read(void *self, struct stream_disk_read *out)
{
	struct replica_journal *files = self;
	struct journal_part part;

	if (replica_journal_error(files) != 0 || !journal_next_part(files->journal, &part))
		return false;
	*out = (struct stream_disk_read){part.records ? page_of(&part) : NULL, part.sequence + part.count};
	journal_part_fini(&part);
	return true;
}

static bool next_damage(void *self, struct range *out)
{
	struct replica_journal *files = self;
	struct journal_notice notice;

	while (journal_next_notice(files->journal, &notice)) {
		if (notice.kind == JOURNAL_DAMAGED && notice.count > 0) {
			*out = (struct range){notice.first, notice.first + notice.count};
			return true;
		}
	}
	return false;
}

static uint64_t offset_at(void *self, msec wall)
{
	return journal_offset_at(((struct replica_journal *)self)->journal, wall);
}

const struct stream_disk_ops replica_journal_ops = {status, set_owner, archive, archive_from, append, set_end, trim, patch,
	start_read, next_read, next_damage, offset_at};

/* ---- the owner's interface ---- */

enum store_trouble replica_journal_open(const char *directory, const struct id *group, struct uv_loop_s *loop,
	struct replica_journal **out)
{
	struct replica_journal *files = memory_new(sizeof *files);
	char id[ID_TEXT_SIZE], store[PATH_MAX];

	files->directory = directory;
	files->reserve = -1;
	files->options = (struct journal_options){.directory = files->path, .stream = *group, .loop = loop};
	delete_quarantined_reserve(files);
	id_format(group, id);
	int error = directory_join(directory, id, store);

	if (error == 0)
		error = directory_join(store, "journal", files->path);
	if (error == 0)
		error = directory_join(store, "extract", files->extract);
	enum store_trouble trouble = error == 0 ? open_journal(files) : store_trouble_of(error);

	if (trouble == STORE_NO_TROUBLE)
		trouble = store_trouble_of(open_reserve(files, store));
	if (trouble == STORE_NO_TROUBLE) {
		*out = files;
		return trouble;
	}
	error = errno;
	replica_journal_close(files);
	errno = error;
	return trouble;
}

void replica_journal_close(struct replica_journal *files)
{
	if (!files)
		return;
	(void)journal_close(files->journal); /* the Raft log has what it could not store */
	if (files->reserve >= 0)
		close(files->reserve);
	memory_free(files);
}

void replica_journal_turn(struct replica_journal *files, msec now, bool is_store_full)
{
	struct journal_notice notice;
	struct journal_batch batch;

	while (journal_next_stored(files->journal, &batch)) {
		blob_drop(batch.records);
		stamp_drop(&batch.stamp);
	}
	while (journal_next_notice(files->journal, &notice))
		continue; /* the answers to reads report the same damage */
	if (!is_store_full && !journal_is_full(files->journal)) {
		if (now >= files->reserve_at)
			allocate_reserve(files, now);
	} else if (files->reserve_at == MSEC_NEVER) {
		release_reserve(files, now);
	} else {
		files->reserve_at = now + RESERVE_RETRY;
	}
}

msec replica_journal_deadline(const struct replica_journal *files)
{
	return files->reserve_at;
}

int replica_journal_error(const struct replica_journal *files)
{
	return files->error != 0 ? files->error : journal_error(files->journal);
}

uint64_t replica_journal_bytes(const struct replica_journal *files)
{
	return journal_measure(files->journal, 0).bytes;
}
