/*
 * worker.h - a member of a consumer group (--as): reports the outcome of each record to its producer.
 */
#ifndef CONSUME_SHARING_H
#define CONSUME_SHARING_H

#include "base/table.h"
#include "cmd/mosaik-consume/runner.h"

#define SHARING_RECORDS 4096   /* maximum number of records in flight without a command */

struct sharing {
	bool is_on;
	bool answers;                /* --reply: the output of each command is sent to the producer */
	struct number_table refused; /* set of links to which records were returned; the values are unused */
};

void sharing_free(struct sharing *sharing);

/* Returns a whole batch to its producer for another member, and drops its message. Each producer may use our full capacity, so
 * several of them together can exceed it. */
void sharing_refuse(struct sharing *sharing, struct node *node, const struct streams_fact *batch);

/* Returns records whose commands were not started. The producer sends no more until group_member_request. */
void sharing_return(struct sharing *sharing, struct node *node, const struct runner_rest *rest);

/* Call it when a command can be started. Requests more records from the producers to which some were returned. */
void sharing_ask(struct sharing *sharing, struct node *node);

/* Reports the results of the commands that have exited. */
void sharing_report(const struct sharing *sharing, struct node *node, struct runner *runner);
/* Reports a failed attempt. status: an exit status. */
void sharing_fail(struct node *node, link_id link, uint64_t offset, int status);

#endif
