/*
 * upgrade.c - see upgrade.h.
 */
#include "client/survey/upgrade.h"

#include "core/wire/skill.h"

bool upgrade_is_older(const struct card *card)
{
	return card->groups.count > 0 && (card->skills & SKILL_GATE) == 0;
}

bool upgrade_is_pending(const struct catalog *catalog)
{
	CATALOG_EACH (peer, catalog)
		if (upgrade_is_older(&peer->entry->card) || (peer->entry->card.skills & SKILL_GATE_CLOSED) != 0)
			return true;
	return false;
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

			if ((replica->node->skills & SKILL_GATE) == 0)
				return 0;
		}
		closed += store->source->gate == GATE_CLOSED;
	}
	return closed;
}
