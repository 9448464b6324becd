/*
 * isolation.c - see isolation.h.
 */
#include "program/client/isolation.h"

#include <stdio.h>

#include "core/base/memory.h"
#include "program/client/view.h"

#define REPORT_TIMEOUT 500 /* msec */
#define POLL_EVERY 50      /* msec; a second response is no event */

static const char *find_cause(const struct dial *ours, const struct dial *named, size_t count)
{
	enum diagnosis diagnosis;

	if (count > 1)
		return "'mosaik catalog doctor' tests each peer";
	if (named->count == 0 || named->address[0].detour != 0)
		return "its name has no address, or its exec: command does not answer";
	diagnosis = diagnosis_of_named(ours, named, false);
	return diagnosis == DIAGNOSIS_SILENT ? "'mosaik catalog doctor' tests the path" : diagnosis_text(diagnosis);
}

bool isolation_check(const struct catalog_client *client, char out[ISOLATION_TEXT_SIZE])
{
	const struct dial ours = runtime_token(client->runtime);
	size_t count = client->common.peers.count;
	char tried[CATALOG_CLIENT_TRIED_SIZE];
	struct dial *named;
	bool is_isolated;

	if (count == 0)
		return false;
	named = memory_new(count * sizeof *named);
	for (size_t i = 0; i < count; i++)
		named[i] = runtime_named_peer(client->runtime, i);
	is_isolated = diagnosis_is_isolated(catalog_client_catalog(client), &ours, named, count);
	if (is_isolated) {
		catalog_client_write_tried(&client->common.peers, tried);
		snprintf(out, ISOLATION_TEXT_SIZE, "only nodes of this host answered, and no named peer was reached (%s): %s",
			tried, find_cause(&ours, named, count));
	}
	memory_free(named);
	return is_isolated;
}

/* Returns the first peer of -p that the node has missed, or NULL if it has reached any but itself. */
static const struct diagnosis_seed *find_missed(const struct overview_node *node, const struct dial *addresses)
{
	const struct diagnosis_seed *missed = NULL;

	for (size_t i = 0; node && i < node->seeds; i++) {
		/* With SIZE_MAX nodes listed, only a peer on another host counts as missed. */
		enum diagnosis_seed_state state = diagnosis_of_seed(addresses, SIZE_MAX, &node->seed[i]);

		if (!node->seed[i].is_missed && state != DIAGNOSIS_SEED_SELF)
			return NULL;
		if (state == DIAGNOSIS_SEED_MISSED && !missed)
			missed = &node->seed[i];
	}
	return missed;
}

static bool is_server(const struct card *card)
{
	return known_is_daemon(card) || card->groups.count > 0;
}

/* A consumer's wrong -p says nothing about a network that has a server. */
static const struct card *choose_witness(const struct catalog_client *client)
{
	const struct catalog *catalog = catalog_client_catalog(client);
	const struct catalog_peer *source = catalog_find(catalog, &client->fetch.member);

	if (!source || is_server(&source->entry->card))
		return source ? &source->entry->card : NULL;
	CATALOG_EACH (other, catalog)
		if (is_server(&other->entry->card))
			return &other->entry->card;
	return &source->entry->card;
}

static bool ask_witness(struct catalog_client *client, char out[ISOLATION_TEXT_SIZE])
{
	const struct card *witness = choose_witness(client);
	char id[ID_SHORT_SIZE], address[ADDRESS_TEXT_SIZE] = "in -p";

	if (!witness)
		return false;
	const struct dial node = diagnosis_addresses(witness);
	if (diagnosis_lists_other_host(catalog_client_catalog(client), &node))
		return false;
	struct network_view view = view_open(client, REPORT_OF_SEEDS);
	if (survey_want(view.survey, &node.peer))
		view_ask(&view, REPORT_TIMEOUT);
	const struct diagnosis_seed *missed = find_missed(id_table_get(&view.overview.nodes, &node.peer), &node);
	bool is_isolated = missed != NULL;
	if (is_isolated) {
		id_format_short(&node.peer, id);
		if (missed->address.port != 0)
			address_format(&missed->address, address);
		snprintf(out, ISOLATION_TEXT_SIZE, "node %s has joined no other host, and has not reached its peer %s: %s", id,
			address, diagnosis_seed_text(&node, missed, false));
	}
	view_close(&view);
	return is_isolated;
}

bool isolation_examine(struct catalog_client *client, char out[ISOLATION_TEXT_SIZE])
{
	return client->common.peers.count > 0 ? isolation_check(client, out) : ask_witness(client, out);
}

void isolation_await_peers(struct catalog_client *client, msec timeout)
{
	msec now = catalog_client_now(client);
	msec until = now + msec_min(timeout, (client->session.deadline - now) / 2);
	char text[ISOLATION_TEXT_SIZE];

	while (isolation_check(client, text) && catalog_client_now(client) < until &&
		(catalog_fetch_has_open_requests(&client->fetch) || runtime_is_resolving(client->runtime)) &&
		catalog_client_wait(client, true, msec_min(until, catalog_client_now(client) + POLL_EVERY)))
		catalog_client_drop_events(client);
}
