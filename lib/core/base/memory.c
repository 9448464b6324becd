/*
 * memory.c - malloc that never returns NULL.
 *
 * Running out of memory ends the process at once. Carrying the failure through every protocol would double the number
 * of paths, and the added half would never run. Sizes are bounded earlier, where they are decoded.
 */
#include "core/base/memory.h"

#include "core/base/check.h"

#include <errno.h>
#include <malloc.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* Small enough for a pair of links, large enough that a byte buffer does not crawl through 1, 2, 4, 8. */
#define FIRST_CAPACITY 16
#define CACHED_MAX 1024 /* bytes of the largest block in glibc's per-thread cache */

static atomic_bool is_counting;
static atomic_int_least64_t live_bytes; /* negative if older allocations were freed */

/* Only tests count, so this stays outside the code of each allocation. */
__attribute__((cold, noinline)) static void add_to_count(void *data, int sign)
{
	atomic_fetch_add_explicit(&live_bytes, sign * (int64_t)malloc_usable_size(data), memory_order_relaxed);
}

/* sign: 1 for a new allocation, and -1 for one that ends. */
static void count(void *data, int sign)
{
	if (atomic_load_explicit(&is_counting, memory_order_relaxed))
		add_to_count(data, sign);
}

void memory_count_live(void)
{
	is_counting = true;
}

uint64_t memory_live_bytes(void)
{
	int64_t bytes = live_bytes;

	return bytes > 0 ? (uint64_t)bytes : 0;
}

/* malloc(0) may give NULL, which callers must never see. */
static size_t at_least_one(size_t size)
{
	return size > 0 ? size : 1;
}

static inline void *accept_block(void *data)
{
	if (!data)
		check_refused("allocate memory", ENOMEM);
	count(data, 1);
	return data;
}

/* Before glibc 2.41, calloc bypasses the per-thread cache and takes the arena's lock. */
void *memory_new(size_t size)
{
	void *data = accept_block(size <= CACHED_MAX ? malloc(at_least_one(size)) : calloc(1, size));

	if (size <= CACHED_MAX)
		memory_wipe(data, size); /* the compiler would merge malloc and memset into calloc */
	return data;
}

/* Most calls have no old block, and malloc is much shorter than the same case in realloc. */
void *memory_resize(void *old, size_t size)
{
	if (!old)
		return accept_block(malloc(at_least_one(size)));
	count(old, -1);
	return accept_block(realloc(old, at_least_one(size)));
}

void *memory_copy(const void *data, size_t size)
{
	void *copy = memory_resize(NULL, size);

	ASSERT(data != NULL || size == 0);
	if (size > 0)
		memcpy(copy, data, size);
	return copy;
}

char *memory_copy_text(const char *text)
{
	ASSERT(text != NULL);
	return memory_copy(text, strlen(text) + 1);
}

void memory_free(void *data)
{
	count(data, -1);
	free(data);
}

void memory_wipe(void *data, size_t size)
{
	if (size > 0)
		explicit_bzero(data, size);
}

void *memory_grow(void *array, size_t *capacity, size_t wanted, size_t element_size)
{
	size_t doubled = *capacity;

	ASSERT(element_size > 0);
	/* More than half of the address space is refused, so that neither the doubling nor the product below can wrap. */
	ASSERT(wanted <= SIZE_MAX / 2 / element_size);
	if (wanted <= doubled && array != NULL)
		return array;
	if (doubled < FIRST_CAPACITY)
		doubled = FIRST_CAPACITY;
	while (doubled < wanted)
		doubled *= 2;
	*capacity = doubled;
	return memory_resize(array, doubled * element_size);
}
