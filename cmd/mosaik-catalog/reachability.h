/*
 * reachability.h - NAT and firewall detection: a member on another host reports our observed address and tries to dial it.
 */
#ifndef CATALOG_OUTSIDE_H
#define CATALOG_OUTSIDE_H

#include "cmd/client/catalog_client.h"

enum outside_kind {
	OUTSIDE_UNKNOWN,             /* no member on another host reported an address */
	OUTSIDE_SEEN,                /* observed at one of our addresses, by an older version that cannot dial back */
	OUTSIDE_PUBLIC,              /* observed at one of our addresses, which accepts incoming connections */
	OUTSIDE_FIREWALL,            /* observed at one of our addresses, where only responses get in */
	OUTSIDE_NAT,                 /* observed at another address */
	OUTSIDE_BLOCKED              /* no relay on another host responds */
};

struct outside {
	enum outside_kind kind;
	struct address seen;         /* the observed address; port 0: none */
	bool is_relayed;             /* the network has a relay */
};

/* Blocks for about a second if this host is reachable, and for a few seconds at most. common: borrowed. */
struct outside outside_look(const struct common *common);

#endif
