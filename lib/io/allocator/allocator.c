/*
 * allocator.c - see allocator.h.
 */
#include "io/allocator/allocator.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>
#include <uv.h>

#include "core/base/check.h"
#include "io/os/file.h"
#include "io/os/memory_limit.h"
#include "io/os/thread_pool.h"

void allocator_map_from(int size)
{
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, size);
#else
	(void)size;
#endif
}

/*
 * LMDB starts a thread for each copy of a store. The default stack has 8 MiB, and glibc retains up to 40 MiB of unused stacks,
 * all of which count against a resource limit.
 */
static void shrink_default_stack(void)
{
	pthread_attr_t defaults;

	ASSERT(pthread_attr_init(&defaults) == 0);
	if (pthread_attr_setstacksize(&defaults, THREAD_POOL_STACK) == 0)
		(void)pthread_setattr_default_np(&defaults);
	pthread_attr_destroy(&defaults);
}

/* 64 KiB blobs come and go at a high rate. By default, glibc would return their pages and fault them in again. */
void allocator_tune(void)
{
	shrink_default_stack();
	allocator_map_from(ALLOCATOR_MAPPED_MIN);
#ifdef __GLIBC__
	mallopt(M_TRIM_THRESHOLD, 16 * 1024 * 1024);
	/* A thread loads a store. With an arena of its own, the loop could not reuse the memory of replaced entries. */
	mallopt(M_ARENA_MAX, 1);
#endif
}

/* Returns a size from the status of the process in bytes, or 0 if it is unknown. */
static size_t status_size(const char *name)
{
	struct buffer status = {0};
	const char *field = NULL;
	size_t size;

	if (file_read_path("/proc/self/status", 65536, &status) == 0) {
		buffer_append(&status, bytes_of("", 1));
		field = strstr((const char *)status.data, name);
	}
	size = field ? strtoul(field + strlen(name), NULL, 10) * 1024 : 0;
	buffer_fini(&status);
	return size;
}

uint64_t allocator_resident(void)
{
	return status_size("RssAnon:");
}

bool allocator_can_double(void)
{
	uint64_t limit = memory_limit_of_resources();

	return limit == UINT64_MAX || status_size("VmData:") < limit / 2;
}

/* The heap follows the program, but not its libraries. */
bool allocator_is_in_heap(const void *block, size_t size, const void *heap_end)
{
	return (uintptr_t)block >= getauxval(AT_ENTRY) && (uintptr_t)block + size <= (uintptr_t)heap_end;
}

bool allocator_has_heap(void)
{
	void *block = malloc(1);
	bool has_heap = allocator_is_in_heap(block, 1, sbrk(0));

	free(block);
	return has_heap;
}
