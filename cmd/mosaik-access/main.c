/*
 * mosaik-access - the certificate authority of a network: issues and revokes host certificates.
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "cmd/mosaik-access/subcommands.h"
#include "cmd/shared/options/printed.h"

static const struct access_route {
	const char *name;
	subcommand_run *run;
	int operands_min, operands_max;
	const char *needs;
} routes[] = {
	{"init", init_run, 1, 1, "the path of a new CA directory"},
	{"issue", issue_run, 2, 2, "a CA directory and a host name"},
	{"invite", invite_run, 2, 2, "a CA directory and a host name"},
	/* join refuses further operands itself, without printing them. */
	{"join", join_run, 0, INT_MAX, "the path of a new network file"},
	{"hosts", hosts_run, 1, 1, "a CA directory"},
	{"enforce", enforce_run, 1, 1, "a CA directory"},
	{"revoke", revoke_run, 1, 2, "a CA directory"},
};

/* Returns NULL if the word is not a subcommand. */
static const struct access_route *route_of(const char *word)
{
	for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++)
		if (strcmp(routes[i].name, word) == 0)
			return &routes[i];
	return NULL;
}

/* The environment may already name the network file that join is about to create, so join must not read it. */
static void ignore_network_if_joining(char **argv)
{
	const struct access_route *route = NULL;

	for (char **word = argv + 1; *word && !route; word++)
		route = route_of(*word);
	if (route && route->run == join_run)
		unsetenv("MOSAIK_NETWORK_FILE");
}

int main(int argc, char **argv)
{
	struct access_settings settings = settings_defaults;

	ignore_network_if_joining(argv);
	int first = options_parse(&command, argc, argv, &settings);
	const struct access_route *route = route_of(options_subcommand(&command, &settings.common, argv[first])->name);
	char **operand = argv + first + 1;
	int count = argc - first - 1;

	ASSERT(route != NULL);
	if (count < route->operands_min || (count > 0 && operand[0][0] == '\0'))
		usage_error("'%s' needs %s", route->name, route->needs);
	if (count > route->operands_max)
		usage_error("unexpected operand '%s'", operand[route->operands_max]);
	int status = route->run(&settings, operand);
	options_free(&command, &settings);
	return printed_end(status);
}
