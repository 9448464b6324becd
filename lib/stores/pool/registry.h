/*
 * registry.h - the replicated state of the pool: the records of placed stores (pool_record.h), and tombstones.
 *
 * The log holds only conditional writes, and applying one never decodes a record. The decisions (pool_request.h, pool_step.h)
 * can therefore change between versions. A member replaces a client's request by such writes before it reaches the log.
 *
 *      command = [0, [change...]]                              its result is the number of changes that were applied
 *              | [1, [change...]]                              likewise, if a change has optional fields; needs SKILL_V0_8
 *      change  = [generation, digest, creations, record]       writes a record; see struct registry_condition
 *              | [generation, time]                            replaces the record, if any, by a tombstone
 *              | [generation, time, tombstone]                 likewise, for a tombstone with optional fields
 *      item    = [0, creations] | [1, generation, record] | [2, tombstone]
 */
#ifndef POOL_REGISTRY_H
#define POOL_REGISTRY_H

#include "consensus/state/state.h"
#include "stores/pool/pool_record.h"
#include "stores/pool/tombstones.h"

#define REGISTRY_CHANGES_MAX 64 /* in one command */
#define REGISTRY_ANY UINT64_MAX

struct pool_planner;

/* Only the functions below change it. */
struct registry {
	struct tree records; /* by generation, big-endian */
	struct tombstones tombstones;
	uint64_t creations; /* how many records were ever added */
	const struct pool_planner *planner; /* not replicated; NULL: requests fail with ERROR_BUSY */
	uint64_t capabilities; /* of its group; not replicated */
};

struct state registry_new(void);
const struct registry *registry_of(const struct state *state);
void registry_set_planner(const struct state *state, const struct pool_planner *planner); /* borrowed */
void registry_set_capabilities(const struct state *state, uint64_t capabilities); /* see group_capabilities */
/*
 * Returns SKILL_V0_9 if the spec has a stream name or a tag that 0.8 refuses (near_is_long_hex), and otherwise 0. Without that
 * capability, every request with the spec fails with ERROR_OLDER_MEMBER.
 */
uint64_t registry_spec_needs(const struct pool_spec *spec);

size_t registry_count(const struct registry *registry);
size_t registry_rank(const struct registry *registry, uint64_t generation); /* how many records have a lower one */
/* These two return false if there is no valid record. The first one still sets out->generation. */
bool registry_at(const struct registry *registry, size_t n, struct pool_record *out);
bool registry_get(const struct registry *registry, uint64_t generation, struct pool_record *out);
bool registry_has(const struct registry *registry, uint64_t generation); /* a record, even an invalid one */

/* Collects the changes of one command. Zero-initialised: empty. Those beyond REGISTRY_CHANGES_MAX are dropped. */
struct registry_changes {
	struct buffer encoded;
	size_t count;
	uint64_t needs; /* SKILL_V0_8, or 0 */
};

/* A record is written only if it has no tombstone, and is still as the writer saw it. */
enum registry_condition {
	IF_UNCHANGED,
	IF_NONE_ADDED /* also, no other record was added since; this keeps names unique and the hosts balanced */
};

void registry_put(struct registry_changes *changes, const struct registry *seen, const struct pool_record *record,
	enum registry_condition condition);
void registry_bury(struct registry_changes *changes, struct tombstone tombstone);
void registry_command(struct registry_changes *changes, struct buffer *out); /* appends, and empties the changes */
uint64_t registry_applied(struct bytes result); /* 0 if it is malformed */

#endif
