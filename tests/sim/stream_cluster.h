/*
 * stream_cluster.h - a log_cluster whose members replicate a stream, and deliver it to consumers.
 *
 * The members run what program/host/stream_member.c runs, on the disks of stream_sim.h.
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
	struct sim_event tick; /* see stream_cluster_set_world */
};

/* As log_cluster_open and log_cluster_close. */
void stream_cluster_open(struct stream_cluster *stream, uint64_t seed, size_t clients, bool is_verbose);
const char *stream_cluster_close(struct stream_cluster *stream);

/* Sets the simulator's program and observer, and returns it. The caller schedules `tick`, whose subject is `world`. */
struct sim *stream_cluster_set_world(struct stream_cluster *stream, void *world,
	bool (*program)(struct sim *, struct sim_node *), void (*on_tick)(struct sim *, void *world));

/* Returns false to pass a replica's fact on to stream_cluster_on_fact. The blobs of the fact are borrowed. */
typedef bool stream_cluster_taker(void *world, struct sim_node *node, struct node_fact *fact);
bool stream_cluster_take_facts(struct stream_cluster *stream, struct sim_node *node,
	stream_cluster_taker *take); /* false: none */

/* A member's turn is each of its facts, and then stream_cluster_turn. A pointer that is taken from the fact becomes NULL. */
void stream_cluster_on_fact(struct stream_cluster *stream, size_t place, struct node_fact *fact);
void stream_cluster_turn(struct stream_cluster *stream, size_t place);
void stream_cluster_step_disks(struct stream_cluster *stream); /* completes reads and writes, and sets has_input */
bool stream_cluster_take_due(struct stream_cluster *stream, size_t place); /* whether it needs a turn; clears has_input */
void stream_cluster_turn_due(struct stream_cluster *stream); /* steps the disks, and runs the members that need a turn */

static inline bool stream_cluster_is_active(const struct sim_node *node)
{
	return node->node && node->paused_until <= node->sim->now;
}

void stream_cluster_propose(struct stream_cluster *stream, size_t leader, struct buffer *command); /* empties it */
/* Proposes the missing records before `end`. Each is {"k": DIGIT}, which has the 8 bytes that a simulated journal stores. */
void stream_cluster_append(struct stream_cluster *stream, size_t leader, uint64_t end,
	unsigned (*digit_of)(const void *world, uint64_t offset));
void stream_cluster_query(struct stream_cluster *stream, const struct group_query *query); /* at a random member, if it runs */

bool stream_cluster_find_leader(const struct stream_cluster *stream, size_t *place); /* false: none, or it is paused */
/* Moves the leadership, while the nodes at these two places receive only from each other. */
void stream_cluster_depose(struct stream_cluster *stream, size_t leader, size_t client);

#endif
