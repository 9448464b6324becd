/*
 * store.c - see store.h.
 *
 *     store_put -> waiting -> (one transaction in the thread pool) busy -> done(), oldest first
 */
#include "disk/raftlog/store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <uv.h>

#include "consensus/state/snapshot.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/os/directory.h"
#include "io/os/thread_pool.h"
#include "disk/raftlog/store_commit.h"
#include "disk/raftlog/store_directory.h"
#include "disk/raftlog/store_judge.h"
#include "disk/raftlog/store_read_ahead.h"
#include "disk/raftlog/store_survey.h"

#define FULL_RETRY 500   /* msec */
#define COMMIT_DELAY 200 /* msec from store_note_commit until the file is written */

struct requests {
	struct persist **request;
	size_t count;
	size_t capacity;
};

enum writer_phase {
	WRITER_IDLE,
	WRITER_WORKING,                  /* in the thread pool */
	WRITER_FULL,                     /* the disk is full: `busy` waits for the timer */
	WRITER_RETRYING,                 /* in the thread pool again; the disk still counts as full */
	WRITER_FAILED                    /* final: further requests are not answered */
};

struct store {
	struct store_options options;
	char *directory;
	char path[STORE_PATH_MAX];
	int lock;
	struct store_file file;
	uint64_t streamed_index;         /* of the snapshot that the image reads on demand */
	uint32_t streamed_chunks;
	uint32_t next_chunk;             /* the one after the last that was requested */
	struct store_read_ahead *ahead;  /* owns `file` unless it is NULL */
	int stream_error;                /* why a chunk of it could not be read */
	enum writer_phase phase;
	struct thread_pool_task work;
	uv_timer_t retry;                /* while the disk is full; otherwise for COMMIT_DELAY */
	struct requests waiting;
	struct requests busy;            /* belong to the thread while is_working */
	int result;                      /* of the last transaction: 0, errno or an error of LMDB */
	int refusal;                     /* see store_refuse_writes */
	struct chain commit;             /* the latest of store_note_commit */
	struct chain busy_commit;        /* what the thread writes if `writes_commit` */
	bool has_commit;                 /* store_note_commit was called */
	bool is_commit_due;
	bool writes_commit;
	bool is_thrifty;                 /* the next work begins by giving back disk, if there is much to give */
	bool saves_wal;                  /* the next work begins by moving the write-ahead log's entries to LMDB */
	int broken;                      /* why one of these two failed: the answer to the next request */
	bool is_missing;                 /* the last result of store_is_missing */
	bool is_replicated;
	bool allows_small_wal;           /* copied to `file` before the thread takes that */
	bool closing;                    /* in any phase; it takes effect when the thread has finished */
	size_t keepers;                  /* calls of store_keep_locked without their store_drop */
	size_t *close_counter;           /* see store_close_counted; may be NULL */
};

static bool is_working(const struct store *store)
{
	return store->phase == WRITER_WORKING || store->phase == WRITER_RETRYING;
}

/* ---- start ---- */

/* Creates and locks the directory. */
static int enter(struct store *store)
{
	int error = store_directory_create(store->directory, &store->options.group, store->path);

	return error == 0 ? store_directory_lock(store->path, &store->lock) : error;
}

/* Moves the damaged directory away, and begins a new one. */
static int begin_anew(struct store *store, char aside[STORE_PATH_MAX])
{
	char stem[ID_TEXT_SIZE];
	int error;

	store_directory_stem("damaged", &store->options.group, stem);
	error = store_directory_set_aside(store->directory, store->path, stem, aside);
	store_directory_unlock(store->lock);
	store->lock = -1;
	return error == 0 ? enter(store) : error;
}

/* Reading needs about as much memory as there are records. What we do without memory is end, so this asks first. */
static int memory_for(size_t size)
{
	void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	if (memory == MAP_FAILED)
		return errno;
	munmap(memory, size);
	return 0;
}

static void stop_reading_ahead(struct store *store)
{
	int error = store_read_ahead_stop(store->ahead);

	store->ahead = NULL;
	if (store->stream_error == 0)
		store->stream_error = error;
}

/* Chunks are read ahead while they are requested in order from the first. */
static struct blob *stream_chunk(void *source, uint32_t number)
{
	struct store *store = source;
	struct blob *chunk = NULL;

	ASSERT(!is_working(store));
	if (number != store->next_chunk)
		stop_reading_ahead(store);
	if (store->stream_error != 0)
		return NULL;
	if (number == 0)
		store->ahead = store_read_ahead_start(&store->file, store->streamed_index, store->streamed_chunks);
	store->stream_error = store->ahead ? store_read_ahead_next(store->ahead, &chunk) :
		store_file_read_chunk(&store->file, store->streamed_index, number, &chunk);
	store->next_chunk = number + 1;
	if (store->next_chunk == store->streamed_chunks)
		stop_reading_ahead(store);
	return chunk;
}

static int read_records(struct store *store, struct image *image, enum store_read *out)
{
	int error;

	if (!store->options.streams_snapshot)
		return store_file_read(&store->file, &store->options.group, &store->options.peer, image, out);
	error = store_file_read_log(&store->file, &store->options.group, &store->options.peer, image, out);
	if (error == 0 && *out == STORE_READ_WHOLE && (error = memory_for((size_t)image->meta.chunks * SNAPSHOT_CHUNK_SIZE + 1)) != 0)
		image_fini(image);
	store->streamed_index = image->meta.index;
	store->streamed_chunks = image->meta.chunks;
	image->read_chunk = stream_chunk;
	image->source = store;
	return error;
}

static int read_image(struct store *store, struct image *image)
{
	enum store_read read = STORE_READ_DAMAGED;
	struct store_size size;
	int error = store_file_size(&store->file, &size);

	if (error == 0 && store_compacts_at_start(&size))
		error = store_file_compact(&store->file, &store->options.group, &store->options.peer);
	if (error == 0 && !store->file.env)
		error = ENOSPC;
	if (error == 0)
		error = memory_for(size.used / 2 + 1);   /* the other half may be an unfinished snapshot */
	if (error == 0)
		error = read_records(store, image, &read);
	if (error == 0)
		image->committed = store_commit_read(store->path);
	return error == 0 && read != STORE_READ_WHOLE ? EIO : error;   /* it was whole a moment ago */
}

static int begin_file(struct store *store)
{
	int error = store_file_put_owner(&store->file, &store->options.group, &store->options.peer);

	if (error == 0)
		error = directory_sync(store->path);
	return error == 0 ? store_directory_sync_parent(store->directory) : error;
}

static enum store_trouble start(struct store *store, struct image *image, struct store_found *found)
{
	enum store_read read = STORE_READ_EMPTY;
	int error = enter(store);

	if (error == 0)
		error = store_judge(store->path, &store->options.group, &store->options.peer, &read);
	if (error != 0)
		return store_trouble_of(error);
	if (read == STORE_READ_FOREIGN || read == STORE_READ_NEWER)
		return read == STORE_READ_NEWER ? STORE_NEWER : STORE_FOREIGN;
	found->state = read == STORE_READ_WHOLE ? STORE_INTACT : read == STORE_READ_EMPTY ? STORE_NEW : STORE_SET_ASIDE;
	found->is_wal_lost = read == STORE_READ_WAL_LOST;
	if (found->state == STORE_SET_ASIDE)
		error = begin_anew(store, found->aside);
	if (error == 0)
		error = store_file_open(store->path, &store->file);
	found->lacks_recent = store->file.recent.is_missing;
	if (error == 0)
		error = found->state == STORE_INTACT ? read_image(store, image) : begin_file(store);
	/* A full disk must not keep a store from opening. The next start writes the label. */
	if (error == 0 && store->options.label.value[STORE_LABEL_KIND][0])
		(void)store_label_write(store->path, &store->options.label);
	return store_trouble_of(error);
}

void store_keep_locked(struct store *store)
{
	store->keepers++;
}

void store_drop(struct store *store)
{
	if (store->keepers-- > 0)
		return;
	if (store->lock >= 0)
		store_directory_unlock(store->lock);
	if (store->close_counter)
		(*store->close_counter)--;
	for (size_t i = 0; i < store->waiting.count; i++)
		persist_free(store->waiting.request[i]);
	memory_free(store->waiting.request);
	memory_free(store->busy.request);
	memory_free(store->directory);
	memory_free(store);
}

enum store_trouble store_open(const struct store_options *options, struct store **out, struct image *image,
	struct store_found *found)
{
	struct store *store = memory_new(sizeof *store);
	enum store_trouble trouble;
	char stem[ID_TEXT_SIZE];

	store->options = *options;
	store->directory = memory_copy_text(options->directory);
	store->lock = -1;
	*found = (struct store_found){.state = STORE_NEW};
	*image = (struct image){0};
	if (!options->is_clear && !store_survey_check(options->directory, &options->group, &options->label, &found->rival))
		trouble = STORE_FOREIGN;
	else
		trouble = start(store, image, found);
	if (trouble != STORE_NO_TROUBLE) {
		int reason = errno;

		store_file_close(&store->file);
		store_drop(store);
		errno = reason;
		return trouble;
	}
	store_directory_stem("damaged", &options->group, stem);
	if (!options->is_clear)
		(void)store_directory_find_aside(store->directory, stem, found->aside);
	if (options->loop)
		store_attach(store, options->loop);
	*out = store;
	return STORE_NO_TROUBLE;
}

enum store_trouble store_stream_trouble(const struct store *store)
{
	return store_trouble_of(store->stream_error);
}

void store_attach(struct store *store, struct uv_loop_s *loop)
{
	thread_pool_prepare();
	stop_reading_ahead(store);
	store->options.loop = loop;
	uv_timer_init(loop, &store->retry);
	store->retry.data = store;
}

/* ---- work ---- */

/* After a snapshot that is much smaller than what was there before: the disk is given back. */
static int give_back(struct store *store)
{
	struct store_size size;

	if (!store->file.env || store_file_size(&store->file, &size) != 0 || !store_compacts_while_running(&size))
		return 0;
	return store_file_compact(&store->file, &store->options.group, &store->options.peer);
}

/* With an earlier copy of its files, a member would vote against writes that it acknowledged. A sole member restores a backup. */
static int mark_if_overwritten(struct store *store, int error)
{
	if (error == ESTALE && store->is_replicated)
		store_file_mark_overwritten(&store->file);
	return error;
}

static void in_thread(void *self)
{
	struct store *store = self;
	/* These follow the last write of a burst, and are rare within one. */
	bool releases_memory = store->is_thrifty || store->writes_commit;

	if (store->saves_wal && store->broken == 0 && store_file_settle(&store->file) != 0)
		store->broken = ENOENT;
	store->saves_wal = false;
	if (store->is_thrifty && store->broken == 0)
		store->broken = give_back(store);
	store->is_thrifty = false;
	if (store->busy.count > 0 && store->result == 0)
		store->result = store->broken != 0 ? store->broken : store_file_write(&store->file, store->busy.request, store->busy.count);
	if (store->writes_commit)
		store_commit_write(store->path, &store->busy_commit);
	if (releases_memory && store->result == 0 && store->broken == 0)
		store_file_release_memory(&store->file);
}

static void after_thread(void *self);

static void start_work(struct store *store)
{
	ASSERT(store->phase == WRITER_IDLE || store->phase == WRITER_FULL);
	store->phase = store->phase == WRITER_FULL ? WRITER_RETRYING : WRITER_WORKING;
	store->result = store->busy.count > 0 ? store->refusal : 0;
	store->writes_commit = store->is_commit_due;
	store->busy_commit = store->commit;
	store->file.allows_small_wal = store->allows_small_wal;
	store->is_commit_due = false;
	thread_pool_submit(store->options.loop, &store->work, in_thread, after_thread, store);
}

static void start_waiting(struct store *store)
{
	struct requests none = store->busy;

	if (store->phase != WRITER_IDLE || (store->waiting.count == 0 && !store->is_thrifty && !store->is_commit_due))
		return;
	ASSERT(none.count == 0);
	store->busy = store->waiting;
	store->waiting = none;
	start_work(store);
}

static void again(uv_timer_t *timer)
{
	struct store *store = timer->data;

	store->is_commit_due = store->has_commit;
	start_work(store);
}

static void answer_all(struct store *store)
{
	struct requests answered = store->busy;
	bool failed = store->phase == WRITER_FAILED;

	store->busy = (struct requests){0};
	for (size_t i = 0; i < answered.count; i++)
		store->is_thrifty |= answered.request[i]->has_meta;   /* older snapshots went, and the log before it */
	for (size_t i = 0; i < answered.count; i++) {
		uint64_t token = answered.request[i]->token;

		persist_free(answered.request[i]);
		errno = failed ? (store->result > 0 ? store->result : EIO) : 0;
		if (!store->closing) /* the owner may be freed */
			store->options.done(store->options.self, token, failed ? ERROR_SYSTEM : OK);
	}
	memory_free(answered.request);
}

static void close_in_thread(void *self)
{
	struct store *store = self;

	if (store->phase != WRITER_FAILED)   /* if it cannot settle, the next start finds the entries where they are */
		mark_if_overwritten(store, store_file_settle(&store->file));
	if (store->phase != WRITER_FAILED && store->has_commit)
		store_commit_write(store->path, &store->commit);
	store_file_close(&store->file);
}

static void after_close(void *self)
{
	store_drop(self);
}

static void closed(uv_handle_t *handle)
{
	struct store *store = handle->data;

	thread_pool_submit(store->options.loop, &store->work, close_in_thread, after_close, store);
}

static void finish_close(struct store *store)
{
	if (uv_is_closing((uv_handle_t *)&store->retry))
		return;
	for (size_t i = 0; i < store->busy.count; i++)
		persist_free(store->busy.request[i]);
	store->busy.count = 0;
	uv_close((uv_handle_t *)&store->retry, closed);
}

static void after_thread(void *self)
{
	struct store *store = self;

	if (store->result == ENOSPC || store->result == EDQUOT) {
		store->phase = WRITER_FULL;
	} else {
		store->phase = store->result == 0 ? WRITER_IDLE : WRITER_FAILED;
		answer_all(store);
	}
	if (is_working(store))
		return;   /* done() asked for more */
	mark_if_overwritten(store, store->result);
	if (store->closing)
		finish_close(store);
	else if (store->phase == WRITER_FULL)
		uv_timer_start(&store->retry, again, FULL_RETRY, 0);
	else
		start_waiting(store);
}

void store_put(struct store *store, struct persist *request)
{
	struct requests *waiting = &store->waiting;

	ASSERT(!store->closing);
	stop_reading_ahead(store);
	waiting->request = memory_grow(waiting->request, &waiting->capacity, waiting->count + 1, sizeof(struct persist *));
	waiting->request[waiting->count++] = request;
	start_waiting(store);
}

static void commit_due(uv_timer_t *timer)
{
	struct store *store = timer->data;

	store->is_commit_due = true;
	start_waiting(store);
}

void store_note_commit(struct store *store, const struct chain *chain)
{
	ASSERT(!store->closing);
	if (chain_equal(chain, &store->commit))
		return;
	store->commit = *chain;
	store->has_commit = true;
	if (!uv_is_active((uv_handle_t *)&store->retry))
		uv_timer_start(&store->retry, commit_due, COMMIT_DELAY, 0);
}

bool store_is_full(const struct store *store)
{
	return store->phase == WRITER_FULL || store->phase == WRITER_RETRYING;
}

void store_refuse_writes(struct store *store, int error)
{
	store->refusal = error;
}

void store_set_replicated(struct store *store, bool is_replicated)
{
	store->is_replicated = is_replicated;
}

void store_allow_small_wal(struct store *store, bool is_allowed)
{
	store->allows_small_wal = is_allowed;
}

bool store_is_missing(struct store *store)
{
	if (is_working(store))
		return store->is_missing;
	store->is_missing = mark_if_overwritten(store, store_file_check_in_place(&store->file)) != 0 || store->broken == ENOENT;
	if (!store->is_missing && store->phase == WRITER_IDLE && !store->closing && store->options.loop && !store->ahead &&
		store->broken == 0 && store_file_wal_is_displaced(&store->file)) {
		store->saves_wal = true;
		start_work(store);
	}
	return store->is_missing;
}

bool store_measure(const struct store *store, uint64_t *used, uint64_t *available)
{
	struct statvfs system;
	struct stat file;

	if (statvfs(store->path, &system) != 0)
		return false;
	*available = (uint64_t)system.f_bavail * system.f_frsize;
	DIR *directory = used ? opendir(store->path) : NULL;

	if (!directory)
		return !used;
	*used = 0;
	for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
		if (fstatat(dirfd(directory), entry->d_name, &file, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(file.st_mode))
			*used += (uint64_t)file.st_blocks * 512;
	closedir(directory);
	return true;
}

void store_close(struct store *store)
{
	if (!store || store->closing)
		return;
	store->closing = true;
	stop_reading_ahead(store);
	if (!store->options.loop) {
		store_file_close(&store->file);
		store_drop(store);
	} else if (!is_working(store)) {
		finish_close(store);
	}
}

void store_close_counted(struct store *store, size_t *closing)
{
	if (!store || store->closing)
		return;
	store->close_counter = closing;
	(*closing)++;
	store_close(store);
}
