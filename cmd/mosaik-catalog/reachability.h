/*
 * reachability.h - NAT and firewall detection: a member on another host reports our observed address and tries to dial it.
 */
#ifndef CATALOG_REACHABILITY_H
#define CATALOG_REACHABILITY_H

#include "program/client/catalog_client.h"

enum reachability_kind {
	REACHABILITY_UNKNOWN,             /* no member on another host reported an address */
	REACHABILITY_SEEN,                /* observed at one of our addresses, by an older version that cannot dial back */
	REACHABILITY_PUBLIC,              /* observed at one of our addresses, which accepts incoming connections */
	REACHABILITY_FIREWALL,            /* observed at one of our addresses, where only responses get in */
	REACHABILITY_NAT,                 /* observed at another address */
	REACHABILITY_BLOCKED              /* no relay on another host responds */
};

struct reachability {
	enum reachability_kind kind;
	struct address seen;         /* the observed address; port 0: none */
	bool is_relayed;             /* the network has a relay */
};

/* Blocks for about a second if this host is reachable, and for a few seconds at most. common: borrowed. */
struct reachability reachability_probe(const struct common *common);

#endif
