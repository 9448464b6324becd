/*
 * roster.c - see roster.h.
 */
#include "client/group/roster.h"

#define BACKOFF_MAX 300000   /* msec */

void roster_tick(struct roster *roster, msec now, struct catalog_fetch *fetch, struct client *link)
{
	const struct client_request request = {.kind = REQUEST_STATUS, .ticket = ROSTER_TICKET};

	if (now >= roster->check_at)
		roster->check_at = node_client_ask(fetch->node, link, &request) == OK ? MSEC_NEVER : now + ROSTER_INTERVAL;
}

static struct id find_unlisted(const struct catalog *catalog, const struct id *group, const struct client_status *status)
{
	struct id unlisted = {{0}};

	for (size_t i = 0; i < status->member_count; i++) {
		const struct id *member = &status->member[i].member.peer;
		const struct catalog_peer *peer = catalog_find(catalog, member);

		if (peer && id_set_has(&peer->entry->card.groups, group))
			continue;
		for (size_t at = 0; at < sizeof unlisted.byte; at++)
			unlisted.byte[at] ^= member->byte[at];
	}
	return unlisted;
}

void roster_on_result(struct roster *roster, msec now, struct catalog_fetch *fetch, const struct id *group,
	const struct client_fact *fact)
{
	struct client_status status;
	struct id unlisted;

	roster->check_at = now + ROSTER_INTERVAL;
	if (fact->reason != OK || client_status_decode(fact->bytes, &status) != OK)
		return;
	unlisted = find_unlisted(node_catalog(fetch->node), group, &status);
	if (!id_equal(&unlisted, &roster->unlisted))
		*roster = (struct roster){.check_at = roster->check_at, .unlisted = unlisted, .backoff = ROSTER_INTERVAL};
	if (!id_is_zero(&unlisted) && now >= roster->fetch_at) {
		roster->fetch_at = now + roster->backoff;
		roster->backoff = msec_min(roster->backoff * 2, BACKOFF_MAX);
		fetch->preferred = status.peer;
		fetch->ask_at = msec_min(fetch->ask_at, now);
	}
	client_status_fini(&status);
}
