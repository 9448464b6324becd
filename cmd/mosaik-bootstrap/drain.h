/*
 * drain.h - the daemon's side of `mosaik node drain` and `resume`. It polls the marker file (program/host/drain_marker.h).
 *
 * stores/hosting/drain_control.h has the decisions.
 */
#ifndef BOOTSTRAP_DRAIN_H
#define BOOTSTRAP_DRAIN_H

#include "program/locks/lock_service.h"
#include "cmd/mosaik-bootstrap/stores.h"

struct drain;

/*
 * directory: of the daemon, created if it is missing. data: of its stores. All arguments are borrowed.
 * Here and below, NULL is a daemon that cannot be drained.
 */
struct drain *drain_open(const char *directory, const char *data, const struct session *session);
/* Before a stop: writes a marker that was deleted since the last poll again. */
void drain_save(struct drain *drain);
void drain_close(struct drain *drain);

/* The mode in which the stores and the lock server start. */
enum drain_mode drain_mode(const struct drain *drain);
/* Returns true if the fact was taken. */
bool drain_on_fact(struct drain *drain, const struct node_fact *fact);
/* Call it in every turn, before the turns of the stores and the lock server. Either may be NULL. */
void drain_turn(struct drain *drain, msec now, struct stores *stores, struct lock_service *locks);
msec drain_deadline(const struct drain *drain);

#endif
