/*
 * lineage.h - two histories of one group meet: whether one of them gives way, and which one serves clients otherwise.
 *
 * The strength of a history is (users' commands committed, its id). The first only grows, the second is constant. The
 * leader of a history sends its profile (profile.h), confirmed like a linearizable read, to members of other histories.
 * The leader of the weaker history
 *
 *      commits FREEZE: no command is carried out from there on
 *      hears the stronger one once more, and commits DISSOLVE with what it heard; or THAW, if it is silent or weaker now
 *
 * DISSOLVE counts only if this history is still the weaker one at that entry. So if L gives way to W, then strength(L,
 * at its end) < strength(W, some time) <= strength(W, at its end), and the two cannot both give way.
 *
 * A history that would lose data does not give way (profile_may_give_way). That veto only removes steps, so the proof
 * still holds. It is checked again after FREEZE, because commands may have been committed in between. A meeting in which
 * neither history gives way is a conflict.
 *
 * An operator ends a conflict by discarding a history, whatever its strength. Its DISSOLVE names the greatest possible
 * strength, so the proof above does not apply. Instead, a leader commits DISSOLVE only after the other leader has confirmed
 * that it is not frozen, in a read that started after our FREEZE was committed (profile.echo). Of two histories that are
 * both frozen, the one that froze later cannot get that confirmation.
 *
 * Groups that always merge send a bare STATEMENT of their strength instead of a profile.
 */
#ifndef GROUPS_LINEAGE_H
#define GROUPS_LINEAGE_H

#include "core/base/time.h"
#include "consensus/lineage/heir.h"
#include "consensus/lineage/profile.h"
#include "consensus/state/replica.h"

#define LINEAGE_STATEMENT_TTL 5000         /* msec for which a profile, a statement or an operator's order is valid */
#define LINEAGE_PROFILE_EVERY 500          /* msec between the unconfirmed profiles that every member sends */
#define LINEAGE_DISSOLVED_MAX 16
#define LINEAGE_RIVALS_MAX 8

struct dissolved {
	struct id lineage;
	struct surrender to;
};

enum lineage_verdict {
	LINEAGE_MERGING,                 /* no conflict: one history is about to give way, or it is too early to tell */
	LINEAGE_WE_SERVE,
	LINEAGE_RIVAL_SERVES
};

/* Another history of our group. Each `until` is an instant; 0: never. */
struct rival {
	struct profile profile;          /* the latest confirmed one while that is valid, otherwise the longest other one */
	msec since;                      /* when we first heard of it */
	msec profile_at;
	msec heard_until;
	msec reachable_until;            /* one of its members sent to us directly */
	uint64_t index_seen;             /* the highest profile.index */
	uint64_t index_asked;            /* index_seen when our latest read started */
	msec ending_until;               /* one of its members could not write its archive */
	bool was_led;                    /* it has had a leader since `since` */
	bool we_were_led;                /* so has our history */
	bool is_ending;
	bool is_announced;               /* GROUP_SPLIT was reported */
	enum lineage_verdict verdict;
};

struct lineage {
	bool always_merges;              /* no veto and no conflicts; an empty history is dissolved without being frozen */
	struct rival rival[LINEAGE_RIVALS_MAX];
	size_t rivals;
	msec frozen_at;                  /* when we first saw our history frozen; MSEC_NEVER: it is not */
	uint64_t frozen_index;           /* of that FREEZE */
	msec discard_since, discard_until;   /* an operator's order to discard our history; 0: none */
	struct id ordered;               /* the last rival that an operator has discarded through this member */
	struct id vacated;               /* equals `ordered` once all connected members have left that history */
	struct dissolved dissolved[LINEAGE_DISSOLVED_MAX];   /* kept so that their members can be told */
	size_t dissolved_next;
	struct heir recorded_heir;       /* according to the owner of the group */
	struct heir heard_heir;          /* according to a profile; it outlasts the rival */
};

void lineage_init(struct lineage *lineage, bool always_merges);
/* We are in another history now: forgets the rivals and the operator's order. */
void lineage_restart(struct lineage *lineage);

#define LINEAGE_RELAYED 1u               /* a profile came through a member of our own history */
/* Records a profile of another history. source: LINEAGE_RELAYED or 0. Returns NULL if there are too many rivals. */
struct rival *lineage_heard(struct lineage *lineage, msec now, const struct profile *other, unsigned source);
const struct rival *lineage_rival(const struct lineage *lineage, const struct id *which);   /* NULL: not known */
void lineage_forget(struct lineage *lineage, const struct id *which);
void lineage_expire(struct lineage *lineage, msec now);   /* forgets the rivals that have fallen silent */
/* Updates the verdicts. Returns whether a conflict began, changed or ended. */
bool lineage_judge(struct lineage *lineage, msec now, const struct profile *ours);
/* The history to which clients are redirected. NULL: ours serves them. */
const struct rival *lineage_serving(const struct lineage *lineage);

/* An operator orders that our history be discarded. The order lapses unless it is repeated. */
void lineage_discard(struct lineage *lineage, msec now);
bool lineage_is_discarding(const struct lineage *lineage, msec now);
/* The history to join when ours is discarded: the best one that has confirmed since the order that it is not frozen; or NULL. */
const struct rival *lineage_successor(const struct lineage *lineage, msec now);

enum lineage_step { LINEAGE_STAY, LINEAGE_FREEZE, LINEAGE_THAW, LINEAGE_DISSOLVE };
struct lineage_self {
	const struct replica *replica;
	struct profile profile;          /* at the replica's position */
};
/* What a leader should commit next. For DISSOLVE and FREEZE, *to is the payload. */
enum lineage_step lineage_next(struct lineage *lineage, msec now, const struct lineage_self *ours, struct surrender *to);
msec lineage_deadline(const struct lineage *lineage);

void lineage_note_dissolved(struct lineage *lineage, const struct id *which, const struct surrender *to);
const struct surrender *lineage_dissolved(const struct lineage *lineage, const struct id *which);   /* NULL: not known */

#endif
