/*
 * daemon_directory.h - finds the directory of this host's daemon, for commands that act on its files.
 */
#ifndef CMD_MEMBER_DAEMON_DIRECTORY_H
#define CMD_MEMBER_DAEMON_DIRECTORY_H

#include "program/options/options.h"
#include "program/options/state_directory.h"

/*
 * Writes `data` if it is not NULL, or else the directory of the host's service, or else the default one. A daemon without
 * --data has its stores in the subdirectory "stores". Exits with status 64 if there is no such path.
 */
void daemon_directory_find(const struct common *common, const char *data, char out[STATE_PATH_SIZE]);

#endif
