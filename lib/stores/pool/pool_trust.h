/*
 * pool_trust.h - decides how far the pool believes a copy that may be old, as after the restore of a disk snapshot.
 *
 * Raft protects a voter among several. A copy whose log makes it the sole voter needs no other member to lead, so only its
 * record can show that the store has continued without it. It therefore waits for a read of the registry, without a time limit.
 * The exception is the first start after `recover`, by which an operator has chosen this copy.
 */
#ifndef POOL_POOL_TRUST_H
#define POOL_POOL_TRUST_H

#include "consensus/lineage/heir.h"
#include "stores/pool/pool_step.h"
#include "stores/pool/tombstones.h"

/* An index that a history has committed. All zero: none is known. */
struct pool_commit {
	struct id history;
	uint64_t index;
};

/* Keeps the highest index of the record's history, because our replica of the registry may be rebuilt. record may be NULL. */
void pool_trust_note_commit(struct pool_commit *known, const struct pool_record *record);
bool pool_trust_is_outdated(const struct pool_commit *known, const struct replica_status *status); /* and the sole voter */

struct heir pool_trust_heir(const struct pool_record *record); /* that a replica must respect; record may be NULL */

/* These two need an input with a record. */
bool pool_trust_is_of_record(const struct step_input *input); /* the copy has the store's only history */
bool pool_trust_may_finalize(const struct step_input *input); /* its leader can tell that the store is unused */

/*
 * Returns the history that a directory without a placement may keep on this host, or zero for none. A host that is
 * rolled back to before an adoption has such a directory. The target of a move always starts empty.
 */
struct id pool_trust_own_history(const struct pool_record *record, const struct id *peer);

constexpr msec POOL_CLOSED_WITHIN = 1000; /* a copy is written for so long after its destruction has begun */

/* What a copy was when it was last open. Times are of the wall clock. */
struct pool_last_seen {
	struct id history; /* zero: it has not been open in this run */
	bool leads;
	uint64_t last; /* the index of its last entry; 0: it has not been open in this run */
	msec earlier, later; /* two times at which it was watched, at least POOL_CLOSED_WITHIN apart after the start */
	msec written_at; /* its files were written then or later, also in an earlier run; 0: unknown */
};

void pool_trust_watch_log(struct pool_last_seen *copy, msec wall, uint64_t last); /* about every second while it is open */

/*
 * --force covers only the data that its user could see. Returns the destruction that applies to a copy, which is not forced
 * if the copy has another history, or was written after the destruction. record: of our registry, or NULL.
 */
enum pool_destruction pool_trust_destruction(const struct pool_record *record, const struct tombstone *tombstone,
	const struct pool_last_seen *copy);
/* Whether the copy of a destroyed store must be set aside instead of deleted. */
bool pool_trust_must_keep(enum pool_destruction destruction, enum replica_content content);

#endif
