/*
 * sources.h - from where the half-open connections come.
 *
 * A source is an IPv4 address, or an IPv6 network of 64 bits: whoever has one address there has all of them.
 */
#ifndef NET_SOURCES_H
#define NET_SOURCES_H

#include "core/base/address.h"

struct net_source {
	uint64_t network;
	size_t half_open;    /* at least one */
};

struct sources {
	struct net_source *source;
	size_t count;
	size_t capacity;
};

uint64_t source_of(const struct address *address);

void sources_fini(struct sources *sources);                                /* zero-initialised is empty and valid */
void sources_enter(struct sources *sources, uint64_t network);             /* one more half-open connection */
void sources_leave(struct sources *sources, uint64_t network);             /* one less */
size_t sources_half_open(const struct sources *sources, uint64_t network);
const struct net_source *sources_largest(const struct sources *sources);   /* has most of them; NULL: nobody has one */

#endif
