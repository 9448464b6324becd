/*
 * state_directory.h - where programs keep what they need after a restart and nobody named a folder for.
 */
#ifndef CMD_STATE_FOLDER_H
#define CMD_STATE_FOLDER_H

#include <stdbool.h>

#include "base/id.h"

#define STATE_PATH_SIZE 4096

/*
 * Writes the path of a file or folder of that name for this network (NULL: of the folder for all of them):
 * $XDG_STATE_HOME/mosaik/NETWORK/<name>, else below
 * ~/.local/state. false: there is no home, or its path is too long. Creates nothing.
 */
bool state_path(const struct id *network, const char *name, char out[STATE_PATH_SIZE]);

/* Creates a directory and its missing parents, and syncs each new name. If it returns false, errno has the reason. */
bool state_folder_make(const char *path);

/*
 * Makes such a folder, with those above it, and locks it for as long as the descriptor that it returns is open. -1: it cannot be made,
 * or another process uses it (errno: EWOULDBLOCK).
 */
int state_folder_take(const char *path);

#endif
