/* job_ages.h - stores the sample of a queue's ages (collections/pqueue_waits.h) with the node's known stores. */
#ifndef CMD_JOB_AGES_H
#define CMD_JOB_AGES_H

#include "program/host/participant.h"

/* For a queue that is online. Sets *due to the time of the next call; if it was 0, first restores the stored ages. */
void job_ages_keep(const struct participant *participant, msec now, msec *due);

#endif
