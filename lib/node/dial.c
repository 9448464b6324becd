/*
 * dial.c - which addresses of a peer to try, best first.
 *
 * An entry lists every address that its owner has, loopback included. A loopback address is good only on the owner's own host,
 * and there it is the best one; elsewhere it would reach a stranger. Two nodes are on one host if one of them lists no other address
 * than loopback and those of the other. A common address alone says little: every host with Docker has 172.17.0.1. On another host, such
 * an address is left out, because we would reach ourselves.
 *
 * The address at which we met a peer comes next. All others are only claimed: they may be out of date, or somebody else's. But if
 * the peer now lists another port at the address where we met it, it was started again, and the old port comes last. So does a relay, if we
 * met the peer there.
 */
#include "core/base/check.h"
#include "node/node_internal.h"

static bool lists(const struct card *card, const struct address *address)
{
	for (size_t i = 0; i < card->address_count; i++)
		if (bytes_equal(bytes_of(card->address[i].ip, 16), bytes_of(address->ip, 16)))
			return true;
	return false;
}

/* Every host has loopback, so that says nothing. */
static bool lists_all_of(const struct card *card, const struct card *other)
{
	for (size_t i = 0; i < other->address_count; i++)
		if (!address_is_loopback(&other->address[i]) && !address_is_through(&other->address[i]) && !lists(card, &other->address[i]))
			return false;
	return true;
}

static void add_loopback(struct dial *dial, const struct card *card)
{
	for (size_t i = 0; i < card->address_count; i++)
		if (address_is_loopback(&card->address[i]))
			dial_add(dial, &card->address[i]);
}

/* without: ours, if they are on another host. */
static void add_others(struct dial *dial, const struct card *card, const struct card *without)
{
	for (size_t i = 0; i < card->address_count; i++)
		if (!address_is_loopback(&card->address[i]) &&
			(address_is_through(&card->address[i]) || !(without && lists(without, &card->address[i]))))
			dial_add(dial, &card->address[i]);
}

static bool has_moved(const struct card *card, const struct address *observed)
{
	bool is_listed = false;

	for (size_t i = 0; i < card->address_count; i++) {
		bool is_there = bytes_equal(bytes_of(card->address[i].ip, 16), bytes_of(observed->ip, 16));

		if (is_there && card->address[i].port == observed->port)
			return false;
		is_listed |= is_there;
	}
	return is_listed;
}

static bool has_same_addresses(const struct card *ours, const struct card *theirs)
{
	return ours->address_count > 0 && (lists_all_of(ours, theirs) || lists_all_of(theirs, ours));
}

bool node_is_on_this_host(const struct node *node, const struct card *theirs, bool is_behind_nat)
{
	const struct address *observed = id_table_get(&node->observed, &theirs->peer);
	const struct card nothing = {.address_count = 0};

	if (!has_same_addresses(announce_card(node->announce), theirs))
		return false;
	return !is_behind_nat || lists_all_of(&nothing, theirs) || (observed && address_is_loopback(observed));
}

struct dial node_dial_of(const struct node *node, const struct card *theirs)
{
	const struct card *ours = announce_card(node->announce);
	const struct address *observed = id_table_get(&node->observed, &theirs->peer);
	struct dial dial = {.peer = theirs->peer, .process = theirs->version.start, .shares = (theirs->skills & SKILL_ONE_CONNECTION) != 0};
	bool same_host = has_same_addresses(ours, theirs);

	if (same_host)
		add_loopback(&dial, theirs);
	if (observed && !address_is_through(observed) && !has_moved(theirs, observed))
		dial_add(&dial, observed);
	add_others(&dial, theirs, same_host ? NULL : ours);
	if (observed)
		dial_add(&dial, observed);
	return dial;
}

void node_fill_dial(const struct node *node, struct dial *dial)
{
	const struct catalog_peer *peer = catalog_find(&node->catalog, &dial->peer);
	const struct address *observed = id_table_get(&node->observed, &dial->peer);

	ASSERT(dial->count == 0);
	if (peer)
		*dial = node_dial_of(node, &peer->entry->card);
	else if (observed)
		dial_add(dial, observed);
}
