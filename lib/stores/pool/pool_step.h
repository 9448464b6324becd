/*
 * pool_step.h - compares the record of one store with a daemon's copy, and returns what that daemon does next.
 *
 * Three rules make this safe with a registry that is stale, rolled back, lost or split:
 *
 *      1. The registry only suggests hosts. A record that omits a daemon never makes it close or delete its copy.
 *      2. Only a directory that a founder created, in the run that the record names, may bootstrap the store.
 *      3. Deleting needs positive evidence: a tombstone, or a record in the phase DESTROYING.
 */
#ifndef POOL_POOL_STEP_H
#define POOL_POOL_STEP_H

#include "stores/pool/pool_record.h"

struct pool_self {
	struct id peer;
	char name[ENTRY_HOST_MAX + 1];
	uint64_t run; /* random, and never 0 */
};

/* What an open replica knows. All false: it is not open, or has no history. */
struct replica_status {
	bool has_history;
	bool leads; /* and has applied every entry of earlier leaders */
	bool is_unused; /* it may be destroyed without --force; only set if it leads */
	bool is_final; /* it was unused, and refuses all later writes */
};

struct step_input {
	const struct pool_self *self;
	const struct pool_record *record; /* of the registry; NULL: it has none */
	bool has_tombstone; /* in the registry, or in the daemon's own list */
	enum { STEP_NO_COPY, STEP_HAS_COPY, STEP_DELETED_COPY } copy;
	const struct pool_record *stored; /* STEP_HAS_COPY: the record beside the data */
	struct replica_status status;
	struct pool_voters voters; /* STEP_DELETED_COPY: when it was closed */
	size_t predecessor; /* a host of the record that has our name and another key, and is gone; POOL_HOSTS_MAX: none */
	msec time; /* for a new phase; see tombstones_next_time */
};

enum pool_action {
	ACTION_KEEP,
	ACTION_REPORT, /* keep the copy, although the registry does not explain it */
	ACTION_DELETE,
	/* The rest need a linearizable read of the registry. */
	ACTION_FOUND,
	ACTION_JOIN,
	ACTION_FINALIZE, /* make the store refuse later writes, if it is still unused */
	ACTION_WRITE, /* the record `next` */
	ACTION_BURY /* replace the record by a tombstone */
};

enum pool_action pool_step(const struct step_input *input, struct pool_record *next);

#endif
