/*
 * lock_trust.h - the quorum check of cmd/shared/locks/lock_quorum.h, for a process that outlives changes of the lock servers.
 *
 * As for `mosaik-group lock`, the servers are those of -p, or else the remembered ones, or else those in the catalog.
 */
#ifndef GATEWAY_LOCK_TRUST_H
#define GATEWAY_LOCK_TRUST_H

#include "cmd/shared/locks/lock_quorum.h"

struct lock_trust;

struct lock_trust *lock_trust_new(struct catalog_client *catalog); /* borrowed, and open until lock_trust_free */
void lock_trust_free(struct lock_trust *trust);
/*
 * Returns whether commands may be sent to the server that reported this status. has_lease: see lock_client_on_history.
 * missing: see lock_quorum_holds.
 */
bool lock_trust_accepts(struct lock_trust *trust, struct client_status *status, bool has_lease,
	char missing[LOCK_QUORUM_MISSING_SIZE]);

#endif
