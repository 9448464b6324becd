/*
 * announce_reach.h - whether a node has found the network through its bootstrap peers.
 */
#ifndef DISCOVERY_ANNOUNCE_REACH_H
#define DISCOVERY_ANNOUNCE_REACH_H

#include "mesh/discovery/announce.h"

/* Returns whether the node has bootstrap peers other than itself, and misses all of them. */
bool announce_is_cut_off(const struct announce *announce);
/*
 * Returns addresses of bootstrap peers at which no live node, including this one, has answered or is listed. A name needs all
 * its addresses of one IP family. The result is empty if every peer is accounted for.
 */
struct dial announce_silent_addresses(const struct announce *announce);

#endif
