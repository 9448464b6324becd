/*
 * solo.h - lets a group member run a record alone, although several producers send it records.
 *
 * After a crash, a producer retries each of the member's records alone, to find the one that caused it. The producer cannot see
 * the records of other producers, so the member returns records (TASK_NOT_STARTED) until it is idle.
 *
 *      SHARING --- not idle ---> DRAINING --- idle ---> REQUESTING --- the record arrives ---> RUNNING --- idle ---> SHARING
 */
#ifndef CONSUME_SOLO_H
#define CONSUME_SOLO_H

#include "core/base/machine.h"

struct streams_fact;

/* Zero-initialised is a member that shares its capacity. */
struct solo {
	enum { SOLO_SHARING, SOLO_DRAINING, SOLO_REQUESTING, SOLO_RUNNING } state;
	link_id link; /* DRAINING, REQUESTING: of the returned record */
	msec until;   /* REQUESTING: deadline, because another member may have got the record */
};

/* Returns whether the member may start a CONSUMER_BATCH; otherwise it must return the records. is_idle: nothing runs. */
MUST_CHECK bool solo_admit(struct solo *solo, const struct streams_fact *batch, bool is_idle);
void solo_turn(struct solo *solo, msec now, bool is_idle);   /* call it after commands have exited, and at solo_deadline */
bool solo_may_request(const struct solo *solo, link_id link); /* with consumer_ask */
msec solo_deadline(const struct solo *solo);

#endif
