/*
 * subcommands.h - the functions in the table of settings.c. Each takes the operands, of which the first is its own name, and
 * returns the exit status.
 */
#ifndef CATALOG_SUBCOMMANDS_H
#define CATALOG_SUBCOMMANDS_H

#include "program/client/catalog_client.h"
#include "cmd/mosaik-catalog/settings.h"

/* Opens the client and returns its first catalog, which is borrowed. Exits if there is none, after printing the reason. */
const struct catalog *subcommand_connect(struct catalog_client *guest);

typedef int subcommand_run(const struct catalog_settings *settings, int count, char **operand);

#define ANY_NUMBER 0

struct catalog_row {
	struct subcommand row;
	subcommand_run *run;
	int operands_max;           /* including the subcommand's own name */
	/* OFFLINE needs no network. ENDLESS has no deadline unless -W says so. */
	enum { CATALOG_BRIEF, CATALOG_OFFLINE, CATALOG_ENDLESS } span;
};

subcommand_run list_run;        /* peers, tags, streams */
subcommand_run groups_run;
subcommand_run stores_run;
subcommand_run consumers_run;
subcommand_run clients_run;
subcommand_run backlog_run;
subcommand_run metrics_run;
subcommand_run top_run;
subcommand_run self_run;        /* me */
subcommand_run self_id;         /* id */
subcommand_run watch_run;
subcommand_run wait_run;
subcommand_run ping_run;
subcommand_run explain_run;
subcommand_run explain_id;      /* id of a group or a store */
subcommand_run graph_run;
subcommand_run doctor_run;
subcommand_run announce_run;

#endif
