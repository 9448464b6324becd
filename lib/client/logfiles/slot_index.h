/*
 * slot_index.h - a hash index from keys to the slots of an array.
 *
 * It stores no keys, and removes nothing until it is reset. A lookup therefore yields candidates, which the caller checks.
 * They come in ascending order, so a result never depends on the hash.
 */
#ifndef FOLLOW_SLOT_INDEX_H
#define FOLLOW_SLOT_INDEX_H

#include "core/base/bytes.h"
#include "core/base/queue.h"

/* Zero-initialised is empty. */
struct slot_index {
	struct queue *bucket; /* size_t, ascending */
	size_t buckets, capacity;
};

uint64_t slot_index_key(struct bytes data);
uint64_t slot_index_text_key(const char *text);
uint64_t slot_index_number_key(uint64_t number);

void slot_index_reset(struct slot_index *index, size_t keys); /* empties it, and makes room for about that many */
void slot_index_add(struct slot_index *index, uint64_t key, size_t slot); /* after a reset; repeating it has no effect */
size_t slot_index_next(const struct slot_index *index, uint64_t key, size_t from); /* at or after `from`; SIZE_MAX: none */
size_t slot_index_next_of(const struct slot_index *index, const struct queue *keys, size_t from); /* of any uint64_t there */
void slot_index_fini(struct slot_index *index);

#endif
