/*
 * group_client_early.c - opens the first link before the catalog has arrived, and prefetches a read; see group_client.h.
 */
#include "client/group/group_client_internal.h"

#include <stdio.h>

#include "core/base/memory.h"
#include "mesh/discovery/group_name.h"
#include "consensus/service/client_wire.h"

struct client *group_client_open(struct group_client *client, msec now, const struct id *group, const struct id *member)
{
	struct client_options options = {.key = client->options.key,
		.target = {client->options.query.kind, client->options.query.name},
		.is_key_public = client->options.is_key_public,
		.wants_session = client->options.has_session,
		.access = client->options.access,
		.policy = client->policy,
		.group = *group};
	struct dial dial = client->options.target == TARGET_PEER ? client->options.peer : (struct dial){.peer = *member};
	struct client *link = node_client(client->node, now, &options, &dial);

	memory_wipe(&options.key, sizeof options.key);
	group_client_vet_ask(client, link);
	return link;
}

static void forget_prefetch(struct group_client *client)
{
	blob_drop(client->prefetch.message);
	client->prefetch.message = NULL;
}

/* A probe must confirm the leader first, so a client that needs one prefetches nothing. Only one link may prefetch. */
static struct client *open_with_prefetch(struct group_client *client, msec now, const struct found_group *found)
{
	const struct group_client_options *options = &client->options;
	struct client *link = group_client_open(client, now, &found->id, &found->peer);
	struct client_request request;

	if (!options->predict || options->target == TARGET_QUORUM || client->connections > 0 || client->slow_count > 0 ||
		!options->predict(options->predict_self, found->types, &request) || !client_is_read(request.kind))
		return link;
	request.ticket = ++client->ticket;
	forget_prefetch(client);
	client->prefetch.link = link;
	client->prefetch.ticket = group_client_ask(client, link, request);
	client->prefetch.message = client_wire_request(&request);
	return link;
}

void group_client_close(struct group_client *client, struct client **link)
{
	if (!*link)
		return;
	if (*link == client->prefetch.link) {
		forget_prefetch(client);
		client->prefetch.link = NULL;
	}
	node_client_free(client->node, *link);
	*link = NULL;
}

void group_client_on_hello(struct group_client *client, msec now, const struct id *peer)
{
	struct find_query query = client->options.query;
	struct find_result found;

	if (!client->options.connects_early || client->state != MEMBER_SEARCHING || client->fetch->answers > 0 ||
		client->early.link)
		return;
	query.tried = &client->tried;
	query.nearest = peer;
	find_member(node_catalog(client->node), &query, &found);
	if (found.outcome != FIND_MEMBER || !id_equal(&found.group.peer, peer))
		return;
	client->early.group = found.group.id;
	client->early.member = *peer;
	client->early.link = open_with_prefetch(client, now, &found.group);
	client_hold_facts(client->early.link, true);
}

/* An early link that has ended is replaced, because the cause may have passed while the catalog was fetched. */
static struct client *open_found(struct group_client *client, msec now)
{
	const struct found_group *found = &client->found.group;
	struct client *link = client->early.link;

	if (client->probe == PROBE_ONE_OF_TWO)
		return group_client_open(client, now, &found->id, &found->peer);
	if (!link || client_link(link) == 0 || !id_equal(&client->early.group, &found->id) ||
		!id_equal(&client->early.member, &found->peer))
		return open_with_prefetch(client, now, found);
	client->early.link = NULL;
	client_hold_facts(link, false);
	return link;
}

/* An unprotected group is the cause of a failure only while no other group of that name is listed. */
static void note_unprotected(struct group_client *client)
{
	if (client->unprotected.count == 0 || (client->is_refused && !ticket_refusal_is_unprotected(&client->refusal)))
		return;
	client->is_refused = client->found.group.members == 0;
	client->refusal = ticket_refusal_unprotected();
}

/* The first connection fixes the types, because requests rely on them. */
struct client *group_client_dial(struct group_client *client, msec now, struct id *peer)
{
	struct find_query query = client->options.query;

	if (client->connections > 0)
		query.types = client->types;
	query.present = client->link || client->probe == PROBE_ONE_OF_TWO ? &client->group : NULL;
	query.tried = &client->tried;
	query.nearest = client->early.link ? &client->early.member : &client->fetch->member;
	query.ignored = &client->unprotected;
	query.barred = &client->barred;
	find_member(node_catalog(client->node), &query, &client->found);
	note_unprotected(client);
	if (client->found.outcome != FIND_MEMBER)
		return NULL;
	*peer = client->found.group.peer;
	client->group = client->found.group.id;
	if (client->connections == 0)
		snprintf(client->types, sizeof client->types, "%s", client->found.group.types);
	return open_found(client, now);
}

void group_client_fix_types(struct group_client *client)
{
	const struct catalog_peer *member = catalog_find(node_catalog(client->node), &client->member);
	const char *listed = member ? card_name(&member->entry->card, &client->group) : NULL;

	if (listed)
		snprintf(client->types, sizeof client->types, "%s", group_name_read(listed).types);
}

/* Only the first request may match. A later read must observe everything that the caller has done or seen since. */
uint64_t group_client_claim_prefetch(struct group_client *client, const struct client_request *request)
{
	struct client_request same = *request;
	struct blob *message;
	bool is_equal;

	if (!client->prefetch.message)
		return 0;
	same.ticket = client->prefetch.ticket;
	message = client_wire_request(&same);
	is_equal = client->link == client->prefetch.link &&
		bytes_equal(blob_bytes(message), blob_bytes(client->prefetch.message));
	blob_drop(message);
	forget_prefetch(client);
	if (!is_equal)
		return 0;
	client->prefetch.ticket = 0;
	return same.ticket;
}

bool group_client_drops_prefetch(struct group_client *client, const struct client_fact *fact)
{
	if (fact->kind != CLIENT_RESULT || fact->ticket != client->prefetch.ticket)
		return false;
	forget_prefetch(client);
	return true;
}
