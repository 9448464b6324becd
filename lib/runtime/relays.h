/*
 * relays.h - the nodes that carry packets between us and others, where a translator or a firewall is in between (quic/relay.h).
 *
 * A node that relays says so in its entry. If it sees us at an address that is none of ours, or cannot reach us there by itself (quic/dialback.h), others cannot
 * dial us, and we keep a connection with it and list it among our addresses. With two of them, one may go.
 */
#ifndef RUNTIME_RELAYS_H
#define RUNTIME_RELAYS_H

#include "base/address.h"
#include "base/time.h"

struct runtime;

#define RELAYS_OURS 2            /* through which others reach us */
#define RELAYS_MAX 16            /* with those through which we reach others */

struct relay_held {
	struct id peer;
	bool is_ours;
	msec until;              /* or for as long as it is used */
};

struct relays {
	struct relay_held held[RELAYS_MAX];
	size_t count;
	bool is_hidden;          /* others cannot dial us */
};

/* To be called every second or so, and when a peer was met. Returns whether others reach us through other relays than before. */
bool relays_review(struct runtime *runtime, msec now);
void relays_add_own(const struct runtime *runtime, struct dial *own);

/* Turns the addresses that name a relay into some that can be dialled, and sees to a connection with it. What leads nowhere is left out. */
void relays_open_ways(struct runtime *runtime, msec now, struct dial *dial);

#endif
