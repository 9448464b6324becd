/*
 * mosaik-node - acts on all stores of a host: drains, removes or recovers it, or ends an upgrade.
 */
#include <string.h>

#include "cmd/shared/client/remove.h"
#include "cmd/mosaik-node/drain.h"
#include "cmd/mosaik-node/end_upgrade.h"
#include "cmd/mosaik-node/recover.h"
#include "cmd/mosaik-node/rekey.h"
#include "cmd/shared/options/printed.h"
#include "cmd/shared/session/host_access.h"

static int run(const struct node_settings *settings, int count, char **operand)
{
	const char *name = options_subcommand(&command, &settings->common, count > 0 ? operand[0] : NULL)->name;
	bool is_rekey = strcmp(name, "rekey") == 0;
	int wanted = is_rekey || strcmp(name, "remove") == 0 ? 2 : 1;
	bool is_local = wanted == 1 && strcmp(name, "end-upgrade") != 0;

	if (count > wanted)
		usage_error("unexpected operand '%s'%s", operand[wanted],
			is_local ? ": run this command on the host of the daemon" : "");
	if (strcmp(name, "recover") == 0)
		return recover_run(settings);
	if (strcmp(name, "end-upgrade") == 0)
		return end_upgrade_run(settings);
	if (is_local)
		return strcmp(name, "drain") == 0 ? drain_run(settings) : resume_run(settings);
	if (count < wanted)
		usage_error("%s needs %s", name,
			is_rekey ? "the file with the old network secret" : "a host name or an id prefix");
	if (is_rekey)
		return rekey_run(settings, operand[1]);
	options_require_network(&settings->common);
	return remove_everywhere(&settings->common, &settings->keys, operand[1]);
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
