/*
 * relay_choice.h - selects relays from the catalog: home relays, which a node behind a NAT or firewall lists in its entry, and
 * fallback relays, through which any node or client dials a peer whose addresses have failed.
 *
 * Relays are ranked by how likely they are to work. Ties are broken randomly, which spreads the load, and lets repeated dials
 * try every relay.
 */
#ifndef NODE_RELAY_CHOICE_H
#define NODE_RELAY_CHOICE_H

#include "core/base/rng.h"
#include "mesh/discovery/catalog.h"

#define RELAY_FALLBACKS_MAX 3

/* What this node has observed about a relay. */
struct relay_state {
	bool is_connected;   /* directly */
	bool is_outside;     /* we dialled it, and it sees us behind a NAT */
	bool has_failed;     /* recently, we could not connect to it or lost the connection */
	bool is_home;
};

struct relay_choice {
	const struct catalog *catalog;
	const struct dial *ours;   /* our peer id and addresses */
	struct rng *rng;
	struct relay_state (*state_of)(void *self, const struct id *relay);
	void *self;
};

/* Iterates over the relays of the catalog, except this node. Start with *at = 0; NULL at the end. */
const struct card *relay_choice_next(const struct relay_choice *choice, size_t *at);

/* Returns the best relay that is not yet a home relay, or NULL. The first home relay is a connected one if possible. */
const struct card *relay_choice_home(const struct relay_choice *choice, bool is_first);
/* Returns whether to keep a home relay: it is in the catalog and usable, and no other relay ranks higher. */
bool relay_choice_keeps(const struct relay_choice *choice, const struct id *home);

/* Selects relays for a dial to `peer`, best first. Returns their number. */
size_t relay_choice_fallbacks(const struct relay_choice *choice, const struct card *peer, struct id out[RELAY_FALLBACKS_MAX]);

#endif
