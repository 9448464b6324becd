/*
 * participant_tickets.h - tells the operator when a member's own tickets fail the rules of its group.
 */
#ifndef CMD_MEMBER_PARTICIPANT_TICKETS_H
#define CMD_MEMBER_PARTICIPANT_TICKETS_H

#include "cmd/member/participant.h"

/* Whether the member takes no part, because its tickets are refused or still being validated. */
bool participant_tickets_fail(const struct participant *participant);
/* Prints each change, and keeps the fault in the node's report up to date. */
void participant_tickets_turn(struct participant *participant);
void participant_tickets_close(struct participant *participant); /* clears the fault */

#endif
