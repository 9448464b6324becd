/*
 * group_key.h - the secret of a group.
 *
 * Without a key file the secret is derived from the network and the name, so everybody in the network may join.
 */
#ifndef CMD_GROUP_KEY_H
#define CMD_GROUP_KEY_H

#include "program/options/options.h"

/* path: a key file of mosaik-key; NULL: none. If the file cannot be used, ends the process with the same errors as -i. */
struct id group_key(const struct common *common, const char *kind, const char *name, const char *path);

#endif
