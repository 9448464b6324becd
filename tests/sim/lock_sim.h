/*
 * lock_sim.h - who wants locks of a simulated group whose members keep them: hundreds of lockers (locks/lock_client.h, as it is), each on
 * a host of its own, with a clock of its own, a command under a lease, and a link to one keeper at a time.
 *
 *      lock_hosts.c      what a host does: it asks, runs its command, and ends it when the lease is over, as the guardian would
 *      lock_keepers.c    the links between lockers and keepers
 *      lock_servers.c    what a keeper does besides being a member (locks/lock_server.h), and what operators do to it
 *      lock_swarm.c      what goes wrong, and what must be true in the end
 */
#ifndef TESTS_SIM_LOCK_SIM_H
#define TESTS_SIM_LOCK_SIM_H

#include "locks/lock_server.h"
#include "locks/lock_client.h"
#include "tests/sim/group_swarm.h"

#define LOCKS_MAX 3
#define LOCK_HOSTS_MAX 400
#define LOCK_NOBODY SIZE_MAX

/* Under the eyes of the guardian, which lives on when the locker is killed or stopped. By the clock of the host. */
struct lock_job {
	bool runs;
	bool is_ended;                /* it was told to end, */
	bool obeys;                   /* and does */
	msec ends_at;                 /* by itself */
	msec until;                   /* its right is over */
	msec grace;
	bool is_excused;              /* the manual says that others may run beside it */
};

struct lock_host {
	struct locker locker;
	bool is_up;                   /* a locker runs */
	uint32_t life;                /* of the locker; part of its id */
	size_t lock;
	struct lock_job job;
	size_t keeper;                /* whom it asks; LOCK_NOBODY */
	uint32_t keeper_life;
	uint64_t failed;              /* keepers that did not answer, one bit each */
	uint64_t cut;                 /* keepers that it does not reach */
	uint32_t question;            /* number of the last one */
	msec skew;      /* of its clock, */
	int64_t pace;                 /* and how fast that is, in millionths more than the true one */
	msec wall_skew;
	uint64_t count;               /* last token of this host */
	usec paused_until;
	bool is_forgotten;            /* the keepers lost their disks while it had its turn, and may not hear of it in time */
	bool hears_late;              /* the answer to its next renewal, and nothing after that */
	usec step_at;                 /* earliest step in the queue */
};

/* A question on its way, or its answer. */
struct lock_letter {
	size_t host;                  /* LOCK_NOBODY: free */
	uint32_t life, question;
	size_t keeper;
	uint32_t keeper_life;
	bool is_order, is_asked;      /* is_asked: the keeper has it */
	struct lock_command order;
	bool is_known;                /* the answer: NULL for locker_hear if not */
	bool agrees;
	struct lock_standing standing;
};

struct simulated_server {
	struct lock_server machine;
	bool is_running;              /* the machine is initialised */
	struct buffer record;         /* on its disk; empty: none */
	uint64_t names;               /* the servers in its -p, one bit each */
	usec exit_at;                 /* while its member is `leaving` */
	bool was_open;
};

struct lockers {
	struct world *world;
	struct rng rng;
	size_t hosts, locks;
	struct lock_host host[LOCK_HOSTS_MAX];
	struct lock_letter *letter;
	size_t letters, letters_capacity;
	struct simulated_server server[GROUP_PLACES_MAX];
	size_t named;                 /* hosts name the servers below this number; the others are visitors at first */
	bool has_paused;              /* a server has owed a pause */
	usec latency, think, work;    /* on average */
	usec quiet_until;             /* holders are being taken back: no fault, and no slow letter */
	msec grace_max;
	bool held;      /* nobody begins to want a lock */

	uint64_t token[LOCKS_MAX];    /* last one that a command got */
	size_t runner[LOCKS_MAX];     /* LOCK_NOBODY */
	usec turn_at;                 /* when a lock was last given to somebody */
	uint64_t wanted, got;
};

/* ---- events: EVENT_CLIENT of a world with lockers; .lane says which ---- */

enum lock_event { LOCK_STEP, LOCK_JOB, LOCK_BEGIN, LOCK_LETTER, LOCK_ANSWER, LOCK_WAKE, LOCK_CUT, LOCK_EXIT };
void lockers_push(struct lockers *lockers, usec at, enum lock_event event, size_t token);
void lockers_event(struct lockers *lockers, const struct world_event *event);
usec lockers_latency(struct lockers *lockers);

/* ---- hosts ---- */

void lock_host_begin(struct lockers *lockers, size_t number);                 /* wants a lock, unless it does already */
void lock_host_step(struct lockers *lockers, size_t number);
void lock_host_job(struct lockers *lockers, size_t number);
void lock_host_hear(struct lockers *lockers, const struct lock_letter *letter);
void lock_host_woken(struct lockers *lockers, size_t number);
void lock_host_give_up(struct lockers *lockers, size_t number);               /* it gets a TERM before its command runs */
void lock_host_kill(struct lockers *lockers, size_t number);                  /* its locker; the command gets its TERM */
struct id lock_host_owner(size_t number, uint32_t life);
msec lock_host_clock(const struct lockers *lockers, size_t number);

/* ---- keepers ---- */

/* A host reaches a keeper that runs: its link is there at once. */
bool lock_keeper_reached(const struct lockers *lockers, size_t number, size_t keeper);
void lock_keeper_ask(struct lockers *lockers, size_t number, const struct lock_command *order);   /* NULL: for its group */
void lock_keeper_letter(struct lockers *lockers, size_t letter);
bool lockers_lead(struct lockers *lockers, size_t keeper); /* to be called in each turn. true: it proposed something */
msec lockers_deadline(const struct lockers *lockers, size_t keeper);
bool lockers_fact(struct lockers *lockers, size_t keeper, const struct group_fact *fact); /* false: for others */
void lockers_life_ended(struct lockers *lockers, size_t keeper);

bool lock_servers_fact(struct lockers *lockers, size_t place, const struct group_fact *fact);   /* false: for others */
void lock_servers_life_ended(struct lockers *lockers, size_t place);
void lock_servers_stop(struct lockers *lockers, size_t place, bool retires);   /* cleanly; LOCK_EXIT follows */
void lock_servers_exit(struct lockers *lockers, size_t place);
void lock_servers_wipe(struct lockers *lockers, size_t place);                 /* the server must be down */
/* Runs `recover` on a server that is down. Returns the grace that its pause covers. */
msec lock_servers_recover(struct lockers *lockers, size_t place);

/* ---- the whole ---- */

struct lockers *lockers_new(struct world *world, size_t hosts);
void lockers_free(struct lockers *lockers);

/* events: how long it lasts; a seed has some dozens in a simulated second. */
void lock_swarm_run(uint64_t seed, uint64_t events, const struct group_how *how, struct group_result *out);

#endif
