/*
 * supervisor.h - runs the state machine of a served group, and restarts it with backoff.
 *
 * The member keeps its vote and its log while CMD is down. A new CMD receives the last snapshot and the commands after it.
 */
#ifndef BOOTSTRAP_SUPERVISOR_H
#define BOOTSTRAP_SUPERVISOR_H

#include "program/kinds/store_line.h"

struct supervisor;

/* Both are borrowed. Returns NULL if the line has no CMD; all other functions accept NULL. The first turn starts CMD. */
struct supervisor *supervisor_new(struct participant *participant, const struct store_line *line);
void supervisor_free(struct supervisor *supervisor); /* stops CMD */

void supervisor_on_fact(struct supervisor *supervisor, msec now, const struct group_fact *fact);
/* Returns whether supervisor_is_down has changed. */
bool supervisor_turn(struct supervisor *supervisor, msec now);
msec supervisor_deadline(const struct supervisor *supervisor);
bool supervisor_is_down(const struct supervisor *supervisor); /* CMD has failed, and has not run for a second since */

#endif
