/*
 * backup_pager.h - keeps a mapped backup out of the resident memory.
 *
 * Every page that a reader has touched stays resident. Readers therefore count their bytes, and the owner of the mapping
 * releases its pages at intervals. All pointers into the file stay valid.
 */
#ifndef BACKUP_BACKUP_PAGER_H
#define BACKUP_BACKUP_PAGER_H

#include "core/base/id.h"

#define BACKUP_PAGER_INTERVAL (4u << 20) /* bytes */

struct backup_pager {
	void (*release)(struct bytes file);
	struct bytes file;
	size_t unreleased; /* bytes */
};

/* Both accept NULL, for a backup in memory. */
void backup_pager_count(struct backup_pager *pager, size_t size);
struct id backup_pager_hash(struct backup_pager *pager, struct bytes part); /* like id_hash */

#endif
