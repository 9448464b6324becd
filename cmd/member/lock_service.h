/*
 * lock_service.h - a lock server: a node that grants the locks of its network, beside whatever else it does.
 *
 * All lock servers are members of one group, whose state is every lock (locks/lock_state.h). Lock clients are clients of
 * that group. locks/lock_server.h makes the decisions; this file connects it to the node, the catalog and the disk.
 */
#ifndef CMD_KEEPER_H
#define CMD_KEEPER_H

#include "cmd/session/session.h"

#define KEEPER_KIND "locks"          /* how members list the group: see group_name.h */
#define KEEPER_NAME "all"

struct keeper;

struct keeper_options {
	const char *data;                /* directory; NULL: a restart forgets who holds what. Copied */
	/*
	 * A directory that others may use as well. Ours is in it, is made if need be, and has the name of our id. If that cannot be, the
	 * user hears it, and we remember nothing.
	 */
	const char *above;
	const char *earlier;             /* an earlier value of `above`, from which our directory is moved; NULL: none */
	uint8_t expect;                  /* keepers that must be there before the first lock is given; 0: 1 */
	bool owner_stops;                /* the owner calls keeper_stop; otherwise session_leave does, and waits for it */
};

/* Whether -b names a port, so that others can name us with -p, and still can after a restart. */
bool keeper_has_port(const struct common *common);
struct id keeper_group(const struct common *common);   /* the id of the lock group */
/* how: NULL if the session is open already. Ends the process if the data cannot be used. */
struct keeper *keeper_open(struct session *session, const struct session_options *how, const struct keeper_options *options);
/* To be called for every fact of the node. Returns whether it was about the locks. keeper: NULL, here and below, if we keep none. */
bool keeper_hear(struct keeper *keeper, msec now, const struct node_fact *fact);
void keeper_turn(struct keeper *keeper, msec now);
msec keeper_deadline(const struct keeper *keeper);
/*
 * Stops cleanly: a visitor leaves the group, a permanent server keeps its vote. Call it in every turn until it returns true,
 * which takes at most LOCK_SERVER_LEAVE_MAX.
 */
bool keeper_stop(struct keeper *keeper, msec now);
void keeper_close(struct keeper *keeper);   /* for session_options.closing */

#endif
