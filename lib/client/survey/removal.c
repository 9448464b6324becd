/*
 * removal.c - see removal.h.
 */
#include "client/survey/removal.h"

#include <string.h>

#include "core/base/memory.h"
#include "client/survey/peer_name.h"

void removal_fini(struct removal *removal)
{
	id_table_free_all(&removal->hosts);
	id_table_fini(&removal->named);
}

void removal_learn(struct removal *removal, const struct id *peer, struct bytes host)
{
	const char *known = id_table_get(&removal->hosts, peer);
	char *copy;

	if (known && *known != '\0')
		return;
	if (known)
		memory_free(id_table_remove(&removal->hosts, peer));
	copy = memory_new(host.size + 1);
	if (host.size > 0)
		memcpy(copy, host.data, host.size);
	id_table_put(&removal->hosts, peer, copy);
}

enum removal_choice removal_choose(struct removal *removal, const char *text)
{
	struct peer_name name = {.text = text};
	struct id whole;

	if (id_from_hex(text, &whole) == OK)
		removal_learn(removal, &whole, bytes_of_text(""));
	else
		for (size_t i = 0; i < removal->hosts.count; i++)
			peer_name_offer(&name, removal->hosts.slot[i].value);
	if (!name.is_host && strlen(text) < REMOVAL_PREFIX_MIN)
		return REMOVAL_UNKNOWN;
	for (size_t i = 0; i < removal->hosts.count; i++)
		if (peer_name_matches(&name, &removal->hosts.slot[i].key, removal->hosts.slot[i].value))
			id_table_put(&removal->named, &removal->hosts.slot[i].key, removal->hosts.slot[i].value);
	if (removal->named.count == 0)
		return REMOVAL_UNKNOWN;
	return removal->named.count == 1 || name.is_host ? REMOVAL_CHOSEN : REMOVAL_AMBIGUOUS;
}

bool removal_is_ambiguous(const struct removal *removal, const struct client_status *status)
{
	size_t count = 0;

	for (size_t i = 0; i < status->member_count; i++)
		count += id_table_get(&removal->named, &status->member[i].member.peer) != NULL;
	return count > 1;
}

enum removal_verdict removal_judge(const struct removal *removal, const struct client_status *status, struct id *peer)
{
	for (size_t i = 0; i < status->member_count; i++) {
		const struct group_member *member = &status->member[i];

		if (!id_table_get(&removal->named, &member->member.peer) || (!member->voter && !member->up))
			continue;
		*peer = member->member.peer;
		if (!member->voter)
			return REMOVAL_STANDBY;
		return member->up ? REMOVAL_ALIVE : REMOVAL_DECLARE;
	}
	return status->status.joint ? REMOVAL_CHANGING : REMOVAL_ABSENT;
}
