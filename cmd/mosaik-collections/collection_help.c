/*
 * collection_help.c - options of the collection commands whose help depends on the verb.
 */
#include "cmd/mosaik-collections/collection_settings.h"

const struct help_note collection_help_notes[] = {
	{"vec", "tail", "--count", "print the last N values (default 10)"},
	{"vec", "tail", "--follow", "keep printing values as they are appended"},
	{"pqueue", "work", "--count", "exit after N attempts"},
	{"pqueue", "take work", "--retry", "allow N+1 attempts per job; prefer --attempts"},
	{NULL, "create", "--if-absent", "accept an existing store with other limits"},
	{NULL, "watch", "--from VERSION", "start at this version, or after a cursor"},
	{.subcommands = NULL},
};
