/* network_match.c - see network_match.h. */
#include "client/publish/network_match.h"

enum network_match network_match_of(struct journal_uses uses)
{
	if (uses.own < JOURNAL_USE_STOPPED && uses.other >= JOURNAL_USE_STOPPED)
		return NETWORK_MISMATCHES;
	if (uses.other > uses.own)
		return NETWORK_DOUBTFUL;
	return uses.own == JOURNAL_USE_NONE && uses.unlabelled >= JOURNAL_USE_STOPPED ? NETWORK_UNVERIFIED : NETWORK_MATCHES;
}
