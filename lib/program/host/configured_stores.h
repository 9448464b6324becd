/*
 * configured_stores.h - the file in which a daemon lists the stores of its serve lines, so that `drop` can refuse them.
 *
 * The file has the syntax of mosaik.conf(5), with one line "config PATH" and a line "store ID" for each store. The daemon locks
 * it while it runs, and therefore rewrites it in place. All functions block.
 */
#ifndef CMD_MEMBER_CONFIGURED_STORES_H
#define CMD_MEMBER_CONFIGURED_STORES_H

#include <limits.h>

#include "mesh/discovery/id_set.h"

/* Locks the file of an earlier run. Returns its descriptor, which the caller closes, or -1 if there is none. */
int configured_stores_lock(const char *directory);
/* Replaces the list, and creates and locks the file if *fd is -1. config: may be NULL. Returns 0 or errno. */
int configured_stores_write(const char *directory, int *fd, const char *config, const struct id_set *stores);

enum configured_by {
	CONFIGURED_UNKNOWN, /* no daemon has left a list */
	CONFIGURED_NOT,
	CONFIGURED_BY_DAEMON, /* one that is running */
	CONFIGURED_BY_FILE,   /* the configuration file of a stopped daemon */
	CONFIGURED_BY_LOST_FILE /* that file had the store at the last start, and cannot be read now */
};

struct configured_store {
	struct id group;
	const char *kind, *name;
};

/* Writes the path of the configuration file to `config` for the last two results. */
enum configured_by configured_stores_find(const char *directory, const struct configured_store *store, char config[PATH_MAX]);
/* Returns whether the configuration file is readable and has a serve line with the store's kind and name. */
bool configured_stores_has_line(const char *config, const struct configured_store *store);

#endif
