/*
 * join_files.h - where `join` puts its files, and who owns them. On failure these functions print an error and end the process.
 */
#ifndef ACCESS_JOIN_FILES_H
#define ACCESS_JOIN_FILES_H

#include <limits.h>
#include <sys/types.h>

#include "core/base/id.h"

#define SERVICE_USER "mosaik"
#define JOIN_SUFFIX_MAX 32 /* bytes that every path leaves free */

struct join_file {
	char path[PATH_MAX];
	uid_t user; /* this and the next: -1 keeps that of the process */
	gid_t group;
	mode_t mode;
	const char *option; /* the line that the service's configuration lacks for this file; NULL: none */
};

struct join_files {
	struct join_file network, host, users;
	struct join_file peers; /* the peers file, or the configuration */
	struct id existing; /* the public id of the network that the host already has; zero: none */
	enum { JOIN_BESIDE, JOIN_SERVICE, JOIN_USER } place;
	char learned_peers[PATH_MAX]; /* for that line of a configuration */
};

/* The texts of the files; borrowed. */
struct join_content {
	struct bytes secret;
	struct bytes host, users; /* empty: none. Without a host file, a configuration also gets a pool */
	struct bytes peers; /* one on each line */
};

void join_files_beside(const char *network_file, struct join_files *out);
/* Uses the paths in the service's configuration, or else its directory. */
void join_files_of_service(struct join_files *out);
/* The same for the user's configuration. It creates the directory, which stays locked until the process exits. */
void join_files_of_user(struct join_files *out);
/* Checks that the files can be written and will be complete, before the invitation is used. */
void join_files_check(const struct join_files *files, bool has_users);
/* Writes the host file last. It can be repeated after an interruption. */
void join_files_write(const struct join_files *files, const struct join_content *content);

#endif
