/*
 * lock_peers.h - the quorum check of program/locks/lock_quorum.h, for a process that outlives changes of the lock servers.
 *
 * As for `mosaik-group lock`, the servers are those of -p, or else the remembered ones, or else those in the catalog.
 */
#ifndef GATEWAY_LOCK_PEERS_H
#define GATEWAY_LOCK_PEERS_H

#include "program/locks/lock_quorum.h"

struct lock_peers;

struct lock_peers *lock_peers_new(struct catalog_client *catalog); /* borrowed, and open until lock_peers_free */
void lock_peers_free(struct lock_peers *peers);
/* See lock_quorum_judge. */
enum lock_verdict lock_peers_judge(struct lock_peers *peers, const struct client_status *status, bool has_lease,
	char missing[LOCK_QUORUM_MISSING_SIZE]);

#endif
