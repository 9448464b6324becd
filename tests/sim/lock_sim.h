/*
 * lock_sim.h - simulates a lock group and hundreds of lock clients (locks/lock_client.h, unmodified). Each client has its own
 * host and clock, a command under a lease, and a link to one lock server at a time.
 *
 *      lock_hosts.c      a host: sends requests, runs its command, and stops it when the lease expires, like the guardian
 *      lock_links.c    the links between clients and servers
 *      lock_servers.c    the server logic (locks/lock_server.h), and operator actions
 *      lock_swarm.c      fault injection and the final checks
 */
#ifndef TESTS_SIM_LOCK_SIM_H
#define TESTS_SIM_LOCK_SIM_H

#include "stores/locks/lock_founding.h"
#include "stores/locks/lock_client.h"
#include "stores/locks/lock_trust.h"
#include "tests/sim/group_swarm.h"

#define LOCKS_MAX 3
#define LOCK_HOSTS_MAX 400
#define LOCK_NONE SIZE_MAX

/* A command and its guardian, which outlives a killed or stopped client. Times use the host's clock. */
struct lock_job {
	bool is_running;
	bool is_ended;                /* SIGTERM was sent */
	bool obeys;                   /* exits on SIGTERM */
	msec ends_at;                 /* when it exits by itself */
	msec until;                   /* end of the lease */
	msec grace;
	bool is_excused;              /* the manual allows it to overlap with other holders */
};

struct lock_host {
	struct lock_client lock_client;
	bool is_up;            /* a client is running */
	uint32_t life;         /* incarnation of the client; part of its id */
	size_t lock;
	struct lock_job job;
	size_t server_id;      /* the current server, or LOCK_NONE */
	uint32_t server_life;
	uint64_t failed;       /* bit mask of servers that did not answer */
	uint64_t cut;          /* bit mask of unreachable servers */
	uint32_t request_id;   /* of the last request */
	msec skew;             /* clock offset */
	int64_t pace;          /* clock drift in ppm */
	msec wall_skew;
	uint64_t count;        /* last fencing token of this host */
	usec paused_until;
	bool is_forgotten;     /* the servers lost their disks during its grant, and it may not renew in time */
	bool has_late_reply;   /* the reply to its next renewal is delayed, and then it is partitioned */
	usec step_at;          /* earliest step in the queue */
};

/* A request in flight, or its reply. */
struct lock_message {
	size_t host;       /* LOCK_NONE: free slot */
	uint32_t life, request_id;
	size_t server_id;
	uint32_t server_life;
	bool is_proposal, is_proposed;   /* is_proposed: the server is processing it */
	struct lock_command proposal;
	bool is_known;                   /* in the reply: `standing` is valid */
	enum lock_verdict for_waiter, for_holder;
	struct id history;
	struct lock_standing standing;
};

struct simulated_server {
	struct lock_server machine;
	bool is_running;              /* the machine is initialised */
	struct buffer record;         /* on its disk; empty: none */
	bool is_marked; /* on its disk: see lock_server.h */
	struct disk saved_disk; /* with saved_record: a snapshot of the running server */
	struct buffer saved_record;
	const struct founding_options *founding_options; /* NULL: it bootstraps without lock_founding.h */
	struct lock_founding founding;
	msec founding_at; /* of the next check */
	uint64_t names;               /* the servers in its -p, one bit each */
	usec exit_at;                 /* while its member is `leaving` */
	bool was_open;
};

struct lockers {
	struct world *world;
	struct rng rng;
	size_t hosts, locks;
	struct lock_host host[LOCK_HOSTS_MAX];
	struct lock_message *message;
	size_t messages, messages_capacity;
	struct simulated_server server[GROUP_PLACES_MAX];
	size_t named;                /* hosts name the servers below this index; the others start as visitors */
	bool has_paused; /* a server has owed or applied a pause */
	bool has_relay; /* gossip passes every cut, so each catalog has all running servers */
	usec latency, think, work;   /* means */
	usec quiet_until;            /* no faults or slow messages until then, so that holders can reclaim their locks */
	msec grace_max;
	bool held;     /* no new client starts */

	uint64_t token[LOCKS_MAX];   /* the last fencing token given to a command */
	size_t runner[LOCKS_MAX];    /* the host that last started a command, or LOCK_NONE */
	usec granted_at;             /* time of the last grant */
	uint64_t wanted, got;
};

/* ---- events: EVENT_CLIENT in a world with lock clients; .lane is the enum lock_event ---- */

enum lock_event { LOCK_STEP, LOCK_JOB, LOCK_BEGIN, LOCK_REQUEST, LOCK_REPLY, LOCK_WAKE, LOCK_CUT, LOCK_EXIT };
void lockers_push(struct lockers *lockers, usec at, enum lock_event event, size_t token);
void lockers_event(struct lockers *lockers, const struct world_event *event);
usec lockers_latency(struct lockers *lockers);

/* ---- hosts ---- */

void lock_host_begin(struct lockers *lockers, size_t number);                 /* starts a client, unless one is running */
void lock_host_step(struct lockers *lockers, size_t number);
void lock_host_job(struct lockers *lockers, size_t number);
void lock_host_on_reply(struct lockers *lockers, const struct lock_message *message);
void lock_host_woken(struct lockers *lockers, size_t number);
void lock_host_give_up(struct lockers *lockers, size_t number);               /* SIGTERM before the command starts */
void lock_host_kill(struct lockers *lockers, size_t number);                  /* kills the client; the command gets SIGTERM */
struct id lock_host_owner(size_t number, uint32_t life);
msec lock_host_clock(const struct lockers *lockers, size_t number);

/* ---- servers ---- */

/* Returns whether the host can reach a running server. Connecting takes no time. */
bool lock_link_is_up(const struct lockers *lockers, size_t number, size_t server_id);
void lock_link_send(struct lockers *lockers, size_t number, const struct lock_command *proposal);   /* NULL: status request */
/* The verdict of a client on a running server. names: the servers that the client names, one bit each. */
enum lock_verdict lock_link_judge(const struct lockers *lockers, size_t server_id, uint64_t names, bool has_lease);
void lock_link_deliver(struct lockers *lockers, size_t message);
bool lockers_lead(struct lockers *lockers, size_t server_id); /* call in each turn; true: it proposed something */
msec lockers_deadline(const struct lockers *lockers, size_t server_id);
bool lockers_fact(struct lockers *lockers, size_t server_id, const struct group_fact *fact); /* false: not handled */
void lockers_life_ended(struct lockers *lockers, size_t server_id);

bool lock_servers_fact(struct lockers *lockers, size_t place, const struct group_fact *fact); /* false: not handled */
void lock_servers_life_ended(struct lockers *lockers, size_t place);
void lock_servers_stop(struct lockers *lockers, size_t place, bool retires); /* gracefully; LOCK_EXIT follows */
void lock_servers_exit(struct lockers *lockers, size_t place);
void lock_servers_wipe(struct lockers *lockers, size_t place); /* the server must be down */
void lock_servers_save(struct lockers *lockers, size_t place); /* takes a snapshot of a running server's files */
void lock_servers_roll_back(struct lockers *lockers, size_t place); /* kills the server, and restores that snapshot */
/* Runs `recover` on a server that is down. Returns the grace that its pause covers. */
msec lock_servers_recover(struct lockers *lockers, size_t place);

/* ---- lifetime ---- */

struct lockers *lockers_new(struct world *world, size_t hosts);
void lockers_free(struct lockers *lockers);

/* events: the length of the run; a simulated second has a few dozen. */
void lock_swarm_run(uint64_t seed, uint64_t events, const struct group_how *how, struct group_result *out);
/* Restores snapshots of running servers, among the faults that destroy no disk. */
void lock_swarm_run_rollbacks(uint64_t seed, const struct group_how *how, struct group_result *out);

#endif
