/*
 * session_stats.h - prints on stderr what a node has done so far, for --stats and SIGUSR1 of programs that are not
 * pipes.
 *
 *     mosaik-bootstrap: stats peers=3 neighbours=3 received=... seconds=12.001
 */
#ifndef CMD_SESSION_STATS_H
#define CMD_SESSION_STATS_H

#include "program/session/session.h"
#include "program/stdio/stats.h"

/* Begins a line, or with -j an object. Fields beyond those of a node go between this and session_stats_end. */
struct stats session_stats_begin(const struct session *session);
/* Adds the node's fields, which mosaik-bootstrap(1) explains, and prints everything. */
void session_stats_end(struct session *session, struct stats *stats);
/* Does both. */
void session_stats(struct session *session);

#endif
