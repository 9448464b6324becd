/*
 * store_rekey.h - stores of another network secret: finds them, and gives one its id in the new network.
 *
 * All functions block.
 */
#ifndef STORE_STORE_REKEY_H
#define STORE_STORE_REKEY_H

#include "consensus/member/recovery.h"
#include "disk/raftlog/store.h"

/*
 * Replaces the group id of the store `path`, in one transaction. The caller holds the store's lock and renames the directory.
 * Returns 0, also if the store already has the id `to`, or errno. EBADMSG: it is damaged. ENOTSUP: it has a newer format.
 */
int store_rekey(const char *path, const struct id *from, const struct id *to);

/*
 * Returns false only if the store is absent, or can be read and has no commands. With the empty `state` of a replicated stream,
 * only records count. `state` is borrowed, and may have no ops.
 */
bool store_rekey_has_writes(const char *directory, const struct id *group, struct state state);

enum store_rekey_scope {
	STORE_REKEY_DIRECTORY, /* options->directory */
	STORE_REKEY_STATE /* it is STATE/NETWORK/stores or STATE/NETWORK/locks-NODE: the same place for every NETWORK */
};

/*
 * Searches for the same store of another secret that has writes and is not in use, and writes its path to `out`. Uses the
 * directory, group, label and is_clear of `options`. An empty label means the lock group.
 */
bool store_rekey_find_other(const struct store_options *options, enum store_rekey_scope scope, char out[STORE_PATH_MAX]);

#endif
