/*
 * reachability.h - how this host looks from outside: a member on another host says where it sees us, and whether it reaches us there.
 */
#ifndef CATALOG_OUTSIDE_H
#define CATALOG_OUTSIDE_H

#include "cmd/client/catalog_client.h"

enum outside_kind {
	OUTSIDE_UNKNOWN,             /* no member on another host says it */
	OUTSIDE_SEEN,                /* at an address of ours; that member runs an earlier release, and says no more */
	OUTSIDE_PUBLIC,              /* there others can dial us */
	OUTSIDE_FIREWALL,            /* there they cannot: only answers come in */
	OUTSIDE_NAT,                 /* at another address */
	OUTSIDE_BLOCKED              /* no member that relays on another host answers */
};

struct outside {
	enum outside_kind kind;
	struct address seen;         /* where; port 0: nobody sees us */
	bool is_relayed;             /* some member carries packets for those whom others do not reach */
};

/* Takes about a second if others can dial us, and a few at most. common: what to ask, borrowed. */
struct outside outside_look(const struct common *common);

#endif
