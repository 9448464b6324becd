/*
 * group_sim.h - a group in simulated time: members (the machines of member/group.h, as they are), their disks, the
 * network between them, clients, and an oracle that sees everything.
 *
 *      group_swarm.c     what goes wrong, and what must be true in the end
 *      group_operator.c  an operator's mistakes and repairs
 *      group_clients.c   commands and queries of many handles; what they saw becomes a history
 *      group_oracle.c    what must be true after every step
 *      group_sim.c       events in the order of (time, sequence); lives and turns of members; their clocks
 *      group_collections.c  members of an older release, and entries that time ends
 *      group_arbiter.c   who may go on of two members that share a host
 *      group_needed.c    whom a group cannot do without
 *      group_disk.c      storage: whole requests, in order, late, failing; what a crash leaves
 *      group_net.c       bonds between members, and what cuts and losses do to them
 *
 * A group that keeps locks has lockers in place of clients: see lock_sim.h.
 *
 * All randomness comes from one seed, through generators that do not disturb each other: an additional fault does not
 * change the other latencies.
 */
#ifndef TESTS_SIM_GROUP_SIM_H
#define TESTS_SIM_GROUP_SIM_H

#include <stdio.h>

#include "core/base/rng.h"
#include "consensus/member/group.h"
#include "tests/sim/work/linear.h"
#include "tests/sim/work/workload.h"

typedef int64_t usec;

#define GROUP_PLACES_MAX 14
#define GROUP_CLIENTS_MAX 20
#define GROUP_HOSTS_MAX 2

/* Rare events that a large run must have seen. A zero means that the simulator does not test them. */
enum group_event {
	SAW_ELECTION, SAW_LEADER_CRASH, SAW_LEADER_CRASH_JOINT, SAW_TRUNCATION, SAW_TRUNCATED_CONFIGURATION, SAW_JOINT,
	SAW_VOTER_REPLACED, SAW_SNAPSHOT_TAKEN, SAW_SNAPSHOT_INSTALLED, SAW_INSTALL_WHILE_JOINT, SAW_CRASH_INSIDE_PERSIST,
	SAW_PERSIST_KEPT, SAW_PERSIST_LOST, SAW_DISK_FAILURE, SAW_POWER_LOSS, SAW_WIPE, SAW_MEMORY_RESTART, SAW_SPLIT,
	SAW_ONE_WAY, SAW_PAUSE, SAW_LEAVE, SAW_LEADER_LEAVE, SAW_TRANSFER, SAW_REPLAY, SAW_DUPLICATE, SAW_DROP, SAW_RESTLESS,
	SAW_INDETERMINATE, SAW_LATE_RESULT, SAW_REFUSED, SAW_STRONG_READ, SAW_FOLLOWER_READ, SAW_READ_FAILED, SAW_LOCAL_READ,
	SAW_COMMAND_ON_FOLLOWER, SAW_TWO_LINEAGES, SAW_DISSOLVED, SAW_OBSERVER, SAW_SEVEN_VOTERS,
	SAW_RESTART_WITH_LOG, SAW_STEPPED_DOWN, SAW_DEAD_FOR_EVER, SAW_DECLARED_DEAD, SAW_INSTALL_FROM_SEVERAL,
	SAW_REMOVED_LEADER, SAW_STRANDED_LEADER, SAW_FREEZE, SAW_THAW, SAW_CRASH_WHILE_BOUND, SAW_RESTART_BOUND,
	SAW_FEWER_EXPECTED, SAW_STALE_LEADER, SAW_PAIR, SAW_PAIR_CLAIMED, SAW_PAIR_REFUSED,
	SAW_CLEANED, SAW_CONFLICT, SAW_DISCARDED, SAW_ARCHIVED,
	SAW_COMMAND_TOO_NEW, SAW_STARTED_ALONE, SAW_DISKS_REPLACED, SAW_RECOVERED, SAW_BACKUP_RESTORED, SAW_ARCHIVE_FAILED,
	SAW_UPGRADE, SAW_RELEASED, SAW_EXPIRED,
	SAW_COMMAND_OF_LOCK, SAW_COMMAND_ENDED, SAW_HOLDER_EXPIRED, SAW_HOLDER_KILLED, SAW_WAITER_KILLED,
	SAW_LOCKER_STOPPED, SAW_HEARD_LATE, SAW_LOCKER_GAVE_UP, SAW_LOCKER_MOVED, SAW_LOCKS_OPENED, SAW_KEEPERS_FORGOT,
	SAW_VISITOR_LEFT, SAW_SERVER_RETIRED, SAW_LOCKS_RECOVERED, SAW_LOCKS_PAUSED, SAW_EVENTS
};
#define SAW_LOCKS SAW_COMMAND_OF_LOCK         /* from here on those of worlds with lockers */
#define SAW_COLLECTIONS SAW_COMMAND_TOO_NEW   /* and from here to there those that not every state has */
extern const char *const group_event_name[SAW_EVENTS];

struct world_options {
	uint64_t seed;
	size_t places;
	enum preference preference[GROUP_PLACES_MAX];
	bool durable[GROUP_PLACES_MAX];
	bool older[GROUP_PLACES_MAX];         /* runs the previous version at times; collections only */
	uint8_t host[GROUP_PLACES_MAX];       /* 1 to GROUP_HOSTS_MAX: members in memory on one host have an arbiter; 0: none */
	struct group_terms terms;
	uint8_t expect;
	bool external;                        /* results come from a state that the owner of each member keeps outside the group */
	bool mistakes;                        /* an operator makes mistakes: see group_operator.h; implies scattered */
	bool scattered;                       /* members begin apart, and each part may found a lineage */
	/*
	 * Raft's messages travel as datagrams: lost, doubled, replayed much later, in any order. false: bonds are
	 * reliable and ordered.
	 */
	bool harsh;
	unsigned drop, duplicate, replay;     /* per thousand, if harsh */
	bool deaf_successors;                 /* if harsh: a member that is told to take over at once never hears it */
	unsigned restless;                    /* per thousand APPENDs, if harsh: another one is sent as well */
	usec latency_min, latency_mean;       /* one way; exponential above the minimum */
	usec idle;                            /* silence after which a bond is given up */
	usec disk_mean;
	unsigned disk_stall;                  /* per thousand requests: these take seconds */
	size_t clients, keys;
	usec think;                           /* pause of a client between operations, on average */
	size_t padding, ballast;
	uint32_t compact_entries;
	uint64_t history_max;                 /* recorded operations after which clients stop */
	const char *state;                    /* "map", ...; "cells"; NULL: the seed chooses */
	bool lockers;                         /* the members keep locks: see lock_sim.h */
	FILE *log;
	bool messages;                        /* log every message as well */
};

/* ---- storage ---- */

struct disk_request {
	struct persist *persist;
	usec done_at;
};

#define DISK_STAGED_MAX 4

struct disk_staged {
	uint64_t index;                       /* 0: free */
	struct blob **chunk;
	uint32_t chunks;
};

struct disk {
	struct hard_state hard;
	bool has_hard;
	struct snapshot_meta meta;
	struct blob **chunk;
	struct disk_staged staged[DISK_STAGED_MAX];   /* chunks that wait for their meta */
	struct log_entry *entry;
	size_t count, capacity;
	struct disk_request *request;         /* under way, oldest first */
	size_t requests, requests_capacity;
	bool failing;                         /* the next request fails */
	bool is_stuck;                        /* no request is ever answered */
	bool is_full;                         /* with is_stuck: the owner reports that to its group */
};

/* ---- members ---- */

struct shadow_entry {                         /* what the oracle remembers of a log */
	uint64_t term;
	struct chain chain;
	bool is_configuration;
};

struct shadow {
	uint64_t base;                        /* the entry before the first held; 0: the log is whole */
	struct chain base_chain;
	bool knows_base;                      /* whether base_chain is known */
	struct shadow_entry *entry;           /* of base + 1, ... */
	size_t count, capacity;
	uint64_t commit, term, applied;
	uint64_t reported;                    /* last position that GROUP_APPLIED reported; 0: none */
	bool was_leader, led_before;          /* after the last step, and the one before it */
	uint64_t incarnation;
	struct id lineage;
	size_t history;                       /* number of that lineage; SIZE_MAX: none */
};

struct bond_side {                            /* how one member sees another */
	bool up;
	uint32_t epoch;                       /* of the bond that is up */
	uint64_t told;                        /* version of our hello that was last sent */
	usec last[LANES];                     /* when the last message of each lane arrives at the other member */
};

struct member_arbiter {                       /* the arbiter of a host, as one of its members knows it */
	struct arbiter arbiter;               /* first: see claim in group_arbiter.c */
	struct world *world;
	uint8_t host;
	uint16_t first, latest;               /* the places that it knows, counted by how often folders were cleaned before */
};

struct place {
	struct id peer;
	struct group *group;                  /* NULL: down */
	uint32_t life;
	uint64_t incarnation;                 /* of this life, or the one on disk */
	uint64_t former;                      /* the previous one in this same life of the process, */
	bool spoke_anew;                      /* which must be silent once the new one has spoken */
	bool dead;                            /* for ever */
	bool gone;                            /* it left, and may come again with a new identity */
	bool leaving;
	bool expect_halt;                     /* its disk failed */
	bool has_lived;                       /* it has been given an incarnation */
	bool older;                           /* runs the previous version now */
	uint64_t needs;                       /* of all that it has asked to store; see persist.needs */
	bool is_excluded;                     /* a member has reported that, so its next start is an upgrade */
	bool is_full;                         /* archives cannot be written */
	bool was_offered;                     /* a snapshot, in this life, since it last installed one */
	struct id archived;                   /* the history of its latest archive */
	uint64_t archived_position;
	uint64_t rate;                        /* pace of its clock, in millionths */
	int64_t skew;                         /* usec */
	usec paused_until;
	bool sleeps;                 /* since a pause: the first thing that it hears is a client's question */
	usec slow;                            /* usec that one event takes */
	usec tick_at;                         /* earliest tick in the queue; INT64_MAX: none */
	uint64_t hello_version;
	uint64_t asked;                       /* commands given to this life */
	uint32_t fed_by;                      /* one bit for each place that sent a chunk since the last snapshot */
	struct state external;                /* in external worlds: the owner's state, in this life */
	struct member_arbiter arbiter;
	struct disk disk;
	struct shadow shadow;
	struct bond_side side[GROUP_PLACES_MAX];
};

/* ---- the world ---- */

enum event_kind { EVENT_MESSAGE, EVENT_HELLO, EVENT_TICK, EVENT_UP, EVENT_DOWN, EVENT_DIAL, EVENT_SILENT, EVENT_DISK,
	EVENT_CLIENT, EVENT_FAULT };

struct world_event {
	usec at;
	uint64_t sequence;
	uint8_t kind;
	uint8_t place;                        /* the place that it reaches */
	uint8_t from;
	uint8_t lane;                         /* of DOWN: closed */
	bool raw;                             /* MESSAGE: a datagram, which does not depend on the bond's epoch */
	uint32_t life;                        /* of place, when the event was made; for datagrams, of from */
	uint32_t epoch;
	union {
		struct blob *payload;         /* MESSAGE */
		struct group_hello *hello;    /* HELLO, UP */
		uint64_t token;               /* DISK; CLIENT: the operation that timed out, 0: choose the next one */
	};
};

struct pair {
	bool connected;
	bool dial_waits;
	uint32_t epoch;
	struct world_event *held[2];          /* events that a cut holds back: to the higher place, to the lower */
	size_t held_count[2], held_capacity[2];
};

struct pair_claim {
	struct id pair;
	struct member claimant;
};


struct oracle;
struct clients;
struct lockers;

struct world {
	struct world_options options;
	struct rng network, disks, work, faults, names, releases;
	usec now;
	uint64_t sequence, events;
	uint64_t hash;
	struct world_event *heap;
	size_t heap_count, heap_capacity;
	struct place place[GROUP_PLACES_MAX];
	struct pair pair[GROUP_PLACES_MAX][GROUP_PLACES_MAX];   /* [lower][higher] */
	bool cut[GROUP_PLACES_MAX][GROUP_PLACES_MAX];           /* from, to */
	bool calm;                            /* after the heal: nothing is lost, latencies are short, and disks are fast */
	uint64_t saw[SAW_EVENTS];
	uint16_t cleaned;                     /* how often the folders of all hosts were cleaned */
	struct pair_claim *claim;             /* of all hosts, oldest first */
	size_t claims, claims_capacity;
	struct oracle *oracle;
	struct clients *clients;
	struct lockers *lockers;              /* NULL: clients ask */
	size_t starters;                      /* incarnations given at a start to members that may begin a lineage */
	struct workload *workload;            /* NULL: the cells of states.h */
	uint64_t handed_over;                 /* how often a leader told another member to take over */
	bool joint;                           /* a member has just written a joint configuration: a moment for faults */
	bool removing;                        /* or a leader has written a configuration without itself */
	bool binding;                         /* or a member has said that it is ready for a beginning */
	bool freezing;                        /* or the leader of a history that must give way has said that it does */
	bool is_rolled_back;                  /* a disk was, so the invariants of Raft are no longer checked */
	bool failed;
	char failure[512];
	struct log log[GROUP_PLACES_MAX];
};

struct world *world_new(const struct world_options *options);
void world_free(struct world *world);
/*
 * Runs until this time, or until something is wrong (world->failed) or it is a moment for a fault (world->joint,
 * removing, binding, freezing), but for at most `events` events.
 */
void world_run_until(struct world *world, usec until, uint64_t events);
__attribute__((format(printf, 2, 3)))
void world_fail(struct world *world, const char *format, ...);      /* only the first failure is kept */
__attribute__((format(printf, 2, 3)))
void world_say(struct world *world, const char *format, ...);
size_t world_place_of(const struct world *world, const struct id *peer);   /* number of places: nobody's */

void world_push(struct world *world, struct world_event event);     /* sets .sequence */
void world_mix(struct world *world, uint64_t value);                /* adds to the hash of everything that happened */
msec world_clock(const struct world *world, size_t place);
usec world_exponential(struct rng *rng, usec mean);

/*
 * Lives of members. A start uses what is on the disk. Without storage, or with an empty disk, the member gets a new
 * incarnation.
 */
void world_start(struct world *world, size_t place);
void world_crash(struct world *world, size_t place, bool host_too);
void world_wipe(struct world *world, size_t place);                 /* the member must be down */
void world_leave(struct world *world, size_t place);
void world_turn(struct world *world, size_t place);                 /* to be called after a verb */
/*
 * If this place loses everything that it promised, does a majority of every configuration remain that remembers its
 * promises?
 */
bool world_may_destroy(const struct world *world, size_t place);
/* The same question for one configuration. */
bool world_survives(const struct world *world, const struct configuration *configuration, size_t place);
size_t world_leader(const struct world *world);                     /* with the highest term; number of places: none */
bool world_is_stale_leader(const struct world *world, size_t place);   /* a later one was elected, and it has not noticed */

/* group_collections.c */
struct state world_state(struct world *world, size_t place);        /* what a new life of a member replicates */
void release_begin(struct world *world, size_t place);              /* before that: it may have been updated */
void release_tell(struct world *world);                             /* tells all members what the others understand */
bool release_is_mixed(const struct world *world);
void release_upgrade_excluded(struct world *world);                 /* restarts those members with the newer version */
void world_outlast_holds(struct world *world);                      /* for one seed in four: nobody renews, so time ends all that it can */

/* group_arbiter.c */
const struct arbiter *arbiter_begin(struct world *world, size_t place);   /* for a new life; NULL: none */
void arbiters_clean(struct world *world, struct rng *rng);          /* now and then all have to move; some notice */
void arbiter_notice(struct world *world, size_t place);
const struct member *arbiter_choice(const struct world *world, const struct voters *voters);   /* of a pair; NULL: none yet */

/* group_disk.c */
void disk_accept(struct world *world, size_t place, struct persist *persist);
void disk_done(struct world *world, size_t place, uint64_t token);
void disk_crash(struct world *world, size_t place);                 /* requests under way are kept or lost */
void disk_wipe(struct disk *disk);
/* For an operator, while the member is down. */
void disk_write(struct world *world, size_t place, const struct persist *persist);
void disk_truncate(struct disk *disk, uint64_t index);              /* drops the entries from this one on */
void disk_copy(const struct disk *from, struct disk *to);           /* what is durable; `from` may be in use */
void disk_fini(struct disk *disk);
bool disk_image(const struct disk *disk, struct image *out);        /* false: the disk is empty */
struct id disk_promise(const struct disk *disk);                    /* the lineage whose beginning it is bound to; zero: none */
bool disk_is_bound(const struct disk *disk);
/* Reads term and chain of an entry on this disk, or of the last entry of its snapshot. */
bool disk_entry(const struct disk *disk, uint64_t index, struct entry_head *out);

/* group_net.c */
void net_send(struct world *world, size_t from, const struct group_effect *effect);   /* takes its payload */
void net_tell_hello(struct world *world, size_t from);
void net_event(struct world *world, struct world_event *event);     /* MESSAGE, HELLO, UP, DOWN, DIAL, SILENT */
void net_ended(struct world *world, size_t place, bool host_too);   /* the member's life is over */
void net_began(struct world *world, size_t place);
void net_cut(struct world *world, size_t from, size_t to, bool cut);
void net_heal(struct world *world);
void net_drop_event(struct world_event *event);
void net_free(struct world *world);

/* group_oracle.c */
struct oracle *oracle_new(struct world *world);
void oracle_free(struct oracle *oracle);
void oracle_began(struct oracle *oracle, size_t place, const struct image *image);
void oracle_before_send(struct oracle *oracle, size_t place, const struct group_effect *effect);
void oracle_fact(struct oracle *oracle, size_t place, const struct group_fact *fact);
void oracle_look(struct oracle *oracle, size_t place);              /* after a turn */
void oracle_wrote(struct oracle *oracle, size_t place, const struct persist *persist);   /* the request is durable now */
/* Returns the number of a lineage, as in shadow.history; SIZE_MAX: unknown. The parameter `history` below is such a number. */
size_t oracle_history(const struct oracle *oracle, const struct id *lineage);
/* Returns the state of a cell after `position` commands were applied. */
struct linear_state oracle_cell(const struct oracle *oracle, size_t history, uint64_t position, uint64_t key);
/* Returns the operation at a position, and what its cell held before; 0: unknown. */
uint64_t oracle_applied(const struct oracle *oracle, size_t history, uint64_t position, struct linear_state *before);
/* The highest position that a client was told of so far: read it, and raise it. */
uint64_t oracle_acknowledged(const struct oracle *oracle, size_t history);
void oracle_acknowledge(struct oracle *oracle, size_t history, uint64_t position);
size_t oracle_lineages(const struct oracle *oracle);
/* Reads the latest committed configuration of a lineage that is running. Returns false if there is none yet. */
bool oracle_configuration(const struct oracle *oracle, struct configuration *out);
void oracle_left(struct oracle *oracle);                            /* a member wants to leave, so the group may get smaller */
void oracle_finish(struct oracle *oracle);                          /* checks what must be true in the end */

/* group_oracle_archive.c */
struct recovered;
void oracle_damaged(struct oracle *oracle, size_t place);           /* an operator is about to change this disk */
void oracle_discarded(struct oracle *oracle, const struct id *lineage);
bool oracle_is_damaged(const struct oracle *oracle);                /* since either of these */
/* The index up to which the log on this disk is committed and was applied by some member. */
uint64_t oracle_applied_prefix(struct oracle *oracle, size_t place);
void oracle_forked(struct oracle *oracle, const struct id *parent, const struct id *child, const struct recovered *at);
void oracle_archive(struct oracle *oracle, size_t place);           /* has the member write the archive that it requested */
void oracle_erases(struct oracle *oracle, size_t place);            /* the member's own request is about to empty its disk */

/* group_settled.c */
const char *world_unsettled(struct world *world, size_t *who);      /* NULL: it has settled; else why not, and at which place */
void world_describe(struct world *world);                           /* logs the state of every member */

/* group_clients.c */
struct clients *clients_new(struct world *world);
void clients_free(struct clients *clients);
void clients_event(struct clients *clients, const struct world_event *event);
void clients_wake(struct clients *clients, size_t place);            /* after a pause: a strong read is the first it hears */
bool clients_fact(struct clients *clients, size_t place, const struct group_fact *fact);   /* false: not for a client */
void clients_settle(struct clients *clients);                       /* after a turn: compares results with the oracle */
void clients_life_ended(struct clients *clients, size_t place);
void clients_stop(struct clients *clients);                         /* no new operations */
void clients_hold(struct clients *clients, bool held);              /* no new operations for a while */
/* Proposes one write on every running member. clients_unprobed then says whether all of them were carried out. */
void clients_probe(struct clients *clients);
size_t clients_unprobed(const struct clients *clients);             /* one whose write is missing; number of places: none */
const struct linear_history *clients_history(const struct clients *clients);   /* may be called once, at the end */
uint64_t clients_asked(const struct clients *clients);              /* operations so far */
/*
 * Called when a member is the first to apply an operation (known by its name). Returns false, and reports a failure,
 * if it must not be applied.
 */
bool clients_applied(struct clients *clients, size_t history, uint64_t name, uint64_t position);
uint64_t clients_acknowledged(const struct clients *clients);

#endif
