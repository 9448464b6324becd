/* backup_pager.c - see backup_pager.h. */
#include "client/backup/backup_pager.h"

#include "core/base/minmax.h"

void backup_pager_count(struct backup_pager *pager, size_t size)
{
	if (!pager || (pager->unreleased += size) < BACKUP_PAGER_INTERVAL)
		return;
	pager->release(pager->file);
	pager->unreleased = 0;
}

struct id backup_pager_hash(struct backup_pager *pager, struct bytes part)
{
	struct hash hash;

	hash_init(&hash);
	for (size_t done = 0, size; done < part.size; done += size) {
		size = (size_t)u64_min(part.size - done, BACKUP_PAGER_INTERVAL);
		hash_update(&hash, bytes_of(part.data + done, size));
		backup_pager_count(pager, size);
	}
	return hash_final(&hash);
}
