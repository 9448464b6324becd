/*
 * report.h - the machine behind /mosaik/report/1: a node is asked how it is, and tells its groups, its streams and what it has
 * counted. Nothing of this is gossiped.
 *
 *     A -> B  ASK   [1, parts]            parts: enum report_part, added up
 *     B -> A  TELL  [2, rest, [item...]]  rest: 0 that was all, 1 more follows, 2 that was not all, but the rest is left out
 *
 * Whoever is in the network may ask, guests too; what a group or a stream contains is never told. The link stays open for the
 * next question. Only peers whose card has SKILL_REPORTING are asked: others do not know the protocol. report_wire.h has the items.
 * Who needs nothing but the connection, because the peer relays for it, asks for no parts now and then.
 */
#ifndef NODE_REPORT_H
#define NODE_REPORT_H

#include "base/machine.h"
#include "node/report_wire.h"

#define REPORT_LINKS_MAX 256               /* that others may have open to us */
#define REPORT_SIZE_MAX (1u << 20)         /* bytes of one answer; what is beyond is left out */
#define REPORT_IDLE 60000                  /* msec without a question until a link is closed */
#define REPORT_HOLD 5000                   /* msec between questions on a link that is only held */

enum report_part {
	REPORT_OF_NODE = 1,
	REPORT_OF_GROUPS = 2,
	REPORT_OF_STREAMS = 4,
	REPORT_OF_LINKS = 8,
	REPORT_OF_BACKLOG = 16             /* a node without SKILL_ACCOUNTING ignores it */
};

struct node;
struct reports;

/* Takes one thing that a peer says about itself. */
typedef void report_hearer(void *self, const struct id *peer, const struct report_item *item);

struct reports *reports_new(const struct node *node);      /* borrowed: what it tells is read there */
void reports_free(struct reports *reports);
extern const struct machine_ops reports_ops;

/* Opens a link and asks. A peer that does not answer is given up by the caller. */
link_id reports_ask(struct reports *reports, const struct dial *dial, uint64_t parts, struct outbox *out);
/* Asks again on a link whose last answer has ended. */
void reports_ask_again(struct reports *reports, link_id link, uint64_t parts, struct outbox *out);
/* Closes a link of ours. No fact follows. One that is gone is fine. */
void reports_hang_up(struct reports *reports, link_id link, struct outbox *out);

/* Opens a link to this peer, unless there is one, and keeps it. If it ends, the next call opens another. No facts follow. */
void reports_hold(struct reports *reports, const struct id *peer, struct outbox *out);
void reports_let_go(struct reports *reports, const struct id *peer, struct outbox *out);

struct report_fact {
	link_id link;
	struct id peer;
	enum error reason;                 /* not OK: the link is over, and there is no message */
	struct blob *message;              /* a TELL, taken by the reader: see report_decode */
};
bool reports_next_fact(struct reports *reports, struct report_fact *fact);
bool reports_has_fact(const struct reports *reports);

#endif
