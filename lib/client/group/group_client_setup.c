/*
 * group_client_setup.c - creates, configures and frees a client; see group_client.h.
 */
#include "client/group/group_client_internal.h"

#include "core/base/memory.h"

static void init(struct group_client *client, struct node *node, const struct group_client_options *options)
{
	*client = (struct group_client){.options = *options,
		.node = node,
		.policy = options->policy,
		.member = options->peer.peer,
		.writes = options->writes,
		.roster.check_at = MSEC_NEVER,
		.calls_due = MSEC_NEVER};
	for (size_t state = 0; state < CALL_STATES; state++)
		list_init(&client->calls[state]);
	write_session_init(&client->session, node);
}

void group_client_init(struct group_client *client, struct catalog_fetch *fetch, const struct group_client_options *options)
{
	ASSERT(options->target != TARGET_LEADER && options->target != TARGET_PEER);
	init(client, fetch->node, options);
	client->fetch = fetch;
	client->waits_from = fetch->started_at;
}

void group_client_init_direct(struct group_client *client, msec now, struct node *node,
	const struct group_client_options *options)
{
	ASSERT(options->target == TARGET_LEADER || options->target == TARGET_PEER);
	init(client, node, options);
	group_client_direct_search(client, now);
}

void group_client_fini(struct group_client *client)
{
	if (!client->node)
		return;
	group_client_disconnect(client);
	group_client_close(client, &client->early.link);
	write_session_fini(&client->session);
	buffer_fini(&client->follow.filter);
	id_table_fini(&client->tried);
	id_table_fini(&client->with_leader);
	id_table_fini(&client->unprotected);
	id_table_fini(&client->barred);
	memory_wipe(client, sizeof *client);
}

void group_client_require(struct group_client *client, uint64_t skills)
{
	client->options.query.skills |= skills;
}

void group_client_pin(struct group_client *client, const char *id)
{
	client->options.query.id = id;
}

void group_client_await_ticket(struct group_client *client, bool awaits)
{
	client->awaits_ticket = awaits;
}
