/*
 * own_replicas.h - what a node posts about its replicas to other servers, which remember it (known_stores.h).
 *
 * A sole voter has no peer that could notice a rollback of its disk, so it posts its commit index. Any replica posts that it
 * has ended with an error, because the catalog shows only that it has left.
 */
#ifndef NODE_OWN_REPLICAS_H
#define NODE_OWN_REPLICAS_H

#include "core/base/table.h"
#include "node/report_wire.h"

struct node;

struct own_replica {
	struct report_replica item;
	uint64_t serial; /* of the table, at the last update */
};

/* Zero-initialised: empty. The owner frees `table` with id_table_free_all. */
struct own_replicas {
	struct id_table table; /* struct own_replica, by group id */
	uint64_t changes; /* grows with every change that should be posted at once */
	uint64_t serial; /* grows with those, and with every commit */
};

void own_replicas_review(struct node *node, const struct id *group); /* it is online, or its voters or history have changed */
void own_replicas_advance(struct node *node, const struct id *group); /* it may have committed entries */
/* Call it before the group is removed. After REPLICA_HAS_FAILED, a call with REPLICA_HAS_STOPPED has no effect. */
void own_replicas_end(struct node *node, const struct id *group, enum replica_phase phase);

#endif
