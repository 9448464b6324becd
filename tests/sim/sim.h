/*
 * sim.h - a world of whole nodes in simulated time: one process, one thread, one seed.
 *
 *     events by (time, sequence) --> one node --> its turn: tick, effects, facts --> new events
 *                                                              |
 *                                    links, dials: sim_net.c   +--> oracle, workload: sim_streams.c
 *
 * Nothing here reads a clock or real randomness, so a seed repeats to the last bit; sim_hash() shows whether it did.
 * Network, workload and faults have separate random generators, so removing one fault from a run does not change the
 * other latencies.
 *
 * A PLACE is a host with one address, which runs at most one node at a time. Places are numbered from 0.
 */
#ifndef TESTS_SIM_SIM_H
#define TESTS_SIM_SIM_H

#include <stdio.h>

#include "core/base/heap.h"
#include "core/base/list.h"
#include "core/base/rng.h"
#include "core/base/table.h"
#include "node/node.h"
#include "tests/sim/sim_pack.h"
#include "tests/sim/sim_spool.h"

#define SIM_WALL_ZERO 1700000000000   /* wall clock, msec, of a host without skew when a world begins */

struct sim;
struct sim_link;
struct sim_flow;

/* Something that happens at a given time. Embedded in the object that it concerns. */
struct sim_event {
	struct heap_node place;
	void (*happen)(struct sim *sim, void *subject);
	void *subject;
};

struct sim_options {
	uint64_t seed;
	size_t places;
	msec latency_min, latency_max;    /* one way */
	unsigned loss_percent;            /* of packets; each costs a retransmission */
	unsigned cpu_percent;             /* of one core, which all nodes share; 0: their work takes no time */
	msec idle;                        /* silence until a connection is given up */
	msec handshake;                   /* until a dial without an answer fails */
	bool merges_dials;                /* a dial that ends after another one to that peer uses its connection */
	size_t window;                    /* bytes a link may have under way and unread */
	uint64_t events_max;              /* more events are a storm, and fail an assertion; 0: no limit */
	uint64_t announced_max;           /* the same for bytes, because a storm may consist of few large messages */
	uint64_t check_every;             /* call node_check after this many events of a node; 0: never */
	FILE *log;                        /* log lines of every node; NULL: silent */
	enum log_level log_level;
};

extern const struct sim_options sim_defaults;   /* 10-40 ms, no loss, 30 s idle, 4 MiB windows */

struct sim_node {
	struct sim *sim;
	size_t place;
	struct node *node;                /* NULL: nobody runs here */
	uint64_t life;                    /* how many nodes have run here */
	struct keypair identity;
	struct log log;
	struct buffer hello;
	struct number_table links;        /* link id -> struct sim_link */
	struct list connections;          /* sides of connections that end here */
	link_id next_link;                /* for links that others open: odd numbers */
	msec skew;                        /* of the wall clock */
	msec slow;                        /* msec until it handles what has arrived */
	msec paused_until;
	bool is_guest;                    /* set before sim_start: the node is a client, without an entry */
	const struct host_certificate *certificate;   /* what its peers see on their links; NULL: none */
	bool shares;                      /* links of all protocols use one connection to a peer, as in a short command */
	bool departing;
	bool host_off;                    /* nothing answers, not even with "refused" */
	uint64_t events;
	struct sim_event wake;
	struct sim_event leave;
	struct sim_flow *flow;            /* its part in the workload; NULL: none */
};

/* The streams of this world. All zeros: small records, everybody gets a place and reads everything, policy block. */
struct sim_streams {
	size_t record_size;               /* at least SIM_RECORD_SIZE; 0: SIM_RECORD_SIZE */
	enum slow_policy on_slow;
	uint64_t buffer;                  /* records */
	size_t subscribers_max, waiting_max;
	size_t keep;                      /* bytes; readers then ask for old records, too */
	bool on_disk;                     /* with `keep`: producers have disks, and go on where they were */
	unsigned crew_percent;            /* per cent of readers that share the records among them */
	bool members_stop;                /* group members are stopped, and half of them acknowledge by count */
	unsigned filter_percent;          /* per cent of readers that ask for a third of the records */
};

struct sim_counters {
	uint64_t events, turns, checks;
	uint64_t messages[PROTOCOL_COUNT], bytes[PROTOCOL_COUNT];
	uint64_t dials, dials_failed, links, deaths;
	uint64_t records, gaps, ends;     /* of the workload */
	uint64_t missed, queued, filtered;   /* records in gaps; readers that waited for a place; records that were picked */
	uint64_t resumed, inherited;      /* readers that came back to a producer; those that took up the work of another */
	uint64_t dropped, too_slow;       /* records left out for slow readers; readers that were removed */
	uint64_t stops_by_count, stops_by_record;   /* of members that held unprocessed records, by how they acknowledge */
	uint64_t producer_stops;          /* graceful ones */
	uint64_t watched[PROTOCOL_COUNT]; /* messages that contained sim.watch */
	uint64_t watched_sent;            /* the same for all protocols, including those that were never delivered */
};

struct sim {
	struct sim_options options;
	msec now;
	uint64_t sequence;
	uint64_t connections;             /* so far */
	uint64_t cpu_used, cpu_elapsed;   /* usec of work so far, and the part of it for which time has passed */
	struct heap events;
	struct rng network, workload, faults, identities;
	struct id id;                     /* the network of its nodes */
	struct entry_pool *pool;          /* shared by all nodes: an entry is in memory once, and decoded once */
	struct sim_ids ids;               /* of all nodes that ever ran */
	struct sim_node *node;            /* [places] */
	struct sim_spool *spool;          /* [places] */
	bool *cut;                        /* [from * places + to]: nothing gets through */
	size_t cuts;
	struct sim_streams streams;
	struct sim_counters count;
	uint64_t hash;
	struct bytes watch;               /* borrowed; messages that contain it are counted */
	/* Called for every fact of every node, which is borrowed; NULL: nobody wants them. */
	void (*fact)(struct sim *sim, struct sim_node *node, const struct node_fact *fact);
	/* If set, it pulls the facts in each turn, instead of `fact` and the workload. Returns true to be called again. */
	bool (*program)(struct sim *sim, struct sim_node *node);
	void *observer;                   /* for `fact` and `program` */
};

struct sim *sim_new(const struct sim_options *options);
void sim_free(struct sim *sim);

/* Runs all events until this time, which is then the current time. With cpu_percent, it may end later. */
void sim_run_until(struct sim *sim, msec until);
/*
 * Runs until every node lists exactly the nodes that run, or until this time. Checks every `step` msec. Returns false
 * if they do not agree.
 */
bool sim_run_until_agreed(struct sim *sim, msec until, msec step);
uint64_t sim_hash(const struct sim *sim);

/* Events at the same time happen in the order of the calls. An event that is already set is moved. */
void sim_at(struct sim *sim, struct sim_event *event, msec at);
void sim_cancel(struct sim *sim, struct sim_event *event);
void sim_mix(struct sim *sim, uint64_t number);   /* into the trace hash */

/* ---- nodes ---- */

/* Starts a node here, with the identity of its predecessor or a new one. */
void sim_start(struct sim *sim, size_t place, bool same_identity);
void sim_bootstrap(struct sim *sim, size_t place, size_t other);   /* tells it the address of another node */
void sim_depart(struct sim *sim, size_t place);   /* it says goodbye, and is gone a second later */
/* The node is gone at once. host_off: so is its host; otherwise the kernel answers "refused". */
void sim_crash(struct sim *sim, size_t place, bool host_off);
void sim_pause(struct sim *sim, size_t place, msec span);
/* To be called after any call of node.h: carries out what follows from it. */
void sim_turn(struct sim *sim, struct sim_node *node);
size_t sim_up(const struct sim *sim);
size_t sim_place_of(const struct sim *sim, const struct id *peer);   /* options.places if the peer has no place */
/* Returns how many running nodes `node` does not list; *wrong: how many it lists that do not run. */
size_t sim_missing(const struct sim *sim, const struct sim_node *node, size_t *wrong);
bool sim_agreed(const struct sim *sim);

struct address sim_address(size_t place);
uint64_t sim_crypto_cost(void);          /* usec that Ed25519 would have taken for all calls in this process */
extern const struct crypto sim_crypto;   /* fast; a signature breaks if a byte changes, but anybody can forge one */

/* ---- network: sim_net.c ---- */

void sim_carry_out(struct sim *sim, struct sim_node *node, struct effect *effect);   /* taken */
void sim_cut(struct sim *sim, size_t from, size_t to, bool cut);   /* in one direction */
void sim_heal(struct sim *sim);          /* ends every cut */
void sim_net_crashed(struct sim *sim, struct sim_node *node, enum error reason);   /* its connections end */
msec sim_latency(struct sim *sim);

/* ---- workload and its oracle: sim_streams.c ---- */

/* Writes `records` numbered records in batches, about one every `pace` msec, and then ends; 0: never ends. */
void sim_produce(struct sim *sim, size_t place, const char *stream, uint64_t records, msec pace);
void sim_produce_end(struct sim *sim, size_t place);   /* now */
/* Shuts down a producer that has a disk, stores its ledger, and ends its node. */
void sim_produce_stop(struct sim *sim, size_t place);
/* Reads a stream; each batch takes up to `pace` msec. */
void sim_consume(struct sim *sim, size_t place, const char *stream, msec pace);
void sim_streams_fact(struct sim *sim, struct sim_node *node, const struct streams_fact *fact);
void sim_flow_free(struct sim *sim, struct sim_node *node);
uint64_t sim_records_read(const struct sim_node *node);
uint64_t sim_records_written(const struct sim_node *node);
/* Written by this node while somebody read or was awaited, taken by nobody, and not reported as lost either. */
uint64_t sim_records_unaccounted(const struct sim_node *node);
size_t sim_ends_verified(const struct sim_node *node);

/* ---- group members: sim_member.c ---- */

/* Stops the group member of this place gracefully, as a signal or -c does. Returns false if none runs there. */
bool sim_member_stop(struct sim *sim, size_t place);
/* Starts a new member on a node whose member was stopped. Returns false if there is no such node in this place. */
bool sim_member_replace(struct sim *sim, size_t place, const char *stream);

#endif
