/*
 * async_open.h - opens a member's store and rebuilds its group. This is slow for a large store, so it may run in a thread.
 */
#ifndef CMD_ASYNC_OPEN_H
#define CMD_ASYNC_OPEN_H

#include "program/host/participant.h"
#include "consensus/member/group.h"
#include "disk/raftlog/store_rekey.h"

struct async_open {
	struct store_options stored;     /* has no loop; no directory: in memory only */
	struct group_options options;    /* from node_group_options; async_open_run consumes the state */
	msec now;
	const struct annex_files_ops *annex; /* may be NULL */
	enum store_rekey_scope scope;    /* of the search for the store under another secret */
	enum other_secret_rule on_other_secret;
	struct guarded_load load;        /* the owner sets its guard, and ends it when it takes the results */

	/* Results. */
	enum store_trouble trouble;
	int reason;            /* errno for `trouble` */
	struct store *store;   /* not yet attached to a loop; NULL: none */
	struct store_found found;
	char other_secret[STORE_PATH_MAX];   /* what that search found; empty: nothing */
	enum error error;      /* OK: `group` is set */
	struct group *group;
	void *annex_files;     /* set with `group`, if there is an `annex` */
};

/* Touches no loop or node, so any thread may call it. */
void async_open_run(struct async_open *async_open);
/* Prints why the store could not be opened and returns the exit status. On success, prints any warning and returns EXIT_YES. */
int async_open_report(const struct async_open *async_open, const struct participant_options *options);
/* Frees results that the caller does not use. */
void async_open_drop(struct async_open *async_open);

#endif
