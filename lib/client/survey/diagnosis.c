/*
 * diagnosis.c - see diagnosis.h.
 */
#include "client/survey/diagnosis.h"

#include <string.h>

#include "core/base/check.h"

#define FAMILY_IPV4 1u
#define FAMILY_IPV6 2u

/* Entries carry no netmasks, so these are guesses. They only select among candidates. */
#define SUBNET_IPV4 15   /* bytes of a mapped address: a /24 */
#define SUBNET_IPV6 8    /* a /64 */

static unsigned family_of(const struct address *address)
{
	if (!address_is_routable(address))
		return 0;
	return address_is_ipv4(address) ? FAMILY_IPV4 : FAMILY_IPV6;
}

static unsigned families_of(const struct dial *dial)
{
	unsigned families = 0;

	for (size_t i = 0; i < dial->count; i++)
		families |= family_of(&dial->address[i]);
	return families;
}

/* RFC 1918, RFC 6598 (carrier-grade NAT) and RFC 4193. */
static bool is_private(const struct address *address)
{
	const uint8_t *ip = &address->ip[12];

	if (!address_is_ipv4(address))
		return (address->ip[0] & 0xfe) == 0xfc;
	return ip[0] == 10 || (ip[0] == 172 && (ip[1] & 0xf0) == 16) || (ip[0] == 192 && ip[1] == 168) ||
		(ip[0] == 100 && (ip[1] & 0xc0) == 64);
}

static bool share_subnet(const struct address *a, const struct address *b)
{
	return memcmp(a->ip, b->ip, address_is_ipv4(a) ? SUBNET_IPV4 : SUBNET_IPV6) == 0;
}

/* Returns whether the peer's addresses in our IP families are all private and outside our subnets. */
static bool is_in_other_lan(const struct dial *ours, const struct dial *peer)
{
	unsigned families = families_of(ours) & families_of(peer);

	for (size_t i = 0; i < peer->count; i++) {
		if ((family_of(&peer->address[i]) & families) == 0)
			continue;
		if (!is_private(&peer->address[i]))
			return false;
		for (size_t j = 0; j < ours->count; j++)
			if (share_subnet(&peer->address[i], &ours->address[j]))
				return false;
	}
	return families != 0;
}

static bool lists_relay(const struct dial *dial)
{
	for (size_t i = 0; i < dial->count; i++)
		if (address_is_through(&dial->address[i]))
			return true;
	return false;
}

/* Returns DIAGNOSIS_SILENT if the IP families permit a direct path. */
static enum diagnosis compare_families(const struct dial *ours, const struct dial *peer)
{
	unsigned own = families_of(ours), theirs = families_of(peer);

	if (theirs == 0 || (own & theirs) != 0)
		return DIAGNOSIS_SILENT;
	if (own == 0)
		return DIAGNOSIS_LOOPBACK;
	return theirs == FAMILY_IPV4 ? DIAGNOSIS_NEEDS_IPV4 : DIAGNOSIS_NEEDS_IPV6;
}

struct dial diagnosis_addresses(const struct card *card)
{
	struct dial dial = {.peer = card->peer};

	for (size_t i = 0; i < card->address_count; i++)
		dial_add(&dial, &card->address[i]);
	return dial;
}

void diagnosis_add_relay(struct diagnosis_relays *relays, const struct dial *ours, const struct dial *peer,
	const struct dial *relay, bool is_silent)
{
	unsigned families = families_of(relay);

	if (id_equal(&relay->peer, &peer->peer) || id_equal(&relay->peer, &ours->peer))
		return;
	if ((families & families_of(ours)) == 0 || (families & families_of(peer)) == 0)
		return;
	relays->bridging++;
	relays->silent += is_silent;
}

enum diagnosis diagnosis_of_named(const struct dial *ours, const struct dial *peer, bool answers_small_packet)
{
	enum diagnosis families = compare_families(ours, peer);

	if (answers_small_packet)
		return DIAGNOSIS_LARGE_PACKETS;
	if (families != DIAGNOSIS_SILENT)
		return families;
	return is_in_other_lan(ours, peer) ? DIAGNOSIS_PRIVATE : DIAGNOSIS_SILENT;
}

enum diagnosis diagnosis_of_listed(const struct dial *ours, const struct dial *peer, const struct diagnosis_relays *relays)
{
	enum diagnosis families = compare_families(ours, peer);

	ASSERT(relays->silent <= relays->bridging);
	if (diagnosis_is_this_host(ours, peer) && !lists_relay(peer))
		return DIAGNOSIS_SILENT;
	if (relays->bridging > 0)
		return relays->silent == relays->bridging ? DIAGNOSIS_RELAYS_DOWN : DIAGNOSIS_DESPITE_RELAY;
	if (families != DIAGNOSIS_SILENT)
		return families;
	if (lists_relay(peer))
		return DIAGNOSIS_RELAYS_DOWN;
	return is_in_other_lan(ours, peer) ? DIAGNOSIS_NAT_NO_RELAY : DIAGNOSIS_NO_RELAY;
}

enum diagnosis diagnosis_in_catalog(const struct catalog *catalog, const struct dial *ours, const struct card *peer,
	const struct id_set *silent)
{
	const struct dial theirs = diagnosis_addresses(peer);
	struct diagnosis_relays relays = {0};

	CATALOG_EACH (listed, catalog) {
		const struct card *card = &listed->entry->card;
		const struct dial relay = diagnosis_addresses(card);

		if ((card->skills & SKILL_RELAYING) != 0)
			diagnosis_add_relay(&relays, ours, &theirs, &relay, silent && id_set_has(silent, &card->peer));
	}
	return diagnosis_of_listed(ours, &theirs, &relays);
}

enum diagnosis diagnosis_refine(enum diagnosis guess, bool answers_small_packet)
{
	return answers_small_packet ? DIAGNOSIS_LARGE_PACKETS : guess;
}

const char *diagnosis_text(enum diagnosis diagnosis)
{
	static const char *const texts[] = {
		[DIAGNOSIS_SILENT] = "if a firewall drops UDP, start that program on an open port, for example with "
				     "-b '*:6678'; otherwise it has stopped",
		[DIAGNOSIS_LOOPBACK] = "this program has only a loopback address: check -b, MOSAIK_BIND and the interfaces",
		[DIAGNOSIS_NEEDS_IPV4] = "the peer has only IPv4 and this program only IPv6, and no relay with both is known: "
					 "run mosaik-bootstrap on a host that has both, and name it with -p",
		[DIAGNOSIS_NEEDS_IPV6] = "the peer has only IPv6 and this program only IPv4, and no relay with both is known: "
					 "run mosaik-bootstrap on a host that has both, and name it with -p",
		[DIAGNOSIS_PRIVATE] = "the address is private: if it is in another LAN, give that LAN's public address and "
				      "forward the port, or name a relay that both hosts can reach; otherwise the host is "
				      "down, or a firewall drops UDP",
		[DIAGNOSIS_LARGE_PACKETS] = "a small packet is answered, but the handshake is not: the path drops large "
					    "packets, or the node is overloaded; every link and tunnel needs an MTU of 1280",
		[DIAGNOSIS_NAT_NO_RELAY] = "the peer lists only private addresses, and there is no relay: if it is behind a "
					   "NAT or firewall, run mosaik-bootstrap on a host that all nodes can reach; "
					   "otherwise it has stopped",
		[DIAGNOSIS_NO_RELAY] = "there is no relay: if a firewall or NAT drops UDP, start that program on an open port "
				       "with -b '*:6678', or run mosaik-bootstrap on a host that all nodes can reach; "
				       "otherwise it has stopped",
		[DIAGNOSIS_RELAYS_DOWN] = "no relay to the peer answers either: restart the relay (mosaik-bootstrap) or allow "
					  "UDP to it, and run a second one",
		[DIAGNOSIS_DESPITE_RELAY] = "if a firewall drops UDP, start that program on an open port, for example with "
					    "-b '*:6678'; otherwise it has stopped, or no relay reaches both hosts",
	};

	ASSERT((size_t)diagnosis < sizeof texts / sizeof *texts);
	return texts[diagnosis];
}

static bool has_host(const struct dial *dial, const struct address *address)
{
	for (size_t i = 0; i < dial->count; i++)
		if (address_same_host(&dial->address[i], address))
			return true;
	return false;
}

bool diagnosis_is_this_host(const struct dial *ours, const struct dial *peer)
{
	for (size_t i = 0; i < peer->count; i++)
		if (address_is_routable(&peer->address[i]) && !has_host(ours, &peer->address[i]))
			return false;
	return true;
}

/* Bridges for containers and virtual machines have the same address on every host, such as 172.17.0.1. */
static bool may_be_bridge(const struct address *address)
{
	return is_private(address) && address->ip[15] == 1;
}

bool diagnosis_shares_host(const struct dial *ours, const struct dial *peer)
{
	for (size_t i = 0; i < ours->count; i++)
		if (address_is_routable(&ours->address[i]) && !may_be_bridge(&ours->address[i]) &&
			has_host(peer, &ours->address[i]))
			return true;
	return diagnosis_is_this_host(ours, peer) || (families_of(ours) != 0 && diagnosis_is_this_host(peer, ours));
}

struct dial diagnosis_small_probe_targets(const struct dial *ours, const struct dial *peer)
{
	struct dial targets = {.peer = peer->peer};

	for (size_t i = 0; i < peer->count; i++) {
		const struct address *address = &peer->address[i];

		/* A node behind a NAT lists relays. */
		if (address_is_routable(address) && !has_host(ours, address) && !(is_private(address) && lists_relay(peer)))
			dial_add(&targets, address);
	}
	return targets;
}

bool diagnosis_is_shared_name(const char *text)
{
	size_t host_size = strcspn(text, ":");

	if (strchr(text, '@') || text[0] == '[' || strncmp(text, "exec:", strlen("exec:")) == 0)
		return false;
	return strspn(text, "0123456789.") < host_size && strncmp(text, "localhost:", strlen("localhost:")) != 0;
}

bool diagnosis_has_left_lan(const struct address *silent, const struct address *announced, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (address_equal(&announced[i], silent))
			return false;
	return true;
}

bool diagnosis_lists_other_host(const struct catalog *catalog, const struct dial *node)
{
	CATALOG_EACH (listed, catalog) {
		const struct dial other = diagnosis_addresses(&listed->entry->card);

		if (!diagnosis_shares_host(node, &other))
			return true;
	}
	return false;
}

/* A node of this host may be named by any of the host's addresses. */
static bool answers_at(const struct dial *node, const struct address *address)
{
	const struct dial named = {.count = 1, .address = {*address}};
	bool is_on_host = address->detour == 0 && diagnosis_is_this_host(node, &named);

	for (size_t i = 0; is_on_host && i < node->count; i++)
		if (node->address[i].port == address->port)
			return true;
	return false;
}

static bool lists_named(const struct catalog *catalog, const struct dial *named)
{
	CATALOG_EACH (listed, catalog) {
		const struct dial node = diagnosis_addresses(&listed->entry->card);

		for (size_t i = 0; i < named->count; i++)
			if (answers_at(&node, &named->address[i]))
				return true;
	}
	return catalog_find(catalog, &named->peer) != NULL;
}

bool diagnosis_is_isolated(const struct catalog *catalog, const struct dial *ours, const struct dial *named, size_t count)
{
	bool names_other_host = false;

	if (diagnosis_lists_other_host(catalog, ours))
		return false;
	for (size_t i = 0; i < count; i++) {
		if (lists_named(catalog, &named[i]))
			return false;
		names_other_host |= named[i].count == 0 || named[i].address[0].detour != 0 ||
			!diagnosis_is_this_host(ours, &named[i]);
	}
	return names_other_host;
}

enum diagnosis_seed_state diagnosis_of_seed(const struct dial *node, size_t listed, const struct diagnosis_seed *seed)
{
	const struct dial peer = {.count = 1, .address = {seed->address}};
	bool is_on_host = seed->address.port != 0 && diagnosis_is_this_host(node, &peer);

	/* Another daemon may have the same port at another loopback address. */
	for (size_t i = 0; is_on_host && i < node->count; i++)
		if (address_equal(&node->address[i], &seed->address) ||
			(!seed->is_missed && node->address[i].port == seed->address.port))
			return DIAGNOSIS_SEED_SELF;
	/* A node that has company on its host gains nothing from another peer there. */
	return seed->is_missed && (!is_on_host || listed <= 1) ? DIAGNOSIS_SEED_MISSED : DIAGNOSIS_SEED_FINE;
}

const char *diagnosis_seed_text(const struct dial *node, const struct diagnosis_seed *seed, bool answers_small_packet)
{
	const struct dial peer = {.count = 1, .address = {seed->address}};
	enum diagnosis diagnosis;

	if (seed->failure == ERROR_DIFFERENT_NETWORK)
		return "that peer has another network secret: check -n or --network-file on both";
	if (seed->failure == ERROR_WRONG_PEER)
		return "that peer has another peer id than the one in -p";
	if (error_is_of_release(seed->failure))
		return "that peer runs an incompatible version: upgrade the older of the two, one version at a time";
	if (seed->address.port == 0)
		return "a name has no address, or an exec: command does not answer: see the log of that node";
	if (seed->failure == ERROR_REFUSED)
		return "no process listens on that UDP port, or a firewall rejects the packets";
	diagnosis = diagnosis_of_named(node, &peer, answers_small_packet);
	if (diagnosis != DIAGNOSIS_SILENT)
		return diagnosis_text(diagnosis);
	return "UDP is blocked, the host is down, or its NAT does not forward the port";
}

bool diagnosis_can_test_advertised(const struct dial *ours, const struct dial *relay)
{
	return relay->count > 0 && !lists_relay(relay) && (family_of(&relay->address[0]) & families_of(ours)) != 0;
}

bool diagnosis_is_misadvertised(const struct dial *relay, bool answers_at_others)
{
	const struct address *first = &relay->address[0];
	bool has_sibling = false, has_public = false, has_neighbour = false;

	ASSERT(relay->count > 0);
	for (size_t i = 1; i < relay->count; i++) {
		if (family_of(&relay->address[i]) != family_of(first))
			continue;
		has_sibling = true;
		has_public |= !is_private(&relay->address[i]);
		has_neighbour |= share_subnet(first, &relay->address[i]);
	}
	/* A single address in its family is the host's own. */
	if (!has_sibling)
		return false;
	/* A private address may belong to a container bridge. Many NATs do not loop their public address back into the LAN. */
	return has_neighbour || (!is_private(first) && (has_public || !answers_at_others));
}

bool diagnosis_lacks_advertise(const struct dial *named, const struct dial *relay)
{
	if (families_of(named) == 0 || families_of(relay) == 0)
		return false;
	for (size_t i = 0; i < named->count; i++)
		if (has_host(relay, &named->address[i]))
			return false;
	return !address_is_routable(&relay->address[0]) || is_private(&relay->address[0]);
}

bool diagnosis_is_loopback_alias(const char *text, const struct dial *resolved)
{
	return diagnosis_is_shared_name(text) && families_of(resolved) == 0;
}
