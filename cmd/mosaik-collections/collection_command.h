/*
 * collection_command.h - what mosaik-map, -vec, -set, -cell, -once and -pqueue have in common. Each of these programs
 * is a table: its name, its kind, and a line of help for each verb. What the verbs do is written here, once.
 *
 *      serve                        a replica: collection_serve_run
 *      get put del ...              a verb of verbs.h, asked of a member: collection_verb_run
 *      watch wait update ...        everything else: a row in the table of routes in collection_command.c
 */
#ifndef CMD_COLLECTION_COMMAND_H
#define CMD_COLLECTION_COMMAND_H

#include "cmd/mosaik-collections/subcommands.h"

/* The rows of help that all six programs have. */
#define COLLECTION_HELP_REPAIR {"resolve", "STORE", NULL}, {"recover", "STORE", NULL}, {"declare-dead", "STORE PEER", NULL}, \
	{"drop", "STORE", "repair or delete a store"}
#define COLLECTION_HELP_EXPORT {"dump", "STORE", NULL}, {"load", "STORE", "export JSON lines; merge JSON lines, TSV or CSV"}
#define COLLECTION_HELP_STATUS {"status", "STORE", NULL}, {"members", "STORE [-f]", "show health; list replicas (-f: follow changes)"}
/* The options that all six programs have. */
#define COLLECTION_OPTIONS "types key format separator header data from-survivors new-key discard history archive expect reader lan id " \
	"keep-vote wan local min-version print-version initial retry settle from count value absent follow members"

struct collection_program {
	enum collection_kind kind;
	const char *name;                          /* "mosaik-map" */
	const char *const *examples;               /* ends with NULL */
	const struct subcommand *subcommands;      /* each a verb of the kind or a route */
	const char *options;                       /* names of rows of collection_settings.h: "types data expect" */
};

int collection_main(const struct collection_program *program, int argc, char **argv);

#endif
