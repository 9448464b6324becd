/*
 * pool_files.h - the two files that a daemon keeps for the pool, so that it depends on no quorum of the registry.
 *
 *      placement = [1, is founder, record]                     in the directory of each placed store
 *      memory    = [1, own key, [twin...], tombstones]         one for the daemon; the tombstones have no optional fields
 *                | [2, own key, [twin...], set, [generation...]] only after the end of the upgrade; see tombstones_encode
 *
 * Each is followed by the 32 bytes of its BLAKE3 hash.
 */
#ifndef POOL_POOL_FILES_H
#define POOL_POOL_FILES_H

#include "core/base/table.h"
#include "stores/pool/pool_record.h"
#include "stores/pool/tombstones.h"

#define POOL_TWINS_MAX 16
#define POOL_FILE_MAX ((size_t)1024 * 1024) /* bytes */

struct pool_placement {
	struct pool_record record;
	bool is_founder; /* this directory may bootstrap the store; it ends with the first history */
};

/* Zero-initialised: that of a new daemon. */
struct pool_memory {
	struct id settled; /* the key under which the daemon has taken over all stores of its host name */
	struct id twin[POOL_TWINS_MAX]; /* keys that have answered under the daemon's host name, the latest first; or zero */
	struct tombstones tombstones;
	struct number_table unconfirmed; /* the generations of copies whose tombstone the daemon may have missed */
};

void pool_memory_fini(struct pool_memory *memory);
void pool_memory_add_unconfirmed(struct pool_memory *memory, uint64_t generation);

/* The encoders need an empty buffer. The decoders return ERROR_MALFORMED, and then leave nothing to free. */
void pool_placement_encode(const struct pool_placement *placement, struct buffer *out);
MUST_CHECK enum error pool_placement_decode(struct bytes stored, struct pool_placement *out);
void pool_memory_encode(const struct pool_memory *memory, struct buffer *out);
MUST_CHECK enum error pool_memory_decode(struct bytes stored, struct pool_memory *out);

/* Whether this entry of the data directory is an archive or a quarantined copy of one of these stores. */
bool pool_file_is_remnant(const char *name, const struct tombstones *destroyed);
/* Whether this entry has the name of an archive. *owner: the start of the group id, as pool_file_owner_of returns it. */
bool pool_file_find_owner(const char *name, uint64_t *owner);
uint64_t pool_file_owner_of(const struct id *group);

#endif
