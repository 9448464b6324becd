/*
 * mosaik-catalog - who is there: peers, tags, streams, groups; and why something is not.
 *
 * All subcommands except `announce` ask members for their catalog as guests and never join. Nobody lists them, and
 * nobody is told when they leave.
 */
#include <stdlib.h>
#include <string.h>

#include "cmd/mosaik-catalog/settings.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "cmd/shared/options/exit.h"
#include "cmd/shared/options/printed.h"

#define ANY_NUMBER 0

static const struct catalog_route {
	const char *name;
	subcommand_run *run;
	int operands_max;        /* including the subcommand's own name */
	bool offline;            /* needs no network */
	bool endless;            /* no deadline unless -W says so */
} routes[] = {
	{"peers", list_run, 2, false, false},
	{"tags", list_run, 1, false, false},
	{"streams", list_run, 1, false, false},
	{"groups", groups_run, 1, false, false},
	{"consumers", consumers_run, 2, false, false},
	{"backlog", backlog_run, 2, false, false},
	{"metrics", metrics_run, 2, false, false},
	{"top", top_run, 1, false, true},
	{"me", self_run, 1, false, false},
	{"id", self_id, ANY_NUMBER, true, false},
	{"watch", watch_run, ANY_NUMBER, false, true},
	{"wait", wait_run, 1, false, false},
	{"ping", ping_run, 2, false, false},
	{"explain", explain_run, 3, false, false},
	{"graph", graph_run, 1, false, false},
	{"doctor", doctor_run, 1, false, false},
	{"announce", announce_run, ANY_NUMBER, false, true},
};

const struct catalog *subcommand_connect(struct catalog_client *guest)
{
	catalog_client_open(guest);
	if (!catalog_client_fetch(guest))
		exit(catalog_client_close_or_fail(guest, EXIT_YES));
	return catalog_client_catalog(guest);
}

static const struct catalog_route *route_of(const char *name)
{
	const struct catalog_route *route = routes;

	while (strcmp(route->name, name) != 0)
		route++;   /* the name is there: options_subcommand has found it in a table with the same names */
	return route;
}

static int run(struct catalog_settings *settings, int count, char **operand)
{
	const char *name = options_subcommand(&command, &settings->common, count > 0 ? operand[0] : NULL)->name;
	const struct catalog_route *route = route_of(name);

	if (!route->offline)
		options_require_network(&settings->common);
	if (route->operands_max != ANY_NUMBER && count > route->operands_max)
		usage_error("unexpected operand '%s'", operand[route->operands_max]);
	if (route->endless && !settings->common.has_timeout)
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
