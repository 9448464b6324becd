/*
 * lock_service.h - runs a lock server inside a node, alongside the node's other work.
 *
 * All lock servers are members of one group, whose state is every lock (locks/lock_state.h). Lock clients are clients of that
 * group. locks/lock_server.h makes the decisions; this file connects it to the node, the catalog and the disk.
 */
#ifndef CMD_LOCK_SERVICE_H
#define CMD_LOCK_SERVICE_H

#include "stores/hosting/drain_survey.h"
#include "program/session/session.h"
#include "consensus/member/group_role.h"

#define LOCK_GROUP_KIND "locks"          /* the group's listed name: see group_name.h */
#define LOCK_GROUP_NAME "all"
#define LOCK_TARGET ((struct access_target){LOCK_GROUP_KIND, LOCK_GROUP_NAME})

struct lock_service;
struct participant;

struct lock_service_options {
	const char *data;      /* directory, copied; NULL: a restart loses all lock state */
	/* A shared parent directory. Ours is created in it, named after our id. On failure, warns and keeps the state in
	 * memory. */
	const char *above;
	const char *earlier;   /* an earlier value of `above`, from which our directory is moved; NULL: none */
	uint8_t expect;        /* lock servers required before the first grant; 0 means 1 */
	uint8_t replicas;      /* the largest --expect of the node and its stores: see lock_founding.h */
	bool requires_expect;  /* while `replicas` is 0, only join a lock group */
	enum drain_mode drain; /* at the start */
	bool owner_stops;      /* the owner calls lock_service_stop; otherwise session_leave does, and waits for it */
};

/* Returns whether -b sets a fixed port, so that other nodes can name us with -p across restarts. */
bool lock_service_has_port(const struct common *common);
bool lock_service_is_allowed(const struct session *session);   /* by this host's certificate; prints nothing */
struct id lock_service_group(const struct common *common);    /* the id of the lock group */
struct state lock_service_state(void *self); /* for participant_options.state; ignores self */
/* how: NULL if the session is already open. Exits if the data cannot be used. */
struct lock_service *lock_service_open(struct session *session, const struct session_options *how,
	const struct lock_service_options *options);
/*
 * Opens a lock server in the data directory of the program's first participant. Returns NULL unless that is an ordinary member
 * with data and a fixed port, on a host that may serve locks.
 */
struct lock_service *lock_service_open_beside(const struct participant *first);
/* Call for every fact of the node. Returns whether it concerned the lock group. Here and below, the service may be NULL. */
bool lock_service_on_fact(struct lock_service *lock_service, msec now, const struct node_fact *fact);
void lock_service_turn(struct lock_service *lock_service, msec now);
void lock_service_set_replicas(struct lock_service *lock_service, uint8_t replicas); /* see lock_service_options */
struct group *lock_service_member(const struct lock_service *lock_service); /* borrowed for this turn; NULL: it is closed */
msec lock_service_deadline(const struct lock_service *lock_service);
bool lock_service_is_replaying(const struct lock_service *lock_service); /* the log that it had at its start */
/* Returns why this server cannot grant locks now. NULL if it can, or if it has been drained. */
const char *lock_service_obstacle(const struct lock_service *lock_service);
/* A server that stays alone counts as ready, because a network need not have a working lock group. */
enum readiness lock_service_readiness(const struct lock_service *lock_service);
/* Call it in every turn. During a drain, the server leaves the group as soon as that is safe. DRAIN_OFF makes it rejoin. */
void lock_service_drain(struct lock_service *lock_service, msec now, enum drain_mode mode);
void lock_service_survey(const struct lock_service *lock_service, msec now, struct drain_survey *survey);
/* Stops gracefully: a visitor leaves the group, a permanent server keeps its vote. Call it in every turn until it returns true,
 * which takes at most LOCK_SERVER_LEAVE_MAX. */
bool lock_service_stop(struct lock_service *lock_service, msec now);
void lock_service_close(struct lock_service *lock_service); /* for session_options.closing */

#endif
