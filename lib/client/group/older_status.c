/*
 * older_status.c - see older_status.h.
 */
#include "client/group/older_status.h"

void older_status_correct(const struct catalog *catalog, struct client_status *status)
{
	size_t voters_up = status->status.voters_up;

	for (size_t i = 0; status->status.health.is_estimate && i < status->member_count; i++) {
		struct group_member *member = &status->member[i];

		if (!member->up || id_equal(&member->member.peer, &status->peer) || catalog_find(catalog, &member->member.peer))
			continue;
		member->up = false;
		member->condition = CONDITION_SILENT;
		voters_up -= member->voter && voters_up > 0;
	}
	health_limit(&status->status, voters_up);
}
