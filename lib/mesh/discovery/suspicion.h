/*
 * suspicion.h - who may be dead, and since when.
 *
 *     a neighbour is silent, or its link broke; or we dial a listed peer, and its host says that nobody is there
 *        -> DOUBTED: we ask it again, directly and through up to 3 others, for 400 ms
 *             any sign of life: forgotten;    all say no: the next step follows at once, else after 400 ms:
 *        -> SUSPECTED: everybody is told; a living peer signs something newer at once; 1 s
 *             newer version: forgotten;    a version that has not arrived here: we wait for it for 8 s, then forget it
 *        -> DEAD: every catalog shows it as departed, until a newer version comes
 *
 * A pure sub-machine of announce: it keeps the clock of each doubt; the owner does the asking and telling.
 */
#ifndef DISCOVERY_SUSPICION_H
#define DISCOVERY_SUSPICION_H

#include "core/base/table.h"
#include "core/base/time.h"
#include "mesh/discovery/card.h"
#include "mesh/discovery/local_health.h"

#define SUSPICION_DOUBT 400      /* msec for the answers */
#define SUSPICION_REFUTE 1000    /* msec for the accused to refute */
#define SUSPICION_AWAITED 7      /* more SUSPICION_REFUTEs for a version that is not here: lost news is repaired within 6 s */
#define SUSPICION_MAX 4096       /* further ones are ignored: the catalog still ends those peers after 300 s */

/* Zero-initialised is empty and valid. */
struct suspicion {
	struct id_table doubts;      /* peer -> struct doubt */
	struct local_health health;  /* its multiplier applies to all times above, also to those that are running */
};

void suspicion_fini(struct suspicion *suspicion);

/* Begins a doubt of our own, which we and `asked` others will answer. false: there is one already, or no room. */
bool suspicion_doubt(
	struct suspicion *suspicion, msec now, const struct id *peer, const struct version *version, size_t asked);
/* When suspicion_doubt was last called for the open doubt. MSEC_NEVER: it was not, or the doubt is marked as repeated. */
msec suspicion_ours_since(const struct suspicion *suspicion, const struct id *peer);
/* Marks the open doubt, if any. A doubt is repeated only once, because all refutations of a slow clock look late. */
void suspicion_mark_repeated(struct suspicion *suspicion, const struct id *peer);
/* One of those who were asked found nobody. With the last such answer the doubt is due. */
void suspicion_denied(struct suspicion *suspicion, msec now, const struct id *peer);
/* We heard from the peer: ends our own doubt, but not a suspicion that everybody was told of. */
void suspicion_alive(struct suspicion *suspicion, const struct id *peer);
/* Another node suspects the peer. false: that is known already, or there is no room. */
bool suspicion_told(struct suspicion *suspicion, msec now, const struct id *peer, const struct version *version);
/* After suspicion_told: the catalog has no entry of the peer. */
void suspicion_mark_stranger(struct suspicion *suspicion, const struct id *peer);
/* An entry of the peer has arrived. Returns whether it is the first one of a marked peer, and has the suspected version. */
bool suspicion_take_stranger(struct suspicion *suspicion, const struct id *peer, const struct version *version);
/* Walks the suspicions that everybody was told of and that are not settled: start with *at = 0; false at the end. */
bool suspicion_next_told(const struct suspicion *suspicion, size_t *at, struct id *peer, struct version *version);
bool suspicion_holds(const struct suspicion *suspicion, const struct id *peer);
/* The peer signed `version`: ends any doubt about an older one. */
void suspicion_refuted(struct suspicion *suspicion, const struct id *peer, const struct version *version);

/*
 * We were not running, and may have missed what the accused said. The suspected get their time again. Our own doubts end,
 * unless `keeps_doubts`: then they get their full time again too.
 */
void suspicion_put_off(struct suspicion *suspicion, msec now, bool keeps_doubts);

struct suspicion_verdict {
	enum { SUSPICION_TELL, SUSPICION_DEAD } kind;
	struct id peer;
	struct version version;
	unsigned awaited;            /* how often we waited for the version */
};
/* The next verdict that is due: the owner tells everybody, or the catalog. false: there is none. */
bool suspicion_next(struct suspicion *suspicion, msec now, struct suspicion_verdict *verdict);
/*
 * We know no version as new as the suspected one, so the verdict DEAD came too early: waits for that version, at most
 * SUSPICION_AWAITED times in a row. So nobody can end a peer by suspecting a version that it never signed, and cannot refute.
 */
void suspicion_await(struct suspicion *suspicion, msec now, const struct suspicion_verdict *verdict);
msec suspicion_deadline(const struct suspicion *suspicion);
void suspicion_check(const struct suspicion *suspicion);

#endif
