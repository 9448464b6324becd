/*
 * tree_pool.c - see tree_pool.h.
 *
 * A slab has slots of one size class. A full slab is on no list, and an empty one is freed at once. During a pass, the slabs
 * to be emptied are on the list `draining`, and new entries go to the others.
 *
 * A sweep empties slabs in random order. Freed at once, they would form thousands of areas of different sizes, which malloc
 * sorts in quadratic time. They therefore stay spare until the sweep ends, and are then freed by ascending address.
 */
#include "stores/tree/tree_pool.h"

#include <string.h>

#include "core/base/list.h"
#include "core/base/memory.h"

#ifdef TREE_POOL_POISONS
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(start, size) ((void)(start), (void)(size))
#define ASAN_UNPOISON_MEMORY_REGION(start, size) ((void)(start), (void)(size))
#endif

/* Bytes. With malloc's header a slab takes 64 KiB, so four of them fill the gap that a chunk of a snapshot leaves. */
#define SLAB_SIZE (65536 - 16)
#define SLOT_STEP 8     /* bytes between two size classes */
#define CLASSES 128
#define UNUSED_SHARE 32 /* a pass begins when this further fraction of the pool is unused */
#define PLACE_MAX 0x1FFF /* a place is an offset in a slab, in units of SLOT_STEP */
#define FILL_STEPS 4
#define SPARE_STEP 64 /* slabs that are freed in one call */

static_assert(SLAB_SIZE / SLOT_STEP <= PLACE_MAX, "an entry stores its place in 13 bits");

struct tree_class {
	struct list open; /* slabs with a free slot */
	struct list draining;
};

struct tree_slab {
	union {
		struct list link;
		struct heap_node spare;
	};
	struct tree_pool *pool;
	uint32_t slot_size;
	uint32_t slots;
	uint32_t used;  /* slots */
	uint32_t fresh; /* offset of the first slot that was never used */
	uint32_t freed; /* offset of a freed slot, whose slab_place is that of the next; 0: none */
	bool is_draining;
};

static_assert(sizeof(struct tree_slab) % SLOT_STEP == 0, "every slot has a place");

struct tree_pool *tree_pool_new(void)
{
	struct tree_pool *pool = memory_new(sizeof *pool);

	pool->trees = 1;
	pool->class = memory_new(CLASSES * sizeof *pool->class);
	for (size_t i = 0; i < CLASSES; i++) {
		list_init(&pool->class[i].open);
		list_init(&pool->class[i].draining);
	}
	return pool;
}

static void *take_spare(struct tree_pool *pool)
{
	struct heap_node *slab = heap_first(&pool->spare);

	heap_remove(&pool->spare, slab);
	return slab;
}

bool tree_pool_free_spare(struct tree_pool *pool)
{
	size_t freed = 0;

	for (; freed < SPARE_STEP && pool->spare.count > 0; freed++)
		memory_free(take_spare(pool));
	return freed > 0;
}

static void free_if_unused(struct tree_pool *pool)
{
	if (pool->trees > 0 || pool->size > 0)
		return;
	ASSERT(pool->retired_count == 0);
	memory_free(pool->retired);
	heap_fini(&pool->spare);
	memory_free(pool->class);
	memory_free(pool);
}

void tree_pool_drop(struct tree_pool *pool)
{
	if (pool == NULL)
		return;
	ASSERT(pool->trees > 0);
	pool->trees--;
	while (pool->trees == 0 && tree_pool_free_spare(pool))
		continue;
	free_if_unused(pool);
}

/* ---- slabs ---- */

static struct tree_class *class_of(const struct tree_pool *pool, size_t size)
{
	ASSERT(size > 0 && size <= (size_t)CLASSES * SLOT_STEP);
	return &pool->class[(size - 1) / SLOT_STEP];
}

static struct tree_slab *slab_of(struct tree_entry *entry)
{
	return (struct tree_slab *)(void *)((char *)entry - (size_t)entry->slab_place * SLOT_STEP);
}

static void set_draining(struct tree_slab *slab, bool is_draining)
{
	struct tree_class *class = class_of(slab->pool, slab->slot_size);

	slab->is_draining = is_draining;
	list_move(is_draining ? &class->draining : &class->open, &slab->link);
}

/* Returns a slab with a free slot for that many bytes. */
static struct tree_slab *open_slab(struct tree_pool *pool, size_t size)
{
	struct tree_class *class = class_of(pool, size);
	struct tree_slab *slab;

	if (list_is_empty(&class->open) && !list_is_empty(&class->draining))
		set_draining(LIST_OF(class->draining.prev, struct tree_slab, link), false);
	if (!list_is_empty(&class->open))
		return LIST_OF(class->open.next, struct tree_slab, link);
	size = (size + SLOT_STEP - 1) / SLOT_STEP * SLOT_STEP;
	slab = pool->spare.count > 0 ? take_spare(pool) : memory_resize(NULL, SLAB_SIZE);
	*slab = (struct tree_slab){
		.pool = pool,
		.slot_size = (uint32_t)size,
		.slots = (uint32_t)((SLAB_SIZE - sizeof *slab) / size),
		.fresh = sizeof *slab,
	};
	ASAN_POISON_MEMORY_REGION(slab + 1, SLAB_SIZE - sizeof *slab);
	list_append(&class->open, &slab->link);
	pool->size += (uint64_t)slab->slots * size;
	return slab;
}

static struct tree_entry *take_slot(struct tree_slab *slab, size_t size)
{
	uint32_t offset = slab->freed != 0 ? slab->freed : slab->fresh;
	struct tree_entry *entry = (struct tree_entry *)(void *)((char *)slab + offset);

	ASSERT(offset >= sizeof *slab && offset <= SLAB_SIZE - slab->slot_size);
	ASAN_UNPOISON_MEMORY_REGION(entry, size);
	if (slab->freed != 0) {
		ASSERT(entry->references == 0);
		slab->freed = (uint32_t)entry->slab_place * SLOT_STEP;
	} else {
		slab->fresh += slab->slot_size;
	}
	if (++slab->used == slab->slots)
		list_remove(&slab->link);
	slab->pool->used += slab->slot_size;
	entry->slab_place = offset / SLOT_STEP & PLACE_MAX;
	return entry;
}

static void free_slot(struct tree_entry *entry)
{
	struct tree_slab *slab = slab_of(entry);
	struct tree_pool *pool = slab->pool;

	ASSERT(slab->used > 0);
	entry->slab_place = slab->freed / SLOT_STEP & PLACE_MAX;
	slab->freed = (uint32_t)((char *)entry - (char *)slab);
	ASAN_POISON_MEMORY_REGION(entry, slab->slot_size);
	pool->used -= slab->slot_size;
	if (slab->used-- == slab->slots)
		list_append(&class_of(pool, slab->slot_size)->open, &slab->link);
	if (slab->used > 0)
		return;
	list_remove(&slab->link);
	pool->size -= (uint64_t)slab->slots * slab->slot_size;
	if (pool->retired_count > 0) {
		slab->spare = (struct heap_node){0};
		heap_set(&pool->spare, &slab->spare, (uintptr_t)slab);
		return;
	}
	memory_free(slab);
	free_if_unused(pool);
}

/* ---- entries ---- */

struct tree_entry *tree_pool_entry(struct tree_pool *pool, struct bytes key, struct bytes value, uint64_t tag)
{
	size_t sizes = key.size < TREE_LONG && value.size <= TREE_LONG ? 0 : TREE_LONG_SIZES;
	size_t size = offsetof(struct tree_entry, data) + sizes + key.size + value.size + (tag != 0 ? sizeof tag : 0);
	struct tree_entry *entry;

	ASSERT(key.size <= INT32_MAX && value.size <= INT32_MAX);
	if (pool != NULL && size <= (size_t)CLASSES * SLOT_STEP) {
		entry = take_slot(open_slab(pool, size), size);
	} else {
		entry = memory_resize(NULL, size > sizeof *entry ? size : sizeof *entry);
		entry->slab_place = 0;
	}
	entry->short_key_size = (sizes > 0 ? TREE_LONG : key.size) & TREE_LONG;
	entry->short_value_size = value.size & TREE_LONG;
	entry->has_tag = tag != 0;
	entry->references = 1;
	entry->mark = 0;
	if (sizes > 0)
		memcpy(entry->data, (uint32_t[]){(uint32_t)key.size, (uint32_t)value.size}, TREE_LONG_SIZES);
	if (tag != 0)
		bytes_put_be64(entry->data + sizes + key.size + value.size, tag);
	if (key.size > 0)
		memcpy(entry->data + sizes, key.data, key.size);
	if (value.size > 0)
		memcpy(entry->data + sizes + key.size, value.data, value.size);
	return entry;
}

struct tree_entry *tree_pool_copy(struct tree_pool *pool, const struct tree_entry *entry)
{
	struct tree_entry *copy = tree_pool_entry(pool, tree_entry_key(entry), tree_entry_value(entry), tree_entry_tag(entry));

	copy->mark = entry->mark;
	return copy;
}

void tree_entry_drop(struct tree_entry *entry)
{
	if (entry == NULL)
		return;
	ASSERT(entry->references > 0);
	if (--entry->references > 0)
		return;
	if (entry->slab_place != 0)
		free_slot(entry);
	else
		memory_free(entry);
}

/* ---- defragmentation ---- */

/* Selects as many slabs as the free slots of the others can replace, roughly the emptiest first. */
static void select_slabs(struct tree_class *class)
{
	uint64_t spare = 0;

	LIST_EACH_OF (const struct tree_slab, slab, link, &class->open)
		spare += slab->slots - slab->used;
	for (uint32_t step = 1; step <= FILL_STEPS; step++) {
		LIST_EACH_OF_SAFE (struct tree_slab, slab, link, &class->open) {
			if (spare < slab->slots)
				return;
			if (slab->used * FILL_STEPS > slab->slots * step)
				continue;
			spare -= slab->slots;
			set_draining(slab, true);
		}
	}
}

bool tree_pool_begin_pass(struct tree_pool *pool)
{
	uint64_t unused = pool->size - pool->used;

	ASSERT(!pool->is_in_pass);
	if (unused < pool->unused_least)
		pool->unused_least = unused;
	if (unused - pool->unused_least <= pool->size / UNUSED_SHARE)
		return false;
	pool->unused_least = unused;
	pool->used_at_begin = pool->used;
	pool->pass_rank = 0;
	for (size_t i = 0; i < CLASSES; i++) {
		select_slabs(&pool->class[i]);
		pool->is_in_pass = pool->is_in_pass || !list_is_empty(&pool->class[i].draining);
	}
	return pool->is_in_pass;
}

struct tree_entry *tree_pool_move(struct tree_pool *pool, struct tree_entry *entry)
{
	struct tree_entry *copy;

	if (entry->slab_place == 0 || !slab_of(entry)->is_draining)
		return entry;
	ASSERT(entry->references == 1);
	copy = tree_pool_copy(pool, entry);
	tree_entry_drop(entry);
	return copy;
}

/*
 * Removals during the pass leave new gaps. They also shift ranks, so the pass may have missed entries, whose slabs stay. Both
 * count towards the next pass. Without a change they do not, so passes end.
 */
void tree_pool_end_pass(struct tree_pool *pool)
{
	uint64_t unused = pool->size - pool->used;
	uint64_t left = pool->used < pool->used_at_begin ? pool->used_at_begin - pool->used : 0;

	for (size_t i = 0; i < CLASSES; i++) {
		LIST_EACH_OF_SAFE (struct tree_slab, slab, link, &pool->class[i].draining) {
			if (pool->used != pool->used_at_begin)
				left += (uint64_t)(slab->slots - slab->used) * slab->slot_size;
			set_draining(slab, false);
		}
	}
	pool->is_in_pass = false;
	pool->unused_least = unused > left ? unused - left : 0;
}
