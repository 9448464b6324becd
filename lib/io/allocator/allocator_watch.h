/*
 * allocator_watch.h - starts trims under load, when the resident size approaches a limit.
 */
#ifndef ALLOCATOR_ALLOCATOR_WATCH_H
#define ALLOCATOR_ALLOCATOR_WATCH_H

#include <stdint.h>

#include "io/allocator/allocator_trim.h"

/* Zero-initialise it. Sizes are in bytes. */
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

#endif
