/*
 * options_help.c - -h for users, and --list-options for the tests that compare it with man pages and completions.
 *
 * -h fits a small terminal: examples first, because they answer most questions; then the program's own options, one
 * per line; then the common ones. Options for which there is no line left are omitted; the man page describes them.
 */
#include "cmd/options/options_internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"

#define LEFT_COLUMN 26
#define LINE_MAX_SIZE 80
#define FOOT_LINES 1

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

/* Formats "-n, --network NAME" or "--stats[=DUR]". */
static void row_format(const struct option_row *row, char *out, size_t size)
{
	char letter[] = {'-', row->letter, '\0'};
	const char *value = row->value ? row->value : "";

	snprintf(out, size, "%s%s--%s%s%s%s%s", row->letter ? letter : "", row->letter ? ", " : "",
		row->name, row->kind == OPTION_OPTIONAL_DURATION ? "[=" : "",
		row->value && row->kind != OPTION_OPTIONAL_DURATION ? " " : "", value,
		row->kind == OPTION_OPTIONAL_DURATION ? "]" : "");
}

static void add_row(struct help_page *page, const struct option_row *row)
{
	char left[LINE_MAX_SIZE];

	ASSERT(row->help);
	row_format(row, left, sizeof left);
	page_add(page, "  %-*s %s\n", LEFT_COLUMN, left, row->help);
}

/* Subcommands without help of their own share the line of the next one that has it: "tags|streams|groups". Returns that one. */
static const struct subcommand *add_subcommand(struct help_page *page, const struct subcommand *row)
{
	char left[LINE_MAX_SIZE];
	size_t size = 0;

	for (; !row->help; row++) {
		ASSERT(row->name);
		size += (size_t)snprintf(left + size, sizeof left - size, "%s|", row->name);
	}
	snprintf(left + size, sizeof left - size, "%s %s", row->name, row->operands);
	page_add(page, "  %-*s %s\n", LEFT_COLUMN, left, row->help);
	return row;
}

/* Adds the common options in the order of their table, which begins with the most important ones. */
static void add_common(struct help_page *page, const struct option_rows *rows)
{
	for (size_t i = rows->own; i < rows->count && page_lines(page) + FOOT_LINES < OPTIONS_HELP_LINES_MAX; i++)
		add_row(page, rows->row[i]);
}

void options_print_help(const struct command *command, const struct option_rows *rows)
{
	struct help_page page = {.size = 0};

	page_add(&page, "usage: %s %s\n", command->name, command->usage);
	for (size_t i = 0; command->examples && command->examples[i]; i++)
		page_add(&page, "  %s\n", command->examples[i]);
	page_add(&page, "\n");
	for (const struct subcommand *row = command->subcommands; row && row->name; row++)
		row = add_subcommand(&page, row);
	for (size_t i = 0; i < rows->own; i++)
		if (rows->row[i]->help)
			add_row(&page, rows->row[i]);
	ASSERT(page_lines(&page) + FOOT_LINES <= OPTIONS_HELP_LINES_MAX);
	add_common(&page, rows);
	page_add(&page, "See 'man %s' for all options.\n", command->name);
	ASSERT(page_lines(&page) <= OPTIONS_HELP_LINES_MAX);
	fwrite(page.text, 1, page.size, stdout);
}

void options_print_list(const struct command *command, const struct option_rows *rows)
{
	printf("-h --help\n-V --version\n");
	for (size_t i = 0; i < rows->count; i++) {
		const struct option_row *row = rows->row[i];

		if (row->letter)
			printf("-%c ", row->letter);
		printf("--%s", row->name);
		if (row->value)
			printf(row->kind == OPTION_OPTIONAL_DURATION ? "[=%s]" : " %s", row->value);
		printf("\n");
	}
	for (const struct subcommand *row = command->subcommands; row && row->name; row++)
		printf("subcommand %s\n", row->name);
}
