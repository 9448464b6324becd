/*
 * options_help.c - -h and --help for users, and --list-options for the completions and for the tests that compare it with man pages.
 *
 * The help has the usage and the examples. It then lists the subcommands of a program that has some, and otherwise the options.
 * After a subcommand, it describes only that subcommand and the options that it takes.
 * -h must fit a screen of 40 lines, so it describes the frequent subcommands and options, and only names the others.
 */
#include "program/options/options_internal.h"

#include <stdio.h>
#include <string.h>

#include "core/base/minmax.h"
#include "core/base/text.h"

#define LEFT_COLUMN 26
#define LINE_MAX_SIZE 80
#define PROGRAM_PREFIX "mosaik-"
#define FREQUENT_COMMON "peer wait json columns"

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

/* A page of the help. */
struct help_page {
	const struct command *command;
	const struct option_rows *rows;
	const struct subcommand *verb;   /* NULL: the whole program */
	enum help_length length;
};

/* Continues a list of names that begins with "More:". *column is 0 before the first name. */
static void print_name(size_t *column, const char *prefix, const char *name)
{
	size_t size = 1 + strlen(prefix) + strlen(name);

	if (*column == 0 || *column + size > LINE_MAX_SIZE) {
		printf(*column == 0 ? "  More:" : "\n       ");
		*column = strlen("  More:");
	}
	printf(" %s%s", prefix, name);
	*column += size;
}

static bool is_described(const struct help_page *page, size_t index)
{
	const char *name = page->rows->row[index]->name;

	if (page->length == HELP_FULL)
		return true;
	if (page->command->frequent)
		return options_has_word(page->command->frequent, name);
	return index < page->rows->own || options_has_word(FREQUENT_COMMON, name);
}

/* Prints the heading only if an option follows it. Returns whether it has. */
static bool print_options(const struct help_page *page, const char *heading, size_t first, size_t end)
{
	for (size_t i = first; i < end; i++) {
		struct option_row row;
		char left[LINE_MAX_SIZE];

		if (!is_described(page, i) || !row_for(page->command, page->verb, page->rows->row[i], &row) || !row.help)
			continue;
		row_format(&row, left, sizeof left);
		printf("%s  %-*s ", heading, LEFT_COLUMN, left);
		if (row.kind == OPTION_FRAMING && page->command->framings)
			printf("use one of: %s\n", page->command->framings);
		else
			print_lines(row.help, LEFT_COLUMN + 3);
		heading = "";
	}
	return *heading == '\0';
}

static void print_short_options(const struct help_page *page)
{
	bool has_heading = print_options(page, "\nOptions:\n", 0, page->rows->count);
	size_t column = 0;

	for (size_t i = 0; i < page->rows->count; i++) {
		struct option_row row;

		if (is_described(page, i) || !row_for(page->command, page->verb, page->rows->row[i], &row) || !row.help)
			continue;
		if (!has_heading && column == 0)
			printf("\nOptions:\n");
		print_name(&column, "--", row.name);
	}
	if (column > 0)
		printf("\n");
}

/* ---- pages ---- */

static void print_subcommands(const struct command *command, const char *everyday)
{
	size_t width = 0, column = 0;

	for (const struct subcommand *row = NULL; (row = options_next_subcommand(command, row)) != NULL;)
		if (!everyday || options_has_word(everyday, row->name))
			width = u64_max(width, strlen(row->name) + strlen(row->operands));
	printf("\nSubcommands:\n");
	for (struct bytes rest = bytes_of_text(everyday ? everyday : "*"); rest.size > 0;) {
		struct bytes name = text_take(&rest, " ");

		for (const struct subcommand *row = NULL; (row = options_next_subcommand(command, row)) != NULL;)
			if (!everyday || text_is(name, row->name))
				printf("  %s %-*s  %s\n", row->name, (int)(width - strlen(row->name)), row->operands, row->help);
	}
	for (const struct subcommand *row = NULL; everyday && (row = options_next_subcommand(command, row)) != NULL;)
		if (!options_has_word(everyday, row->name))
			print_name(&column, "", row->name);
	if (column > 0)
		printf("\n");
}

/* Prints the name as the examples spell it, such as "mosaik map" for the program mosaik-map. */
static void print_command(const struct command *command)
{
	if (strncmp(command->name, PROGRAM_PREFIX, strlen(PROGRAM_PREFIX)) == 0)
		printf("mosaik %s", command->name + strlen(PROGRAM_PREFIX));
	else
		printf("%s", command->name);
}

static void print_program(const struct command *command, enum help_length length)
{
	printf("usage: ");
	print_command(command);
	printf(" %s\n", command->usage);
	for (size_t i = 0; command->examples && command->examples[i]; i++)
		printf("  %s\n", command->examples[i]);
	if (command->subcommands)
		print_subcommands(command, length == HELP_SHORT ? command->everyday : NULL);
}

static void print_verb(const struct command *command, const struct subcommand *verb)
{
	const char *synonym = options_synonym_of(command, verb);

	printf("usage: ");
	print_command(command);
	printf(" %s [options]%s%s\n  ", verb->name, *verb->operands ? " " : "", verb->operands);
	print_lines(verb->page ? verb->page : verb->help, 2);
	if (synonym)
		printf("  '%s' is a synonym.\n", synonym);
}

void options_print_help(const struct command *command, const struct option_rows *rows, const struct subcommand *verb,
	enum help_length length)
{
	const struct help_page page = {command, rows, verb, length};
	int program = (int)strcspn(command->name, " ");

	if (verb)
		print_verb(command, verb);
	else
		print_program(command, length);
	if (command->subcommands && !verb && command->name[program] == '\0') {
		printf("\nSee '");
		print_command(command);
		printf(" SUBCOMMAND -h' for options, and 'man %s'.\n", command->name);
		return;
	}
	if (length == HELP_SHORT) {
		print_short_options(&page);
		printf("\nSee --help for all options, and 'man %.*s'.\n", program, command->name);
		return;
	}
	(void)print_options(&page, "\nOptions:\n", 0, rows->own);
	(void)print_options(&page, "\nCommon options:\n", rows->own, rows->count);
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
