/*
 * mosaik-tdx - makes, prints and verifies Intel TDX quotes. It is a separate program so that nodes parse no X.509 for it.
 */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "cmd/mosaik-tdx/subcommands.h"
#include "program/options/exit.h"
#include "program/options/printed.h"
#include "io/os/file.h"
#include "io/tdx/tdx_quote.h"

static void read_input(const char *path, struct buffer *out)
{
	bool is_stdin = !path || strcmp(path, "-") == 0;
	int error;

	if (!path && isatty(STDIN_FILENO))
		usage_error("give the file of a ticket or quote, or pipe it to stdin");
	error = is_stdin ? file_read(STDIN_FILENO, TDX_QUOTE_MAX, out) : file_read_path(path, TDX_QUOTE_MAX, out);
	if (error != 0)
		fail(EXIT_IO, "ticket", NULL, "cannot read '%s': %s", is_stdin ? "stdin" : path, strerror(error));
}

int main(int argc, char **argv)
{
	struct tdx_settings settings = settings_defaults;
	int first = options_parse(&command, argc, argv, &settings), count = argc - first - 1, status;
	const struct tdx_row *verb = (const void *)options_subcommand(&command, argv[first]);
	int least = verb->needs != NULL, most = least + (verb->input == TDX_READS_TICKET);
	char **operand = argv + first + 1;
	struct buffer input = {0};

	if (count > most)
		usage_error("unexpected operand '%s'", operand[most]);
	if (count < least)
		usage_error("%s needs %s", verb->row.name, verb->needs);
	if (verb->input == TDX_READS_TICKET)
		read_input(operand[least], &input);
	status = verb->run(&(struct tdx_call){&settings, operand[0], buffer_bytes(&input)});
	if (fflush(stdout) != 0 || ferror(stdout))
		fail(EXIT_IO, "stdout", NULL, "cannot write to stdout: %s", strerror(errno));
	buffer_fini(&input);
	options_free(&command, &settings);
	return printed_whole(status);
}
