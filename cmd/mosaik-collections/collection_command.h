/*
 * collection_command.h - what mosaik-map, -vec, -set, -cell, -once and -pqueue have in common. Their verbs are
 * the rows of verbs_table.c.
 */
#ifndef CMD_COLLECTION_COMMAND_H
#define CMD_COLLECTION_COMMAND_H

#include "cmd/mosaik-collections/subcommands.h"

struct collection_program {
	enum collection_kind kind;
	const char *name;                          /* "mosaik-map" */
	const char *const *examples;               /* ends with NULL */
	const char *everyday;                      /* see struct command */
};

int collection_main(const struct collection_program *program, int argc, char **argv);

#endif
