/*
 * dht_vote.h - decides our public address from what DHT nodes report (BEP 42).
 *
 * Each of the hosts that responded last has one vote. Only the IP address counts, because a NAT may use another port for each.
 */
#ifndef DHT_DHT_VOTE_H
#define DHT_DHT_VOTE_H

#include "core/base/address.h"

#define DHT_VOTERS_MAX 15

/* All zeros is a valid empty state. */
struct dht_vote {
	struct dht_ballot {
		struct address voter, seen;
	} ballot[DHT_VOTERS_MAX]; /* oldest first */
	size_t count;
	struct address elected;   /* stays until another address has a majority; port 0: no vote yet */
};

void dht_vote_cast(struct dht_vote *vote, const struct address *voter, const struct address *seen);
void dht_vote_withdraw(struct dht_vote *vote, const struct address *voter); /* the voter no longer responds */

#endif
