/*
 * store_recover.h - carries out what member/recovery.h plans, on a store that nobody uses.
 *
 * A store that has lost only its write-ahead log is accepted, because it may be the only copy. A start in between has
 * quarantined such a store. So if the store in use has no commands, the newest quarantined one takes its place.
 *
 * Blocks. Changes nothing unless the outcome is STORE_RECOVERED.
 */
#ifndef STORE_STORE_RECOVER_H
#define STORE_STORE_RECOVER_H

#include "consensus/member/recovery.h"
#include "disk/raftlog/store.h"

struct store_recovery {
	const char *directory;           /* as in struct store_options, like the next two */
	struct id group;
	struct id peer;
	uint64_t seed;                   /* random */
	struct state state;              /* as in struct recovery_input */
	bool changes_owner;              /* accept a store of any peer, and give it to `peer` */
	bool is_trial;                   /* only find out whether it is possible */
};

enum store_recovered {
	STORE_RECOVERED,                 /* for a trial: recovery is possible */
	STORE_RECOVER_ABSENT,            /* there is no store of this group */
	STORE_RECOVER_DAMAGED,
	STORE_RECOVER_EMPTY,             /* this and the next as in member/recovery.h */
	STORE_RECOVER_DISSOLVED,
	STORE_RECOVER_TROUBLE            /* the result says which, and errno */
};

struct store_recovery_result {
	struct recovered found;          /* RECOVERED */
	bool is_wal_lost;                /* RECOVERED: entries after `found` may have been acknowledged */
	char quarantined[STORE_PATH_MAX];   /* RECOVERED: the quarantined store that is used; empty: none */
	enum store_trouble trouble;      /* TROUBLE */
};

MUST_CHECK enum store_recovered store_recover(const struct store_recovery *recovery, struct store_recovery_result *out);

#endif
