/*
 * state_directory.h - the default directory for state that must survive a restart.
 */
#ifndef CMD_STATE_DIRECTORY_H
#define CMD_STATE_DIRECTORY_H

#include <stdbool.h>

#include "base/id.h"

#define STATE_PATH_SIZE 4096

/* Formats the path $XDG_STATE_HOME/mosaik/NETWORK/<name>, by default under ~/.local/state. name: NULL for the network's
 * directory. Returns false if there is no home directory or the path is too long. Creates nothing. */
bool state_path(const struct id *network, const char *name, char out[STATE_PATH_SIZE]);
/* The network's directory, without a look at the disk. Only for reading: state_path may still have to rename an older one. */
bool state_directory_of(const struct id *network, char out[STATE_PATH_SIZE]);
void state_directory_of_service(const struct id *network, char out[STATE_PATH_SIZE]); /* that of the packaged unit */

/* Creates the network's directory for the owner of the home directory, also under sudo. Returns 0 or errno. */
int state_directory_create(const struct id *network, char out[STATE_PATH_SIZE]);

/* Creates a directory and its parents, and locks it until the returned descriptor is closed. Returns -1 if it cannot be
 * created, or if another process holds the lock (errno is EWOULDBLOCK). */
int state_directory_lock(const char *path);

#endif
