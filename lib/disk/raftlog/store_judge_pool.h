/*
 * store_judge_pool.h - child processes that each check many stores for store_judge.h.
 *
 * The cost of a fork grows with the number of open stores, so a fork for each store makes a start quadratic. A pooled child
 * can only confirm that a store is sound. After any other result it is ended, and a new child decides. One damaged store
 * therefore never causes the quarantine of another.
 *
 * A process has one pool. Only its main thread opens it, because the children die with the thread that forked them.
 */
#ifndef STORE_STORE_JUDGE_POOL_H
#define STORE_STORE_JUDGE_POOL_H

#include "disk/raftlog/store_file.h"

#define STORE_JUDGE_POOL_MAX 16

/* Starts children until there are `size`, at most STORE_JUDGE_POOL_MAX, or until the system refuses one. */
void store_judge_pool_open(size_t size);
/* Ends the idle children now, and each busy one after its check. */
void store_judge_pool_close(void);
/* Returns true if an idle child has found the store whole or empty, and sets *out. Blocks; any thread may call it. */
bool store_judge_pool_confirm(const char *path, const struct id *group, const struct id *peer, enum store_read *out);

#endif
