/*
 * code.c - prints the code (code.h) with which another host joins the present network.
 */
#include <stdio.h>
#include <stdlib.h>

#include "cmd/mosaik-key/settings.h"
#include "core/base/memory.h"
#include "mesh/access/access.h"
#include "mesh/access/code.h"
#include "node/known_stores.h"
#include "program/client/catalog_client.h"
#include "program/options/printed.h"
#include "program/options/secret_output.h"

#define ADDRESSES_OF_DAEMON 4
#define ANSWER_TIMEOUT 10000 /* msec */

static_assert(DIAL_ADDRESSES_MAX * ADDRESS_TEXT_SIZE <= CODE_ADDRESSES_SIZE);

/* Returns the card's routable or loopback address of this rank, or NULL. */
static const struct address *address_at(const struct card *card, size_t rank, bool is_loopback)
{
	for (size_t i = 0; i < card->address_count; i++)
		if (!address_is_through(&card->address[i]) && address_is_loopback(&card->address[i]) == is_loopback &&
			rank-- == 0)
			return &card->address[i];
	return NULL;
}

/* Every daemon's best address comes before the second of any. */
static struct dial list_daemons(const struct catalog *catalog, bool is_loopback)
{
	struct dial found = {};

	for (size_t rank = 0; rank < (is_loopback ? 1 : ADDRESSES_OF_DAEMON); rank++) {
		CATALOG_EACH (peer, catalog) {
			const struct address *address = address_at(&peer->entry->card, rank, is_loopback);

			if (address && known_is_permanent(&peer->entry->card))
				dial_add(&found, address);
		}
	}
	return found;
}

static int print_code(const struct id *network, const struct dial *daemons)
{
	struct code code = {.use = CODE_JOIN, .secret = *network};
	char address[ADDRESS_TEXT_SIZE];
	struct buffer text = {};

	for (size_t i = 0, used = 0; i < daemons->count; i++) {
		address_format(&daemons->address[i], address);
		used += (size_t)snprintf(code.addresses + used, sizeof code.addresses - used, "%s%s", i > 0 ? "," : "",
			address);
	}
	code_format(&code, &text);
	buffer_append(&text, bytes_of_text("\n"));
	int status = secret_output_print(buffer_bytes(&text), SECRET_AMONG_TEXT);

	buffer_fini_secret(&text);
	memory_wipe(&code, sizeof code);
	return status;
}

static int answer(struct catalog_client *client)
{
	const bool is_listed = catalog_client_fetch_until(client, catalog_client_now(client) + ANSWER_TIMEOUT);

	if (access_is_enforcing(node_access(client->node)) || client->is_refused) {
		report("not-allowed", NULL,
			"a code gives no host certificate, which this network needs; use 'mosaik access invite'");
		client->is_refused = true;
		return EXIT_REFUSED;
	}
	if (!is_listed)
		return client->over != 0 ? client->over : EXIT_UNAVAILABLE;
	const struct dial routable = list_daemons(catalog_client_catalog(client), false);
	const struct dial daemons = routable.count > 0 ? routable : list_daemons(catalog_client_catalog(client), true);

	if (daemons.count == 0) {
		report("no-peer", NULL,
			"the network has no daemon with an address; start one with 'mosaik bootstrap --detach'");
		return EXIT_UNAVAILABLE;
	}
	if (routable.count == 0)
		warn("the daemons have only loopback addresses, so this code does not work on another host");
	return print_code(&client->common.network, &daemons);
}

void code_run(const struct key_settings *settings, char **operand, struct keypair *pair)
{
	struct catalog_client client = {.common = settings->common, .lists_peers = settings->common.peers.count > 0};

	(void)operand;
	(void)pair;
	options_require_network(&settings->common);
	catalog_client_open(&client);
	int status = catalog_client_close_or_fail(&client, answer(&client));

	if (status != EXIT_YES)
		exit(printed_end(status));
}
