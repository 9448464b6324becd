/*
 * overview_keys.h - finds the replicas whose issuer keys differ from those of the other replicas of a store.
 */
#ifndef CLIENT_OVERVIEW_KEYS_H
#define CLIENT_OVERVIEW_KEYS_H

#include "client/overview.h"

/*
 * Returns a replica with the most common set of keys, or NULL if none reports keys. Of equally common sets it picks the
 * smallest, because a larger one may still contain a retired key.
 */
const struct overview_replica *overview_keys_usual(const struct overview_store *store);
/* Returns whether both replicas report keys, and not the same ones. */
bool overview_keys_differ(const struct overview_replica *a, const struct overview_replica *b);
/* Returns the number of stores in which this peer's keys differ from the usual ones. */
size_t overview_keys_unusual_stores(const struct overview *overview, const struct id *peer);

#endif
