/*
 * applier.h - passes the committed log of a plain group to its state machine (CMD), or to a printer, and returns the replies.
 *
 * Commands that the reader does not accept in time stay in the group's state, and are read from there later. So the group never
 * waits for the reader.
 *
 * The leader periodically requests a snapshot from its CMD. The snapshot goes into the log and replaces the earlier commands on
 * every member. A CMD that refuses the request, or does not answer, gets no further request.
 */
#ifndef CMD_MACHINE_APPLIER_H
#define CMD_MACHINE_APPLIER_H

#include "program/host/participant.h"

#define APPLIER_SNAPSHOT_EVERY 20000 /* commands; the default of --snapshot-every */

struct applier_options { /* pointers are borrowed */
	struct participant *participant;
	char *const *argv;       /* CMD; NULL: none */
	uint64_t snapshot_every; /* commands; 0: never */
	/* Only without CMD: prints a command, and returns the number of bytes that are not written yet. */
	void (*print)(void *self, uint64_t position, uint64_t term, struct bytes data);
	size_t (*pending)(void *self);
	void *self;
};

struct applier;

struct applier *applier_new(const struct applier_options *options);
void applier_free(struct applier *applier); /* stops CMD; the loop must run once more; accepts NULL */

/* Starts CMD, which receives the log from its beginning. Returns EXIT_YES, or 125 to 127 after printing an error. */
int applier_start(struct applier *applier);
/* Sets the variables that name the group and the network for commands that are started next. */
void applier_set_environment(const struct participant *participant);

void applier_on_fact(struct applier *applier, msec now, const struct group_fact *fact);
/* Call it once per turn, after the facts. Returns true, with its exit status, once when CMD has ended. */
bool applier_turn(struct applier *applier, msec now, int *status);
bool applier_can_continue(const struct applier *applier); /* commands are waiting, and the reader has room */
msec applier_deadline(const struct applier *applier);

#endif
