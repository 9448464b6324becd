/*
 * mosaik-access - the certificate authority of a network: issues and revokes host certificates.
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "cmd/mosaik-access/subcommands.h"
#include "cmd/options/printed.h"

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
	{"join", join_run, 1, INT_MAX, "the path of a new network file"},
	{"hosts", hosts_run, 1, 1, "a CA directory"},
	{"enforce", enforce_run, 1, 1, "a CA directory"},
	{"revoke", revoke_run, 1, 2, "a CA directory"},
};

static const struct access_route *route_of(const char *name)
{
	size_t i = 0;

	while (i < sizeof routes / sizeof routes[0] && strcmp(routes[i].name, name) != 0)
		i++;
	ASSERT(i < sizeof routes / sizeof routes[0]);
	return &routes[i];
}

/* The environment may already name the network file that join is about to create, so join must not read it. */
static void ignore_network_if_joining(char **argv)
{
	for (char **word = argv + 1; *word; word++) {
		for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
			if (strcmp(*word, routes[i].name) != 0)
				continue;
			if (routes[i].run == join_run)
				unsetenv("MOSAIK_NETWORK_FILE");
			return;
		}
	}
}

int main(int argc, char **argv)
{
	struct access_settings settings = settings_defaults;

	ignore_network_if_joining(argv);
	int first = options_parse(&command, argc, argv, &settings);
	const struct access_route *route = route_of(options_subcommand(&command, &settings.common, argv[first])->name);
	char **operand = argv + first + 1;
	int count = argc - first - 1;

	if (count < route->operands_min || (count > 0 && operand[0][0] == '\0'))
		usage_error("'%s' needs %s", route->name, route->needs);
	if (count > route->operands_max)
		usage_error("unexpected operand '%s'", operand[route->operands_max]);
	int status = route->run(&settings, operand);
	options_free(&command, &settings);
	return printed_end(status);
}
