/*
 * dht_vote.c - see dht_vote.h.
 */
#include "mesh/dht/dht_vote.h"

#include <string.h>

static void remove_ballot(struct dht_vote *vote, size_t at)
{
	vote->count--;
	memmove(&vote->ballot[at], &vote->ballot[at + 1], (vote->count - at) * sizeof *vote->ballot);
}

void dht_vote_cast(struct dht_vote *vote, const struct address *voter, const struct address *seen)
{
	size_t agreeing = 0;

	dht_vote_withdraw(vote, voter);
	if (vote->count == DHT_VOTERS_MAX)
		remove_ballot(vote, 0);
	vote->ballot[vote->count++] = (struct dht_ballot){*voter, *seen};
	for (size_t i = 0; i < vote->count; i++)
		agreeing += address_same_host(&vote->ballot[i].seen, seen);
	if (2 * agreeing > vote->count)
		vote->elected = *seen;
}

void dht_vote_withdraw(struct dht_vote *vote, const struct address *voter)
{
	for (size_t i = vote->count; i-- > 0;)
		if (address_same_host(&vote->ballot[i].voter, voter))
			remove_ballot(vote, i);
}
