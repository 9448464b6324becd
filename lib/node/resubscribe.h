/* resubscribe.h - checks that the leader of a replicated stream still has a quorum, which each new subscription proves. */
#ifndef NODE_RESUBSCRIBE_H
#define NODE_RESUBSCRIBE_H

#include "node/node.h"

/* CONSUMER_LOST follows at once, and CONSUMER_SUBSCRIBED when a leader answers. false: no subscription was running. */
bool node_resubscribe(struct node *node, msec now, struct consumer *consumer);

#endif
