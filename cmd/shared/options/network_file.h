/*
 * network_file.h - the name of a network from a file, for people who keep it off command lines and out of environments.
 */
#ifndef CMD_NETWORK_FILE_H
#define CMD_NETWORK_FILE_H

#include "cmd/shared/options/secret_strength.h"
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

#define PEERS_FILE_SUFFIX ".peers"
#define PEERS_FILE_HEADER "# mosaik peers"
/*
 * Appends the peers that `mosaik access join` stored beside a network file, as a NUL-terminated list in the form of MOSAIK_PEERS.
 * The file applies only with a host file or with its header. Ends the process with 78 if the peers file is unreadable,
 * can be changed by other users, or contains an exec: command.
 */
void network_file_peers(const char *path, struct buffer *out);

#endif
