/*
 * node.c - see node.h. Every event is routed to the machine of its protocol, and then settled (wiring.c).
 */
#include "node/node.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/skill.h"
#include "node/node_internal.h"
#include "node/node_obsolete.h"
#include "node/node_probe.h"
#include "node/node_refusal.h"

#define WALL_STEP 250   /* msec that the wall clock may drift from ours before times are computed anew */

/* The machine that owns a link. link 0: the protocol's own machine. Only clients of groups share another machine's protocol. */
static struct port port_of(const struct node *node, enum protocol protocol, link_id link)
{
	switch (protocol) {
	case PROTOCOL_ANNOUNCE:
		return (struct port){&announce_ops, node->announce};
	case PROTOCOL_CATALOG_SYNC:
		return (struct port){&exchange_ops, node->exchange};
	case PROTOCOL_STREAMS:
		return (struct port){&streams_ops, node->streams};
	case PROTOCOL_GROUPS:
		return node_groups_port(node, link);
	case PROTOCOL_REPORT:
		return (struct port){&reports_ops, node->reports};
	case PROTOCOL_COUNT:
		break;
	}
	ASSERT(false);
	return (struct port){0};
}

struct node *node_new(const struct node_options *options, msec now, msec wall)
{
	struct node *node = memory_new(sizeof *node);
	/* Who knows the id of a network is in it, so entries, which others keep and show, name the network by another one. */
	struct id network = node_public_network(&options->network);
	struct rng rng;

	rng_init(&rng, options->seed);
	node->options = *options;
	node->now = now;
	catalog_init(&node->catalog, &network, &options->identity->public_key, options->crypto, options->log);
	node->catalog.pool = options->pool;
	catalog_set_wall(&node->catalog, now, wall);
	node->judged_ahead = node->catalog.wall_ahead;
	if (options->purge_after > 0)
		node->catalog.purge_after = options->purge_after;
	node->announce = announce_new(&(struct announce_options){.catalog = &node->catalog, .identity = options->identity,
		.crypto = options->crypto, .log = options->log, .seed = rng_next(&rng), .guest = options->guest}, now, wall);
	node->first_start = announce_card(node->announce)->version.start;
	announce_card(node->announce)->skills = SKILLS_OF_0_8 | SKILL_V0_9 | options->traits |
		(options->relays ? SKILL_RELAYING : 0) | (options->shares ? SKILL_ONE_CONNECTION : 0);
	node->exchange = exchange_new(&(struct exchange_options){.catalog = &node->catalog, .log = options->log,
		.seed = rng_next(&rng), .guest = options->guest}, now);
	node->streams = streams_new(&(struct streams_options){.self = options->identity->public_key, .log = options->log,
		.catalog = &node->catalog, .seed = rng_next(&rng)}, now);
	node->groups = groups_new(&(struct groups_options){.self = options->identity->public_key, .log = options->log,
		.seed = rng_next(&rng)});
	groups_set_wall(node->groups, now, wall);
	node->group_seed = rng_next(&rng);
	node->reports = reports_new(node);
	node->started_at = now;
	card_set_host(announce_card(node->announce), options->host);
	return node;
}

void node_free(struct node *node)
{
	if (!node)
		return;
	reports_free(node->reports);
	memory_free(node->seed);
	sightings_fini(&node->sightings);
	known_stores_fini(&node->known_stores);
	holders_fini(&node->holders);
	id_table_free_all(&node->replicas.table);
	while (node->troubles)
		node_set_trouble(node, node->troubles->about, NULL);
	node_free_groups(node);
	streams_free(node->streams);
	exchange_free(node->exchange);
	announce_free(node->announce);
	catalog_fini(&node->catalog);
	for (struct node_producer *one = node->producers, *next; one; one = next) {
		next = one->next;
		memory_free(one);
	}
	for (struct node_consumer *consumer = node->consumers, *next; consumer; consumer = next) {
		next = consumer->next;
		node_consumer_free(consumer);
	}
	id_table_free_all(&node->observed);
	id_table_free_all(&node->probes);
	id_table_fini(&node->hinted);
	queue_fini(&node->facts);
	outbox_fini(&node->outbox);
	memory_free(node);
}

void node_set_wall(struct node *node, msec now, msec wall)
{
	node->now = now;
	announce_set_wall(node->announce, now, wall);
	catalog_set_wall(&node->catalog, now, wall);
	groups_set_wall(node->groups, now, wall);
	/* The wall clock was set, or we slept: the times that were computed from it are wrong. */
	if (node->catalog.wall_ahead - node->judged_ahead > WALL_STEP || node->judged_ahead - node->catalog.wall_ahead > WALL_STEP) {
		node->judged_ahead = node->catalog.wall_ahead;
		node_judge_all(node, now);
	}
}

static void observe(struct node *node, const struct id *peer, const struct address *from)
{
	struct address *known = id_table_get(&node->observed, peer);

	if (!known) {
		known = memory_new(sizeof *known);
		id_table_put(&node->observed, peer, known);
	}
	*known = *from;
}

/*
 * A peer that proves our own key, but whose entry has another start time than ours, is another process.
 * A node that cannot dial its rival raises its start to the rival's plus 1 (announce_outdo), which must not make it the newer one.
 */
static void meet_double(struct node *node, msec now, const struct address *at, struct bytes hello)
{
	const struct entry *own = announce_entry(node->announce, now);
	struct node_fact fact = {.kind = NODE_DUPLICATE, .peer = node->catalog.self, .address = *at};
	struct entry_label head;

	if (!own || entry_peek(hello, &head) != OK || !id_equal(&head.peer, &node->catalog.self))
		return;
	if (head.version.start == own->card.version.start || head.version.start == node->first_start) {
		node->rival_told = true;   /* we have dialled ourselves */
		return;
	}
	fact.is_newer = head.version.start < node->first_start || head.version.start == own->card.version.start + 1;
	node->rival_told = !fact.is_newer;
	if (!node->departed && !node->gives_way)
		node_fact_put(node, &fact);
}

void node_met(struct node *node, msec now, const struct id *peer, const struct address *from, struct bytes hello)
{
	enum catalog_result result;
	struct entry *entry = NULL;

	if (hello.size == 0)
		return;   /* a guest */
	if (id_equal(peer, &node->catalog.self))
		meet_double(node, now, from, hello);
	if (catalog_put_signed(&node->catalog, now, hello, &result, &entry) != OK)
		return;   /* counted by the catalog; the peer is treated like a guest */
	node_refusal_on_contact(node, now, peer);
	if (catalog_find(&node->catalog, peer))
		observe(node, peer, from);
	if (node->asks > 0 && catalog_find(&node->catalog, peer))
		node_fact_put(node, &(struct node_fact){.kind = NODE_GREETED, .peer = *peer});
	/* Neighbours need an entry that is too old for gossip, to expand its next refresh. A large network waits for a round. */
	if ((result == CATALOG_NEW || result == CATALOG_UPDATED) &&
		!announce_spread_from(node->announce, NULL, entry, node_outbox(node, PROTOCOL_ANNOUNCE)) &&
		node->catalog.live <= ANNOUNCE_SMALL)
		exchange_hurry(node->exchange, now);
	node_settle(node, now);
}

void node_linked(struct node *node, msec now, enum protocol protocol, const struct link *link)
{
	struct port port = port_of(node, protocol, link->id);
	struct link known = *link;

	node_refusal_on_contact(node, now, &link->peer);
	node_probe_on_linked(node, now, link);
	known.skills = catalog_skills(&node->catalog, &link->peer);
	if (port.ops)
		port.ops->linked(port.self, now, &known, node_outbox(node, protocol));
	if (protocol == PROTOCOL_STREAMS)
		node_judge_producer(node, now, &link->peer);
	node_settle(node, now);
}

void node_unlinked(struct node *node, msec now, enum protocol protocol, link_id link, enum error reason)
{
	struct port port = port_of(node, protocol, link);

	/* Only streams distinguish a replaced connection from one that timed out. */
	if (reason == ERROR_STALE && protocol != PROTOCOL_STREAMS)
		reason = ERROR_IDLE;
	if (port.ops)
		port.ops->unlinked(port.self, now, link, reason, node_outbox(node, protocol));
	number_table_remove(&node->client_links, link);
	node_refusal_on_unlinked(node, now, link, reason);
	node_probe_on_unlinked(node, now, link, reason);
	node_settle(node, now);
}

enum error node_received(struct node *node, msec now, enum protocol protocol, link_id link, struct blob *message)
{
	struct port port = port_of(node, protocol, link);
	enum error error = OK;

	if (port.ops)
		error = port.ops->receive(port.self, now, link, message, node_outbox(node, protocol));
	if (port.ops && protocol == PROTOCOL_ANNOUNCE)
		node_refusal_on_gossip(node);
	node_settle(node, now);
	return error;
}

void node_sent(struct node *node, msec now, enum protocol protocol, link_id link, size_t bytes)
{
	struct port port = port_of(node, protocol, link);

	if (port.ops && port.ops->sent)
		port.ops->sent(port.self, link, bytes, node_outbox(node, protocol));
	node_settle(node, now);
}

void node_set_link_growth(struct node *node, link_id link, size_t bytes)
{
	streams_set_growth(node->streams, link, bytes);
}

void node_set_rtt(struct node *node, const struct id *peer, uint64_t rtt_us)
{
	catalog_set_rtt(&node->catalog, peer, rtt_us);
}

void node_set_relay(struct node *node, const struct id *peer, const struct address *relay)
{
	groups_peer_relay(node->groups, peer, relay);
}

void node_set_way(struct node *node, const struct id *peer, enum way way)
{
	catalog_set_way(&node->catalog, peer, way);
}

void node_tick(struct node *node, msec now)
{
	for (enum protocol protocol = 0; protocol < PROTOCOL_COUNT; protocol++) {
		struct port port = port_of(node, protocol, 0);

		if (port.ops->deadline(port.self) <= now)
			port.ops->tick(port.self, now, node_outbox(node, protocol));
	}
	node->outbox.protocol = PROTOCOL_STREAMS;
	node_judge_tickets(node, now);
	node_tick_clients(node, now);
	node_refusal_tick(node, now);
	node_obsolete_tick(node, now);
	node_probe_tick(node, now);
	if (catalog_deadline(&node->catalog) <= now)
		catalog_purge(&node->catalog, now);
	node_settle(node, now);
}

msec node_deadline(const struct node *node)
{
	msec due = msec_min(catalog_deadline(&node->catalog), node_clients_deadline(node));

	due = msec_min(due, node_tickets_deadline(node));
	due = msec_min(due, node_names_deadline(node));
	due = msec_min(due, node_refusal_deadline(node));
	due = msec_min(due, node_obsolete_deadline(node));
	due = msec_min(due, node_probe_deadline(node));
	for (enum protocol protocol = 0; protocol < PROTOCOL_COUNT; protocol++) {
		struct port port = port_of(node, protocol, 0);

		due = msec_min(due, port.ops->deadline(port.self));
	}
	return due;
}

bool node_credit_at_once(enum protocol protocol)
{
	return protocol == PROTOCOL_ANNOUNCE || protocol == PROTOCOL_CATALOG_SYNC || protocol == PROTOCOL_REPORT;
}

bool node_next_effect(struct node *node, struct effect *effect)
{
	if (!outbox_next(&node->outbox, effect))
		return false;
	if (effect->kind == EFFECT_CONNECT && effect->dial->count == 0)
		node_fill_dial(node, effect->dial);
	return true;
}

struct bytes node_hello(struct node *node, msec now)
{
	const struct entry *entry = announce_entry(node->announce, now);

	/* A peer that meets us while we leave has missed the goodbye. Shown our entry, it would list us until the purge. */
	if (node->departed)
		return (struct bytes){NULL, 0};
	return entry ? blob_bytes(entry->signed_bytes) : (struct bytes){NULL, 0};
}

/* ---- what we say about ourselves ---- */

void node_set_addresses(struct node *node, msec now, const struct address *address, size_t count)
{
	ASSERT(count <= DIAL_ADDRESSES_MAX);
	card_set_addresses(announce_card(node->announce), address, count);
	announce_changed(node->announce, now);
}

struct id node_id_of(const char *text)
{
	struct id id;
	enum error error = id_from_text(text, &id);

	ASSERT(error == OK);
	return id;
}

struct id node_card_insert(struct node *node, msec now, struct id_set *set, const char *text)
{
	struct id id = node_id_of(text);

	if (id_set_add(set, &id)) {
		if (!node->options.no_names)
			card_set_name(announce_card(node->announce), &id, text);
		announce_changed(node->announce, now);
	}
	return id;
}

/* An id keeps its text as long as it stands for something: it may be a tag and a stream at once. */
void node_card_remove(struct node *node, msec now, struct id_set *set, const struct id *id)
{
	struct card *card = announce_card(node->announce);

	if (!id_set_remove(set, id))
		return;
	if (!id_set_has(&card->tags, id) && !id_set_has(&card->streams, id) && !id_set_has(&card->groups, id))
		card_set_name(card, id, NULL);
	announce_changed(node->announce, now);
}

void node_add_tag(struct node *node, msec now, const char *tag)
{
	node_card_insert(node, now, &announce_card(node->announce)->tags, tag);
}

bool node_add_ticket(struct node *node, msec now, struct bytes token)
{
	bool added = ticket_add(announce_card(node->announce), token);

	node_tickets_changed(node, now);
	return added;
}

void node_remove_ticket(struct node *node, msec now, struct bytes token)
{
	ticket_remove(announce_card(node->announce), token);
	node_tickets_changed(node, now);
}

bool node_add_raw_ticket(struct node *node, msec now, struct bytes data)
{
	struct id id = ticket_id(TICKET_RAW, data);
	struct blob *copy = blob_copy(data);
	bool added = card_set_ticket(announce_card(node->announce), &id, copy);

	blob_drop(copy);
	node_tickets_changed(node, now);
	return added;
}

void node_remove_raw_ticket(struct node *node, msec now, struct bytes data)
{
	struct id id = ticket_id(TICKET_RAW, data);

	card_set_ticket(announce_card(node->announce), &id, NULL);
	node_tickets_changed(node, now);
}

void node_rules_changed(struct node *node, msec now)
{
	node_judge_all(node, now);
	node_settle(node, now);
}

/* ---- finding others ---- */

size_t node_add_bootstrap(struct node *node, msec now, const struct dial *dial)
{
	size_t number;

	if (!node->options.guest) {
		node->seed = memory_grow(node->seed, &node->seed_capacity, node->bootstraps + 1, sizeof *node->seed);
		node->seed[node->bootstraps++] = (struct node_seed){.dial = *dial};
	}
	number = announce_add_bootstrap(node->announce, now, dial);
	node_refusal_review(node, now);
	return number;
}

size_t node_bootstraps_reached(const struct node *node)
{
	size_t reached = 0;

	for (size_t number = 0; number < node->bootstraps; number++)
		reached += !node_misses_bootstrap(node, number);
	return reached;
}

bool node_misses_bootstrap(const struct node *node, size_t number)
{
	return announce_misses_bootstrap(node->announce, number);
}

void node_move_bootstrap(struct node *node, msec now, size_t number, const struct dial *dial)
{
	if (number < node->bootstraps)
		node->seed[number] = (struct node_seed){.dial = *dial};
	announce_move_bootstrap(node->announce, now, number, dial, node_outbox(node, PROTOCOL_ANNOUNCE));
}

void node_resolved(struct node *node, msec now, size_t number, const struct address *address, size_t count)
{
	announce_resolved(node->announce, now, number, (struct announce_addresses){address, count},
		node_outbox(node, PROTOCOL_ANNOUNCE));
}

void node_add_hint(struct node *node, msec now, const struct dial *dial)
{
	node_refusal_on_hint(node, &dial->peer);
	announce_add_hint(node->announce, now, dial, node_outbox(node, PROTOCOL_ANNOUNCE));
}

void node_ask(struct node *node, msec now, const struct dial *dial)
{
	ASSERT(node->options.guest);
	node->outbox.protocol = PROTOCOL_CATALOG_SYNC;
	node->asks++;
	node->unfinished_asks++;
	exchange_with(node->exchange, now, dial, &node->outbox);
	node_settle(node, now);
}

void node_refresh_from(struct node *node, msec now, const struct dial *dial)
{
	ASSERT(node->options.guest);
	if (node->asks > 0) {
		node_ask(node, now, dial);
		return;
	}
	node->outbox.protocol = PROTOCOL_CATALOG_SYNC;
	node->unfinished_asks++;
	exchange_with(node->exchange, now, dial, &node->outbox);
	node->asks_from = node->outbox.next_link;
	node_settle(node, now);
}

bool node_awaits_answer(const struct node *node)
{
	return node->asks > 0;
}

bool node_asks_are_finished(const struct node *node)
{
	return node->unfinished_asks == 0;
}

void node_watch_lists(struct node *node, struct exchange_watcher watcher)
{
	exchange_watch(node->exchange, watcher);
}

void node_stay(struct node *node)
{
	exchange_keep(node->exchange);
}

bool node_ask_again(struct node *node, msec now)
{
	ASSERT(node->options.guest);
	if (!exchange_again(node->exchange, now, node_outbox(node, PROTOCOL_CATALOG_SYNC)))
		return false;
	node->answered_on = exchange_kept(node->exchange);   /* the latest answer may have come on another link */
	node->asks++;
	node->unfinished_asks++;
	node_settle(node, now);
	return true;
}

const struct catalog *node_catalog(const struct node *node)
{
	return &node->catalog;
}

bool node_is_calm(const struct node *node)
{
	return announce_is_calm(node->announce);
}

size_t node_neighbours(const struct node *node)
{
	return announce_neighbours(node->announce);
}

struct node_counters node_count(const struct node *node)
{
	return (struct node_counters){.announce = announce_count(node->announce), .exchange = exchange_count(node->exchange),
		.entries_refused = node->catalog.entries_refused};
}

void node_give_way(struct node *node)
{
	node->gives_way = true;
}

void node_depart(struct node *node, msec now)
{
	node_quit_all_groups(node, now);
	node->departed = true;
	if (node->gives_way)
		return;
	announce_depart(node->announce, now, node_outbox(node, PROTOCOL_ANNOUNCE));
	node_settle(node, now);
}

/* ---- reports ---- */

link_id node_report_ask(struct node *node, const struct id *peer, link_id link, uint64_t parts)
{
	node->outbox.protocol = PROTOCOL_REPORT;
	if (link == 0)
		return reports_ask(node->reports, &(struct dial){.peer = *peer}, parts, &node->outbox);
	reports_ask_again(node->reports, link, parts, &node->outbox);
	return link;
}

void node_report_dismiss(struct node *node, link_id link, const struct report_dismissal *dismissal)
{
	reports_dismiss(node->reports, link, dismissal, node_outbox(node, PROTOCOL_REPORT));
}

bool node_has_posted(const struct node *node)
{
	return reports_have_posted(node->reports);
}

void node_hold(struct node *node, const struct id *peer)
{
	reports_hold(node->reports, peer, node_outbox(node, PROTOCOL_REPORT));
}

void node_let_go(struct node *node, const struct id *peer)
{
	reports_release(node->reports, peer, node_outbox(node, PROTOCOL_REPORT));
}

void node_ping_held(struct node *node, const struct id *peer)
{
	reports_ping(node->reports, peer, node_outbox(node, PROTOCOL_REPORT));
}

bool node_held_peer(const struct node *node, link_id link, struct id *out)
{
	return reports_held_peer(node->reports, link, out);
}

void node_report_end(struct node *node, link_id link)
{
	reports_close(node->reports, link, node_outbox(node, PROTOCOL_REPORT));
}

void node_set_traffic(struct node *node, const struct node_traffic *traffic)
{
	node->traffic = *traffic;
}

/* ---- facts ---- */

bool node_has_fact(const struct node *node)
{
	return !queue_is_empty(&node->facts) || streams_has_fact(node->streams) || groups_has_fact(node->groups) ||
		node_has_client_fact(node) || reports_has_fact(node->reports);
}

bool node_next_fact(struct node *node, struct node_fact *fact)
{
	if (!node_has_fact(node))
		return false;
	if (queue_take(&node->facts, fact, sizeof *fact))
		return true;
	memset(fact, 0, sizeof *fact);
	if (node_next_group_fact(node, fact) || node_next_client_fact(node, fact))
		return true;
	fact->kind = NODE_REPORT;
	if (reports_next_fact(node->reports, &fact->report))
		return true;
	fact->kind = NODE_STREAM;
	return streams_next_fact(node->streams, &fact->stream);
}

void node_check(const struct node *node)
{
	catalog_check(&node->catalog);
	for (enum protocol protocol = 0; protocol < PROTOCOL_COUNT; protocol++) {
		struct port port = port_of(node, protocol, 0);

		if (port.ops->check)
			port.ops->check(port.self);
	}
	node_check_clients(node);
}
