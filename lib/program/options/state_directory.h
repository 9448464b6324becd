/*
 * state_directory.h - the default directory for state that must survive a restart.
 */
#ifndef CMD_STATE_DIRECTORY_H
#define CMD_STATE_DIRECTORY_H

#include "core/base/id.h"

#define STATE_PATH_SIZE 4096

/* Formats the path $XDG_STATE_HOME/mosaik/NETWORK/<name>, by default under ~/.local/state. name: NULL for the network's
 * directory. Returns false if there is no home directory or the path is too long. Creates nothing.
 * Root ignores a variable that names a directory of another user, unless the network's directory there has files of root. */
bool state_path(const struct id *network, const char *name, char out[STATE_PATH_SIZE]);
/* The network's directory. Only for reading: state_path may still have to rename an older one. */
bool state_directory_of(const struct id *network, char out[STATE_PATH_SIZE]);
void state_directory_of_service(const struct id *network, char out[STATE_PATH_SIZE]); /* that of the packaged unit */
struct id state_directory_id(const struct id *network); /* NETWORK in these paths */
/* For commands on a daemon's files: as state_path, but if root has no such directory, it finds that of sudo's caller. */
bool state_directory_find(const struct id *network, char out[STATE_PATH_SIZE]);

/* Creates the network's directory, for the owner of its parent. Returns 0 or errno. */
int state_directory_create(const struct id *network, char out[STATE_PATH_SIZE]);

/* Creates a directory and its parents, and locks it until the returned descriptor is closed. Returns -1 if it cannot be
 * created, or if another process holds the lock (errno is EWOULDBLOCK). */
int state_directory_lock(const char *path);

#endif
