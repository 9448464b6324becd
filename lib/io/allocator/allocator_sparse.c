/*
 * allocator_sparse.c - see allocator_sparse.h.
 */
#include "io/allocator/allocator_sparse.h"

#include <stdlib.h>
#include <unistd.h>

#include "io/allocator/allocator.h"
#include "io/allocator/allocator_turn.h"

#define SPARSE_MIN (1 << 20) /* bytes */

/* Allocates blocks into a list until one has to be mapped, so the heap does not grow. */
static void **hold_areas(void)
{
	const void *heap_end = sbrk(0);
	void **held = NULL, **block;

	allocator_map_from(SPARSE_MIN);
	while ((block = malloc(SPARSE_MIN)) != NULL && allocator_is_in_heap(block, SPARSE_MIN, heap_end)) {
		*block = (void *)held;
		held = block;
	}
	free((void *)block);
	return held;
}

static void release_areas(void **held)
{
	for (void **next; held; held = next) {
		next = *held;
		free((void *)held);
	}
	allocator_map_from(ALLOCATOR_MAPPED_MIN);
}

/*
 * glibc maps a block only if no free area fits it, so all such areas are held meanwhile. Threads take turns, because one would
 * otherwise free those areas just before the other allocates.
 */
struct allocator_sparse allocator_sparse_begin(void)
{
	struct allocator_sparse sparse = {.is_active = allocator_can_double() && allocator_turn_take(TURN_SPARSE)};

	if (sparse.is_active)
		sparse.held = hold_areas();
	return sparse;
}

void allocator_sparse_end(struct allocator_sparse sparse)
{
	if (!sparse.is_active)
		return;
	release_areas(sparse.held);
	allocator_turn_end(TURN_SPARSE);
}
