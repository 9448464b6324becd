/*
 * socket_owner.h - finds the user whose stream socket is bound to an abstract name, through sock_diag(7).
 *
 * Unlike SO_PEERCRED, this also works if the socket does not listen, or if its backlog is full.
 */
#ifndef OS_SOCKET_OWNER_H
#define OS_SOCKET_OWNER_H

#include <sys/types.h>

#include "core/base/bytes.h"
#include "core/base/error.h"

/*
 * name: the bytes of sun_path, with the leading zero. ERROR_STALE: no socket has the name. ERROR_SYSTEM: the kernel does not
 * report owners (before Linux 5.3, or in a sandbox).
 */
MUST_CHECK enum error socket_owner_find(struct bytes name, uid_t *out);

#endif
