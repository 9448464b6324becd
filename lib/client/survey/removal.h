/*
 * removal.h - the decisions of an operator's command that removes a dead node from groups.
 *
 * A leader keeps a declaration only in memory, and replies before the change of voters is committed. The caller therefore
 * repeats it for as long as removal_judge returns REMOVAL_DECLARE.
 */
#ifndef CLIENT_REMOVAL_H
#define CLIENT_REMOVAL_H

#include "core/base/table.h"
#include "consensus/service/client.h"

#define REMOVAL_PREFIX_MIN 4 /* digits; a shorter text is more likely a host name that no node remembers */

/* Zero-initialised is empty. */
struct removal {
	struct id_table hosts; /* every known peer, to its host name; "": not known */
	struct id_table named; /* the peers to remove; the values are borrowed from `hosts` */
};

void removal_fini(struct removal *removal);
/* Adds a candidate. host: copied; may be empty. */
void removal_learn(struct removal *removal, const struct id *peer, struct bytes host);

enum removal_choice { REMOVAL_CHOSEN, REMOVAL_UNKNOWN, REMOVAL_AMBIGUOUS };
/* Fills `named` from a host name or id prefix. A whole id is always chosen. A host may have several nodes. */
enum removal_choice removal_choose(struct removal *removal, const char *text);
/* Returns whether two members of this group are named, as when a replacement has the name of a dead host. */
bool removal_is_ambiguous(const struct removal *removal, const struct client_status *status);

enum removal_verdict {
	REMOVAL_ABSENT,   /* no named peer is a member */
	REMOVAL_CHANGING, /* the same, but a change of voters is not committed yet */
	REMOVAL_STANDBY,  /* it is up, and has no vote */
	REMOVAL_ALIVE,    /* it is a voter that is up */
	REMOVAL_DECLARE
};
/* status: the leader's. *peer: the named member, except for ABSENT and CHANGING. */
enum removal_verdict removal_judge(const struct removal *removal, const struct client_status *status, struct id *peer);

#endif
