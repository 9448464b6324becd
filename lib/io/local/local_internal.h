/*
 * local_internal.h - the runtime directories shared by the same-host rendezvous (local.c) and the locks (local_lock.c).
 */
#ifndef LOCAL_LOCAL_INTERNAL_H
#define LOCAL_LOCAL_INTERNAL_H

#include "io/local/local.h"

/* Creates the network's directory if needed and writes its path. ERROR_SYSTEM (errno); ERROR_NOT_ALLOWED: it is not private. */
MUST_CHECK enum error local_make_directory(const struct id *network, char path[LOCAL_PATH_SIZE]);
/* Returns whether `name` still refers to the open file. Another process may have removed or replaced it. */
bool local_is_same_file(int fd, int directory, const char *name);

#endif
