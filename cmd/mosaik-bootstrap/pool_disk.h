/* pool_disk.h - reads and writes the files of stores/pool/pool_files.h, and deletes placed stores. */
#ifndef BOOTSTRAP_POOL_DISK_H
#define BOOTSTRAP_POOL_DISK_H

#include "program/session/session.h"
#include "core/base/list.h"
#include "stores/pool/pool_agent.h"

/* The owner sets the first four members, and calls list_init for `jobs`. */
struct pool_disk {
	struct session *session;
	const char *data;
	void (*done)(void *self, uint64_t generation, int error); /* generation: 0 for the memory. error: 0 or errno */
	void *self;
	struct list jobs;
};

/* These two block. A damaged file causes a warning, and counts as absent. */
void pool_disk_read_memory(const struct pool_disk *disk, struct pool_memory *out);
void pool_disk_read_copies(const struct pool_disk *disk, struct pool_agent *agent); /* also completes interrupted deletions */

/*
 * For a daemon without --pool: marks the known stores that `data` has as placed copies. Blocks.
 * is_own: no other daemon uses that directory, so the copies are a fault of this node.
 */
void pool_disk_report_unserved(struct session *session, const char *data, bool is_own);

/* Each runs in a thread, and ends with `done`. */
void pool_disk_store(struct pool_disk *disk, const struct pool_placement *placement);
void pool_disk_store_empty(struct pool_disk *disk, const struct pool_placement *placement); /* see pool_driver_ops */
void pool_disk_erase(struct pool_disk *disk, const struct pool_record *record,
	enum pool_erasure erasure); /* with its archives and quarantined copies */
void pool_disk_remember(struct pool_disk *disk, const struct pool_memory *memory);

void pool_disk_close(struct pool_disk *disk); /* abandons the jobs */

#endif
