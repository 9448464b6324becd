/*
 * policy_store.h - the access policies that this host has stored, in the state directory and in the data directory.
 *
 * Each directory has one policy file (access/host_file.h) for each network, with the newest policy of each CA. All processes
 * that use the directory share the file. A writer holds the lock file beside it, and replaces a policy only with a newer one.
 * Policies of CAs that it does not trust are kept, because another process may trust them. All functions block on the disk.
 */
#ifndef RUNTIME_POLICY_STORE_H
#define RUNTIME_POLICY_STORE_H

#include "mesh/access/access.h"
#include "core/base/time.h"

#define POLICY_STORE_PLACES_MAX 2
#define POLICY_STORE_REREAD 1000 /* msec */

struct policy_store;

struct policy_store_options {
	struct id network; /* the public network id */
	const char *state; /* copied; created when needed; NULL: none */
	const char *data;  /* copied; created only if it is missing at the start; NULL: none */
	const struct host_file *host; /* borrowed for the call; NULL: the process has no host file */
};

/* Reads the files. A missing file is no error. Without a host file, neither is a directory that cannot be searched. */
struct policy_store *policy_store_open(const struct policy_store_options *options);
void policy_store_close(struct policy_store *store); /* accepts NULL */

/* The state of one file when it was last read. The strings are borrowed. */
struct policy_file {
	const char *path;
	const char *problem; /* why it cannot be used; NULL: it can, or is missing */
	const char *remedy;  /* what the user can do about the problem */
	bool is_enforcing;   /* under any CA */
};
bool policy_store_file(const struct policy_store *store, size_t index, struct policy_file *out);

/* access_new with the stored policies. The policies of `host` count as stored, because a restart reads them again. */
MUST_CHECK enum error policy_store_new_access(struct policy_store *store, const struct host_file *host, struct access **out);

/* Adopts newer policies from the files. It costs one stat for each file that has not changed. */
void policy_store_reread(struct policy_store *store, struct access *access);
/* Syncs the current policies to each file that lacks them. Returns when to reread and write again. */
msec policy_store_write(struct policy_store *store, msec now, const struct access *access);

/* The version of this CA's policy that survives a restart. */
uint64_t policy_store_version(const struct policy_store *store, size_t ca);
/* Why the last policy_store_write left a policy unstored, or NULL. Borrowed until the next write. */
const char *policy_store_fault(const struct policy_store *store);

#endif
