/*
 * group_member.h - what one of several that share the records (--as) tells the producers.
 */
#ifndef CONSUME_SHARING_H
#define CONSUME_SHARING_H

#include "base/table.h"
#include "cmd/mosaik-consume/runner.h"

#define SHARING_RECORDS 4096   /* that one may hold at a time without a command */

struct sharing {
	bool is_on;
	bool answers;                /* --reply: what a command prints goes back */
	struct number_table refused; /* links that gave us more than we had room for; the values are not looked at */
};

void sharing_free(struct sharing *sharing);

/*
 * Several producers may each give us as much as we can do. What is too much goes back at once: another one of us may have time.
 * The message of the batch is dropped.
 */
void sharing_refuse(struct sharing *sharing, struct node *node, const struct streams_fact *batch);

/* Returns records whose commands were not started. The producer sends no more until sharing_ask. */
void sharing_return(struct sharing *sharing, struct node *node, const struct runner_rest *rest);

/* A command can be started: requests records from the producers to which some were returned. */
void sharing_ask(struct sharing *sharing, struct node *node);

/* Reports the results of the commands that have exited. */
void sharing_report(const struct sharing *sharing, struct node *node, struct runner *runner);
/* Reports a failed attempt. status: an exit status. */
void sharing_fail(struct node *node, link_id link, uint64_t offset, int status);

#endif
