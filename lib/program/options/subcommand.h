/*
 * subcommand.h - one subcommand of a program; see options.h.
 */
#ifndef CMD_SUBCOMMAND_H
#define CMD_SUBCOMMAND_H

/* A program with subcommands has one table, whose rows start with this struct and continue with the function that runs. */
struct subcommand {
	const char *name;                      /* NULL ends a table */
	const char *operands;                  /* "[PEER]"; "" for none. tests/cmd/operands.bats tries every form */
	const char *help;                      /* the rest of its line in the program's -h */
	const char *options;                   /* long names, separated by blanks. One that no row lists belongs to all */
	const char *page;                      /* for its own -h: lines of up to 78 columns; NULL: `help` */
};

#endif
