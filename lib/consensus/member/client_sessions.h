/*
 * client_sessions.h - a member's side of the sessions that clients own (Ongaro 2014, section 6.3).
 *
 * A member opens sessions in advance, and grants each to one client. The client decides which commands form an entry, and
 * numbers its entries. Any member can therefore propose the same entry again, or find its results in the table of sessions.
 *
 * The entries and the table are those of state/session.h, so the leader and the other members need no capability, and the
 * leader's intake keeps duplicates out of the log.
 */
#ifndef GROUPS_CLIENT_SESSIONS_H
#define GROUPS_CLIENT_SESSIONS_H

#include "consensus/member/group.h"

struct session_grant {
	struct id history;
	uint64_t session; /* 0: none */
};

/* The identity of a client's entry. */
struct session_seal {
	struct session_grant grant;
	uint64_t sequence; /* from 1 */
	uint64_t floor;    /* the client has the results up to this sequence number; less than `sequence` */
	bool is_repeat;    /* an earlier copy may be in the log */
};

struct client_entry {
	struct session_seal seal;
	uint64_t owner;        /* identifies the client's link */
	uint64_t first_ticket; /* the commands have consecutive tickets */
	uint32_t count;        /* 1 to HANDLE_BATCH_COMMANDS */
	struct bytes commands; /* a CBOR sequence of byte strings; borrowed */
};

/* Returns why this member refuses a command that has waited so long for a session, or OK. */
enum error client_sessions_refusal(const struct group *group, msec waited);

/* Takes an unused session. Returns false if there is none. */
bool client_sessions_take(struct group *group, struct session_grant *out);
/*
 * Sets the number of clients for which that has failed, and when the oldest of their commands arrived, or MSEC_NEVER. Returns
 * whether the group now needs a turn.
 */
bool client_sessions_set_demand(struct group *group, msec now, size_t clients, msec since);

/*
 * Each command is answered by a GROUP_RESULT. A refusal concerns only this copy of the entry. ERROR_GRACEFUL is a refusal that
 * a new session can overcome: this one has expired, or an earlier entry was refused.
 */
void client_sessions_propose(struct group *group, msec now, const struct client_entry *entry);
/* Ends the entries of a link that has closed, with ERROR_INDETERMINATE. */
void client_sessions_cancel(struct group *group, uint64_t session, uint64_t owner);

#endif
