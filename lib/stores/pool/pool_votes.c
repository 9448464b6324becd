/* pool_votes.c - see pool_votes.h. */
#include "stores/pool/pool_votes.h"

void pool_votes_count(struct pool_votes *votes, const struct id *peer, enum pool_voter voter)
{
	votes->up += voter == VOTER_IS_UP || voter == VOTER_IS_RELUCTANT;
	votes->reluctant += voter == VOTER_IS_RELUCTANT;
	votes->reluctant_standbys += voter == VOTER_IS_RELUCTANT_STANDBY;
	if (voter == VOTER_IS_REPLACED)
		votes->replaced = *peer;
}

const struct id *pool_votes_to_retire(const struct pool_votes *votes)
{
	size_t remaining = votes->up + (votes->reluctant > 0 ? votes->reluctant_standbys : 0);

	return !id_is_zero(&votes->replaced) && remaining >= POOL_VOTERS_KEPT ? &votes->replaced : NULL;
}
