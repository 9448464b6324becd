/*
 * default_bind.h - the address on which a daemon without -b listens.
 *
 * The default port is well known, so a short secret would let anyone who reaches the host use its stores.
 */
#ifndef BOOTSTRAP_DEFAULT_BIND_H
#define BOOTSTRAP_DEFAULT_BIND_H

#include "cmd/mosaik-bootstrap/settings.h"

/*
 * Returns all addresses of the host, or loopback if the secret is short and nothing indicates other hosts. In that case it
 * prints a notice. The result is a constant. Blocks, because it may read the data directory.
 * self: the peer id of the daemon, or zero if it is not known yet.
 */
const char *default_bind(const struct bootstrap_settings *settings, const struct id *self);

#endif
