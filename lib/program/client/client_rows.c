/*
 * client_rows.c - see client_rows.h.
 */
#include "program/client/client_rows.h"

#include <stdlib.h>

#include "core/base/memory.h"
#include "mesh/discovery/group_name.h"
#include "node/version.h"

enum { ROLE, HOST, KIND, STORE, GROUP, TOKEN, AGE, PEER, VERSION, ADDRESS };

const struct column client_rows_columns[] = {
	{"role", COLUMN_TEXT},
	{"host", COLUMN_TEXT},
	{"kind", COLUMN_TEXT},
	{"store", COLUMN_NAME},
	{"group", COLUMN_TEXT},
	{"token", COLUMN_TEXT},
	{"age_s", COLUMN_NUMBER},
	{"id", COLUMN_ID},
	{"version", COLUMN_DETAIL_TEXT},
	{"address", COLUMN_DETAIL_TEXT},
	{.name = NULL},
};

enum { GATEWAY_PEER, GATEWAY_HOST, GATEWAY_ADDRESS, GATEWAY_VERSION, GATEWAY_AGE };

const struct column client_rows_gateway_columns[] = {
	{"gateway", COLUMN_ID},
	{"host", COLUMN_TEXT},
	{"address", COLUMN_TEXT},
	{"version", COLUMN_TEXT},
	{"age_s", COLUMN_NUMBER},
	{.name = NULL},
};

static const char *const roles[CLIENT_ROLES] = {[CLIENT_ROLE_OTHER] = "other",
	[CLIENT_ROLE_GATEWAY] = "gateway",
	[CLIENT_ROLE_WORKER] = "worker",
	[CLIENT_ROLE_MEMBER] = "member",
	[CLIENT_ROLE_WATCHER] = "watcher"};

struct report_client client_rows_own(const struct catalog_client *catalog, enum client_role role, char host[ENTRY_HOST_MAX + 1])
{
	const char *name = session_host_name(&catalog->common, host);

	return (struct report_client){.role = role,
		.host = bytes_of_text(name && card_is_name(bytes_of_text(name)) ? name : ""),
		.version = bytes_of_text(MOSAIK_VERSION),
		.age = catalog_client_now(catalog) - catalog->session.started_at};
}

static int compare(const void *a, const void *b)
{
	const struct report_client *left = a, *right = b;
	const int orders[] = {(left->role > right->role) - (left->role < right->role), id_compare(&left->store, &right->store),
		bytes_compare(left->group, right->group), bytes_compare(left->host, right->host),
		id_compare(&left->peer, &right->peer), bytes_compare(left->token, right->token)};

	for (size_t i = 0; i < sizeof orders / sizeof *orders; i++)
		if (orders[i] != 0)
			return orders[i];
	return 0;
}

/* A client that moves to another witness may be in two reports. The caller frees the result, which borrows from the survey. */
static struct report_client *collect(const struct survey *survey, size_t *count)
{
	struct report_client *client = NULL;
	size_t capacity = 0, found = 0;

	for (struct survey_cursor at = {.kind = REPORT_CLIENT}; survey_next(survey, &at);) {
		client = memory_grow(client, &capacity, found + 1, sizeof *client);
		client[found++] = at.item.client;
	}
	if (found > 0)
		qsort(client, found, sizeof *client, compare);
	*count = 0;
	for (size_t i = 0; i < found; i++)
		if (*count == 0 || compare(&client[*count - 1], &client[i]) != 0)
			client[(*count)++] = client[i];
	return client;
}

static void put_text(struct listing *listing, size_t column, struct bytes text)
{
	if (text.size > 0)
		listing_text(listing, column, text);
}

static const char *find_name(const struct catalog *catalog, const struct id *id)
{
	CATALOG_EACH (peer, catalog)
		if (card_name(&peer->entry->card, id))
			return card_name(&peer->entry->card, id);
	return NULL;
}

static void put_store(struct listing *listing, const struct catalog *catalog, const struct report_client *client)
{
	const char *listed = find_name(catalog, &client->store);
	struct group_name name = {.name = bytes_of_text(listed ? listed : "")};

	if (client->role == CLIENT_ROLE_MEMBER)
		name.kind = bytes_of_text("stream");
	else if (listed)
		name = group_name_read(listed);
	put_text(listing, KIND, name.kind);
	listing_name(listing, STORE, &client->store, name.name);
}

void client_rows_put(const struct survey *survey, const struct catalog *catalog, struct listing *listing)
{
	size_t count;
	struct report_client *all = collect(survey, &count);

	for (size_t i = 0; i < count; i++) {
		const struct report_client *client = &all[i];

		put_text(listing, ROLE, bytes_of_text(roles[client->role < CLIENT_ROLES ? client->role : CLIENT_ROLE_OTHER]));
		put_text(listing, HOST, client->host);
		if (!id_is_zero(&client->store))
			put_store(listing, catalog, client);
		put_text(listing, GROUP, client->group);
		put_text(listing, TOKEN, client->token);
		listing_number(listing, AGE, (uint64_t)client->age / 1000);
		listing_id(listing, PEER, &client->peer);
		put_text(listing, VERSION, client->version);
		put_text(listing, ADDRESS, client->address);
		listing_end_row(listing);
	}
	memory_free(all);
}

void client_rows_put_gateways(const struct survey *survey, struct listing *listing)
{
	size_t count;
	struct report_client *all = collect(survey, &count);

	for (size_t i = 0; i < count; i++) {
		if (all[i].role != CLIENT_ROLE_GATEWAY)
			continue;
		listing_id(listing, GATEWAY_PEER, &all[i].peer);
		put_text(listing, GATEWAY_HOST, all[i].host);
		put_text(listing, GATEWAY_ADDRESS, all[i].address);
		put_text(listing, GATEWAY_VERSION, all[i].version);
		listing_number(listing, GATEWAY_AGE, (uint64_t)all[i].age / 1000);
		listing_end_row(listing);
	}
	memory_free(all);
}
