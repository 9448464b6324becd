/*
 * options_help.c - -h for users, and --list-options for the completions and for the tests that compare it with man pages.
 *
 * -h fits a small terminal: examples first, because they answer most questions; then the program's own options, one
 * per line; then the common ones. Options for which there is no line left are omitted; the man page describes them.
 * After a subcommand, both describe only that subcommand and the options that it takes.
 */
#include "cmd/shared/options/options_internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/base/check.h"

#define LEFT_COLUMN 26
#define LINE_MAX_SIZE 80
#define FOOT_LINES 1
#define PROGRAM_PREFIX "mosaik-"

/* The common options that matter most to a subcommand. */
#define COMMON_FIRST "network peer timeout wait json columns"
#define COMMON_LAST "ticket raw-ticket require-ticket"

/* The help text is built first and its lines are counted, so that it cannot outgrow the terminal unnoticed. */
struct help_page {
	char text[OPTIONS_HELP_LINES_MAX * 2 * LINE_MAX_SIZE];
	size_t size;
};

__attribute__((format(printf, 2, 3)))
static void page_add(struct help_page *page, const char *format, ...)
{
	va_list arguments;
	int size;

	va_start(arguments, format);
	size = vsnprintf(page->text + page->size, sizeof page->text - page->size, format, arguments);
	va_end(arguments);
	ASSERT(size >= 0 && (size_t)size < sizeof page->text - page->size);
	page->size += (size_t)size;
}

static size_t page_lines(const struct help_page *page)
{
	size_t lines = 0;

	for (size_t i = 0; i < page->size; i++)
		lines += page->text[i] == '\n';
	return lines;
}

static bool page_has_room(const struct help_page *page)
{
	return page_lines(page) + FOOT_LINES < OPTIONS_HELP_LINES_MAX;
}

/* ---- notes ---- */

static bool is_about(const struct help_note *note, const char *option)
{
	return strcspn(note->subject + 2, " ") == strlen(option) && strncmp(note->subject + 2, option, strlen(option)) == 0;
}

/* Returns the note on an option of the subcommand; NULL if there is none. */
static const struct help_note *find_note(const struct command *command, const struct subcommand *verb, const char *option)
{
	for (const struct help_note *note = command->notes; verb && note && note->subcommands; note++)
		if ((!note->programs || options_has_word(note->programs, command->name + strlen(PROGRAM_PREFIX))) &&
			options_has_word(note->subcommands, verb->name) && is_about(note, option))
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

enum rank { RANK_OF_VERB, RANK_OWN, RANK_COMMON_FIRST, RANK_COMMON, RANK_COMMON_LAST, RANK_OF_SOME_VERB, RANKS };

static enum rank rank_of(const struct command *command, const struct option_rows *rows, const struct subcommand *verb, size_t i)
{
	const char *name = rows->row[i]->name;

	if (i >= rows->own && verb && (options_has_word(COMMON_FIRST, name) || options_is_scoped(command, name)))
		return RANK_COMMON_FIRST;
	if (i >= rows->own)
		return verb && options_has_word(COMMON_LAST, name) ? RANK_COMMON_LAST : RANK_COMMON;
	if (!options_is_scoped(command, name))
		return RANK_OWN;
	return verb ? RANK_OF_VERB : RANK_OF_SOME_VERB;
}

/* Adds options by rank, and within a rank in the order of their table, until the page is full. */
static void add_options(struct help_page *page, const struct command *command, const struct option_rows *rows,
	const struct subcommand *verb)
{
	for (enum rank rank = 0; rank < RANKS; rank++) {
		for (size_t i = 0; i < rows->count && page_has_room(page); i++) {
			struct option_row row;
			char left[LINE_MAX_SIZE];

			if (rank_of(command, rows, verb, i) != rank || !row_for(command, verb, rows->row[i], &row) || !row.help)
				continue;
			row_format(&row, left, sizeof left);
			if (row.kind == OPTION_FRAMING && command->framings)
				page_add(page, "  %-*s use one of: %s\n", LEFT_COLUMN, left, command->framings);
			else
				page_add(page, "  %-*s %s\n", LEFT_COLUMN, left, row.help);
		}
	}
}

/* ---- pages ---- */

/* Subcommands without help of their own share the line of the next one that has it: "tags|streams|groups". Returns that one. */
static const struct subcommand *add_subcommand(struct help_page *page, const struct command *command, const struct subcommand *row)
{
	char left[LINE_MAX_SIZE];
	size_t size = 0;

	while (!row->help) {
		size += (size_t)snprintf(left + size, sizeof left - size, "%s|", row->name);
		row = options_next_subcommand(command, row);
		ASSERT(row);
	}
	snprintf(left + size, sizeof left - size, "%s %s", row->name, row->operands);
	page_add(page, "  %-*s %s\n", LEFT_COLUMN, left, row->help);
	return row;
}

/* Examples give way to subcommands, which are all listed. */
static void add_program(struct help_page *page, const struct command *command)
{
	struct help_page list = {.size = 0};

	page_add(&list, "\n");
	for (const struct subcommand *row = NULL; (row = options_next_subcommand(command, row)) != NULL;)
		row = add_subcommand(&list, command, row);
	page_add(page, "usage: %s %s\n", command->name, command->usage);
	for (size_t i = 0; command->examples && command->examples[i]; i++)
		if (page_lines(page) + page_lines(&list) + FOOT_LINES < OPTIONS_HELP_LINES_MAX)
			page_add(page, "  %s\n", command->examples[i]);
	page_add(page, "%s", list.text);
}

static void add_verb(struct help_page *page, const struct command *command, const struct subcommand *verb)
{
	const char *operands = verb->page_operands ? verb->page_operands : verb->operands;
	const char *synonym = options_synonym_of(command, verb);

	ASSERT(verb->page || verb->help);
	page_add(page, "usage: %s %s [options]%s%s\n", command->name, verb->name, *operands ? " " : "", operands);
	for (const char *line = verb->page ? verb->page : verb->help; *line;) {
		int size = (int)strcspn(line, "\n");

		page_add(page, "  %.*s\n", size, line);
		line += size + (line[size] == '\n');
	}
	if (synonym)
		page_add(page, "  '%s' is a synonym.\n", synonym);
	page_add(page, "\n");
}

void options_print_help(const struct command *command, const struct option_rows *rows, const struct subcommand *verb)
{
	struct help_page page = {.size = 0};
	int program = (int)strcspn(command->name, " ");

	if (verb)
		add_verb(&page, command, verb);
	else
		add_program(&page, command);
	add_options(&page, command, rows, verb);
	if (command->subcommands && !command->stop_at_operand && !verb && command->name[program] == '\0')
		page_add(&page, "See '%s SUBCOMMAND -h' and 'man %s' for all options.\n", command->name, command->name);
	else
		page_add(&page, "See 'man %.*s' for all options.\n", program, command->name);
	ASSERT(page_lines(&page) <= OPTIONS_HELP_LINES_MAX);
	fwrite(page.text, 1, page.size, stdout);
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
