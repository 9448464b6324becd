/*
 * allocator.h - settings of glibc's malloc. With another C library, these functions do nothing.
 */
#ifndef OS_ALLOCATOR_H
#define OS_ALLOCATOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/base/time.h"

/* Keeps freed pages for reuse, and gives the threads of libraries small stacks. Call it once, before any thread starts. */
void allocator_tune(void);

/* Finds the end of a burst of work, which may have left much free memory. Zero-initialise it. */
struct allocator_load {
	msec seen;    /* CPU time at the last call */
	msec trimmed; /* CPU time at the last trim */
	msec used;    /* CPU time between the last two calls */
	msec peak;    /* the largest such time since the last trim */
};

msec allocator_cpu_time(void); /* of this process */
/*
 * Call it about once a second. Returns true, once, when the process has become idle after work.
 * From the first call on, only allocator_trim_step shrinks the heap.
 */
bool allocator_should_trim(struct allocator_load *load, msec cpu_time);

/* Returns free pages to the kernel in steps. Zero-initialise it. */
struct allocator_trim {
	bool is_running;
	void *heap_end;    /* at the start of the trim; NULL: the heap is small enough for a single step */
	size_t block_size; /* bytes of the next block to take from the allocator */
	void **blocks;     /* those taken, each of which starts with a pointer to the next */
};

void allocator_trim_begin(struct allocator_trim *trim); /* does nothing during a trim */
/* Returns whether another step is needed. The last step updates `load`, so that a trim does not cause the next one. */
bool allocator_trim_step(struct allocator_trim *trim, struct allocator_load *load);
void allocator_trim_fini(struct allocator_trim *trim);

/* Starts trims under load, when the resident size approaches a limit. Zero-initialise it. Sizes are in bytes. */
struct allocator_watch {
	uint64_t limit;  /* 0: none */
	uint64_t lowest; /* resident size since the last trim */
	msec due;        /* of the next measurement */
};

/* A small limit also disables transparent huge pages, for this process and its children. */
void allocator_watch_set_limit(struct allocator_watch *watch, uint64_t limit);
/* Records a measurement, and sets `due`. Returns whether the free pages must be returned now. */
bool allocator_watch_update(struct allocator_watch *watch, msec now, uint64_t resident);
bool allocator_watch_is_due(struct allocator_watch *watch, msec now); /* measures if it is time; call it in every turn */
/* Trims a small heap at once, and begins `trim` for a large one. */
void allocator_watch_trim(struct allocator_watch *watch, struct allocator_trim *trim);
bool allocator_has_heap(void); /* false: another malloc is in use, such as that of a sanitizer */
uint64_t allocator_resident(void); /* anonymous bytes of this process; 0: unknown */

/* Whether the data of the process could double within RLIMIT_DATA and RLIMIT_AS, which also count untouched pages. */
bool allocator_can_double(void);

/* Threads take turns at the large allocations of libraries. A thread can hang on its disk, so a turn is overdue after 0.5 s. */
enum allocator_turn {
	TURN_SPARSE, /* see allocator_sparse_begin */
	TURN_COPY, /* of a store's file, for which LMDB allocates 2 MiB */
	TURNS
};

bool allocator_take_turn(enum allocator_turn turn); /* false: the current turn is overdue; continue without one */
void allocator_end_turn(enum allocator_turn turn); /* only after allocator_take_turn has returned true */

struct allocator_sparse {
	bool is_active;
	void **held; /* as allocator_trim.blocks */
};

/*
 * Between these two calls, blocks of 1 MiB or more get their own mappings, so they are resident only where they are used.
 * That is for libraries that allocate far more than they touch. It can fail if another thread frees a large area meanwhile.
 * Any thread may call them, and waits up to 0.5 s for each other. The first returns the argument of the second.
 */
struct allocator_sparse allocator_sparse_begin(void);
void allocator_sparse_end(struct allocator_sparse sparse);

#endif
