/*
 * runtime_reach.h - whether a node has had contact beyond its own host.
 */
#ifndef RUNTIME_RUNTIME_REACH_H
#define RUNTIME_RUNTIME_REACH_H

#include "io/runtime/runtime.h"

/* Returns whether a node or client of another host has connected since the start. Always false without mDNS and the DHT. */
bool runtime_has_met_other_host(const struct runtime *runtime);

#endif
