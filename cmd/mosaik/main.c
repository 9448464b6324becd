/*
 * mosaik - `mosaik produce ...` becomes `mosaik-produce ...`.
 *
 * The program is first looked for beside this one, so that a build tree or an unpacked archive uses its own parts,
 * and then in PATH, where anybody may add a mosaik-something. It replaces this process: signals, descriptors and the
 * exit status are its own.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cmd/mosaik/settings.h"
#include "program/options/exit.h"
#include "program/options/suggest.h"
#include "io/os/core_dump.h"
#include "io/os/program_path.h"

#define NAME_MAX_SIZE 64   /* of a command's name */

/* Returns only if the program could not be run. */
static void run(const char *program, char **argv)
{
	char path[PATH_MAX];

	core_dump_restore();
	if (program_path_beside_us(program, path))
		execv(path, argv);
	execvp(program, argv);
}

_Noreturn static void unknown(const char *word)
{
	suggest_verb(&command, "command", word);
	usage_error("unknown command '%s': mosaik-%s is not in this program's directory or in PATH", word, word);
}

/* A command is one plain word: "../x" would leave the folder, "-x" would be an option. */
static bool is_plain(const char *word)
{
	size_t size = strlen(word);

	return size > 0 && size < NAME_MAX_SIZE && strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789-") == size &&
	       *word != '-';
}

_Noreturn static void dispatch(const char *word, char **argv)
{
	char program[sizeof "mosaik-" + NAME_MAX_SIZE];

	if (!is_plain(word))
		unknown(word);
	snprintf(program, sizeof program, "mosaik-%s", word);
	argv[0] = program;
	run(program, argv);
	if (errno == ENOENT || errno == ENOTDIR)
		unknown(word);
	fail(EXIT_NOT_RUNNABLE, "exec", NULL, "cannot run %s: %s", program, strerror(errno));
}

/* Answers -h or -V for this program. */
_Noreturn static void answer(char *option)
{
	char name[] = "mosaik";
	char *argv[] = {name, option, NULL};

	(void)options_parse(&command, 2, argv, &(struct mosaik_settings){.common = COMMON_DEFAULTS(MSEC_NEVER)});
	fail(EXIT_BUG, "help", NULL, "internal error: %s did not exit", option);
}

static bool is_built_in(const char *word)
{
	return *word != '\0' && options_has_word("help version -h --help", word);
}

/* Shows the short help, which is always there, while manual pages may not be installed. words: [COMMAND [SUBCOMMAND]], NULL. */
_Noreturn void launcher_help(char **words)
{
	char option[] = "-h";

	if (words[0] && !is_built_in(words[0]))
		dispatch(words[0], (char *[]){NULL, option, words[1], NULL});
	answer(option);
}

_Noreturn void launcher_version(char **words)
{
	answer(words[0] && is_built_in(words[0]) ? (char[]){"-h"} : (char[]){"-V"});
}

int main(int argc, char **argv)
{
	struct mosaik_settings settings = settings_defaults;
	int first = options_parse(&command, argc, argv, &settings);
	const struct launcher_row *row = (const void *)options_find_subcommand(&command, argv[first]);

	if (first == argc)
		usage_error("missing command; use one of: bootstrap, produce, consume, stream, group, map, vec, set, cell, once, pqueue, status, catalog, backup, gateway, node, access, key, help");
	if (row && row->built_in)
		row->built_in(argv + first + 1);
	dispatch(argv[first], argv + first);
}
