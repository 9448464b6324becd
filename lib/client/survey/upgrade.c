/*
 * upgrade.c - see upgrade.h.
 */
#include "client/survey/upgrade.h"

#include "core/wire/level.h"

bool upgrade_is_older(const struct card *card)
{
	return card->groups.count > 0 && !level_is_upgraded(card->skills);
}

bool upgrade_is_pending(const struct catalog *catalog)
{
	CATALOG_EACH (peer, catalog)
		if (upgrade_is_older(&peer->entry->card) || (peer->entry->card.skills & level_closed_bit(level_latest())) != 0)
			return true;
	return false;
}

bool upgrade_excludes(const struct report_gate *gate, uint64_t skills)
{
	return gate->open_level >= level_latest() && !level_is_upgraded(skills);
}

const struct group_member *upgrade_unseen_voter(const struct client_status *status)
{
	for (size_t i = 0; i < status->member_count; i++)
		if (status->member[i].voter && !status->member[i].up)
			return &status->member[i];
	return NULL;
}

size_t upgrade_count_waiting(const struct overview *overview)
{
	size_t closed = 0;

	TABLE_EACH (const struct overview_store, store, &overview->stores) {
		if (!store->source || store->status.voters_up < store->status.voters)
			return 0;
		for (size_t n = 0; n < store->replicas.count; n++) {
			const struct overview_replica *replica = store->replicas.slot[n].value;

			if (!level_is_upgraded(replica->node->skills))
				return 0;
		}
		closed += store->source->gate.state != GATE_UNKNOWN && store->source->gate.level < level_latest();
	}
	return closed;
}
