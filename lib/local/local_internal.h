/*
 * local_internal.h - what the rendezvous (local.c) and the locks (local_lock.c) of a host share: their folders.
 */
#ifndef RUNTIME_LOCAL_INTERNAL_H
#define RUNTIME_LOCAL_INTERNAL_H

#include "local/local.h"

/* Creates the network's folder if needed, and writes its path. ERROR_SYSTEM (errno), ERROR_NOT_ALLOWED: it is not safely ours. */
MUST_CHECK enum error local_make_folder(const struct id *network, char path[LOCAL_PATH_SIZE]);
/* The n-th folder in which earlier releases look; empty: it is not there, or not safe. false: there are not so many. */
bool local_earlier_path(const struct id *network, size_t n, char out[LOCAL_PATH_SIZE]);
/* Does this name still lead to the open file? Others may have removed it, or put their own in its place. */
bool local_is_same_file(int fd, int folder, const char *name);

#endif
