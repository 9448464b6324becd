/*
 * drain.h - drain and resume, which move the daemon's marker file (program/host/drain_marker.h) and wait for its reaction.
 */
#ifndef NODE_DRAIN_H
#define NODE_DRAIN_H

#include "cmd/mosaik-node/settings.h"

/* Both return the exit status, or end the process. */
int drain_run(const struct node_settings *settings);
int resume_run(const struct node_settings *settings);

#endif
