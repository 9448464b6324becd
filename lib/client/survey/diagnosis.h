/*
 * diagnosis.h - explains why a peer does not answer, from the addresses of both ends and of the relays. No I/O.
 *
 * Silence alone proves little. The text of a cause therefore states the evidence, and lists the candidates that remain.
 */
#ifndef CLIENT_DIAGNOSIS_H
#define CLIENT_DIAGNOSIS_H

#include "mesh/discovery/catalog.h"

enum diagnosis {
	DIAGNOSIS_SILENT,           /* the addresses show no cause */
	DIAGNOSIS_LOOPBACK,         /* this end has only loopback addresses, and the peer has none */
	DIAGNOSIS_NEEDS_IPV4,       /* no IP family in common, and no relay that has both */
	DIAGNOSIS_NEEDS_IPV6,
	DIAGNOSIS_PRIVATE,          /* a named address is private, and outside our subnets */
	DIAGNOSIS_LARGE_PACKETS,    /* a small packet is answered, but the handshake is not */
	DIAGNOSIS_NAT_NO_RELAY,     /* a listed peer has only private addresses outside our subnets, and no relay is listed */
	DIAGNOSIS_NO_RELAY,         /* another listed peer, and no relay is listed */
	DIAGNOSIS_RELAYS_DOWN,      /* every relay that could connect both ends is silent or has left */
	DIAGNOSIS_DESPITE_RELAY,    /* a relay that could connect both ends is listed, and not known to be down */
};

/* What the catalog's relays offer to one pair of nodes. Zero-initialised: there is no relay. */
struct diagnosis_relays {
	size_t bridging;   /* relays that share an IP family with each end */
	size_t silent;     /* those of `bridging` that did not answer */
};

/* Returns the addresses of a card, as many as a dial holds. */
struct dial diagnosis_addresses(const struct card *card);
/* Counts a relay for the path from `ours` to `peer`. Neither end counts as a relay. */
void diagnosis_add_relay(struct diagnosis_relays *relays, const struct dial *ours, const struct dial *peer,
	const struct dial *relay, bool is_silent);

/* For a silent peer of -p, to which no relay is known. */
enum diagnosis diagnosis_of_named(const struct dial *ours, const struct dial *peer, bool answers_small_packet);
/* For a silent peer of the catalog. */
enum diagnosis diagnosis_of_listed(const struct dial *ours, const struct dial *peer, const struct diagnosis_relays *relays);
/* The same, with the catalog's relays. silent: the peers that are known not to answer; NULL: none. */
enum diagnosis diagnosis_in_catalog(const struct catalog *catalog, const struct dial *ours, const struct card *peer,
	const struct id_set *silent);
/*
 * Returns the addresses of a listed peer at which an answer to a small packet can only be the peer's: no address of this host,
 * and no private address of another LAN, which may belong to another node here.
 */
struct dial diagnosis_small_probe_targets(const struct dial *ours, const struct dial *peer);
/* Replaces a cause that was guessed from addresses, once a small packet has shown that the peer runs and has a path. */
enum diagnosis diagnosis_refine(enum diagnosis guess, bool answers_small_packet);
/* Returns the cause and its remedy, as a static text. */
const char *diagnosis_text(enum diagnosis diagnosis);

/* Returns whether every address of `peer` is a loopback address or one of `ours`. Ports and relays are ignored. */
bool diagnosis_is_this_host(const struct dial *ours, const struct dial *peer);
/* Like diagnosis_is_this_host, but also for a peer that advertises another address or is bound to only one of ours. */
bool diagnosis_shares_host(const struct dial *ours, const struct dial *peer);
/* Returns whether a peer of -p is a DNS name that may resolve to several hosts: not numeric, not localhost, no peer id. */
bool diagnosis_is_shared_name(const char *text);
/* For an address from mDNS that did not answer. announced: the complete result of a later search. */
bool diagnosis_has_left_lan(const struct address *silent, const struct address *announced, size_t count);

/* A peer of -p, as reported by the node that was given it. */
struct diagnosis_seed {
	struct address address;   /* port 0: a name without an address, or an exec: command */
	bool is_missed;           /* the node has not reached it */
	enum error failure;       /* of the last dial; OK: none has failed yet */
};

enum diagnosis_seed_state {
	DIAGNOSIS_SEED_FINE,      /* reached, or not needed */
	DIAGNOSIS_SEED_SELF,      /* it is the node itself */
	DIAGNOSIS_SEED_MISSED     /* the node is alone because it cannot reach this peer */
};

/* Returns whether the catalog lists a node on another host than `node`. */
bool diagnosis_lists_other_host(const struct catalog *catalog, const struct dial *node);
/* For a node that lists no other host. listed: the nodes in its catalog, including itself. */
enum diagnosis_seed_state diagnosis_of_seed(const struct dial *node, size_t listed, const struct diagnosis_seed *seed);
/* Returns why the node misses the peer, and the remedy, as a static text. */
const char *diagnosis_seed_text(const struct dial *node, const struct diagnosis_seed *seed, bool answers_small_packet);

/*
 * Returns whether the catalog covers only the host of `ours`, because none of the named peers has been reached and one of them
 * is on another host. A peer without an address counts as being on another host.
 */
bool diagnosis_is_isolated(const struct catalog *catalog, const struct dial *ours, const struct dial *named, size_t count);

/* --advertise puts its address first. Returns whether a relay may have such an address that this host can test. */
bool diagnosis_can_test_advertised(const struct dial *ours, const struct dial *relay);
/* For a live relay that is silent at its first address. Returns false if a correct set-up explains that too. */
bool diagnosis_is_misadvertised(const struct dial *relay, bool answers_at_others);
/* For a relay that has answered at one of `named`. Returns whether it lists none of them, and no public address first. */
bool diagnosis_lacks_advertise(const struct dial *named, const struct dial *relay);
/* Returns whether the name of --advertise, HOST:PORT, has only loopback addresses without being localhost. */
bool diagnosis_is_loopback_alias(const char *text, const struct dial *resolved);

#endif
