/*
 * backup_groups.h - the consumer groups in the backup of a replicated stream.
 *
 * A backup reads the groups before the records, and a work queue (`deletes_finished`) may delete records in between.
 * A restored group counts those as finished, unless it was saved with lost records. The save therefore starts again if a
 * further group has lost any.
 */
#ifndef BACKUP_BACKUP_GROUPS_H
#define BACKUP_BACKUP_GROUPS_H

#include "core/base/bytes.h"
#include "streams/ledger/ranges.h"

/* Whether this item of a stream's state is a group with lost records. first: the oldest offset of that state. */
bool backup_groups_has_losses(struct bytes item, uint64_t first);

/*
 * Appends the item as a restore must send it: a group has no members and no leases. Other items do not change.
 * finished: from the oldest offset of the saved state, the records that its work queue has deleted during the backup.
 */
void backup_groups_restore(struct bytes item, struct range finished, struct buffer *out);

#endif
