/*
 * mosaik-catalog - who is there: peers, tags, streams, groups; and why something is not.
 *
 * All subcommands except `announce` ask members for their catalog as guests and never join. Nobody lists them, and
 * nobody is told when they leave.
 */
#include <stdlib.h>

#include "cmd/mosaik-catalog/settings.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "program/options/exit.h"
#include "program/options/printed.h"

const struct catalog *subcommand_connect(struct catalog_client *guest)
{
	catalog_client_open(guest);
	if (!catalog_client_fetch(guest))
		exit(catalog_client_close_or_fail(guest, EXIT_YES));
	return catalog_client_catalog(guest);
}

static int run(struct catalog_settings *settings, int count, char **operand)
{
	const struct catalog_row *route = (const void *)options_subcommand(&command, operand[0]);

	if (route->span != CATALOG_OFFLINE)
		options_require_network(&settings->common);
	if (route->operands_max != ANY_NUMBER && count > route->operands_max)
		usage_error("unexpected operand '%s'", operand[route->operands_max]);
	if (route->span == CATALOG_ENDLESS && !settings->common.has_timeout)
		settings->common.timeout = MSEC_NEVER;
	if (route->run == announce_run) {
		options_read_variable(&command, settings, "tag", "MOSAIK_TAGS");
		command.check(settings);
	}
	return route->run(settings, count, operand);
}

int main(int argc, char **argv)
{
	struct catalog_settings settings = settings_defaults;
	int first = options_parse(&command, argc, argv, &settings);
	int status = run(&settings, argc - first, argv + first);

	options_free(&command, &settings);
	return printed_end(status);
}
