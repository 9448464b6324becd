/*
 * mosaik-access - the certificate authority of a network: issues and revokes host certificates.
 */
#include <stdlib.h>

#include "cmd/mosaik-access/subcommands.h"
#include "program/options/host_config.h"
#include "program/options/printed.h"

/* The environment may already name the network file that join is about to create, so join must not read it. */
static void ignore_network_if_joining(char **argv)
{
	const struct access_row *route = NULL;

	for (char **word = argv + 1; *word && !route; word++)
		route = (const void *)options_find_subcommand(&command, *word);
	if (!route || route->run != join_run)
		return;
	(void)host_config_user(); /* the variable also keeps commands from using the user's file */
	unsetenv("MOSAIK_NETWORK_FILE");
}

int main(int argc, char **argv)
{
	struct access_settings settings = settings_defaults;

	ignore_network_if_joining(argv);
	int first = options_parse(&command, argc, argv, &settings);
	const struct access_row *route = (const void *)options_subcommand(&command, argv[first]);
	char **operand = argv + first + 1;
	int count = argc - first - 1;

	if (count < route->operands_min || (count > 0 && operand[0][0] == '\0'))
		usage_error("'%s' needs %s", route->row.name, route->needs);
	if (count > route->operands_max)
		usage_error("unexpected operand '%s'", operand[route->operands_max]);
	int status = route->run(&settings, operand);
	options_free(&command, &settings);
	return printed_end(status);
}
