/*
 * network_file.h - the name of a network from a file, for people who keep it off command lines and out of environments.
 */
#ifndef CMD_NETWORK_FILE_H
#define CMD_NETWORK_FILE_H

#include "program/options/secret_strength.h"
#include "core/base/id.h"

/*
 * Returns the id of the network whose name is the one line of a file, without a byte-order mark and the white space
 * around it. Ends the process with 78 if there is no such file, or no name in
 * it. Warns if everybody on this host may read or change the file. A FIFO (<(command) of a shell) is as good as a file.
 */
struct id network_file_read(const char *path, enum secret_strength *strength);
/* The same for a regular file only, without a warning or an exit. Returns NULL, or why the file is unusable. */
const char *network_file_try(const char *path, struct id *out, enum secret_strength *strength);
bool network_file_has_id(const char *path); /* it is a readable regular file with just 64 hexadecimal digits */
/* Returns the path of an unusable file for an error message, or a placeholder if it may be the secret itself. */
const char *network_file_shown(const char *path);

/* No variable takes precedence, because a forgotten one could replace a strong secret with a guessable one. */
#define NETWORK_VARIABLES_MAX 6 /* NETWORK, NETWORK_ID and NETWORK_FILE, with the program's prefix and with MOSAIK_ */

struct network_variables {
	struct network_variable {
		char name[64];
		const char *value; /* borrowed from the environment */
		bool is_file;
	} variable[NETWORK_VARIABLES_MAX]; /* those that are set and not empty; the first is the one that the options use */
	size_t count;
};

/* prefix: of the program's own variables; NULL: it has none. */
struct network_variables network_variables_collect(const char *prefix);
/* network: what the first variable gave. Exits with status 64 if another gives a different one, or 78 if its file is unusable. */
void network_variables_check(const struct network_variables *variables, const struct id *network);

#define PEERS_FILE_SUFFIX ".peers"
#define PEERS_FILE_HEADER "# mosaik peers"
/*
 * Appends the peers that `mosaik access join` stored beside a network file, as a NUL-terminated list in the form of MOSAIK_PEERS.
 * The file applies only with a host file or with its header. Ends the process with 78 if the peers file is unreadable,
 * can be changed by other users, or contains an exec: command.
 * host_file: that the user has chosen for this network; NULL or empty: none.
 */
void network_file_peers(const char *path, const char *host_file, struct buffer *out);

#endif
