/*
 * store_read_ahead.c - see store_read_ahead.h.
 *
 * The two threads share a ring of chunks. At most one of them waits at a time, so one condition variable serves both.
 */
#include "disk/raftlog/store_read_ahead.h"

#include <uv.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/os/thread_pool.h"

#define RING_SIZE 16 /* chunks */

struct store_read_ahead {
	struct store_file *file;
	uint64_t index;
	uint32_t chunks;
	uv_thread_t thread;
	uv_cond_t changed;
	uv_mutex_t mutex; /* protects the following fields */
	struct blob *ring[RING_SIZE];
	uint32_t read; /* chunks so far */
	uint32_t taken;
	int error;     /* of the chunk number `read` */
	bool is_stopping;
};

static void in_thread(void *self)
{
	struct store_read_ahead *ahead = self;

	uv_mutex_lock(&ahead->mutex);
	while (!ahead->is_stopping && ahead->error == 0 && ahead->read < ahead->chunks) {
		uint32_t number = ahead->read;
		struct blob *chunk = NULL;
		int error;

		if (number - ahead->taken == RING_SIZE) {
			uv_cond_wait(&ahead->changed, &ahead->mutex);
			continue;
		}
		uv_mutex_unlock(&ahead->mutex);
		error = store_file_read_chunk(ahead->file, ahead->index, number, &chunk);
		uv_mutex_lock(&ahead->mutex);
		ahead->error = error;
		if (error == 0)
			ahead->ring[ahead->read++ % RING_SIZE] = chunk;
		uv_cond_signal(&ahead->changed);
	}
	uv_mutex_unlock(&ahead->mutex);
}

static void read_ahead_free(struct store_read_ahead *ahead)
{
	while (ahead->taken < ahead->read)
		blob_drop(ahead->ring[ahead->taken++ % RING_SIZE]);
	uv_cond_destroy(&ahead->changed);
	uv_mutex_destroy(&ahead->mutex);
	memory_free(ahead);
}

struct store_read_ahead *store_read_ahead_start(struct store_file *file, uint64_t index, uint32_t chunks)
{
	struct store_read_ahead *ahead;

	if (chunks <= RING_SIZE)
		return NULL;
	ahead = memory_new(sizeof *ahead);
	*ahead = (struct store_read_ahead){.file = file, .index = index, .chunks = chunks};
	uv_mutex_init(&ahead->mutex);
	uv_cond_init(&ahead->changed);
	if (uv_thread_create_ex(&ahead->thread, &(uv_thread_options_t){UV_THREAD_HAS_STACK_SIZE, THREAD_POOL_STACK}, in_thread,
		    ahead) == 0)
		return ahead;
	read_ahead_free(ahead);
	return NULL;
}

int store_read_ahead_next(struct store_read_ahead *ahead, struct blob **out)
{
	int error = 0;

	uv_mutex_lock(&ahead->mutex);
	ASSERT(ahead->taken < ahead->chunks);
	while (ahead->taken == ahead->read && ahead->error == 0)
		uv_cond_wait(&ahead->changed, &ahead->mutex);
	if (ahead->taken < ahead->read)
		*out = ahead->ring[ahead->taken++ % RING_SIZE];
	else
		error = ahead->error;
	if (ahead->read - ahead->taken <= RING_SIZE / 2) /* wake the thread for several chunks at a time */
		uv_cond_signal(&ahead->changed);
	uv_mutex_unlock(&ahead->mutex);
	return error;
}

int store_read_ahead_stop(struct store_read_ahead *ahead)
{
	int error;

	if (ahead == NULL)
		return 0;
	uv_mutex_lock(&ahead->mutex);
	ahead->is_stopping = true;
	uv_cond_signal(&ahead->changed);
	uv_mutex_unlock(&ahead->mutex);
	uv_thread_join(&ahead->thread);
	error = ahead->error;
	read_ahead_free(ahead);
	return error;
}
