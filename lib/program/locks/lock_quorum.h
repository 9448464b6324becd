/*
 * lock_quorum.h - identifies the named lock servers, for the quorum check of stores/locks/lock_trust.h.
 *
 * A named peer is identified by the key in its token, or by the key that answered at its address. Until one has answered, the
 * only catalog entry that lists the address stands in for it.
 */
#ifndef CMD_LOCK_QUORUM_H
#define CMD_LOCK_QUORUM_H

#include "program/client/remote.h"
#include "stores/locks/lock_trust.h"

#define LOCK_QUORUM_MISSING_SIZE 1024

struct lock_quorum;

enum lock_quorum_keys {
	LOCK_KEYS_PINNED, /* the user gave the tokens */
	LOCK_KEYS_LEARNED /* a member that answers at a token's first address replaces a key that has left the group */
};

/* runtime: opened with common->peers. All are borrowed until lock_quorum_close, which must precede the runtime's close.
 * With a NULL runtime, nothing is dialled, and only the tokens and the catalog identify the servers. */
struct lock_quorum *lock_quorum_open(struct runtime *runtime, const struct catalog *catalog, const struct common *common,
	enum lock_quorum_keys keys);
void lock_quorum_close(struct lock_quorum *quorum);

/* The reported part of the evidence. It borrows *status. */
struct lock_evidence lock_quorum_evidence(const struct client_status *status);
/*
 * Judges the server that reported this status. Named nodes that are up but are not lock servers do not count. has_lease: see
 * lock_client_on_history. missing: the servers that are not in the group, separated by commas; empty with a majority. Without a
 * majority, dials the missing servers to learn their keys.
 */
enum lock_verdict lock_quorum_judge(struct lock_quorum *quorum, const struct client_status *status, bool has_lease,
	char missing[LOCK_QUORUM_MISSING_SIZE]);
/* After lock_quorum_judge: the named peers without those that are no lock servers. Borrowed until the next check. */
struct texts lock_quorum_counted(const struct lock_quorum *quorum);
/* After lock_quorum_judge: returns whether a named server is certainly no member any more. */
bool lock_quorum_has_retired(const struct lock_quorum *quorum, const struct client_status *status);

#endif
