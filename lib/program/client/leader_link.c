/*
 * leader_link.c - see leader_link.h.
 */
#include "program/client/leader_link.h"

#include "core/base/memory.h"
#include "client/group/group_client.h"
#include "program/options/rules.h"

#define TIMEOUT 1500 /* msec for one member */

static bool is_busy(const struct group_client *client, const struct group_call *call)
{
	return call ? client->state != MEMBER_FAILED && call->state != CALL_DONE : client->state == MEMBER_DIALLING;
}

/* Blocks until the call is done, or without a call until the client is connected. Other facts are dropped. */
static void run(struct catalog_client *catalog, struct group_client *client, const struct group_call *call)
{
	enum catalog_client_event event;
	struct node_fact fact;

	do {
		while (is_busy(client, call) && (event = catalog_client_next(catalog, &fact)) != CATALOG_CLIENT_NONE) {
			if (event != CATALOG_CLIENT_FACT)
				continue;
			if (fact.kind == NODE_CLIENT)
				(void)group_client_on_fact(client, catalog_client_now(catalog), fact.client, &fact.client_fact);
			blob_drop(fact.client_fact.message);
			blob_drop(fact.report.message);
		}
		group_client_tick(client, catalog_client_now(catalog));
	} while (is_busy(client, call) && catalog_client_wait(catalog, true, group_client_deadline(client)));
}

/* peer: only for TARGET_PEER. The caller releases *client. */
static enum error connect_to(struct leader_search *search, struct leader_link *link, enum group_client_target target,
	struct id peer, struct group_client *client)
{
	struct group_client_options options = {.target = target,
		.query = {link->target.kind, link->target.name},
		.key = link->key[link->key_at],
		.policy = rule_policy(&search->client->common),
		.wait = TIMEOUT,
		.group = link->group,
		.peer.peer = peer,
		.status = &link->status,
		.silent = &search->silent};

	group_client_init_direct(client, catalog_client_now(search->client), search->client->node, &options);
	memory_wipe(&options.key, sizeof options.key);
	run(search->client, client, NULL);
	return client->state == MEMBER_DIALLING ? ERROR_NOT_LEADER : client->failure;
}

enum error leader_link_status(struct leader_search *search, struct leader_link *link)
{
	enum error error = ERROR_BOND_PROOF;
	struct group_client client;

	for (size_t i = 0; i < link->key_count && error == ERROR_BOND_PROOF; i++) {
		error = connect_to(search, link, TARGET_LEADER, (struct id){{0}}, &client);
		link->refusal = client.refusal;
		group_client_fini(&client);
		if (error == ERROR_BOND_PROOF)
			link->key_at = (link->key_at + 1) % link->key_count;
	}
	return error;
}

enum error leader_link_send(struct leader_search *search, struct leader_link *link, struct client_request request)
{
	return leader_link_ask(search, link, request, NULL);
}

enum error leader_link_ask(struct leader_search *search, struct leader_link *link, struct client_request request,
	struct buffer *answer)
{
	struct client_fact result = {.reason = ERROR_NOT_LEADER};
	struct group_client client;

	if (connect_to(search, link, TARGET_PEER, link->status.peer, &client) == OK) {
		msec now = catalog_client_now(search->client);
		struct group_call call = {.request = request, .deadline = now + TIMEOUT};

		group_client_call(&client, now, &call);
		run(search->client, &client, &call);
		result = group_client_end_call(&client, &call);
		if (answer && result.reason == OK)
			buffer_append(answer, result.bytes);
		blob_drop(result.message);
	}
	group_client_fini(&client);
	return result.reason;
}

bool leader_link_is_barred(struct leader_search *search, struct leader_link *link, const struct id *peer)
{
	struct group_client client;
	bool is_barred = connect_to(search, link, TARGET_PEER, *peer, &client) == ERROR_NO_PERMISSION &&
		!client.refusal.is_of_client;

	group_client_fini(&client);
	return is_barred;
}
