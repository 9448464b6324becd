/*
 * stream_cluster.h - a log_cluster whose members replicate a stream, and deliver it to consumers.
 *
 * The members run what cmd/shared/host/stream_member.c runs, on the disks of stream_sim.h.
 */
#ifndef SIM_STREAM_CLUSTER_H
#define SIM_STREAM_CLUSTER_H

#include "node/stream_readers.h"
#include "tests/sim/log_cluster.h"
#include "tests/sim/stream_sim.h"

#define STREAM_CLUSTER_NAME "orders"

/* It starts zero-initialised, and must not be moved. */
struct stream_cluster {
	struct stream_world disks; /* first, so that a stream_host leads here */
	struct log_cluster cluster;
	struct stream_readers readers[LOG_CLUSTER_MEMBERS_MAX];
	struct stream_sim_oracle oracle; /* the caller may replace on_batch */
	struct raft_timing timing; /* that of a LAN; the caller may change it before the members start */
	uint64_t (*gauge)(void); /* fills the memory pool of the members; NULL: they have no limit */
	uint64_t disk_count[STREAM_SIM_COUNTERS];
};

/* As log_cluster_open and log_cluster_close. */
void stream_cluster_open(struct stream_cluster *stream, uint64_t seed, size_t clients, bool is_verbose);
const char *stream_cluster_close(struct stream_cluster *stream);

/* A member's turn is each of its facts, and then stream_cluster_turn. A pointer that is taken from the fact becomes NULL. */
void stream_cluster_on_fact(struct stream_cluster *stream, size_t place, struct node_fact *fact);
void stream_cluster_turn(struct stream_cluster *stream, size_t place);
void stream_cluster_step_disks(struct stream_cluster *stream); /* completes reads and writes, and sets has_input */
bool stream_cluster_take_due(struct stream_cluster *stream, size_t place); /* whether it needs a turn; clears has_input */

bool stream_cluster_find_leader(const struct stream_cluster *stream, size_t *place); /* false: none, or it is paused */
/* Moves the leadership, while the nodes at these two places receive only from each other. */
void stream_cluster_depose(struct stream_cluster *stream, size_t leader, size_t client);

#endif
