/* group_identity.c - see group_identity.h. */
#include "program/options/group_identity.h"

#include "program/options/group_key.h"
#include "consensus/raft/raft_tuning.h"
#include "core/base/memory.h"
#include "mesh/tickets/policy.h"

struct group_terms group_identity_terms(const struct common *common, const struct group_identity *identity)
{
	static const struct raft_timing *const timings[] = {[STORE_TIMING_DEFAULT] = &raft_timing_default,
		[STORE_TIMING_LAN] = &raft_timing_lan,
		[STORE_TIMING_WAN] = &raft_timing_wan};

	return (struct group_terms){.key = group_key(common, identity->kind, identity->name, identity->key_path),
		.timing = *timings[identity->timing],
		.copies_min = identity->copies_min,
		.generation = identity->generation,
		.rules = identity->policy ? ticket_policy_digest(identity->policy) : (struct id){{0}}};
}

struct id group_identity_id(const struct common *common, const struct group_identity *identity, struct state empty)
{
	struct group_terms terms = group_identity_terms(common, identity);
	struct id id = group_id_of(&terms, &empty);

	empty.ops->free(empty.self);
	memory_wipe(&terms, sizeof terms);
	return id;
}
