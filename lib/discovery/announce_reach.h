/*
 * announce_reach.h - whether a node has found the network through its bootstrap peers.
 */
#ifndef DISCOVERY_ANNOUNCE_REACH_H
#define DISCOVERY_ANNOUNCE_REACH_H

#include "discovery/announce.h"

/* Returns whether the node has bootstrap peers other than itself, and misses all of them. */
bool announce_is_cut_off(const struct announce *announce);

#endif
