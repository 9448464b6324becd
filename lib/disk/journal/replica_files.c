/* replica_files.c - see replica_files.h. */
#include "disk/journal/replica_files.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "disk/journal/journal_edit.h"
#include "disk/journal/journal_extract.h"
#include "disk/journal/replica_journal.h"
#include "disk/raftlog/store_directory.h"
#include "io/os/directory.h"

/* Up to version 0.6, each stream had a reserve. */
static void delete_quarantined_reserve(const struct replica_files *files)
{
	char stem[ID_TEXT_SIZE], quarantined[STORE_PATH_MAX], path[PATH_MAX];

	store_directory_stem("damaged", &files->options.stream, stem);
	if (store_directory_find_aside(files->directory, stem, quarantined) &&
		directory_join(quarantined, DISK_RESERVE_NAME, path) == 0)
		(void)unlink(path);
}

/* ---- the journal ---- */

static enum store_trouble open_journal(struct replica_files *files)
{
	struct journal_found found;
	enum store_trouble trouble = journal_open(&files->options, &files->journal, &found);

	if (trouble != STORE_NO_TROUBLE)
		return trouble;
	files->owner = found.offsets.size == sizeof files->owner ? bytes_get_be64(found.offsets.data) : 0;
	return store_trouble_of(directory_sync_parent(files->path));
}

static void set_owner(struct replica_files *files, uint64_t incarnation)
{
	uint8_t encoded[sizeof incarnation];

	if (replica_files_error(files) != 0)
		return;
	files->owner = incarnation;
	bytes_put_be64(encoded, incarnation);
	journal_put_offsets(files->journal, bytes_of(encoded, sizeof encoded));
}

static void append(struct replica_files *files, struct journal_batch *batch)
{
	if (replica_files_error(files) == 0) {
		ASSERT(batch->sequence == journal_written(files->journal));
		journal_append(files->journal, batch->records, batch->count, batch->wall, &batch->stamp);
	} else {
		blob_drop(batch->records);
	}
	stamp_drop(&batch->stamp);
}

static void patch(struct replica_files *files, struct queue *batches)
{
	if (replica_files_error(files) == 0)
		journal_edit_patch(files->journal, batches);
	else
		journal_drop_batches(batches);
}

/* The old journal stays open until there is a new one, so that `journal` is valid after a failure too. */
static void archive(struct replica_files *files)
{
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

static bool archive_from(struct replica_files *files, uint64_t first)
{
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

static void close_files(struct replica_files *files)
{
	(void)journal_close(files->journal); /* the Raft log has what it could not store */
	disk_reserve_close(files->reserve);
}

/* ---- the interface ---- */

enum store_trouble replica_files_open(struct replica_files *files, const char *directory, const struct id *group)
{
	char id[ID_TEXT_SIZE], store[PATH_MAX];

	*files = (struct replica_files){.options = {.directory = files->path, .stream = *group}};
	snprintf(files->directory, sizeof files->directory, "%s", directory);
	delete_quarantined_reserve(files);
	id_format(group, id);
	int error = directory_join(directory, id, store);

	if (error == 0)
		error = directory_join(store, "journal", files->path);
	if (error == 0)
		error = directory_join(store, "extract", files->extract);
	enum store_trouble trouble = error == 0 ? open_journal(files) : store_trouble_of(error);

	if (trouble == STORE_NO_TROUBLE)
		trouble = store_trouble_of(disk_reserve_open(directory, store, &files->reserve));
	if (trouble != STORE_NO_TROUBLE) {
		error = errno;
		close_files(files);
		errno = error;
	}
	return trouble;
}

bool replica_files_run(struct replica_files *files, struct replica_step *step)
{
	switch (step->kind) {
	case STEP_SET_OWNER:
		set_owner(files, step->number);
		break;
	case STEP_APPEND:
		append(files, &step->batch);
		break;
	case STEP_READ:
		journal_edit_read(files->journal, step->number, step->size, step->wants_plain);
		break;
	case STEP_SET_END:
		if (files->error == 0)
			journal_edit_set_end(files->journal, step->number);
		break;
	case STEP_ARCHIVE:
		archive(files);
		break;
	case STEP_ARCHIVE_FROM:
		return archive_from(files, step->number);
	case STEP_PATCH:
		patch(files, &step->patch);
		break;
	case STEP_RESIZE_RESERVE:
		disk_reserve_resize(files->reserve, step->number);
		break;
	case STEP_CLOSE:
		close_files(files);
		break;
	}
	return true;
}

int replica_files_error(const struct replica_files *files)
{
	return files->error != 0 ? files->error : journal_error(files->journal);
}
