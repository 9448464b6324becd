/*
 * pool_sim.h - daemons of a pool, with the real agent, registry, plan, drains and replica lives. Raft is modelled: each
 * copy of a store has a log, and a leader commits while a majority of the voters in its log is open on its side.
 *
 * All logs of a run are paths in one tree of entries. It forks only after a rollback or `recover`. The oracle calls one
 * path of each store the trunk; a write on it must survive, and a write beside it needs an excuse.
 */
#ifndef SIM_POOL_SIM_H
#define SIM_POOL_SIM_H

#include "core/base/rng.h"
#include "stores/hosting/drain_control.h"
#include "stores/hosting/replica_life.h"
#include "stores/pool/pool_agent.h"
#include "stores/pool/pool_request.h"
#include "stores/pool/pool_room.h"

#define POOL_SIM_HOSTS 6
#define POOL_SIM_STORES 96 /* generations in one run */
#define POOL_SIM_REGISTRY POOL_SIM_STORES /* its index among the replicas of a host */
#define POOL_SIM_TASKS 256 /* in flight at one host */
#define POOL_SIM_WALL_AHEAD 1700000000000 /* msec */
#define POOL_SIM_LOG 4096
#define POOL_SIM_REPAIR_AFTER 5000 /* msec */

#define POOL_SIM_EACH_HOST(each, sim) \
	for (struct sim_pool_host *each = (sim)->host; each < (sim)->host + POOL_SIM_HOSTS; each++)

/* Why a confirmed write may be lost. */
enum sim_excuse {
	EXCUSE_NONE,
	EXCUSE_ROLLED_BACK, /* the majority that had it, or that confirmed it, was rolled back or wiped */
	EXCUSE_UNRECORDED, /* an outdated sole voter confirmed it; its registry had lost the move, or had yet to receive it */
	EXCUSE_RECOVERED, /* `recover` left it behind, or the old history confirmed it before it could learn of that */
	EXCUSES
};

struct sim_voter {
	uint64_t incarnation;
	struct id key;
};

/* A committed entry, with the state of its store after it. Entries live until the end of the run. */
struct sim_entry {
	struct sim_entry *parent; /* NULL: it is the first of its log */
	struct sim_entry *older; /* the previous one of this store, on any path */
	size_t store;
	struct id history;
	uint64_t index;
	msec time;
	uint64_t writes;
	struct pool_size size;
	struct store_settings settings; /* each edit of the quota raises it */
	uint64_t edited; /* the index at which they last changed */
	bool is_final;
	uint64_t configuration; /* the index at which the voters last changed */
	uint64_t digest; /* unique to that change */
	struct sim_voter voter[POOL_REPLICAS_MAX];
	size_t voters;
	enum sim_excuse excuse;
	bool is_recovery; /* `recover` wrote it */
	bool is_stray; /* it was appended beside the trunk */
};

/* The directory of one store on one host. */
struct sim_directory {
	uint64_t incarnation; /* 0: it does not exist */
	struct pool_placement placement; /* generation 0: a serve line has created the directory */
	struct sim_entry *last; /* NULL: it has no history */
	struct pool_size fetched; /* of its first snapshot, while it has no history */
	msec written_at; /* when its log last changed */
	bool was_oversized; /* when it was last closed */
	bool is_restored; /* from a snapshot, and it has not caught up with the trunk since */
};

struct sim_pool_disk {
	struct id key;
	struct sim_directory directory[POOL_SIM_STORES];
	struct buffer memory;
	enum drain_marker marker;
};

/* A replica that the daemon runs, or should run. */
struct sim_hosted {
	struct replica_life life; /* without a host: there is none */
	bool is_founder;
	msec opened_at; /* when the present attempt ends; 0: there is none */
	/* The rest is the oracle's. */
	msec pause, paused_until; /* the least backoff */
	bool had_history; /* when it was drained, or its disk failed */
	bool has_left; /* and nothing has cancelled that */
};

/* All zero while the replica is not open. */
struct sim_replica {
	bool is_open, may_bootstrap, must_finalize, is_observer;
	struct sim_pool_host *leader; /* NULL: none */
	enum raft_sole_voter sole_voter;
	struct store_settings added; /* of a leader: for its next entry */
	struct heir heir; /* according to the agent */
	uint8_t floor;
	unsigned dismissed; /* of a leader: a bit for each voter that it must remove */
	enum sim_excuse excuse; /* of a leader: for its entries beside the trunk */
	msec condemned_at; /* since when it has reached a daemon with its tombstone; 0: it does not */
	msec informed_at; /* since when its daemon has had a registry that names the heir; 0: it has none */
};

struct sim_pool_task {
	enum { TASK_STORE, TASK_STORE_EMPTY, TASK_ERASE, TASK_REMEMBER, TASK_READ, TASK_PROPOSE } kind;
	msec due;
	struct pool_placement placement;
	struct buffer bytes;
};

struct sim_pool_host {
	struct pool_sim *sim;
	bool is_up, is_disk_full;
	msec troubled_until; /* its opens may fail or be slow */
	size_t side; /* of a partition */
	struct pool_size capacity;
	struct pool_room room; /* as of its last turn */
	uint64_t read_history; /* of the registry at the last linearizable read of this run; 0: there was none */
	struct sim_pool_disk disk;
	bool has_line[POOL_SIM_STORES];
	struct pool_agent agent;
	char destroyed[POOL_NOTE_SIZE]; /* its note */
	struct life_host replicas;
	struct sim_hosted hosted[POOL_SIM_STORES + 1];
	struct sim_replica replica[POOL_SIM_STORES + 1];
	struct drain_control drain;
	enum drain_marker next_marker;
	msec marker_moved_at; /* when that is on disk; 0: no move is under way */
	struct sim_pool_task task[POOL_SIM_TASKS];
	size_t tasks;
	struct state registry;
	uint64_t history; /* of that replica */
	size_t applied;
	struct pool_planner planner;
};

struct sim_registry {
	uint64_t history; /* 0: this side has none */
	struct blob *entry[POOL_SIM_LOG];
	size_t count;
};

/* The trunk's last change of voters, and a registry that its leader could tell about it. */
struct sim_notice {
	uint64_t configuration, registry;
	msec since;
};

/* The oracle's view of one generation. */
struct sim_store {
	struct pool_spec spec;
	uint64_t generation; /* 0: it is served, and no adoption was proposed */
	enum { ORIGIN_CREATED, ORIGIN_SERVED, ORIGIN_RETIRED /* its lines are gone, but not its directories */ } origin;
	uint8_t least_replicas; /* that were ever requested */
	struct sim_entry *head; /* of the trunk */
	struct sim_entry *kept; /* the longest log of the trunk that was set aside */
	struct sim_entry *newest; /* on any path */
	struct sim_entry *recovery; /* the latest one; NULL: there was none */
	struct sim_notice pending, recorded; /* the latter has lasted long enough to be in that registry */
	bool may_shrink; /* a replica has given up its vote without a handover */
	bool has_forked; /* or its trunk has lost entries */
	bool has_lost_heir; /* a disk was wiped or rolled back after the recovery */
	bool may_be_deleted; /* a forced destroy was requested */
	msec destroyed_at; /* the last request for a forced destroy, or the first success of any */
	bool may_be_checked; /* another destroy was requested */
	bool is_doomed; /* a host has deleted its copy for a destroy */
	bool is_destroyed; /* a destroy has succeeded */
	bool may_have_survivors; /* of a destroy: a host was rolled back or removed, or its record was outdated */
};

struct sim_pool_tally {
	uint64_t handovers, given_up, oversized, forks, set_aside, leftovers, recoveries;
	uint64_t failed_replicas, slow_opens, removed_lines, drains, refused_drains, released;
	uint64_t writes[EXCUSES]; /* set by pool_oracle_check_writes */
	uint64_t redirected; /* commands that a history refused because of its heir */
	uint64_t heir_leaders; /* changes of that field in a record */
	uint64_t continued; /* copies that were written after their destruction */
	uint64_t late_writes; /* of destroyed stores that reached no tombstone */
};

struct pool_sim {
	struct rng rng;
	msec now;
	msec changed_at; /* of the last event */
	bool is_verbose;
	const char *failure; /* NULL: none */
	struct sim_pool_host host[POOL_SIM_HOSTS];
	struct sim_registry registry[2]; /* by side */
	struct sim_store store[POOL_SIM_STORES];
	size_t stores;
	struct sim_pool_tally tally;
	uint64_t serial; /* for keys, runs, incarnations and histories */
	struct pool_candidate candidate[POOL_SIM_HOSTS];
};

/* In all these functions, `n` is an index of pool_sim.store. */

/* ---- pool_sim.c: hosts and the registry ---- */

struct pool_sim *pool_sim_new(uint64_t seed); /* all hosts are up */
void pool_sim_free(struct pool_sim *sim);
void pool_sim_advance(struct pool_sim *sim, msec span);
void pool_sim_require(struct pool_sim *sim, bool holds, const char *failure);
bool pool_sim_chance(struct pool_sim *sim, uint64_t percent);
/* Notes an event, and prints it in a verbose run. n: POOL_SIM_STORES if it concerns no store. */
void pool_sim_trace(const struct sim_pool_host *host, const char *event, size_t n);
uint64_t pool_sim_next_generation(const struct pool_sim *sim);
size_t pool_sim_find(const struct pool_sim *sim, uint64_t generation); /* it must exist */
bool pool_sim_reaches(const struct sim_pool_host *host, const struct sim_pool_host *other);

void pool_sim_start(struct sim_pool_host *host);
void pool_sim_crash(struct sim_pool_host *host);
void pool_sim_wipe(struct sim_pool_host *host); /* it is down, and gets a new key */
void pool_sim_copy_disk(struct sim_pool_disk *to, const struct sim_pool_disk *from);
void pool_sim_restore(struct sim_pool_host *host, const struct sim_pool_disk *snapshot); /* it is down */
void pool_sim_rewind_registry(struct pool_sim *sim, size_t side, size_t count); /* begins a history with so many entries */
void pool_sim_heal(struct pool_sim *sim, size_t kept_side); /* ends a partition, and discards the other registry */

/* These two return false if the host's side has no registry. */
bool pool_sim_read(struct sim_pool_host *host);
bool pool_sim_commit(struct sim_pool_host *host, struct bytes command, struct buffer *result);
/* Sends a query through this member, and a proposal if that is needed. POOL_FOUND: there was no quorum. */
enum pool_verdict pool_sim_request(struct sim_pool_host *host, struct pool_progress *progress);

/* ---- pool_sim_driver.c: what the agent and the planner see of a host ---- */

void pool_driver_attach(struct sim_pool_host *host); /* to its new agent */
void pool_driver_look(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out);
void pool_driver_turn(struct sim_pool_host *host);

/* ---- pool_sim_daemon.c: the life of each replica, and the drain ---- */

void pool_daemon_start(struct sim_pool_host *host);
void pool_daemon_drain_turn(struct sim_pool_host *host); /* before the turn of the agent */
void pool_daemon_turn(struct sim_pool_host *host); /* after it */
bool pool_daemon_is_busy(const struct sim_pool_host *host);
bool pool_daemon_has_registry(const struct sim_pool_host *host); /* its replica of it is open */
void pool_daemon_add(struct sim_pool_host *host, size_t n, enum life_source source); /* or adopts the one of a line */
void pool_daemon_found(struct sim_pool_host *host, size_t n); /* opens a new line at once; nothing may hinder that */
bool pool_daemon_discard(struct sim_pool_host *host, size_t n); /* see replica_life_discard */
void pool_daemon_drop(struct sim_pool_host *host, size_t n); /* ends any replica at once, as a restart would */
void pool_daemon_reload(struct sim_pool_host *host);
/* These two end the replica, if it is open: for lack of room at that size, and with an I/O error. */
void pool_daemon_outgrow(struct sim_pool_host *host, size_t n, struct pool_size size);
void pool_daemon_halt(struct sim_pool_host *host, size_t n);

/* ---- pool_sim_group.c: the model of Raft ---- */

enum sim_write { WRITE_SMALL, WRITE_LARGE };

bool pool_log_contains(const struct sim_entry *last, const struct sim_entry *entry); /* both may be NULL */
bool pool_log_has_voter(const struct sim_entry *last, uint64_t incarnation);
bool pool_group_is_member(const struct sim_pool_host *host, size_t n);
bool pool_group_leads(const struct sim_pool_host *host, size_t n);
bool pool_group_is_split(const struct sim_pool_host *host, size_t n); /* it reaches a member with a conflicting log */
bool pool_group_has_heir(const struct sim_pool_host *host, size_t n); /* like group_role_has_heir */
struct sim_pool_host *pool_group_trunk_leader(struct pool_sim *sim, size_t n); /* NULL: none serves clients */
enum drain_state pool_group_drain_state(const struct sim_pool_host *host, size_t n, bool is_forced);
bool pool_group_hand_over(struct sim_pool_host *host, size_t n, uint8_t voters); /* returns whether it may leave */
void pool_group_turn(struct pool_sim *sim, size_t n);
void pool_group_write(struct sim_pool_host *client, size_t n, enum sim_write kind); /* it may be refused */
/* Returns the index of the edit, or 0 if it was refused. */
uint64_t pool_group_edit(struct sim_pool_host *client, size_t n, const struct store_settings *edit);
/* Stops the host, begins a history in which it is the sole voter, and starts it again. */
void pool_group_recover(struct sim_pool_host *host, size_t n);

/* ---- pool_sim_room.c: disks and memory budgets ---- */

enum sim_fetch { FETCH_CONTINUES, FETCH_IS_DONE, FETCH_LACKS_ROOM };

void pool_sim_set_small(struct sim_pool_host *host, bool is_small);
bool pool_sim_is_small(const struct sim_pool_host *host);
struct pool_room pool_sim_measure(const struct sim_pool_host *host);
bool pool_sim_has_room(const struct sim_pool_host *host, size_t n, struct pool_size size); /* for that copy, at this size */
enum sim_fetch pool_sim_fetch(struct sim_pool_host *host, size_t n, struct pool_size whole); /* a part of the first snapshot */
struct pool_size pool_sim_draw_growth(struct pool_sim *sim, const struct sim_entry *last); /* zero: the store is full */

/* ---- pool_sim_served.c: serve lines ---- */

/* Starts a store on spec->replicas hosts. Returns false if the name is in use, or too few hosts are free of it. */
bool pool_served_start(struct pool_sim *sim, const struct pool_spec *spec);
void pool_served_retire(struct pool_sim *sim, size_t n); /* does nothing once an adoption was proposed */
void pool_served_open(struct sim_pool_host *host); /* the stores of its lines, at its start */
bool pool_served_may_remove_line(const struct sim_pool_host *host, size_t n); /* after the adoption, or a destroy */
void pool_served_remove_line(struct sim_pool_host *host, size_t n);
void pool_served_find(void *self, const struct pool_spec *spec, struct pool_served *out);
void pool_served_on_adoption(struct sim_pool_host *host, const struct pool_spec *spec); /* before it is committed */
/* Returns the directory without a placement that has the group id of this adopted store, or NULL. */
struct sim_directory *pool_served_leftover(struct sim_pool_host *host, size_t n);

/* ---- pool_sim_oracle.c ---- */

void pool_oracle_on_election(struct sim_pool_host *leader, size_t n); /* before its first entry; its followers are set */
void pool_oracle_on_entry(struct sim_pool_host *leader, struct sim_entry *entry);
void pool_oracle_on_recovery(struct sim_pool_host *host, struct sim_entry *entry); /* in place of pool_oracle_on_entry */
void pool_oracle_on_turn(struct pool_sim *sim, size_t n);
void pool_oracle_on_plan(struct pool_sim *sim, const struct pool_record *before, const struct pool_record *after);
void pool_oracle_on_erase(struct sim_pool_host *host, size_t n, enum pool_erasure erasure);
void pool_oracle_on_set_aside(struct sim_pool_host *host, size_t n); /* by a target */
void pool_oracle_on_disk_loss(struct pool_sim *sim); /* after a wipe or a rollback */
void pool_oracle_check_quorum(struct pool_sim *sim, size_t n); /* while all hosts are up and connected */
void pool_oracle_check_writes(struct pool_sim *sim, size_t n); /* once, at the end */

#endif
