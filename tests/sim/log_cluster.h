/*
 * log_cluster.h - a replicated log named "log" on whole nodes with disks, and its faults, for the simulations of clients.
 */
#ifndef SIM_LOG_CLUSTER_H
#define SIM_LOG_CLUSTER_H

#include "tests/sim/sim.h"

#define LOG_CLUSTER_MEMBERS_MAX 5
#define LOG_CLUSTER_FAULTS_FROM 10000 /* msec; the group has formed by then */
#define LOG_CLUSTER_FAULTS_UNTIL 40000

struct log_host {
	struct group *group;   /* NULL: crashed */
	struct image disk;     /* the log must stay too short for snapshots */
	size_t capacity;
};

void log_host_store(struct log_host *host, const struct persist *persist);

/* The caller sets `sim` and `members`. The members use the first places, and the clients all others. */
struct log_cluster {
	struct sim *sim;
	size_t members;
	struct id group;
	struct log_host host[LOG_CLUSTER_MEMBERS_MAX];
	/* For a group other than the log: `start` sets host[].group on a new node, and `stop` precedes the node's crash. */
	void (*start)(struct log_cluster *cluster, size_t place);
	void (*stop)(struct log_cluster *cluster, size_t place);
	const char *failure; /* the first violated check; NULL: none */
};

/* Sets `sim` and `members` from the seed. The caller then sets the simulator's observer. */
void log_cluster_open(struct log_cluster *cluster, uint64_t seed, size_t clients, bool is_verbose);
const char *log_cluster_close(struct log_cluster *cluster); /* frees that simulator, and returns `failure` */
void log_cluster_expect(struct log_cluster *cluster, bool holds, const char *failure);
uint64_t log_cluster_draw(struct log_cluster *cluster, uint64_t below); /* for the workload */
void log_cluster_crash(struct log_cluster *cluster, size_t place);
/* Runs until *is_done, which must happen soon after the faults. */
void log_cluster_await(struct log_cluster *cluster, const bool *is_done);

/* For a `start` that changes only the state, which is taken, and the timing. */
void log_cluster_start_group(struct log_cluster *cluster, size_t place, struct state state, const struct raft_timing *timing);
struct id log_cluster_key(void);
/* Ends every partition, and starts the members that do not run. The first call creates the group. */
void log_cluster_repair(struct log_cluster *cluster);
/* Causes a crash, a pause, a partition or a change of leader, or repairs the cluster. No pause lasts beyond `until`. */
void log_cluster_cause_fault(struct log_cluster *cluster, msec until);
/* Handles a NODE_GROUP_PERSIST. */
void log_cluster_persist(struct log_cluster *cluster, struct sim_node *node, const struct node_fact *fact);
void log_cluster_fini(struct log_cluster *cluster); /* after sim_free */

#endif
