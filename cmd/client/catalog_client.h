/*
 * catalog_client.h - a network, seen from outside. A guest joins nothing: it asks one member for the catalog, once or again and again.
 *
 *     guest_open(&guest);
 *     if (guest_ask(&guest))                        waits for the answer
 *             status = print(guest_catalog(&guest));
 *     return guest_close_or_fail(&guest, status);   if nobody answered, the user is told why
 *
 * Calls that wait run the event loop meanwhile, so they must not come from a callback. -W, INT, TERM and HUP end every wait:
 * go to guest_close then.
 */
#ifndef CMD_GUEST_H
#define CMD_GUEST_H

#include "cmd/session/session.h"

struct guest {
	/* Filled in by the caller. */
	struct common common;        /* a copy of the settings', so that one question can go elsewhere than the others */
	bool patient;                /* if nobody is there or nobody answers, ask again until -W has passed */
	msec patient_until;          /* and until then in any case, if that is later than -w */
	bool is_bulky;               /* much is asked of members of groups: they get connections of their own, with large packets */
	bool stays;                  /* keep the link: later questions then bring only what changed */
	bool is_silent;              /* the caller itself tells the user that nobody answers */
	bool names_tried;            /* if nobody answers, the line that says so names the peers of -p */
	const char *named_by;        /* where they come from, if not from -p; NULL */
	int *signalled;              /* INT, TERM and HUP are noted here, and end no wait; NULL: they do */

	/* State of the questions. */
	struct session session;
	struct runtime *runtime;     /* of the session */
	struct node *node;
	bool under_way;
	msec ask_at;                 /* when the next question is due; MSEC_NEVER: not before guest_ask_at */
	msec silent_since;           /* the last answer; before the first, the first question */
	enum error failure;          /* why the last question failed */
	bool nobody;                 /* there was nobody to ask */
	bool is_told;                /* the user was told that nobody answers */
	size_t answers;
	struct id member;            /* the one that answered last */
	bool is_compared;            /* the question under way asks only for changes */
	struct id only;              /* who is asked; zero: any member */

	/* State of the waiting. */
	int over;                    /* why every wait has ended: EXIT_DEADLINE, 128 + a signal, ...; 0: it has not */
	bool has_fact;               /* the loop has found one, and it was not taken yet */
	struct node_fact fact;
	bool takes;                  /* the loop need not sleep if there is a fact */
	msec due;                    /* when to look again though nothing has happened */
};

/* The first question is under way on return. Ends the process if the node cannot start. */
void guest_open(struct guest *guest);
/* Leaves in good order and closes everything. Returns the exit status, or dies of the signal that ended the waits. */
int guest_close(struct guest *guest, int status);
/* The same, but if nobody has ever answered, says so and exits. */
int guest_close_or_fail(struct guest *guest, int status);
/* After guest_close: says why there was no answer, and exits with this status. */
_Noreturn void guest_fail(const struct guest *guest, int status);

/* Waits for the next answer, which fills in the catalog. false: there will be none; guest->over says why. */
bool guest_ask(struct guest *guest);
/* Asks again at that time, for guest_next to report. */
void guest_ask_at(struct guest *guest, msec at);
const struct catalog *guest_catalog(const struct guest *guest);
/* Asks this peer only; before guest_open. token: any form of -p, borrowed. */
void guest_only(struct guest *guest, char **token);
/* From now on asks this peer of the catalog, also if it is behind a NAT, and keeps the link. After an answer. */
void guest_turn_to(struct guest *guest, const struct id *peer);
/* Warns that nobody answers yet, and says why. */
void guest_warn(const struct guest *guest);

/* ---- for callers that wait for more than the catalog ---- */

enum guest_news { GUEST_NOTHING, GUEST_LISTED, GUEST_FAILED, GUEST_FACT };

/* What has happened, one thing a call. Does not wait. *fact is filled in for GUEST_FACT. */
enum guest_news guest_next(struct guest *guest, struct node_fact *fact);
/*
 * Sleeps until something may have happened, or until that time. With `takes`, news that nobody has taken yet count, too. false: the
 * waits have ended.
 */
bool guest_sleep(struct guest *guest, bool takes, msec until);
/* Ends the waits with this status. Only the first call counts. */
void guest_end(struct guest *guest, int status);
msec guest_now(const struct guest *guest);

#endif
