/* pool_readiness.h - connects stores/pool/pool_rollout.h to the groups of a daemon and to its /health. */
#ifndef BOOTSTRAP_POOL_READINESS_H
#define BOOTSTRAP_POOL_READINESS_H

#include "cmd/mosaik-bootstrap/pool_network.h"
#include "stores/pool/pool_rollout.h"

/* Judges again, and announces the replaced hosts. registry: our member. */
void pool_readiness_review(struct pool_rollout *rollout, msec now, struct pool_network *network, const struct group *registry);
void pool_readiness_explain(const struct pool_rollout *rollout, struct buffer *out); /* appends one line */

#endif
