/*
 * memory_overflow.h - halts the replica whose state outgrows the memory limit of the process.
 *
 * If the kept memory passes its room, the replica with the largest overflow (member/group_overflow.h) halts with
 * ERROR_NO_CAPACITY. Its owner then closes it, which frees its state. All sizes are in bytes.
 */
#ifndef SERVICE_MEMORY_OVERFLOW_H
#define SERVICE_MEMORY_OVERFLOW_H

#include "core/base/memory_account.h"

#define OVERFLOW_TOLERATED (UINT64_C(4) << 20) /* in all; concurrent writes and leases can exceed a ceiling by that */

struct hosted;

/*
 * What `limit` leaves for further kept memory, if `freed` bytes of it were released. Even a limit that is too small for the
 * program leaves the budget and twice OVERFLOW_TOLERATED.
 */
uint64_t memory_overflow_room(const struct memory_account *account, uint64_t limit, uint64_t freed);
void memory_overflow_review(struct hosted *hosted); /* after its state was charged to the account */

#endif
