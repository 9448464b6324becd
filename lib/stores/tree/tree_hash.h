/*
 * tree_hash.h - the BLAKE3 digests of entries: BLAKE3(key size, value size, key, value), with sizes of 4 bytes, big-endian.
 */
#ifndef TREE_TREE_HASH_H
#define TREE_TREE_HASH_H

#include "stores/tree/tree.h"

/* Sets out[i] to the digest of entry[i]. Short entries are hashed in parallel, so pass many in one call. */
void tree_hash_entries(const struct tree_entry *const *entry, size_t count, struct id *out);

#endif
