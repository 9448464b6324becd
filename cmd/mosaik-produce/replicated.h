/* replicated.h - --replicated: connects the input, a forwarder (publish/forwarder.h) and a client of the replicas. */
#ifndef PRODUCE_REPLICATED_H
#define PRODUCE_REPLICATED_H

#include "cmd/mosaik-produce/settings.h"

int replicated_run(const struct produce_settings *settings, const char *stream); /* returns the exit status */

#endif
