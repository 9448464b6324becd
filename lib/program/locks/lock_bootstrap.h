/*
 * lock_bootstrap.h - collects the evidence for locks/lock_founding.h from the node, and reports the verdict.
 *
 * A server whose options imply no other node cannot wait, so the voters of an existing group keep dialling their absent peers.
 */
#ifndef CMD_MEMBER_LOCK_BOOTSTRAP_H
#define CMD_MEMBER_LOCK_BOOTSTRAP_H

#include "program/session/session.h"
#include "stores/locks/lock_founding.h"

struct lock_bootstrap {
	const struct session *session;
	struct lock_server *server;
	struct founding_options options; /* lock_bootstrap_attach sets only_discovers */
	struct lock_founding founding;
	bool is_new; /* the server has no history yet */
	char obstacle[ENTRY_NAME_MAX]; /* describes founding.verdict, unless that is FOUNDING_CLEAR */
	msec check_at;
	msec report_at; /* when the veto becomes a fault; MSEC_NEVER: it is one */
	bool has_advised; /* to name peers */
};

/* Call it for each new group, before the group's first turn, with the first three fields set. */
void lock_bootstrap_attach(struct lock_bootstrap *bootstrap, msec now, struct group *group);
void lock_bootstrap_turn(struct lock_bootstrap *bootstrap, msec now, struct group *group); /* due at check_at */

/* Returns a peer of the options that has not answered, or NULL. The result may be in `text`. */
const char *lock_bootstrap_silent_peer(const struct session *session, char text[ADDRESS_TEXT_SIZE]);

/* For servers and clients: warns during the first hour of a history that no --expect requested. Returns whether it did. */
bool lock_bootstrap_warn_if_unrequested(const struct id *lineage);

#endif
