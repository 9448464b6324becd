/*
 * lock_identity.h - the ids by which the lock servers know a lock and its owner.
 */
#ifndef CMD_LOCK_IDENTITY_H
#define CMD_LOCK_IDENTITY_H

#include "program/options/options.h"

/* For the lock GROUP/NAME. key_path: see group_key.h. */
struct id lock_identity_of_lock(const struct common *common, const char *group, const char *name, const char *key_path);
struct id lock_identity_new_owner(const struct common *common); /* random, and marked with the host name */

#endif
