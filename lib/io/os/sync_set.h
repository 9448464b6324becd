/* sync_set.h - files that one thread collects and another syncs. It holds a bounded number of descriptors. */
#ifndef OS_SYNC_SET_H
#define OS_SYNC_SET_H

#include <stdint.h>

#include "core/base/queue.h"

#define SYNC_SET_MAX 256 /* files, or fewer under a low limit of descriptors; beyond it, whole file systems are synced */

/* Zero-initialised is empty. */
struct sync_set {
	struct queue entries;
	int error; /* errno if a file could not be added */
};

struct sync_file {
	int fd;
	uint64_t device, inode;
};

void sync_set_add(struct sync_set *set, struct sync_file file); /* duplicates the descriptor */
void sync_set_move(struct sync_set *set, struct sync_set *from); /* empties `from` */
/* Blocks, and empties the set. Returns 0, or errno if any file failed. A file system without syncs is no failure. */
int sync_set_run(struct sync_set *set);
void sync_set_fini(struct sync_set *set); /* empties it without a sync */

#endif
