/*
 * participant_memory.h - passes the memory limit, a store's quota and its disk space to the node, and warns near each.
 */
#ifndef CMD_PARTICIPANT_MEMORY_H
#define CMD_PARTICIPANT_MEMORY_H

#include "program/host/load_guard.h"
#include "consensus/state/disk_budget.h"
#include "core/base/time.h"
#include "stores/hosting/memory_shortage.h"

struct participant;
struct session;

/* The percentages that were last reported; 0: none. Only the largest store reports the budget of the process. */
struct participant_memory {
	unsigned of_budget, of_quota, of_disk;
	struct disk_claim disk;
	struct load_guard guard; /* for the stored log */
};

/* What the limit, or a smaller one of the system, leaves for further stores and states; in bytes. It reads files. */
uint64_t participant_memory_room(const struct session *session);
void participant_memory_refresh(struct session *session, msec now); /* passes the limit to the node, if that is due */
void participant_memory_describe(const struct memory_shortage *shortage, char *out, size_t size); /* "it needs ..." */
/* Prints the error, sets options.shortage, and returns the exit status. needed: bytes. */
int participant_memory_refuse(const struct participant *participant, enum shortage_phase phase, uint64_t needed);
/* Sets options.shortage if `ulimit -d` explains why the store could not be opened. */
void participant_memory_note_enomem(const struct participant *participant);
/* Returns EXIT_YES, or refuses a store that has no data yet and whose fixed cost does not fit. */
int participant_memory_admit(const struct participant *participant);
int participant_memory_halted(const struct participant *participant); /* as above, for a group that has outgrown the limit */

/* All three need an open group. */
void participant_memory_open(struct participant *participant, msec now);
void participant_memory_turn(struct participant *participant, msec now);
void participant_memory_close(struct participant *participant);

#endif
