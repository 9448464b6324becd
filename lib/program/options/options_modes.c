/* options_modes.c - refuses an option in a subcommand or mode in which it does not apply; see struct option_modes. */
#include "program/options/options_internal.h"

#include <stdio.h>
#include <string.h>

#define PHRASE_SIZE 96

/* A parsed command line. */
struct parsed_line {
	const struct command *command;
	const struct common *common;
	const struct subcommand *verb; /* NULL: the program has none */
	struct option_rows rows;
};

static bool has_bit(const uint64_t *bits, size_t row)
{
	return (bits[row / 64] >> row % 64 & 1) != 0;
}

bool options_is_off(const struct option_row *row, const void *settings)
{
	const void *field = (const char *)settings + row->offset;

	if (row->kind == OPTION_NUMBER)
		return *(const uint64_t *)field == 0;
	if (row->kind == OPTION_DURATION)
		return *(const msec *)field == 0;
	return row->kind == OPTION_FLAG && !*(const bool *)field;
}

bool options_was_typed(const struct command *command, const struct common *common, const char *option)
{
	struct option_rows rows;

	options_rows(command, &rows);
	for (size_t i = 0; i < rows.count; i++)
		if (strcmp(rows.row[i]->name, option) == 0)
			return has_bit(common->said, i);
	return false;
}

static bool is_active_in(const struct parsed_line *line, size_t row, const char *names)
{
	return names && has_bit(line->common->active, row) && options_has_word(names, line->rows.row[row]->name);
}

static const char *origin_of(const struct parsed_line *line, size_t row)
{
	return has_bit(line->common->said, row) ? "" : " (from the environment)";
}

[[noreturn]] static void refuse(const struct parsed_line *line, size_t row, const char *mode, const char *advice)
{
	if (line->verb)
		options_tell_verb(line->verb->name);
	usage_error("--%s%s does not apply %s%s%s", line->rows.row[row]->name, origin_of(line, row), mode, advice ? "; " : "",
		advice ? advice : "");
}

/* Refuses the first option of `modes` that is in effect. `mode` is a phrase such as "with --replicated". */
static void refuse_any(const struct parsed_line *line, const struct option_modes *modes, const char *mode)
{
	if (modes->subcommands && !options_has_word(modes->subcommands, line->verb->name))
		return;
	for (size_t i = 0; i < line->rows.count; i++)
		if (is_active_in(line, i, modes->options))
			refuse(line, i, mode, modes->advice);
}

static void check_row(const struct parsed_line *line, const struct option_modes *modes)
{
	bool has_command = line->common->behind > 0;
	char mode[PHRASE_SIZE];

	for (size_t i = 0; i < line->rows.count; i++) {
		const char *name = line->rows.row[i]->name;

		if (is_active_in(line, i, modes->not_with))
			snprintf(mode, sizeof mode, "with --%s%s", name, origin_of(line, i));
		else if (modes->only_with && options_has_word(modes->only_with, name) && !has_bit(line->common->active, i))
			snprintf(mode, sizeof mode, "without --%s", name);
		else
			continue;
		refuse_any(line, modes, mode);
	}
	const char *offended = has_command ? modes->not_with : modes->only_with;

	if (offended && options_has_word(offended, "CMD"))
		refuse_any(line, modes, has_command ? "with a command after '--'" : "without a command after '--'");
}

void options_check_modes(const struct command *command, const struct common *common, const char *word)
{
	struct parsed_line line = {.command = command, .common = common, .verb = options_find_subcommand(command, word)};
	char mode[PHRASE_SIZE];

	if (command->subcommands && !line.verb)
		return;
	options_rows(command, &line.rows);
	/* A variable serves all subcommands at once, so only the command line counts here. */
	for (size_t i = 0; line.verb && i < line.rows.count; i++) {
		if (has_bit(common->said, i) && !options_is_taken(command, line.verb, line.rows.row[i]->name)) {
			snprintf(mode, sizeof mode, "to '%s'", word);
			refuse(&line, i, mode, NULL);
		}
	}
	for (const struct option_modes *modes = command->modes; modes && modes->options; modes++)
		check_row(&line, modes);
}

void options_enter_mode(const struct command *command, const struct common *common, const char *word, const char *phrase)
{
	struct parsed_line line = {.command = command, .common = common};

	options_rows(command, &line.rows);
	for (const struct option_modes *modes = command->modes; modes->options; modes++)
		if (!modes->subcommands && modes->not_with && options_has_word(modes->not_with, word))
			refuse_any(&line, modes, phrase);
}

void options_allow_only(const struct command *command, const struct common *common, const char *allowed, const char *phrase)
{
	struct parsed_line line = {.command = command, .common = common};

	options_rows(command, &line.rows);
	for (size_t i = 0; i < line.rows.count; i++)
		if (has_bit(common->said, i) && !options_has_word(allowed, line.rows.row[i]->name))
			refuse(&line, i, phrase, NULL);
}
