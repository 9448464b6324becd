/*
 * async_open.h - what a member has stored becomes its group again. With much data that takes a while, so it may happen in another thread.
 */
#ifndef CMD_MEMBER_OPENING_H
#define CMD_MEMBER_OPENING_H

#include "cmd/member/participant.h"
#include "groups/group.h"
#include "store/store.h"

struct opening {
	struct store_options stored;     /* without a loop; without a directory, nothing is stored */
	struct group_options options;    /* as node_group_options gives them; the state is taken */
	msec now;

	/* What came of it. */
	enum store_trouble trouble;
	int reason;		      /* errno that goes with it */
	struct store *store;             /* to be attached; NULL: none */
	struct store_found found;
	enum error error;                /* OK: the group is there */
	struct group *group;
};

/* Shares nothing with a loop or a node. */
void opening_run(struct opening *opening);
/* Prints why the store could not be opened, and returns the exit status. If it was opened, prints any warning and returns EXIT_YES. */
int opening_report(const struct opening *opening, const struct participant_options *options);
/* For what was not taken. */
void opening_drop(struct opening *opening);

#endif
