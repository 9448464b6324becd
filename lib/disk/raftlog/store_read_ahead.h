/*
 * store_read_ahead.h - reads and checks the next chunks of a snapshot in a thread, while the caller restores the previous ones.
 */
#ifndef STORE_STORE_READ_AHEAD_H
#define STORE_STORE_READ_AHEAD_H

#include "disk/raftlog/store_file.h"

struct store_read_ahead;

/*
 * Starts reading all chunks of the snapshot at `index`. The file belongs to the thread until store_read_ahead_stop.
 * Returns NULL if there are too few chunks to gain time, or the thread cannot be created.
 */
struct store_read_ahead *store_read_ahead_start(struct store_file *file, uint64_t index, uint32_t chunks);
/* Waits for the next chunk, which must exist. Returns what store_file_read_chunk returned for it. An error is final. */
int store_read_ahead_next(struct store_read_ahead *ahead, struct blob **out);
/* Joins the thread and frees `ahead`. Returns the error that the thread met, or 0. NULL is fine. */
int store_read_ahead_stop(struct store_read_ahead *ahead);

#endif
