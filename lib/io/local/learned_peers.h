/*
 * learned_peers.h - the addresses at which a daemon last saw the other daemons of its pool.
 *
 * The file has one address token on each line. It is a cache: a line that cannot be read is skipped. The peer ids only
 * distinguish the entries. A node that dials an entry must accept any key, because a reinstalled host has a new one.
 */
#ifndef LOCAL_LEARNED_PEERS_H
#define LOCAL_LEARNED_PEERS_H

#include "core/base/address.h"

#define LEARNED_PEERS_MAX 8 /* more than the voters of a group */

/* Zero-initialised: empty. */
struct learned_peers {
	struct dial peer[LEARNED_PEERS_MAX];
	size_t count;
};

/*
 * members: all other members of a group that has a quorum, the voters first. One that is down has no addresses.
 * An entry stays while its member is down, until another member has one of its addresses. An entry of a former member stays
 * only while fewer than two others are known. Returns whether the entries have changed.
 */
bool learned_peers_update(struct learned_peers *peers, const struct dial *members, size_t count);

/* These block. A file that cannot be read has no entries. */
void learned_peers_read(const char *path, struct learned_peers *out);
int learned_peers_write(const char *path, const struct learned_peers *peers); /* atomic and synced; returns 0 or errno */

#endif
