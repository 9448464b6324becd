/*
 * arbiter.h - who decides which of two members goes on when the other is silent.
 *
 * Two voters must both agree to everything, so each has all that was ever committed. Either could go on alone, but not
 * both. Two members that can ask the same arbiter let it decide: it gives a pair to the first one that claims it, and
 * to nobody else ever after. raft_pair.c says what follows.
 *
 * An arbiter may have to move to another place. A pair stays with the place that both members had when it was formed,
 * and its number and name begin with the same 16 bits as that place. An arbiter that does not know the place any more gives
 * the pair to nobody.
 *
 * The owner of a group hands in the arbiter, as it does the clock and the random seed. local/arbiter.h has the real one.
 */
#ifndef RAFT_ARBITER_H
#define RAFT_ARBITER_H

#include "consensus/raft/member.h"

struct arbiter {
	uint64_t place;      /* the same number for all members that ask the same arbiter, and for nobody else; never 0 */
	/*
	 * Claims the pair of this name. *survivor: its owner for ever, which is the claimant if nobody claimed the pair before.
	 * false: the arbiter cannot tell now, and nothing is decided for this claimant. It may ask again later.
	 */
	bool (*claim)(const struct arbiter *arbiter, const struct id *pair, const struct member *claimant,
		struct member *survivor);
};

#define PAIR_PLACE_SIZE 2
#define PAIR_PLACE (UINT64_C(0xffff) << 48)

/* Whether a pair of this name may have been formed at that place. */
static inline bool pair_is_of(const struct id *name, uint64_t place)
{
	return ((bytes_get_be64(name->byte) ^ place) & PAIR_PLACE) == 0;
}

#endif
