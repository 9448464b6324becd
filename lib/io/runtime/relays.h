/*
 * relays.h - keeps the connections that relaying needs (quic/relay.h), as decided by node/relay_choice.h and
 * node/relay_demand.h.
 *
 * A relay advertises that capability in its catalog entry. If it observes us at an address that is not ours, or its dialback
 * fails (quic/dialback.h), other nodes cannot dial us. We then stay connected to two home relays, so that one may fail, and
 * list them among our addresses. Other relays are held while a dial or a connection goes through them. A relay in turn holds
 * the members that it has dialled on demand.
 */
#ifndef RUNTIME_RELAYS_H
#define RUNTIME_RELAYS_H

#include "core/base/machine.h"
#include "core/base/rng.h"
#include "node/relay_demand.h"

struct runtime;

#define RELAYS_HOME 2            /* relays through which other nodes reach us */
#define RELAYS_MAX 256           /* including those through which we reach other nodes */

struct relays {
	struct id_table used;         /* relay -> how we use it */
	struct id_table failed;       /* relay -> msec *: when its failure is forgotten */
	struct relay_demand demand;
	struct rng rng;
	msec woken_at;                /* when we last sent on the connections to all used relays */
	bool is_unreachable;          /* other nodes cannot dial us */
};

void relays_open(struct runtime *runtime);   /* after links_open */
void relays_close(struct relays *relays);

/* Call about once a second, and when a relay connects. Returns whether the home relays changed. Clients have none. */
bool relays_review(struct runtime *runtime, msec now);
void relays_add_own(const struct runtime *runtime, struct dial *own);

/* Call when a connection is proven. from: as returned by relay_advertised. */
void relays_on_met(struct runtime *runtime, msec now, const struct id *peer, const struct address *from);
/* Call when a link has ended, before node_unlinked. */
void relays_on_unlinked(struct runtime *runtime, msec now, link_id link, enum error reason);

/* Converts the relay addresses in `dial` to dialable paths and connects to those relays. Removes unusable ones. */
void relays_open_paths(struct runtime *runtime, msec now, struct dial *dial);
void relays_remove_paths(struct dial *dial);   /* removes all relay addresses instead */
/* See links_options.find_relays. self: the runtime. */
void relays_find(void *self, const struct id *peer, bool is_refused, struct dial *out);

#endif
