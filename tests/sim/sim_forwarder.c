/* sim_forwarder.c - see sim_forwarder.h. */
#include "tests/sim/sim_forwarder.h"

void sim_forwarder_start(struct sim_forwarder_link *link, struct log_cluster *cluster, size_t place,
	struct forwarder *forwarder)
{
	struct sim *sim = cluster->sim;

	link->cluster = cluster;
	link->forwarder = forwarder;
	sim->node[place].is_guest = true;
	sim_start(sim, place, false);
	link->fetch = (struct catalog_fetch){.node = sim->node[place].node, .started_at = sim->now, .retry_until = MSEC_NEVER};
	group_client_init(&link->client, &link->fetch,
		&(struct group_client_options){.query = {.kind = "stream", .name = STREAM_CLUSTER_NAME},
			.key = log_cluster_key(),
			.waiting = WAITS_FOR_GROUP,
			.has_deadline = true,
			.writes = true});
}

bool sim_forwarder_on_fact(struct sim_forwarder_link *link, const struct node_fact *fact)
{
	struct client_fact result = fact->client_fact;
	msec now = link->cluster->sim->now;

	if (fact->kind == NODE_CLIENT && group_client_on_fact(&link->client, now, fact->client, &result)) {
		if (appender_on_fact(&link->forwarder->appender, now, &result))
			(void)group_client_retry(&link->client, now, result.reason);
		return result.kind == CLIENT_UP && link->client.connections > 1;
	}
	if (fact->kind == NODE_LIST_FAILED)
		(void)catalog_fetch_on_failure(&link->fetch, now, fact->reason);
	else if (fact->kind == NODE_LISTED && catalog_fetch_on_response(&link->fetch, now, &fact->peer))
		group_client_on_catalog(&link->client, now);
	return false;
}

void sim_forwarder_turn(struct sim_forwarder_link *link)
{
	struct appender *appender = &link->forwarder->appender;
	msec now = link->cluster->sim->now;
	struct client_request request;
	uint64_t ticket;

	group_client_tick(&link->client, now);
	if (catalog_fetch_next(&link->fetch, now) == CATALOG_FETCH_ASK_SEEDS)
		for (size_t place = 0; place < link->cluster->members; place++)
			node_ask(link->fetch.node, now, &(struct dial){.count = 1, .address = {sim_address(place)}});
	forwarder_turn(link->forwarder, now);
	while (appender_next(appender, now, &request) && (ticket = group_client_send(&link->client, now, &request)) != 0)
		appender_sent(appender, now, ticket);
	forwarder_check(link->forwarder);
}
