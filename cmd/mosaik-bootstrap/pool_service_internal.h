/* pool_service_internal.h - what pool_service.c shares with pool_driver.c. */
#ifndef BOOTSTRAP_POOL_SERVICE_INTERNAL_H
#define BOOTSTRAP_POOL_SERVICE_INTERNAL_H

#include "cmd/mosaik-bootstrap/pool_archives.h"
#include "cmd/mosaik-bootstrap/pool_disk.h"
#include "cmd/mosaik-bootstrap/pool_network.h"
#include "cmd/mosaik-bootstrap/pool_peers.h"
#include "cmd/mosaik-bootstrap/pool_service.h"
#include "node/node_memory.h"

struct pool_service {
	struct pool_options options;
	struct pool_agent agent;
	struct pool_disk disk;
	struct pool_archives archives;
	struct pool_network network;
	struct pool_peers peers;
	struct pool_planner planner;
	struct pool_rollout rollout;
	msec rollout_at; /* MSEC_NEVER: the daemon is not new, or its registry is closed */
	struct served_store *registry; /* NULL: the daemon is no member yet */
	uint64_t ticket; /* of the agent's last request */
	msec now; /* of the current turn */
	msec publish_at, founding_check_at;
	msec report_at;
	struct pool_room room; /* as of the last report */
	msec review_at; /* MSEC_NEVER: it does not lead */
	enum pool_standing standing; /* without regard to room */
	int disk_error; /* the last one */
	struct memory_claim claim; /* for the agent */
	struct pool_fault_tally reported[POOL_FAULTS];
};

extern const struct pool_driver_ops pool_driver; /* its `self` is the service */

#endif
