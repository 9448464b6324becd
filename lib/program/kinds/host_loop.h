/*
 * host_loop.h - the program behind `serve` and `join`: runs replicas on one node until it is stopped, or one of them fails.
 * The daemon has a loop of its own, because it opens and closes its replicas while it runs.
 */
#ifndef CMD_HOST_LOOP_H
#define CMD_HOST_LOOP_H

#include "program/host/known_stores_file.h"
#include "program/kinds/store_host.h"
#include "program/options/vote_settings.h"

#define HOST_LOOP_TICKET 1 /* of the loop's own query to a collection */

/* What a program adds for its first replica. Each function may be NULL. */
struct host_loop_ops {
	void (*on_fact)(void *self, msec now, const struct group_fact *fact); /* borrowed */
	void (*turn)(void *self, msec now); /* before that of the replicas */
	msec (*deadline)(void *self);
	bool (*may_leave)(void *self); /* after a stop; asked again in each turn */
	void (*close)(void *self); /* after the replicas are closed */
};

struct loop_replica {
	struct store_host host; /* first: see store_host_options */
	struct host_loop *loop;
	enum { LOOP_REPLICA_CATCHES_UP, LOOP_REPLICA_IS_READY, LOOP_REPLICA_IS_OVER } phase;
	msec ask_at; /* whether a collection has caught up; MSEC_NEVER: that query is open */
};

/* The program sets the first block, whose pointers are borrowed, and zeroes the rest. The struct must not be moved. */
struct host_loop {
	const struct common *common;
	const char *data; /* NULL: in memory */
	struct vote_settings vote;
	struct host_loop_ops ops;
	void *self;

	struct session session;
	struct lock_service *locks; /* NULL: this node is no lock server */
	struct known_stores_file known;
	struct loop_replica *replica;
	size_t count, ready;
	bool is_stopping;
	int status;
};

/* Adds a replica with the ticket rules of `common`, and takes the line. Only before host_loop_open. */
void host_loop_add(struct host_loop *loop, struct store_line line);
void host_loop_open(struct host_loop *loop); /* opens the session and the replicas, or exits */
int host_loop_run(struct host_loop *loop); /* returns the exit status */
/* Leaves all groups. The first status other than EXIT_YES counts. That of SIGPIPE makes the program die of the signal. */
void host_loop_stop(struct host_loop *loop, int status);

#endif
