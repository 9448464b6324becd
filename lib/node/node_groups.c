/*
 * node_groups.c - the groups of this node, and its clients of groups elsewhere.
 *
 * Both speak one protocol. A link that a client opened belongs to the client, every other one to the groups machine. The owner
 * of a client's link is remembered until the last event of the link, which may come after the client is gone.
 */
#include "consensus/lineage/lineage_id.h"
#include "consensus/member/group_role.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "node/node_gate.h"
#include "node/node_internal.h"
#include "node/node_probe.h"
#include "consensus/service/admit.h"
#include "consensus/service/client.h"

/* ---- whose link ---- */

struct port node_groups_port(const struct node *node, link_id link)
{
	void *owner = number_table_get(&node->client_links, link);

	if (!owner)
		return (struct port){&groups_ops, node->groups};
	return owner == &node->nobody ? (struct port){NULL, NULL} : (struct port){&client_ops, owner};
}

/* ---- groups and the catalog ---- */

/* A daemon that has lost its ticket file still has its data. Other nodes without any ticket delay no bootstrap. */
static bool may_have_data(const struct card *card)
{
	return card->ticket_count > 0 || (card->skills & SKILL_RELAYING) != 0;
}

static void tell_group(struct node *node, msec now, const struct id *group, const struct card *card, bool departed)
{
	bool is_listed = !departed && id_set_has(&card->groups, group);

	/* A refused peer must not lower the group's capabilities. */
	if (departed || !groups_peer_presents(node->groups, now, group, card) || !is_listed) {
		admit_set_refused(node->groups, now, group, &card->peer,
			is_listed && may_have_data(card) && node_probe(node, now, group, card) != PROBE_BARRED);
		groups_peer_gone(node->groups, now, group, &card->peer);
		return;
	}
	groups_peer_found(node->groups, now, group, &card->peer, card->skills);
	groups_peer_named(node->groups, group, &card->peer, card_name(card, group));
	groups_peer_host(node->groups, group, &card->peer, card->host);
	admit_set_refused(node->groups, now, group, &card->peer, false);
}

void node_tell_groups(struct node *node, msec now, const struct card *card, bool departed)
{
	const struct id *group;

	if (id_equal(&card->peer, &node->options.identity->public_key))
		return;
	for (size_t n = 0; (group = groups_at(node->groups, n)) != NULL; n++)
		tell_group(node, now, group, card, departed);
	node_gate_on_card(node, now, card, departed);
}

static void introduce_new_group(struct node *node, msec now, const struct id *group)
{
	CATALOG_EACH (known, &node->catalog)
		if (!id_equal(&known->entry->card.peer, &node->options.identity->public_key))
			tell_group(node, now, group, &known->entry->card, false);
}

static void forget_refused(struct node *node, msec now, const struct id *group)
{
	const struct id_table *refused = admit_refused(node->groups, group);

	for (size_t i = refused->count; i-- > 0;) {
		struct id peer = refused->slot[i].key;

		if (!catalog_find(&node->catalog, &peer))
			admit_set_refused(node->groups, now, group, &peer, false);
	}
}

void node_introduce_groups(struct node *node, msec now)
{
	const struct id *group;
	struct id peer;
	const struct catalog_peer *known;
	size_t at = 0;

	/* Most nodes have no group, and a node that starts in a network of thousands loses events all the time. */
	if (groups_at(node->groups, 0) == NULL)
		return;
	for (size_t n = 0; (group = groups_at(node->groups, n)) != NULL; n++)
		for (size_t i = 0; groups_listed(node->groups, group, i, &peer);) {
			known = catalog_find(&node->catalog, &peer);
			if (known && id_set_has(&known->entry->card.groups, group))
				i++;
			else
				groups_peer_gone(node->groups, now, group, &peer);
		}
	for (size_t n = 0; (group = groups_at(node->groups, n)) != NULL; n++)
		forget_refused(node, now, group);
	node_gate_review(node, now);
	while ((known = catalog_next(&node->catalog, &at)) != NULL)
		node_tell_groups(node, now, &known->entry->card, false);
}

/* ---- tickets ---- */

/* Nodes that use no tickets lack the capability, which spares their clients a message and a round trip. */
void node_tickets_changed(struct node *node, msec now)
{
	struct card *card = announce_card(node->announce);

	card->skills |= SKILL_TICKETS;
	announce_changed(node->announce, now);
	groups_set_tickets(node->groups, card);
	for (struct node_client *one = node->clients; one; one = one->next)
		client_set_tickets(one->client, card);
}

void node_judge_groups(struct node *node, msec now)
{
	groups_rules_changed(node->groups);
	for (struct node_client *one = node->clients; one; one = one->next)
		client_set_wall(one->client, now, catalog_wall(&node->catalog, now));
}

const struct admission *node_group_admission(const struct node *node, const struct id *group)
{
	return groups_own_admission(node->groups, group);
}

/* ---- groups ---- */

/* A history that an older version created has no time, and gets the lowest one. */
void known_publish_group(struct node *node, msec now, const struct id *id)
{
	const struct group *group = groups_find(node->groups, id);
	struct group_hello hello = {0};

	if (group)
		group_hello(group, &hello);
	msec created = id_is_zero(&hello.lineage) ? 0 : msec_max(lineage_id_created(&hello.lineage), 1);

	known_publish_origin(node, now, id,
		(struct known_origin){(uint64_t)created, hello.durable, group ? group_role_generation(group) : 0});
}

void node_show_group(struct node *node, msec now, const struct id *group, const struct node_group *join)
{
	struct card *card = announce_card(node->announce);

	if (id_set_add(&card->groups, group)) {
		if (join->name && (join->is_common || !node->options.no_names))
			card_set_name(card, group, join->name);
		card_set_rank(card, group, join->is_common ? RANK_OF_NODE : RANK_OF_STORE);
		if (join->has_machine)
			id_set_add(&card->machines, group);
		announce_changed(node->announce, now);
	}
}

struct group_options node_group_options(struct node *node, const struct group_options *options)
{
	struct group_options own = *options;

	ASSERT(!node->options.guest);
	own.peer = node->options.identity->public_key;
	own.log = node->options.log;
	own.wall_ahead = node->catalog.wall_ahead != MSEC_NEVER ? node->catalog.wall_ahead : 0;
	own.seed ^= node->group_seed++;
	return own;
}

enum error node_group_adopt(struct node *node, msec now, const struct node_group *join, struct group *group)
{
	enum error error = groups_add(node->groups, now, group, &join->options->terms.key);

	if (error != OK)
		return error;
	if (join->permit.target.kind)
		permit_set(node->groups, group_id(group), &join->permit);
	if (join->policy) {
		groups_require_tickets(node->groups, now, group_id(group), join->policy);
		node_tickets_changed(node, now);
	}
	group_peer_host(group, &node->options.identity->public_key, announce_card(node->announce)->host);
	if (join->checks_name)
		node_names_add(node, now, group_id(group), join);
	else
		node_show_group(node, now, group_id(group), join);
	introduce_new_group(node, now, group_id(group));
	known_publish_group(node, now, group_id(group));
	node_gate_review(node, now);
	return OK;
}

void node_group_turn(struct node *node, msec now, const struct id *group)
{
	groups_turn(node->groups, now, group, node_outbox(node, PROTOCOL_GROUPS));
	own_replicas_advance(node, group);
}

static void quit(struct node *node, msec now, struct id group)
{
	struct card *card = announce_card(node->announce);

	node->outbox.protocol = PROTOCOL_GROUPS;
	own_replicas_end(node, &group, REPLICA_HAS_STOPPED);
	node_names_remove(node, &group);
	groups_remove(node->groups, now, &group, &node->outbox);
	known_publish_group(node, now, &group);
	id_set_remove(&card->machines, &group);
	node_card_remove(node, now, &card->groups, &group);
}

void node_group_quit(struct node *node, msec now, struct group *group)
{
	quit(node, now, *group_id(group));
	node_gate_review(node, now);
}

void node_quit_all_groups(struct node *node, msec now)
{
	const struct id *group;

	while ((group = groups_at(node->groups, 0)) != NULL)
		quit(node, now, *group);
}

void node_refuse_clients(struct node *node, msec now)
{
	struct card *card = announce_card(node->announce);
	const struct id *group;

	groups_refuse_clients(node->groups);
	node_names_clear(node);
	for (size_t n = 0; (group = groups_at(node->groups, n)) != NULL; n++) {
		id_set_remove(&card->machines, group);
		node_card_remove(node, now, &card->groups, group);
	}
}

bool node_has_answered(const struct node *node)
{
	return groups_is_idle(node->groups);
}

void node_group_persisted(struct node *node, msec now, const struct id *group, uint64_t token, enum error status)
{
	groups_persisted(node->groups, now, &(struct groups_done){*group, token, status}, node_outbox(node, PROTOCOL_GROUPS));
}

bool node_next_group_fact(struct node *node, struct node_fact *fact)
{
	struct groups_fact told;

	if (!groups_next_fact(node->groups, &told))
		return false;
	fact->group = told.group;
	if (told.kind == GROUPS_PERSIST) {
		fact->kind = NODE_GROUP_PERSIST;
		fact->persist = told.persist;
	} else {
		fact->kind = NODE_GROUP;
		fact->group_fact = told.fact;
		if (told.fact.kind == GROUP_ONLINE || told.fact.kind == GROUP_VOTERS || told.fact.kind == GROUP_DISSOLVED) {
			known_publish_group(node, node->now, &told.group);
			own_replicas_review(node, &told.group);
		}
	}
	node_gate_on_fact(node, node->now, told.kind == GROUPS_FACT ? &told.fact : NULL);
	return true;
}

/* ---- clients ---- */

/* Returns where the client is or belongs in node.woken. */
static struct node_client **woken_place(const struct node_client *one)
{
	struct node_client **place = &one->node->woken;

	while (*place && (*place)->rank > one->rank)
		place = &(*place)->next_woken;
	return place;
}

static void on_client_woken(void *owner)
{
	struct node_client *one = owner, **place = woken_place(one);

	if (*place == one)
		return;
	one->next_woken = *place;
	*place = one;
}

struct client *node_client(struct node *node, msec now, const struct client_options *options, const struct dial *dial)
{
	struct client_options own = *options;
	struct node_client *one = memory_new(sizeof *one);

	own.self = node->options.identity->public_key;
	own.log = node->options.log;
	one->client = client_new(&own);
	one->node = node;
	one->rank = node->clients ? node->clients->rank + 1 : 0;
	client_set_wake(one->client, on_client_woken, one);
	client_set_tickets(one->client, announce_card(node->announce));
	client_set_wall(one->client, now, catalog_wall(&node->catalog, now));
	one->next = node->clients;
	node->clients = one;
	node_client_dial(node, now, one->client, dial);
	return one->client;
}

void node_client_dial(struct node *node, msec now, struct client *client, const struct dial *dial)
{
	client_dial(client, now, dial, node_outbox(node, PROTOCOL_GROUPS));
	number_table_put(&node->client_links, client_link(client), client);
}

enum error node_client_ask(struct node *node, struct client *client, const struct client_request *request)
{
	return client_ask(client, node->now, request, node_outbox(node, PROTOCOL_GROUPS));
}

void node_client_hang_up(struct node *node, struct client *client)
{
	client_hang_up(client, node_outbox(node, PROTOCOL_GROUPS));
}

static void disown_links(struct node *node, const struct client *client)
{
	for (size_t i = 0; i < node->client_links.count; i++)
		if (node->client_links.slot[i].value == client)
			node->client_links.slot[i].value = &node->nobody;
}

void node_client_free(struct node *node, struct client *client)
{
	struct node_client **place = &node->clients;

	while (*place && (*place)->client != client)
		place = &(*place)->next;
	ASSERT(*place);
	struct node_client *gone = *place;
	*place = gone->next;
	client_hang_up(client, node_outbox(node, PROTOCOL_GROUPS));
	disown_links(node, client);
	client_free(client);
	place = woken_place(gone);
	if (*place == gone)
		*place = gone->next_woken;
	memory_free(gone);
}

bool node_next_client_fact(struct node *node, struct node_fact *fact)
{
	for (struct node_client **place = &node->woken, *one; (one = *place) != NULL;) {
		if (!client_next_fact(one->client, &fact->client_fact)) {
			if (client_ops.deadline(one->client) == MSEC_NEVER)
				*place = one->next_woken;
			else
				place = &one->next_woken;
			continue;
		}
		client_credit(one->client, node_outbox(node, PROTOCOL_GROUPS));
		fact->kind = NODE_CLIENT;
		fact->client = one->client;
		return true;
	}
	return false;
}

bool node_has_client_fact(const struct node *node)
{
	for (const struct node_client *one = node->woken; one; one = one->next_woken)
		if (client_has_fact(one->client))
			return true;
	return false;
}

void node_tick_clients(struct node *node, msec now)
{
	for (struct node_client *one = node->woken; one; one = one->next_woken)
		if (client_ops.deadline(one->client) <= now)
			client_ops.tick(one->client, now, node_outbox(node, PROTOCOL_GROUPS));
}

msec node_clients_deadline(const struct node *node)
{
	msec due = MSEC_NEVER;

	for (const struct node_client *one = node->woken; one; one = one->next_woken)
		due = msec_min(due, client_ops.deadline(one->client));
	return due;
}

void node_check_clients(const struct node *node)
{
	for (const struct node_client *one = node->clients; one; one = one->next) {
		client_ops.check(one->client);
		if (client_has_fact(one->client) || client_ops.deadline(one->client) != MSEC_NEVER)
			ASSERT(*woken_place(one) == one);
	}
}

/* ---- the end ---- */

void node_free_groups(struct node *node)
{
	for (struct node_client *one = node->clients, *next; one; one = next) {
		next = one->next;
		client_free(one->client);
		memory_free(one);
	}
	number_table_fini(&node->client_links);
	node_names_clear(node);
	groups_free(node->groups);
}
