/*
 * options_help.c - -h for users, and --list-options for the completions and for the tests that compare it with man pages.
 *
 * -h prints the usage and the examples. It then lists the subcommands of a program that has some, and otherwise the options.
 * After a subcommand, both describe only that subcommand and the options that it takes.
 */
#include "program/options/options_internal.h"

#include <stdio.h>
#include <string.h>

#define LEFT_COLUMN 26
#define LINE_MAX_SIZE 80
#define PROGRAM_PREFIX "mosaik-"

/* ---- notes ---- */

static bool is_about(const struct help_note *note, const char *option)
{
	return strcspn(note->subject + 2, " ") == strlen(option) && strncmp(note->subject + 2, option, strlen(option)) == 0;
}

/* Returns the note on an option of the subcommand; NULL if there is none. */
static const struct help_note *find_note(const struct command *command, const struct subcommand *verb, const char *option)
{
	for (const struct help_note *note = command->notes; note && note->subcommands; note++)
		if ((!note->programs || options_has_word(note->programs, command->name + strlen(PROGRAM_PREFIX))) &&
			(verb ? options_has_word(note->subcommands, verb->name) : !*note->subcommands) && is_about(note, option))
			return note;
	return NULL;
}

/* Fills *out with the row as `verb` shows it. Returns false if the subcommand does not take the option. */
static bool row_for(const struct command *command, const struct subcommand *verb, const struct option_row *row,
	struct option_row *out)
{
	const struct help_note *note = find_note(command, verb, row->name);

	*out = *row;
	if (note) {
		const char *value = strchr(note->subject, ' ');

		out->value = value ? value + 1 : row->value;
		out->help = note->text;
	}
	return (!note || note->text) && (!verb || options_is_taken(command, verb, row->name));
}

/* ---- options ---- */

/* Formats "-n, --network NAME" or "--stats[=DUR]". */
static void row_format(const struct option_row *row, char *out, size_t size)
{
	char letter[] = {'-', row->letter, '\0'};
	const char *value = row->value ? row->value : "";

	snprintf(out, size, "%s%s--%s%s%s%s%s", row->letter ? letter : "", row->letter ? ", " : "",
		row->name, row->kind == OPTION_OPTIONAL_DURATION ? "[=" : "",
		row->value && row->kind != OPTION_OPTIONAL_DURATION && !options_has_optional_text(row) ? " " : "", value,
		row->kind == OPTION_OPTIONAL_DURATION ? "]" : "");
}

/* Starts at the cursor, and indents the lines after the first. */
static void print_lines(const char *text, int indent)
{
	for (const char *line = text; *line;) {
		int size = (int)strcspn(line, "\n");

		printf("%*s%.*s\n", line == text ? 0 : indent, "", size, line);
		line += size + (line[size] == '\n');
	}
}

/* Prints the program's own options, or those that it shares with other programs. */
static void print_options(const struct command *command, const struct option_rows *rows, const struct subcommand *verb,
	bool are_common)
{
	const char *heading = are_common ? "\nCommon options:\n" : "\nOptions:\n";

	for (size_t i = are_common ? rows->own : 0; i < (are_common ? rows->count : rows->own); i++) {
		struct option_row row;
		char left[LINE_MAX_SIZE];

		if (!row_for(command, verb, rows->row[i], &row) || !row.help)
			continue;
		row_format(&row, left, sizeof left);
		printf("%s  %-*s ", heading, LEFT_COLUMN, left);
		if (row.kind == OPTION_FRAMING && command->framings)
			printf("use one of: %s\n", command->framings);
		else
			print_lines(row.help, LEFT_COLUMN + 3);
		heading = "";
	}
}

/* ---- pages ---- */

static void print_subcommands(const struct command *command)
{
	size_t width = 0;

	for (const struct subcommand *row = NULL; (row = options_next_subcommand(command, row)) != NULL;)
		if (strlen(row->name) + strlen(row->operands) > width)
			width = strlen(row->name) + strlen(row->operands);
	printf("\nSubcommands:\n");
	for (const struct subcommand *row = NULL; (row = options_next_subcommand(command, row)) != NULL;)
		printf("  %s %-*s  %s\n", row->name, (int)(width - strlen(row->name)), row->operands, row->help);
}

static void print_program(const struct command *command)
{
	printf("usage: %s %s\n", command->name, command->usage);
	for (size_t i = 0; command->examples && command->examples[i]; i++)
		printf("  %s\n", command->examples[i]);
	if (command->subcommands)
		print_subcommands(command);
}

static void print_verb(const struct command *command, const struct subcommand *verb)
{
	const char *synonym = options_synonym_of(command, verb);

	printf("usage: %s %s [options]%s%s\n  ", command->name, verb->name, *verb->operands ? " " : "", verb->operands);
	print_lines(verb->page ? verb->page : verb->help, 2);
	if (synonym)
		printf("  '%s' is a synonym.\n", synonym);
}

void options_print_help(const struct command *command, const struct option_rows *rows, const struct subcommand *verb)
{
	int program = (int)strcspn(command->name, " ");

	if (verb)
		print_verb(command, verb);
	else
		print_program(command);
	if (command->subcommands && !verb && command->name[program] == '\0') {
		printf("\nSee '%s SUBCOMMAND -h' for options, and 'man %s'.\n", command->name, command->name);
		return;
	}
	print_options(command, rows, verb, false);
	print_options(command, rows, verb, true);
	printf("\nSee 'man %.*s'.\n", program, command->name);
}

void options_print_list(const struct command *command, const struct option_rows *rows, const struct subcommand *verb)
{
	printf("-h --help\n-V --version\n");
	for (size_t i = 0; i < rows->count; i++) {
		struct option_row row;

		if (!row_for(command, verb, rows->row[i], &row))
			continue;
		if (row.letter)
			printf("-%c ", row.letter);
		printf("--%s", row.name);
		if (row.value)
			printf(row.kind == OPTION_OPTIONAL_DURATION ? "[=%s]" : options_has_optional_text(&row) ? "%s" : " %s", row.value);
		printf("\n");
	}
	for (const struct subcommand *row = NULL; !verb && (row = options_next_subcommand(command, row)) != NULL;) {
		const char *synonym = options_synonym_of(command, row);

		printf("subcommand %s\n", row->name);
		if (synonym)
			printf("subcommand %s\n", synonym);
	}
}
