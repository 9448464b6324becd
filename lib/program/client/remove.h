/*
 * remove.h - `mosaik node remove` and `declare-dead`, which take the votes of a dead node away (survey/removal.h).
 *
 * peer: a host name or an id prefix. Both functions return the exit status, or end the process.
 */
#ifndef CMD_CLIENT_REMOVE_H
#define CMD_CLIENT_REMOVE_H

#include "program/client/remote.h"

/* From every listed group. key_paths: the files of -k. */
int remove_everywhere(const struct common *common, const struct texts *key_paths, const char *peer);
/* From the group that `wanted` names. Exits with status 1 if the peer is no voter. */
int remove_from_group(struct remote_wanted wanted, const char *peer);

#endif
