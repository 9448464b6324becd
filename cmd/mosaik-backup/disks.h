/*
 * disks.h - the free space on the replicas of a store, from their reports. Replicas without --data have no disk.
 *
 * No store may be open during these calls.
 */
#ifndef BACKUP_DISKS_H
#define BACKUP_DISKS_H

#include "client/backup/backup_match.h"
#include "cmd/mosaik-backup/settings.h"

/*
 * Whether every replica that answers has room to restore `size` bytes. Prints an error for each that does not.
 * *unmeasured: the space that earlier restores of this process may have taken since the replicas last measured; updated.
 */
bool disks_have_room(const struct backup_settings *settings, const struct backup_target *store, uint64_t size,
	uint64_t *unmeasured);
/*
 * Prints an error for each replica whose disk is full, and returns whether there is one. It first waits a few seconds at most
 * for the other replicas to reach `version`, because a disk counts as full only after a write has failed.
 * It warns if a replica or a voter has not confirmed that by then.
 * With `version` 0, which means that the restore has failed, it also reports a missing quorum.
 */
bool disks_report_full(const struct backup_settings *settings, const struct backup_target *store, uint64_t version);

#endif
