/*
 * group_client_vet.c - keeps a client's first write away from a member without a leader, if another member has one.
 *
 * A status request travels with the proof, so it costs no round trip. If it reports no leader, the client keeps the link
 * and sends the scout to the other members in turn. An empty linearizable read on the link limits that search: it ends when
 * the member gets a leader, or after LOOK_TIME. The caller sees no CLIENT_UP until then, so no write is ever repeated.
 */
#include "client/group/group_client_internal.h"

/* All times are in msec. */
#define STATUS_TIMEOUT 1000   /* until a silent member is treated like one without a leader */
#define LOOK_TIME 300         /* a member may then hold the write for 4 s, and its refusal must precede the default timeout */
#define LOOK_INTERVAL 20      /* only the first response to a catalog request is an event */

#define TICKET_VET_STATUS (UINT64_MAX - 3)
#define TICKET_VET_READ (UINT64_MAX - 4)

/* For TARGET_QUORUM, the probe does this job. With a key file or a policy, the status would cost a round trip. */
static bool vets(const struct group_client *client)
{
	const struct group_client_options *options = &client->options;

	return client->writes && client->connections == 0 && options->target == TARGET_ANY && options->access == 0 &&
		options->is_key_public && !options->policy;
}

void group_client_vet_ask(struct group_client *client, struct client *link)
{
	if (vets(client))
		group_client_ask(client, link, (struct client_request){.kind = REQUEST_STATUS, .ticket = TICKET_VET_STATUS});
}

bool group_client_vet_begin(struct group_client *client, msec now)
{
	if (!vets(client) || client->has_looked_around || !client_sends_reads_early(client->link))
		return false;
	client->state = MEMBER_VETTING;
	client->check_at = now + STATUS_TIMEOUT;
	return true;
}

bool group_client_is_vet_result(const struct client_fact *fact)
{
	return fact->kind == CLIENT_RESULT && (fact->ticket == TICKET_VET_STATUS || fact->ticket == TICKET_VET_READ);
}

static void send_scout(struct group_client *client, msec now)
{
	if (!client->scout)
		client->scout = group_client_dial(client, now, &client->scouted);
	client->check_at = now + LOOK_INTERVAL;
}

static void look_around(struct group_client *client, msec now)
{
	client->has_looked_around = true;
	group_client_ask(client, client->link,
		(struct client_request){.kind = REQUEST_QUERY,
			.ticket = TICKET_VET_READ,
			.level = QUERY_STRONG,
			.wait = LOOK_TIME});
	id_table_put(&client->tried, &client->member, client);
	send_scout(client, now);
	if (client->scout)
		return;
	catalog_fetch_widen(client->fetch, now);
	client->fetch->ask_at = now;
}

void group_client_vet_tick(struct group_client *client, msec now)
{
	if (client->has_looked_around)
		send_scout(client, now);
	else
		look_around(client, now);
}

/* The members that had no leader may have one by the time that the client needs them. */
static void stop_looking(struct group_client *client)
{
	if (!client->has_looked_around)
		return;
	group_client_close(client, &client->scout);
	id_table_fini(&client->tried);
}

static bool has_leader(const struct client_fact *fact)
{
	struct group_status status;

	return group_client_is_vet_result(fact) && group_client_read_status(fact, &status) && status.online;
}

static bool on_scout_fact(struct group_client *client, msec now, const struct client_fact *fact)
{
	if (has_leader(fact)) {
		group_client_close(client, &client->link);
		client->link = client->scout;
		client->member = client->scouted;
		client->scout = NULL;
		return true;
	}
	if (group_client_is_vet_result(fact) || fact->kind == CLIENT_DOWN) {
		id_table_put(&client->tried, &client->scouted, client);
		group_client_close(client, &client->scout);
		send_scout(client, now);
	}
	return false;
}

bool group_client_vet_on_fact(struct group_client *client, msec now, const struct client *link, const struct client_fact *fact)
{
	if (client->state != MEMBER_VETTING)
		return false;
	if (link != client->link)
		return link == client->scout && on_scout_fact(client, now, fact);
	if (fact->kind == CLIENT_DOWN)
		stop_looking(client);
	if (!group_client_is_vet_result(fact) || client_link(link) == 0) /* after the end of a link, CLIENT_DOWN follows */
		return false;
	if (fact->ticket == TICKET_VET_READ || has_leader(fact)) {
		stop_looking(client);
		return true;
	}
	if (!client->has_looked_around)
		look_around(client, now);
	return false;
}
