/*
 * options_internal.h - shared by options*.c only: all rows of a command in one array, and the functions that read
 * values.
 */
#ifndef CMD_OPTIONS_INTERNAL_H
#define CMD_OPTIONS_INTERNAL_H

#include "program/options/setting_options.h"

#define OPTIONS_ROWS_MAX 128
#define OPTIONS_STATS_PERIOD 1000   /* msec; for --stats without a value */

/* An OPTION_TEXT whose placeholder starts with "[=" may lack its value, which is then "". */
static inline bool options_has_optional_text(const struct option_row *row)
{
	return row->kind == OPTION_TEXT && row->value[0] == '[' && row->value[1] == '=';
}

/* A command's own rows, then the common ones that it takes. */
struct option_rows {
	const struct option_row *row[OPTIONS_ROWS_MAX];
	struct option_row of_settings[SETTING_OPTIONS_MAX];
	size_t own;
	size_t count;
};

void options_rows(const struct command *command, struct option_rows *rows);

/* Reads `text` into the row's field. `source` ("--wait", "MOSAIK_WAIT") says in the error line where the text came from. */
void options_assign(const struct option_row *row, void *settings, const char *source, const char *text);
/* The same for a flag on the command line, or for an optional value that was left out. */
void options_assign_bare(const struct option_row *row, void *settings);
/* The same for a variable: a flag is 1/true/yes/on or 0/false/no/off, a count is a number, and a list has separators. */
void options_assign_variable(const struct option_row *row, void *settings, const char *source, const char *text);

/* Whether the variable is there and says yes. What it says is checked where an option has it. */
bool options_has_flag(const char *variable);

void options_drop_network(struct common *common);

/* Returns the other name under which the command accepts `verb`, or NULL. */
const char *options_synonym_of(const struct command *command, const struct subcommand *verb);
/* Returns whether a row lists the option, so that only such subcommands take it. */
bool options_is_scoped(const struct command *command, const char *option);
bool options_is_taken(const struct command *command, const struct subcommand *verb, const char *option);
/* Whether the row is a flag that is off, or a number or duration that is 0. */
bool options_is_off(const struct option_row *row, const void *settings);
/* Exits with 64 if an option does not apply to the mode, or to the subcommand `word`. An unknown subcommand is not checked. */
void options_check_modes(const struct command *command, const struct common *common, const char *word);

enum help_length { HELP_SHORT /* -h */, HELP_FULL /* --help */ };

/* verb: the subcommand to describe; NULL: the whole program. */
void options_print_help(const struct command *command, const struct option_rows *rows, const struct subcommand *verb,
	enum help_length length);
void options_print_list(const struct command *command, const struct option_rows *rows, const struct subcommand *verb);

/* Sets the name and the verbosity with which the program speaks on stderr from now on. */
void options_tell_as(const char *name, bool quiet, bool verbose);
void options_tell_verb(const char *verb); /* borrowed; usage errors then point to its help */
bool options_tell_has_place(void);   /* see options_tell_place */

#endif
