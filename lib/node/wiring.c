/*
 * wiring.c - turns a fact of one machine into a verb of another.
 *
 *     announce   neighbour up or down      ->  exchange: rounds with it, or no more rounds
 *     exchange   news                      ->  announce: pass it on to the neighbours; if it is too old for that,
 *                                              exchange: rounds with all of them
 *     catalog    peer appeared, changed    ->  consumers: a producer was found, or is gone;
 *                                              producers: is it still a peer that they accept?
 *     wall clock set, a ticket's time      ->  consumers, producers: as if every peer had changed
 *     catalog    peer departed             ->  consumers, and what we remember of its address; if it said no goodbye,
 *                                              announce, which goes on looking for it. While a peer is only thought to
 *                                              have crashed, its running subscriptions go on
 *     catalog    peer in or out of a group ->  groups: a bond is worth trying, or not any more
 *     announce   our entry was signed      ->  as if a peer had changed: we may read what we produce
 *     catalog    our entry, by another     ->  that process is dialled, so that both see each other; then our entry is
 *                                              made newer
 *     announce, exchange                   ->  our owner
 *
 * A verb may cause new facts, so we go on until none is left. The loop ends, because each pass needs news that the catalog
 * took, and it takes each version of a peer once.
 */
#include "core/base/memory.h"
#include "node/node_internal.h"
#include "node/node_obsolete.h"
#include "node/node_refusal.h"
#include "mesh/discovery/replica_note.h"

void node_fact_put(struct node *node, const struct node_fact *fact)
{
	*(struct node_fact *)queue_put(&node->facts, sizeof *fact) = *fact;
}

void node_consumer_free(struct node_consumer *consumer)
{
	id_table_free_all(&consumer->told);
	memory_free(consumer);
}

static bool has_said_goodbye(const struct node *node, const struct id *peer)
{
	struct version version;
	bool is_goodbye;

	return catalog_version(&node->catalog, peer, &version, &is_goodbye) && is_goodbye;
}

/* The peer is hidden as crashed, without a goodbye: it may only be slow, or cut off from others but not from us. */
static bool is_doubted(const struct node *node, const struct id *peer)
{
	struct version version;
	bool is_goodbye;

	return !catalog_find(&node->catalog, peer) && catalog_version(&node->catalog, peer, &version, &is_goodbye) && !is_goodbye;
}

static void producer_gone(struct node *node, msec now, struct node_consumer *consumer, const struct id *peer)
{
	memory_free(id_table_remove(&consumer->told, peer));
	consumer_producer_gone(node->streams, now, consumer->consumer, peer, &node->outbox);
}

/* A doubt ends when the catalog shows the peer again, or forgets it, or the peer says goodbye. There is no event for these. */
static void forget_doubted(struct node *node, struct node_consumer *consumer)
{
	for (size_t i = consumer->told.count; i-- > 0;) {
		const struct told_producer *told = consumer->told.slot[i].value;
		struct id peer = consumer->told.slot[i].key;

		if (!told->doubted || is_doubted(node, &peer))
			continue;
		memory_free(id_table_remove(&consumer->told, &peer));
		consumer_producer_forgotten(node->streams, consumer->consumer, &peer);
	}
}

static void producer_left(struct node *node, msec now, struct node_consumer *consumer, const struct id *peer)
{
	struct told_producer *told = id_table_get(&consumer->told, peer);

	if (!told)
		return;
	if (is_doubted(node, peer)) {
		told->doubted = true;
		consumer_producer_doubted(node->streams, now, consumer->consumer, peer, &node->outbox);
	} else {
		producer_gone(node, now, consumer, peer);
	}
	forget_doubted(node, consumer);
}

static void producer_found(struct node *node, msec now, struct node_consumer *consumer, const struct card *card)
{
	struct told_producer *told = id_table_get(&consumer->told, &card->peer);
	bool is_known = told != NULL;

	if (!told) {
		told = memory_new(sizeof *told);
		id_table_put(&consumer->told, &card->peer, told);
	} else if (told->start == card->version.start && !told->doubted) {
		return;
	}
	/* A peer that was only doubted is the same producer, and if we saw its end, that stands. */
	if (is_known && told->start != card->version.start)
		consumer_producer_renewed(node->streams, now, consumer->consumer, &card->peer, &node->outbox);
	else
		consumer_producer_found(node->streams, now, consumer->consumer, &card->peer, &node->outbox);
	told->start = card->version.start;
	told->doubted = false;
}

/* Converts a time of ours to the wall clock's. It is remembered like that, because the wall clock may be set meanwhile. */
static msec wall_of(const struct node *node, msec now, msec at)
{
	return at == MSEC_NEVER ? MSEC_NEVER : catalog_wall(&node->catalog, now) + (at - now);
}

static struct peer_verdict judge_producer(const struct node *node, msec now, struct node_consumer *consumer, const struct id *peer)
{
	struct peer_verdict verdict = peer_rule_judge(&consumer->rule, now, &node->catalog, peer);

	consumer->due = msec_min(consumer->due, verdict.until);
	return verdict;
}

/* A peer that is hidden as crashed cannot be judged. Its subscription may run on, but not for longer than its tickets said. */
static bool has_time_left(const struct node *node, msec now, struct node_consumer *consumer, const struct told_producer *told)
{
	msec wall = catalog_wall(&node->catalog, now);

	if (told->until == MSEC_NEVER)
		return true;
	if (told->until <= wall)
		return false;
	consumer->due = msec_min(consumer->due, now + (told->until - wall));
	return true;
}

/* With a host file, an entry alone must not hide the producers: any host could list it. */
static bool ignores_producers(const struct node *node, const struct node_consumer *consumer)
{
	return consumer_replication(consumer->consumer) >= (node->options.access ? REPLICATION_PERMITTED : REPLICATION_LISTED);
}

static void drop_ignored_producers(struct node *node, msec now, struct node_consumer *consumer)
{
	while (consumer->told.count > 0 && ignores_producers(node, consumer)) {
		struct id peer = consumer->told.slot[0].key;

		producer_gone(node, now, consumer, &peer);
		consumer_report_ignored(consumer->consumer, &peer);
	}
}

/* Returns false if the peer is to be handled as a producer that owns its stream. */
static bool tell_of_replica(struct node *node, msec now, struct node_consumer *consumer, const struct card *card, bool is_allowed)
{
	struct replica_note note;

	if (is_allowed && replica_note_read(card, &consumer->stream, &note)) {
		if (id_table_get(&consumer->told, &card->peer))
			producer_gone(node, now, consumer, &card->peer);
		consumer_replica_found(consumer->consumer, now, &note, &node->outbox);
		drop_ignored_producers(node, now, consumer);
		return true;
	}
	consumer_replica_gone(consumer->consumer, now, &card->peer, &node->outbox);
	if (!is_allowed || !ignores_producers(node, consumer))
		return false;
	consumer_report_ignored(consumer->consumer, &card->peer);
	return true;
}

static void tell_consumer(struct node *node, msec now, struct node_consumer *consumer, const struct card *card, bool departed)
{
	struct peer_verdict verdict = {.allowed = false};
	struct told_producer *told;

	if (!departed && id_set_has(&card->streams, &consumer->stream))
		verdict = judge_producer(node, now, consumer, &card->peer);
	if (tell_of_replica(node, now, consumer, card, verdict.allowed))
		return;
	told = id_table_get(&consumer->told, &card->peer);
	/* While a renewed ticket is validated, the previous one counts until it expires. */
	if (verdict.is_pending && told && told->start == card->version.start && has_time_left(node, now, consumer, told))
		return;
	if (!verdict.allowed) {
		producer_left(node, now, consumer, &card->peer);
		return;
	}
	producer_found(node, now, consumer, card);
	told = id_table_get(&consumer->told, &card->peer);
	told->until = wall_of(node, now, verdict.until);
}

/* A peer that says something else about itself, or is gone, may have been let in for what it was. */
static void judge(struct node *node, msec now, const struct id *peer)
{
	for (struct node_producer *one = node->producers; one; one = one->next)
		producer_judge(node->streams, now, one->producer, peer, &node->outbox);
}

void node_judge_producer(struct node *node, msec now, const struct id *peer)
{
	for (struct node_consumer *consumer = node->consumers; consumer; consumer = consumer->next) {
		if (id_table_get(&consumer->told, peer) && !judge_producer(node, now, consumer, peer).allowed)
			producer_left(node, now, consumer, peer);
		if (consumer_replication(consumer->consumer) != REPLICATION_NONE && !judge_producer(node, now, consumer, peer).allowed)
			consumer_replica_gone(consumer->consumer, now, peer, &node->outbox);
		drop_ignored_producers(node, now, consumer);
	}
}

void node_introduce(struct node *node, msec now, struct node_consumer *consumer)
{
	node->outbox.protocol = PROTOCOL_STREAMS;
	CATALOG_EACH (peer, &node->catalog)
		tell_consumer(node, now, consumer, &peer->entry->card, false);
}

static bool settle_catalog(struct node *node, msec now)
{
	struct catalog_event event;

	if (!catalog_next_event(&node->catalog, &event))
		return false;
	node->outbox.protocol = PROTOCOL_STREAMS;
	for (struct node_consumer *consumer = node->consumers; consumer; consumer = consumer->next)
		tell_consumer(node, now, consumer, &event.entry->card, event.kind == PEER_DEPARTED);
	node_tell_groups(node, now, &event.entry->card, event.kind == PEER_DEPARTED);
	/* Also if the peer was thought dead: its subscriptions went on, and it may be another process now. */
	if (event.kind != PEER_DEPARTED)
		judge(node, now, &event.entry->card.peer);
	if (event.kind == PEER_DEPARTED) {
		struct dial dial = node_dial_of(node, &event.entry->card);
		memory_free(id_table_remove(&node->observed, &dial.peer));
		if (!has_said_goodbye(node, &dial.peer))
			announce_lost(node->announce, now, &dial);
	}
	entry_drop(event.entry);
	return true;
}

static void forget_observed(struct node *node)
{
	for (size_t i = node->observed.count; i-- > 0;) {
		struct id peer = node->observed.slot[i].key;

		if (!catalog_find(&node->catalog, &peer))
			memory_free(id_table_remove(&node->observed, &peer));
	}
}

static void judge_all(struct node *node, msec now)
{
	const struct catalog_peer *peer;
	size_t at = 0;

	while (node->producers && (peer = catalog_next(&node->catalog, &at)) != NULL)
		judge(node, now, &peer->entry->card.peer);
}

/* Goes through the whole catalog, as we do not store whose time has come. Tickets count in seconds: at most once a second. */
static void introduce_again(struct node *node, msec now, struct node_consumer *consumer)
{
	consumer->due = MSEC_NEVER;
	node_introduce(node, now, consumer);
	for (size_t i = consumer->told.count; i-- > 0;) {
		const struct told_producer *told = consumer->told.slot[i].value;
		struct id peer = consumer->told.slot[i].key;

		if (told->doubted && !has_time_left(node, now, consumer, told))
			producer_gone(node, now, consumer, &peer);
		else if (!told->doubted && !catalog_find(&node->catalog, &peer))
			producer_left(node, now, consumer, &peer);
	}
}

void node_judge_tickets(struct node *node, msec now)
{
	for (struct node_consumer *consumer = node->consumers; consumer; consumer = consumer->next)
		if (consumer->due <= now)
			introduce_again(node, now, consumer);
}

msec node_tickets_deadline(const struct node *node)
{
	msec due = MSEC_NEVER;

	for (const struct node_consumer *consumer = node->consumers; consumer; consumer = consumer->next)
		due = msec_min(due, consumer->due);
	return due;
}

void node_judge_all(struct node *node, msec now)
{
	node_judge_groups(node, now);
	node->outbox.protocol = PROTOCOL_STREAMS;
	for (struct node_consumer *consumer = node->consumers; consumer; consumer = consumer->next)
		introduce_again(node, now, consumer);
	judge_all(node, now);
}

/* The ring of events overflowed inside one call (a large sync or purge): we go through the whole catalog again. */
static void settle_lost_events(struct node *node, msec now)
{
	if (node->catalog.events_lost == 0)
		return;
	node->catalog.events_lost = 0;
	forget_observed(node);
	node_introduce_groups(node, now);
	node_judge_all(node, now);
}

/* A node does not discover itself, so there is no event for our own entry; but we may want to read what we produce. */
static void meet_ourselves(struct node *node, msec now)
{
	const struct catalog_peer *own = catalog_find(&node->catalog, &node->catalog.self);

	node->outbox.protocol = PROTOCOL_STREAMS;
	for (struct node_consumer *consumer = node->consumers; own && consumer; consumer = consumer->next)
		tell_consumer(node, now, consumer, &own->entry->card, false);
	judge(node, now, &node->catalog.self);
}

static void note_seed_failure(struct node *node, const struct announce_fact *fact)
{
	for (size_t i = 0; i < node->bootstraps; i++)
		for (size_t j = 0; j < node->seed[i].dial.count; j++)
			if (address_equal(&node->seed[i].dial.address[j], &fact->address))
				node->seed[i].failure = fact->reason;
}

static bool settle_announce(struct node *node, msec now)
{
	struct announce_fact fact;
	struct node_fact told;

	if (!announce_next_fact(node->announce, &fact))
		return false;
	node->outbox.protocol = PROTOCOL_CATALOG_SYNC;
	told = (struct node_fact){.peer = fact.peer, .reason = fact.reason, .address = fact.address};
	switch (fact.kind) {
	case ANNOUNCE_NEIGHBOUR_UP:
		exchange_neighbour_up(node->exchange, now, &fact.peer);
		told.kind = NODE_NEIGHBOUR_UP;
		break;
	case ANNOUNCE_NEIGHBOUR_DOWN:
		if (!fact.bootstrap)
			exchange_neighbour_down(node->exchange, &fact.peer, &node->outbox);
		else
			note_seed_failure(node, &fact);
		if (fact.bootstrap && fact.reason == ERROR_OLDER_RELEASE)
			node_obsolete_met(node, now);   /* a node of 0.2 fails before it presents an entry */
		told.kind = fact.bootstrap ? NODE_BOOTSTRAP_FAILED : NODE_NEIGHBOUR_DOWN;
		break;
	case ANNOUNCE_ENTRY_SIGNED:
		meet_ourselves(node, now);
		node_card_review(node, now);
		return true;   /* the driver asks for node_hello once a turn */
	}
	node_fact_put(node, &told);
	return true;
}

static bool is_ours(const struct node *node, const struct address *address)
{
	const struct card *own = announce_card(node->announce);

	for (size_t i = 0; i < own->address_count; i++)
		if (address_equal(&own->address[i], address))
			return true;
	return false;
}

/*
 * There are two processes with one key, or an entry of ours from before our clock was set back. We dial the addresses in the
 * entry. If a process is there, we meet it on the way (meet_double in node.c), and the newer of the two leaves. Our own
 * addresses are left out, because only we would answer there.
 */
static bool settle_rival(struct node *node, msec now)
{
	struct entry *rival = catalog_take_rival(&node->catalog);
	struct dial dial;

	if (!rival)
		return false;
	dial = (struct dial){.peer = node->catalog.self};
	for (size_t i = 0; i < rival->card.address_count && dial.count < DIAL_ADDRESSES_MAX; i++)
		if (!is_ours(node, &rival->card.address[i]))
			dial.address[dial.count++] = rival->card.address[i];
	node->rival = rival->card.version;
	node->rival_address = dial.address[0];
	node->rival_told = false;
	node->outbox.protocol = PROTOCOL_CATALOG_SYNC;
	if (dial.count == 0 && !node->gives_way)
		announce_outdo(node->announce, now, &node->rival);
	else if (node->rival_link == 0 && !node->departed && !node->gives_way)
		node->rival_link = exchange_with(node->exchange, now, &dial, &node->outbox);
	entry_drop(rival);
	return true;
}

/* The rival may have seen us and left before we saw it: then its address is the one that it announced. */
static void rival_was_dialled(struct node *node, msec now, enum error reason)
{
	bool was_there = reason != ERROR_REFUSED && reason != ERROR_NO_ANSWER && reason != ERROR_UNREACHABLE &&
		reason != ERROR_WRONG_PEER && reason != ERROR_HANDSHAKE && reason != ERROR_INVALID_ALPN && reason != ERROR_SYSTEM;

	node->rival_link = 0;
	if (node->gives_way)
		return;
	if (was_there && !node->rival_told)
		node_fact_put(node, &(struct node_fact){.kind = NODE_DUPLICATE, .peer = node->catalog.self,
			.address = node->rival_address});
	node->rival_told = true;
	announce_outdo(node->announce, now, &node->rival);
}

/* A node that has another version or refuses us explains more than silence. Our own refusal must be the sole cause. */
static int failure_rank(enum error reason)
{
	if (error_is_of_release(reason) || error_refuses_us(reason))
		return 3;
	return reason == OK ? 0 : error_refuses_peer(reason) ? 1 : 2;
}

static bool settle_exchange(struct node *node, msec now)
{
	struct exchange_fact fact;
	struct node_fact told;

	if (!exchange_next_fact(node->exchange, &fact))
		return false;
	if (fact.link == node->rival_link && node->rival_link != 0)
		rival_was_dialled(node, now, fact.reason);
	if (fact.kind == EXCHANGE_NEWS) {
		if (!announce_spread_from(node->announce, &fact.peer, fact.news, node_outbox(node, PROTOCOL_ANNOUNCE)))
			exchange_hurry(node->exchange, now);
		entry_drop(fact.news);
		return true;
	}
	if (fact.kind != EXCHANGE_FAILED) {
		announce_heard(node->announce, now, &fact.peer, node_outbox(node, PROTOCOL_ANNOUNCE));
	}
	if (fact.kind == EXCHANGE_ASKED)
		return true;
	node->unfinished_asks -= node->unfinished_asks > 0;
	if (node->asks == 0 || (fact.link < node->asks_from && fact.link != node->answered_on))
		return true;   /* a round between members, or what came of a question after its answer */
	node->asks--;
	if (failure_rank(fact.reason) >= failure_rank(node->ask_failure) && !error_is_of_release(node->ask_failure))
		node->ask_failure = fact.reason;
	if (fact.kind == EXCHANGE_FAILED && node->asks > 0)
		return true;
	node->asks = 0;
	node->asks_from = node->outbox.next_link;
	node->answered_on = fact.kind == EXCHANGE_DONE ? fact.link : 0;
	told = (struct node_fact){.kind = fact.kind == EXCHANGE_DONE ? NODE_LISTED : NODE_LIST_FAILED, .peer = fact.peer,
		.reason = fact.kind == EXCHANGE_DONE ? fact.reason : node->ask_failure};
	node->ask_failure = OK;
	node_fact_put(node, &told);
	return true;
}

void node_settle(struct node *node, msec now)
{
	node->now = now;
	announce_set_joining(node->announce, exchange_count(node->exchange).completed == 0);
	exchange_set_pace(node->exchange, now, announce_is_calm(node->announce) ? EXCHANGE_PACE_CALM :
		announce_is_overloaded(node->announce) ? EXCHANGE_PACE_OVERLOADED : EXCHANGE_PACE_NORMAL);
	while (settle_announce(node, now) || settle_exchange(node, now) || settle_rival(node, now) || settle_catalog(node, now))
		;
	settle_lost_events(node, now);
	while (groups_take_admissions_changed(node->groups))
		node_introduce_groups(node, now);
	node_names_review(node, now);
	node_refusal_review(node, now);
	known_stores_observe_daemon(&node->known_stores, now, &node->catalog);
}
