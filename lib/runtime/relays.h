/*
 * relays.h - selects the relays that this node uses to cross a NAT or firewall (quic/relay.h).
 *
 * A relay advertises that capability in its catalog entry. If it observes us at an address that is not ours, or its dialback
 * fails (quic/dialback.h), other nodes cannot dial us. We then stay connected to it as a home relay and list it among our
 * addresses. There are two home relays, so that one may fail.
 */
#ifndef RUNTIME_RELAYS_H
#define RUNTIME_RELAYS_H

#include "base/address.h"
#include "base/time.h"

struct runtime;

#define RELAYS_HOME 2            /* relays through which other nodes reach us */
#define RELAYS_MAX 16            /* including those through which we reach other nodes */

struct relay_in_use {
	struct id peer;
	bool is_home;
	msec until;              /* kept until then, and for as long as a connection uses it */
};

struct relays {
	struct relay_in_use used[RELAYS_MAX];
	size_t count;
	bool is_unreachable;          /* other nodes cannot dial us */
};

/* Call about once a second, and when a peer connects. Returns whether the home relays changed. */
bool relays_review(struct runtime *runtime, msec now);
void relays_add_own(const struct runtime *runtime, struct dial *own);

/* Converts the relay addresses in `dial` to dialable paths and connects to those relays. Removes unusable ones. */
void relays_open_paths(struct runtime *runtime, msec now, struct dial *dial);

#endif
