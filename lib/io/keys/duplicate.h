/*
 * duplicate.h - records in a data directory that a second process ran with the node's key, as after a VM was cloned.
 *
 *      DIR/refused-NODE      this copy gave way, and must not start
 *      DIR/duplicate-NODE    this copy stayed, and reports a fault
 *
 * NODE is the short peer id, so the files do not affect a node with a new key. Each file holds the address of the other
 * process. An operator deletes a file to end its effect. All functions block.
 */
#ifndef KEYS_DUPLICATE_H
#define KEYS_DUPLICATE_H

#include <limits.h>

#include "core/base/address.h"

enum duplicate_side { DUPLICATE_REFUSED, DUPLICATE_STAYED };

/* Returns false if the path is too long. */
bool duplicate_path(const char *directory, const struct id *node, enum duplicate_side side, char out[PATH_MAX]);
/* Writes and syncs the file. Returns 0 or errno. */
int duplicate_write(const char *directory, const struct id *node, enum duplicate_side side, const struct address *other);
/* Returns whether the file exists. *other is zero if the file cannot be read or holds no address. */
bool duplicate_read(const char *directory, const struct id *node, enum duplicate_side side, struct address *other);

/*
 * Two processes that use one key in the same directory are not copies, and a file would affect both. Each process therefore
 * registers in its directory. Returns a descriptor that holds the registration until it is closed, or -1.
 */
int duplicate_register(const char *directory, const struct id *node);
/* Returns whether the key has another registration in that directory. */
bool duplicate_is_shared(int registration, const struct id *node);

#endif
