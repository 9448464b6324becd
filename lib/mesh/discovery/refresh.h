/*
 * refresh.h - the compact form of an entry that differs from its previous version only in `update`.
 *
 *     6 bytes    the start of the peer id
 *     u64        the new `update`
 *     u32        the new `update` minus the previous one
 *     64 bytes   the signature of the new entry
 *
 * Numbers are big-endian. A receiver that has the previous version rebuilds the whole entry, and verifies it like any other.
 */
#ifndef DISCOVERY_REFRESH_H
#define DISCOVERY_REFRESH_H

#include "mesh/discovery/catalog.h"

#define REFRESH_SIZE 82

/* Encodes the newest entry of a peer. Returns false if that entry is not a refresh. */
bool refresh_encode(const struct catalog_peer *peer, uint8_t out[REFRESH_SIZE]);

/* Returns the peer that a refresh names, or NULL if the catalog has none. Borrowed. */
const struct catalog_peer *refresh_find(const struct catalog *catalog, const uint8_t refresh[REFRESH_SIZE]);

/*
 * Returns the signed bytes of the refreshed entry, unverified; the caller drops them.
 * Returns NULL if `known` is neither the previous version nor the refreshed one.
 */
struct blob *refresh_expand(const struct entry *known, const uint8_t refresh[REFRESH_SIZE]);

#endif
