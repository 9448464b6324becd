/*
 * isolation.c - see isolation.h.
 */
#include "cmd/client/isolation.h"

#include <stdio.h>

#include "base/memory.h"
#include "client/diagnosis.h"
#include "client/overview.h"
#include "cmd/client/survey.h"

#define REPORT_TIMEOUT 500 /* msec */
#define POLL_EVERY 50      /* msec; a second response is no event */

/* The peers of -p of another node. */
struct reported_seeds {
	struct dial node;
	bool has_reached;
	bool has_missed;
	struct diagnosis_seed missed; /* the first one */
};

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

static void on_item(void *self, const struct id *peer, const struct report_item *item)
{
	struct reported_seeds *seeds = self;
	struct diagnosis_seed seed = {.is_missed = item->is_missed, .failure = item->failure};
	char text[ADDRESS_TEXT_SIZE];
	enum diagnosis_seed_state state;

	(void)peer;
	if (item->kind != REPORT_SEED)
		return;
	if (item->text.size > 0) {
		snprintf(text, sizeof text, "%.*s", (int)item->text.size, (const char *)item->text.data);
		if (address_parse(text, &seed.address) != OK)
			return;
	}
	/* With SIZE_MAX nodes listed, only a peer on another host counts as missed. */
	state = diagnosis_of_seed(&seeds->node, SIZE_MAX, &seed);
	seeds->has_reached |= !seed.is_missed || state == DIAGNOSIS_SEED_SELF;
	if (state == DIAGNOSIS_SEED_MISSED && !seeds->has_missed) {
		seeds->has_missed = true;
		seeds->missed = seed;
	}
}

static bool is_server(const struct card *card)
{
	return overview_is_daemon(card) || card->groups.count > 0;
}

/* A consumer's wrong -p says nothing about a network that has a server. */
static const struct card *choose_witness(const struct catalog_client *client)
{
	const struct catalog *catalog = catalog_client_catalog(client);
	const struct catalog_peer *source = catalog_find(catalog, &client->fetch.member), *other;

	if (!source || is_server(&source->entry->card))
		return source ? &source->entry->card : NULL;
	for (size_t at = 0; (other = catalog_next(catalog, &at)) != NULL;)
		if (is_server(&other->entry->card))
			return &other->entry->card;
	return &source->entry->card;
}

static bool ask_witness(struct catalog_client *client, char out[ISOLATION_TEXT_SIZE])
{
	static const struct survey_ops ops = {.on_item = on_item};
	const struct card *witness = choose_witness(client);
	char id[ID_SHORT_SIZE], address[ADDRESS_TEXT_SIZE] = "in -p";
	struct reported_seeds seeds = {.has_missed = false};
	struct survey *survey;

	if (!witness)
		return false;
	seeds.node = diagnosis_addresses(witness);
	if (diagnosis_lists_other_host(catalog_client_catalog(client), &seeds.node))
		return false;
	survey = survey_new(client, REPORT_OF_SEEDS, &ops, &seeds);
	if (survey_want(survey, &seeds.node.peer))
		survey_ask(survey, REPORT_TIMEOUT);
	survey_free(survey);
	if (!seeds.has_missed || seeds.has_reached)
		return false;
	id_format_short(&seeds.node.peer, id);
	if (seeds.missed.address.port != 0)
		address_format(&seeds.missed.address, address);
	snprintf(out, ISOLATION_TEXT_SIZE, "node %s has joined no other host, and has not reached its peer %s: %s", id, address,
		diagnosis_seed_text(&seeds.node, &seeds.missed, false));
	return true;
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
	struct node_fact fact;

	while (isolation_check(client, text) && catalog_client_now(client) < until &&
		(catalog_fetch_has_open_requests(&client->fetch) || runtime_is_resolving(client->runtime)) &&
		catalog_client_wait(client, true, msec_min(until, catalog_client_now(client) + POLL_EVERY)))
		while (catalog_client_next(client, &fact) != CATALOG_CLIENT_NONE)
			blob_drop(fact.report.message);
}
