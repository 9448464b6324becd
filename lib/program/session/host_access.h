/*
 * host_access.h - finds and loads the host file and the stored policies, or exits with a message that names the file.
 *
 * The host file is common.host_file, else $MOSAIK_HOST_FILE, else the network file's path plus ".host". The fallback is the
 * users' host file of host_config.h. A process may have none only while no enforcing policy is stored. It reads the file once,
 * even if it opens several sessions. A second network (second_network.h) has only the file beside its network file.
 */
#ifndef CMD_HOST_ACCESS_H
#define CMD_HOST_ACCESS_H

#include "program/options/options.h"

/* Both are NULL without a host file. */
struct host_access {
	struct access *access;
	struct policy_store *policies;
};

/* data: the data directory, or NULL. Writes no policy. Exits with status 77 if other users can read the host file, else 78. */
void host_access_open(const struct common *common, const char *data, struct host_access *out);
void host_access_close(struct host_access *host);
/* For checks before a session is opened: this host's certificates, or NULL. Valid until the process exits. */
const struct access *host_access_peek(const struct common *common);
/* Reads the files again, and exits if host_access_open would. */
void host_access_check(const struct common *common, const char *data);

/* Selects the host file of the host's daemon, if this user can read it and has chosen no other. Call it before the others. */
void host_access_act_as_daemon(struct common *common);

/* Appends a host file and a NUL to `out`, for a daemon to publish. It may be group-readable. Exits like host_access_open. */
void host_access_read_shared(const struct common *common, const char *path, struct buffer *out);

#endif
