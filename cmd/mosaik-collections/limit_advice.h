/*
 * limit_advice.h - after a store has refused a write, prints the command that raises its limit.
 *
 * refused: the bytes or the jobs of the write. No command is printed if the store lacks that limit, or cannot report it.
 */
#ifndef COLLECTIONS_LIMIT_ADVICE_H
#define COLLECTIONS_LIMIT_ADVICE_H

#include "program/client/remote.h"
#include "program/verbs/verbs.h"

void limit_advice_print_quota(struct remote *remote, uint64_t refused);
/* Also advises --evict, where that can store the job. */
void limit_advice_print_capacity(struct remote *remote, const struct push_conditions *push, uint64_t refused);

#endif
