/*
 * lock_bootstrap.h - keeps a new lock server from bootstrapping a second lock group.
 *
 * A server without a history cannot tell a new network from one that it is cut off from, and any node that it has not reached
 * may be in a group with holders. It therefore vetoes the bootstrap until it has reached every node that its options imply.
 * A history that it began alone may predate its peer options, so it is suspended until they answer or a merge is due.
 * A server whose options imply no other node cannot wait, so the voters of an existing group keep dialling their absent peers.
 */
#ifndef CMD_MEMBER_LOCK_BOOTSTRAP_H
#define CMD_MEMBER_LOCK_BOOTSTRAP_H

#include "cmd/shared/session/session.h"
#include "stores/locks/lock_server.h"

struct lock_bootstrap {
	const struct session *session;
	struct lock_server *server;
	uint8_t replicas; /* the largest --expect of the node and its stores; 0: the bootstrap was not requested */
	bool requires_expect; /* the server then only joins */
	bool has_other_secret; /* it only joins, because the host has the lock group of another secret */
	bool vetoes;
	bool is_new; /* the server has no history yet */
	char obstacle[ENTRY_NAME_MAX]; /* the reason for the veto or suspension; empty: there is none */
	msec check_at;
	msec report_at; /* when the veto becomes a fault; MSEC_NEVER: it is one */
	bool has_advised; /* to name peers */
};

/* Call it for each new group, before the group's first turn, with the first five fields set. */
void lock_bootstrap_attach(struct lock_bootstrap *bootstrap, msec now, struct group *group);
void lock_bootstrap_turn(struct lock_bootstrap *bootstrap, msec now, struct group *group); /* due at check_at */

/* For servers and clients: warns during the first hour of a history that no --expect requested. Returns whether it did. */
bool lock_bootstrap_warn_if_unrequested(const struct id *lineage);

#endif
