/*
 * remote_internal.h - shared by the parts of remote.
 *
 *     remote.c         finding a member, questions
 *     remote_follow.c  what is followed, from member to member
 *     remote_health.c   a member that hears no leader, or says nothing
 *     remote_errors.c    what the user is told
 */
#ifndef CMD_REMOTE_INTERNAL_H
#define CMD_REMOTE_INTERNAL_H

#include "base/queue.h"
#include "cmd/client/find.h"
#include "cmd/client/remote.h"
#include "cmd/client/resume.h"

#define TICKET_DOUBT UINT64_MAX /* remote_send begins with 1 */
#define TICKET_PROBE (UINT64_MAX - 1)

struct remote {
	struct catalog_client guest;
	struct remote_wanted wanted;
	struct id key;                   /* of the group */

	/* The member. */
	struct client *client;
	bool is_up;
	bool was_up;             /* a member was up at some time */
	struct id member;
	struct id_table tried;   /* members that failed us since the last look at the catalog */
	uint64_t needs;          /* enum skill: capabilities that the caller relies on */
	enum error failure;      /* why the last member failed */
	bool is_warned;          /* who waits knows that nobody has it */
	bool is_refused;         /* by a member with another key */
	bool is_redirected;      /* by a member whose history does not serve clients */
	uint64_t access;         /* as in client.h */
	bool is_told;            /* the user was told why the waits have ended */
	msec waits_from;         /* when -w starts to count: with the last answer */

	struct id group;              /* the one that is asked, or is being looked at */
	struct id asked;              /* the group of the last member that was up */
	enum {
		PROBE_NONE,
		PROBE_THE_ONLY,
		PROBE_ONE_OF_TWO
	} probing;                    /* the member was dialled to see whether its group has a leader */
	bool has_probed;              /* some member said that it hears none */
	bool takes_any;               /* the time for probing is over */
	struct id_table living;       /* groups that have a leader, of those that were looked at */
	struct find_result found;     /* by the last look at the catalog */
	char types[FIND_TYPES_MAX];   /* of the group that is asked */

	/* Questions. */
	uint64_t ticket;        /* the last one used */
	size_t open;            /* questions without an answer yet */
	bool writes;            /* the last question: when the deadline passes, something may have been changed */
	bool is_unasked;        /* it is waiting for a member, and none has it */
	bool may_move;          /* the last question: another member can answer it as well */
	bool repeats;           /* so can it any other, from now on */
	bool was_repeated;      /* the last one of remote_ask went out more than once */
	struct blob *message;   /* of the fact that the caller has */
	struct queue news;      /* struct client_fact: events that came while a question was open */

	/* What is followed. */
	bool follows;
	enum follow_what what;
	struct buffer filter;
	bool is_exact;        /* every event is told once: resume has our place */
	struct resume resume;
	uint64_t followed;    /* its ticket; 0: none yet */
	struct id reset_by;   /* the first member that did not know what came next; zero: none since the last event */
	struct id lineage;    /* of the history that is followed; zero: not known yet */
	uint64_t seen;        /* the last position that it is known to have */
	uint64_t judged;      /* ticket of the question whether it is still the same; 0: none */
	bool asks_end;        /* that question is where the history ends */

	/* Doubts. */
	bool is_dialling;        /* the member has not answered yet */
	msec doubt_at;           /* when to dial another one then; else when to ask the member next whether it hears a leader */
	bool is_doubt_open;      /* it was asked that, and the answer has not come */
	bool is_doubted;         /* it was asked that, and has said nothing since */
	msec leaderless_since;   /* since when it says that it hears no leader, and no other member does; 0: it hears one */
	struct client *scout;    /* another member that is asked the same; NULL: none */
	struct id scouted;
};

/* Dials a member that has not failed us, as the catalog has it. NULL: there is none. */
struct client *remote_dial(struct remote *remote, struct id *peer);
void remote_hang_up(struct remote *remote);
/* The member is dialled now: see remote_doubt. */
void remote_hope(struct remote *remote);
/* The member is up, or this client of another one takes its place. */
void remote_up(struct remote *remote);
void remote_down(struct remote *remote, enum error reason);

/* Follows at the member that has just come up, once it is known which history it has. */
void remote_follow_on(struct remote *remote);
/* The answer to that. Returns whether it is another one: the fact is then a reset. */
bool remote_hear_history(struct remote *remote, struct client_fact *fact);
/* Returns whether an event is one that the caller has not had yet. */
bool remote_is_news(struct remote *remote, const struct client_fact *fact);

void remote_ask_for_leader(const struct remote *remote, struct client *client);
bool remote_hears_leader(const struct client_fact *answer);
/* The member has said something. */
void remote_believe(struct remote *remote);
/* Does what is due. Returns when to call it again. */
msec remote_doubt(struct remote *remote);
void remote_hear_doubt(struct remote *remote, const struct client_fact *fact);
void remote_send_scout(struct remote *remote);
/* A fact of another client than the member's. Returns whether that has taken the member's place: the fact is then CLIENT_UP. */
bool remote_hear_scout(struct remote *remote, const struct client *client, struct client_fact *fact);
bool remote_is_leaderless(const struct remote *remote);

/* There is no member to ask. */
void remote_tell_missing(struct remote *remote, int status);
/* The waits have ended: says why, once, unless it was a signal. */
void remote_tell_end(struct remote *remote);

#endif
