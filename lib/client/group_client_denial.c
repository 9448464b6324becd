/*
 * group_client_denial.c - refusals that concern host certificates; see group_client.h.
 *
 * A peer that may not be a member is barred: the search treats it as unlisted, so that it hides no true member.
 * A close code that refuses this host is not signed. It ends the search only if every listed member sends one,
 * or if no time is left.
 */
#include "client/group_client_internal.h"

#include "node/node_refusal.h"

static void deny(struct group_client *client)
{
	client->state = MEMBER_FAILED;
	client->action = GROUP_CLIENT_DENIED;
}

void group_client_note_denial(struct group_client *client, const struct client *link, const struct id *member,
	enum error reason)
{
	if (error_refuses_peer(reason) || (reason == ERROR_NO_PERMISSION && !client_refusal(link)->is_of_client)) {
		id_table_put(&client->barred, member, client);
		client->bar = reason;
	} else if (error_refuses_us(reason) || reason == ERROR_NO_PERMISSION) {
		client->denial = reason;
		client->denials++;
	}
}

/* The group is not listed because the node that answered lacks a certificate, as this host does. */
static bool is_hidden(const struct group_client *client)
{
	const struct catalog_fetch *fetch = client->fetch;

	return client->found.group.members == 0 && client->connections == 0 && !node_access(fetch->node) &&
		node_cut_off_reason(node_catalog(fetch->node), &fetch->member) == ERROR_NO_CERTIFICATE &&
		!catalog_fetch_has_open_requests(fetch);
}

bool group_client_ends_denied(struct group_client *client)
{
	if (is_hidden(client)) {
		client->denial = ERROR_NO_CERTIFICATE;
		deny(client);
		return true;
	}
	if (client->denials > 0 && client->denials >= client->found.group.members) {
		deny(client);
		return true;
	}
	if (client->denials == 0)
		client->denial = OK;
	if (client->barred.count == 0 || client->found.group.members > 0)
		client->bar = OK;
	client->denials = 0;
	id_table_fini(&client->barred); /* a peer may restart with another certificate */
	return false;
}

bool group_client_on_denial(struct group_client *client)
{
	client->denial = ERROR_NO_PERMISSION;
	deny(client);
	return false;
}

enum group_client_action group_client_final_action(const struct group_client *client)
{
	if (client->is_refused)
		return GROUP_CLIENT_REFUSED;
	return client->denial != OK || client->bar != OK ? GROUP_CLIENT_DENIED : GROUP_CLIENT_NO_MEMBER;
}
