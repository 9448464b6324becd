/*
 * group_client_slow.c - the dials that continue after the client has dialled another member; see group_client.h.
 */
#include "client/group_client_internal.h"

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
	client->check_at = MSEC_NEVER;
}

void group_client_on_slow_fact(struct group_client *client, const struct client *link, const struct client_fact *fact)
{
	for (size_t i = client->slow_count; i-- > 0;) {
		if (link == client->slow[i].link && fact->kind == CLIENT_UP)
			group_client_resume_slow(client, i);
		else if (link == client->slow[i].link && fact->kind == CLIENT_DOWN)
			group_client_remove_slow(client, i);
	}
}
