/*
 * mosaik-node - acts on all stores of a host: drains, removes or recovers it. It also ends an upgrade, and dismisses reports.
 */
#include "cmd/mosaik-node/settings.h"
#include "program/options/printed.h"
#include "program/session/host_access.h"

static int run(struct node_settings *settings, int count, char **operand)
{
	const struct node_row *verb = (const void *)options_subcommand(&command, operand[0]);
	int wanted = verb->needs ? 2 : 1, most = wanted + (verb->target == NODE_HAS_OPERANDS);

	if (count > most)
		usage_error("unexpected operand '%s'%s", operand[most],
			verb->target == NODE_IS_LOCAL ? ": run this command on the host of the daemon" : "");
	if (count < wanted)
		usage_error("%s needs %s", verb->row.name, verb->needs);
	settings->operand = operand[1];
	settings->group = count > 2 ? operand[2] : NULL;
	return verb->run(settings);
}

int main(int argc, char **argv)
{
	struct node_settings settings = settings_defaults;
	int first = options_parse(&command, argc, argv, &settings);

	host_access_act_as_daemon(&settings.common);
	int status = run(&settings, argc - first, argv + first);

	options_free(&command, &settings);
	return printed_end(status);
}
