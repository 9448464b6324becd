/*
 * participant_history.h - a member's messages and faults about the histories of its group, and the archives that it writes.
 *
 * Conflicts and archives are faults of the node (node_set_trouble), so `status` and `mosaik-catalog top` list them.
 */
#ifndef CMD_PARTICIPANT_HISTORY_H
#define CMD_PARTICIPANT_HISTORY_H

#include "cmd/session/session.h"
#include "store/archive_file.h"

struct participant;

struct participant_history {
	struct archive_name written;   /* the archive of the state that is being discarded; empty: none */
	int archive_error;             /* errno of the latest attempt to write it; 0: none failed */
	size_t archives;               /* reported as faults */
	msec list_at;                  /* when to check next whether they have been removed */
	bool has_conflict;
};

void participant_history_open(struct participant *participant, msec now);
/* Handles the facts about histories and versions, and ignores all others. */
void participant_history_fact(struct participant *participant, msec now, const struct group_fact *fact);
void participant_history_turn(struct participant *participant, msec now);
/* Withdraws the faults. Call it when the node leaves the group. */
void participant_history_close(struct participant *participant);

#endif
