/* stream_replica_ids.c - when the leader ages the ids of a stream, and whether a replica has memory for more of them. */
#include "consensus/member/group_memory.h"
#include "consensus/member/group_settings.h"
#include "streams/replica/stream_replica_internal.h"

#define IDS_MEMORY_MIN (128u * KIB) /* granted under any memory limit */

static const struct stream_ids *ids_of(const struct stream_replica *replica)
{
	return stream_state_ids(group_state(replica->options.group));
}

/* The ids are part of MEMORY_FIXED, which also lowers the budget that a process announces to the other voters. */
static bool lacks_memory(const struct stream_replica *replica)
{
	const struct group *group = replica->options.group;
	const struct memory_account *account = group_memory_account(group);
	const struct voter_budgets *voters = group_memory_voters(group);
	uint64_t size = stream_ids_memory(ids_of(replica));

	if (size < IDS_MEMORY_MIN)
		return false;
	for (size_t i = 0; i < voters->count; i++)
		if (size >= voters->budget[i])
			return true;
	return account &&
		memory_account_part(account, MEMORY_STATES) + memory_account_part(account, MEMORY_FIXED) >=
		group_memory_own_budget(group);
}

void stream_replica_observe_ids(struct stream_replica *replica, const struct annex_view *view)
{
	const struct stream_ids *ids = ids_of(replica);

	if (view->lead_term == 0 || ids->clock != replica->id_clock || record_id_set_count(&ids->set) == 0)
		replica->id_clock_seen_at = replica->now;
	replica->id_clock = ids->clock;
	replica->gate.lacks_id_memory = lacks_memory(replica);
}

bool stream_replica_next_aging(const struct stream_replica *replica, uint64_t term, struct stream_command *out)
{
	const struct store_settings *logged = &group_settings_logged(replica->options.group)->values;
	uint64_t window = store_settings_has(logged, SETTING_DEDUP) ? logged->dedup : SETTING_DEDUP_DEFAULT;
	msec elapsed = replica->now - replica->id_clock_seen_at;

	*out = (struct stream_command){STREAM_AGE_IDS, .term = term, .offset = (uint64_t)elapsed,
		.expected = (uint64_t)replica->id_clock, .version = window};
	return elapsed >= stream_ids_period((msec)window);
}
