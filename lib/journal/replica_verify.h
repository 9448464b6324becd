/* replica_verify.h - checks the journal of a stopped replica (replica_journal.h) without changing it. */
#ifndef JOURNAL_REPLICA_VERIFY_H
#define JOURNAL_REPLICA_VERIFY_H

#include "base/id.h"
#include "ledger/ranges.h"

/* Reads every segment, and removes the offsets of all intact records from the set. store: the directory DIR/ID. Blocks. */
void replica_verify(const char *store, const struct id *group, struct ranges *missing);

#endif
