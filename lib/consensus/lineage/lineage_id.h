/*
 * lineage_id.h - what the id of a history records about its origin.
 *
 *      bytes  0-21  random                          | bytes  0-7   random
 *                                                   |        8-11  hash of the parent's id
 *                                                   |       12-16  hash of the parent's id, position and state
 *                                                   |       17-21  the parent's position
 *            22-27  creation time                   |       22-27  the parent's creation time
 *            28-31  marker of a bootstrap           |       28-31  marker of a fork
 *
 * In both forms, bytes 5-7 hold another marker if the history starts at feature level 1 or higher (group_gate.h). Version 0.5
 * knows only that marker. A higher level follows a third marker, in bytes 12-15 of a bootstrap or bytes 3-4 of a fork.
 *
 * The id reaches every member and every disk, also through older versions, so this needs no new stored record. An id
 * from an older version is random throughout. The hashes guard against accidents only: members trust each other.
 */
#ifndef GROUPS_LINEAGE_ID_H
#define GROUPS_LINEAGE_ID_H

#include "core/base/id.h"
#include "core/base/time.h"

/* The state of a history from which `recover` forks another. */
struct lineage_point {
	struct id lineage;
	uint64_t position;
	struct id state_hash; /* zero: not known, which matches no state */
};

/* Returns `random` with a creation time. wall: msec since 1970; if it is not positive, `random` is returned as it is. */
struct id lineage_id_new(const struct id *random, msec wall);
/* Returns `random` with the parent's creation time and a record of the fork. */
struct id lineage_id_fork(const struct id *random, const struct lineage_point *parent);

/* Returns the id of a history that has left `parent` after a rollback. Where the two differ is not known. */
struct id lineage_id_contradicted(const struct id *random, const struct id *parent);
bool lineage_id_is_contradicted(const struct id *lineage);

/* Returns the id with the feature level at which its history starts. A fork inherits it. */
struct id lineage_id_at_level(const struct id *lineage, unsigned level);
unsigned lineage_id_level(const struct id *lineage); /* may exceed level_latest() */

/* For lineage_id_new: marks, in bytes 8-11, a history that was bootstrapped without an explicit --expect. */
struct id lineage_id_unrequested(const struct id *random);
bool lineage_id_is_unrequested(const struct id *lineage);

/* Returns msec since 1970, or 0 for a history that an older version created. */
msec lineage_id_created(const struct id *lineage);
/* Whether both may stem from one bootstrap. That is assumed if older versions created both. */
bool lineage_id_is_related(const struct id *one, const struct id *other);
bool lineage_id_is_recovered(const struct id *lineage);
/* Whether `recover` has forked `fork` from `ancestor`. An id shows only two ancestors: its parent, and the bootstrap. */
bool lineage_id_descends_from(const struct id *fork, const struct id *ancestor);
/* Whether `fork` was forked from `parent` at `position`. */
bool lineage_id_forked_at(const struct id *fork, const struct id *parent, uint64_t position);
/* Whether `lineage` is `other`, or was forked from it at `position` or later. */
bool lineage_id_includes(const struct id *lineage, const struct id *other, uint64_t position);
/* Like lineage_id_forked_at, but the parent's state hash must match too. */
bool lineage_id_forked_from(const struct id *fork, const struct lineage_point *parent);

#endif
