/*
 * participant_log.h - logs the changes of a group's leader and voters, for the daemon.
 */
#ifndef CMD_PARTICIPANT_LOG_H
#define CMD_PARTICIPANT_LOG_H

#include "consensus/member/group.h"

struct participant;
struct participant_log;

/* Returns NULL if this process logs no notices (notice.h). The other functions accept NULL. participant: borrowed. */
struct participant_log *participant_log_new(const struct participant *participant);
void participant_log_free(struct participant_log *log);

void participant_log_fact(struct participant_log *log, msec now, const struct group_fact *fact);
void participant_log_turn(struct participant_log *log, msec now);

#endif
