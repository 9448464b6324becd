/*
 * remote_lookup.c - asks only for the wanted name (discovery/excerpt.h), and for the whole catalog only to explain its absence.
 *
 *      NAME -- unlisted for EXPLAIN_AFTER --> EXPLAINING -- one whole catalog --> EXPLAINED, which asks like NAME
 *
 * WHOLE never asks for a name.
 */
#include "program/client/remote_internal.h"

#include <string.h>

#include "mesh/access/access.h"
#include "mesh/discovery/pool_note.h"
#include "node/node_lookup.h"
#include "node/node_refusal.h"

#define EXPLAIN_AFTER 1500 /* msec; before the first warning of a waiting client */
#define OTHERS_MAX 16      /* unrelated nodes that a short command learns of, in case its seeds fail */

/* A long-running client learns of all nodes: it may outlive many, and it judges lock servers and posts reports by them. */
static void ask_for_name(struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	bool runs_long = wanted->waiting == WAITS_FOR_FAILOVER || wanted->waiting == WAITS_FOR_GROUP;
	struct excerpt_query query = {.kind = wanted->kind,
		.name = wanted->name,
		.others = runs_long ? CATALOG_PEERS_MAX : OTHERS_MAX,
		.subject = {NODE_CUT_OFF_SUBJECT, POOL_NOTE_SUBJECT, POOL_DESTROYED_SUBJECT}};

	for (size_t i = 0; wanted->subjects && wanted->subjects[i]; i++) {
		ASSERT(i + 3 < EXCERPT_SUBJECTS_MAX);
		query.subject[i + 3] = wanted->subjects[i];
	}
	node_lookup_set(remote->catalog.node, &query);
}

/* Excerpts have no signature, so neither a node that joins nor a CA command accepts them. */
void remote_lookup_start(struct remote *remote)
{
	if (remote->wanted.needs_catalog || remote->wanted.joining.on_stream ||
		access_is_observer(node_access(remote->catalog.node)))
		return;
	remote->lookup = LOOKUP_NAME;
	ask_for_name(remote);
}

void remote_lookup_on_catalog(struct remote *remote)
{
	const struct group_client *client = &remote->client;

	if (remote->lookup != LOOKUP_EXPLAINED || client->found.near[0])
		memcpy(remote->near, client->found.near, sizeof remote->near);
	if (remote->lookup == LOOKUP_EXPLAINING) {
		remote->lookup = LOOKUP_EXPLAINED;
		ask_for_name(remote);
	} else if (remote->lookup == LOOKUP_NAME && group_outcome_of_client(client).cause == CAUSE_UNLISTED &&
		remote_now(remote) - remote_started(remote) >= EXPLAIN_AFTER) {
		remote->lookup = LOOKUP_EXPLAINING;
		node_lookup_set(remote->catalog.node, NULL);
	}
}

void remote_lookup_explain(struct remote *remote)
{
	struct catalog_client *catalog = &remote->catalog;
	const struct id member = catalog->fetch.member;
	const struct catalog_peer *source = catalog_find(remote_catalog(remote), &member);
	struct find_query query = remote->client.options.query;
	msec now = remote_now(remote);
	struct find_result found;

	if (remote->lookup == LOOKUP_WHOLE || !source || !excerpt_is(source->entry))
		return;
	remote->lookup = LOOKUP_WHOLE;
	node_lookup_set(catalog->node, NULL);
	/* The wait must end before -W, which would change the exit status. */
	(void)catalog_client_merge_from(catalog, &member,
		now + msec_min(CATALOG_MERGE_WAIT, (catalog->session.deadline - now) / 4));
	query.tried = &remote->client.tried;
	query.nearest = &member;
	find_member(remote_catalog(remote), &query, &found);
	if (found.near[0])
		memcpy(remote->near, found.near, sizeof remote->near);
}
