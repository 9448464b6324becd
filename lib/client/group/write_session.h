/*
 * write_session.h - the session that a client owns, which lets it send a write to several members and have it applied once.
 *
 * Each write is sent at once, as a staged command. A SEAL then makes the staged commands one log entry with a sequence number.
 * The session keeps an entry until it has all results. On a new link, it sends the same entries with the same tickets, so the
 * caller receives one result for each write. member/client_sessions.h is the member's side.
 *
 * A sequence number is never used for other commands. After a failure, the session therefore accepts no more writes, and no
 * entry after a refused one can be applied. The next link grants a new session.
 */
#ifndef CLIENT_WRITE_SESSION_H
#define CLIENT_WRITE_SESSION_H

#include "core/base/list.h"
#include "node/node.h"

/* The caller may read the fields. The struct must not be moved. */
struct write_session {
	enum {
		WRITE_SESSION_OPEN,
		WRITE_SESSION_FAILED,   /* pending writes still get their true results */
		WRITE_SESSION_ABANDONED /* a write that would have to be resent ends with ERROR_INDETERMINATE */
	} state;
	struct node *node;
	struct client *link;        /* NULL: none */
	struct session_grant grant;
	uint64_t sequence;          /* of the last entry that was sealed */
	uint64_t floor;             /* of the last entry that is known to be applied */
	struct list entries;
	size_t pending;             /* writes without a result */
	bool is_due;                /* write_session_flush has work */
	struct write_trail {        /* of all sessions so far */
		struct id history;  /* of the last applied write */
		uint64_t position;  /* of that write; 0: there is none */
		uint64_t erased_at; /* the position of a restore after that write; 0: none is known */
		unsigned breaks;    /* how often a write was applied to a state that lacks the one before it */
		bool is_missing;    /* the history that a member has last reported lacks that write */
	} trail;
};

void write_session_init(struct write_session *session, struct node *node);
void write_session_fini(struct write_session *session);

/* Continues on this link, which is up and borrowed, or on none. Without pending writes, a new session begins. */
void write_session_attach(struct write_session *session, struct client *link);

/* Sends a PROPOSE, which is copied. Tickets must increase. Returns false if there is no room, or the session has failed. */
bool write_session_add(struct write_session *session, const struct client_request *request);
bool write_session_is_busy(const struct write_session *session); /* a sealed entry awaits its results */
/* Seals and resends what it can. Call it before waiting if is_due is set, and after CLIENT_ROOM. */
void write_session_flush(struct write_session *session);
void write_session_abandon(struct write_session *session);
void write_session_note_history(struct write_session *session, const struct id *history); /* zero: the member has none */
bool write_session_is_undone(const struct write_session *session); /* the store lacks the last applied write */
bool write_session_has(const struct write_session *session, uint64_t ticket);

enum write_verdict {
	VERDICT_DELIVER, /* the result is for the caller, also if it is not of this session */
	VERDICT_DROP,    /* the caller already has the result, or it will come on the next link */
	VERDICT_MOVE     /* this member refuses a write that another one may have proposed; use another link */
};

/* Takes a CLIENT_RESULT of the attached link, and may correct its reason. */
enum write_verdict write_session_on_result(struct write_session *session, struct client_fact *fact);

#endif
