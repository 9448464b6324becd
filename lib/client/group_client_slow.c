/*
 * group_client_slow.c - the dials that continue after the client has dialled another member; see group_client.h.
 */
#include "client/group_client_internal.h"

#define REVISIT_INTERVAL 500 /* msec */

void group_client_revisit(struct group_client *client, msec now)
{
	bool revisits = client->probe == PROBE_ONLY_GROUP && client->leader == LEADER_MISSING;

	client->check_at = revisits ? now + REVISIT_INTERVAL : MSEC_NEVER;
	if (!revisits || client->scout || id_equal(&client->leaderless, &client->member))
		return;
	id_table_remove(&client->tried, &client->leaderless);
	client->scout = group_client_dial(client, now, &client->scouted);
	id_table_put(&client->tried, &client->leaderless, client);
}

void group_client_remove_slow(struct group_client *client, size_t index)
{
	group_client_close(client, &client->slow[index].link);
	client->slow_count--;
	for (size_t i = index; i < client->slow_count; i++)
		client->slow[i] = client->slow[i + 1];
}

void group_client_close_slow(struct group_client *client)
{
	while (client->slow_count > 0)
		group_client_remove_slow(client, 0);
}

void group_client_resume_slow(struct group_client *client, size_t index)
{
	group_client_close(client, &client->link);
	client->link = client->slow[index].link;
	client->member = client->slow[index].member;
	client->slow[index].link = NULL;
	group_client_remove_slow(client, index);
	if (client->leader != LEADER_MISSING)   /* otherwise group_client_revisit is due */
		client->check_at = MSEC_NEVER;
}

void group_client_note_refusal(struct group_client *client, const struct client *link, const struct id *member,
	enum error reason)
{
	group_client_note_denial(client, link, member, reason);
	/* Only this member is ignored from now on, so a false member cannot hide the true ones of its group. */
	if (reason == ERROR_BOND_NOT_ALLOWED && ticket_refusal_is_unprotected(client_refusal(link))) {
		struct id listing = find_listing(member, &client->group);

		id_table_put(&client->unprotected, &listing, client);
		return;
	}
	if (reason == ERROR_BOND_NOT_ALLOWED && !(client->is_refused && client->refusal.is_of_client))
		client->refusal = *client_refusal(link);
	client->is_refused |= reason == ERROR_BOND_NOT_ALLOWED;
	client->is_key_wrong |= reason == ERROR_BOND_PROOF;
	client->is_redirected |= reason == ERROR_CONFLICT;
	client->is_turned_away |= reason == ERROR_NOT_LEADER;
	client->is_full |= reason == ERROR_NO_CAPACITY;
}

/*
 * A member that has answered, if only with a refusal, shows that the slow ones do not just lack a direct path. But if its own
 * ticket has failed, a slow one may be the true member, whose validator is still running.
 */
bool group_client_keeps_slow(const struct group_client *client, enum error reason)
{
	if (client->slow_count == 0)
		return false;
	if (error_refuses_peer(reason) || error_refuses_us(reason))
		return true;
	if (reason == ERROR_BOND_NOT_ALLOWED || reason == ERROR_NO_PERMISSION)
		return !client_refusal(client->link)->is_of_client;
	return reason == ERROR_REFUSED || reason == ERROR_UNREACHABLE || reason == ERROR_NO_ANSWER;
}

void group_client_on_slow_fact(struct group_client *client, const struct client *link, const struct client_fact *fact)
{
	for (size_t i = client->slow_count; i-- > 0;) {
		if (link == client->slow[i].link && fact->kind == CLIENT_UP) {
			group_client_resume_slow(client, i);
		} else if (link == client->slow[i].link && fact->kind == CLIENT_DOWN) {
			group_client_note_refusal(client, link, &client->slow[i].member, fact->reason);
			group_client_remove_slow(client, i);
		}
	}
}
