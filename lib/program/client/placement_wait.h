/*
 * placement_wait.h - the end of `create` and of an edit of --replicas, at the store itself.
 *
 * Both functions block until `until` at most, print their errors, and return the exit status.
 */
#ifndef CMD_PLACEMENT_WAIT_H
#define CMD_PLACEMENT_WAIT_H

#include "program/client/remote.h"
#include "stores/pool/pool_call.h"

/* The store must accept writes, and have the compared settings and voters. call: it ended with POOL_DONE and this record. */
int placement_wait_for_creation(struct remote *remote, const struct pool_call *call, const struct pool_record *record,
	msec until);
int placement_wait_for_voters(struct remote *remote, const struct pool_spec *spec, msec until);

#endif
