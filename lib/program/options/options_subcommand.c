/*
 * options_subcommand.c - finds a subcommand by its name or synonym, and the options that it takes.
 */
#include "program/options/options_internal.h"

#include <string.h>

#include "core/base/check.h"
#include "program/options/suggest.h"

static const struct synonym {
	const char *word;
	const char *verb;
} synonyms[] = {
	{"rm", "del"},
	{"del", "rm"},
	{"set", "put"},
};

const char *options_synonym(const char *word)
{
	for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++)
		if (strcmp(synonyms[i].word, word) == 0)
			return synonyms[i].verb;
	return NULL;
}

const struct subcommand *options_next_subcommand(const struct command *command, const struct subcommand *row)
{
	size_t size = command->subcommand_size > 0 ? command->subcommand_size : sizeof *row;

	row = row ? (const void *)((const char *)row + size) : command->subcommands;
	return row && row->name ? row : NULL;
}

static const struct subcommand *find_by_name(const struct command *command, const char *name)
{
	for (const struct subcommand *row = NULL; name && (row = options_next_subcommand(command, row)) != NULL;)
		if (strcmp(row->name, name) == 0)
			return row;
	return NULL;
}

const struct subcommand *options_find_subcommand(const struct command *command, const char *word)
{
	const struct subcommand *row = find_by_name(command, word);

	return row || !word ? row : find_by_name(command, options_synonym(word));
}

const char *options_synonym_of(const struct command *command, const struct subcommand *verb)
{
	for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++)
		if (strcmp(synonyms[i].verb, verb->name) == 0 && !find_by_name(command, synonyms[i].word))
			return synonyms[i].word;
	return NULL;
}

/* The subcommands of a serve line are kinds. */
static bool lists(const struct command *command, const struct subcommand *row, const char *option)
{
	if (!row->options)
		return false;
	const char *kinds = command->kinds && options_has_word(command->kinds, row->name) ? row->name : command->kinds;

	return options_has_word(row->options, option) || (kinds && setting_options_include(kinds, row->options, option));
}

bool options_is_scoped(const struct command *command, const char *option)
{
	for (const struct subcommand *row = NULL; (row = options_next_subcommand(command, row)) != NULL;)
		if (lists(command, row, option))
			return true;
	/* A setting that no subcommand lists applies to none. */
	return command->kinds && setting_options_include(command->kinds, "@create", option);
}

bool options_is_taken(const struct command *command, const struct subcommand *verb, const char *option)
{
	return lists(command, verb, option) || !options_is_scoped(command, option);
}

const struct subcommand *options_subcommand(const struct command *command, const char *word)
{
	const struct subcommand *found = options_find_subcommand(command, word);

	ASSERT(command->subcommands);
	if (!word)
		usage_error("missing subcommand; usage: %s %s", command->name, command->usage);
	if (found) {
		options_tell_verb(found->name);
		return found;
	}
	suggest_verb(command, "subcommand", word);
	usage_error("unknown subcommand '%s'", word);
}
