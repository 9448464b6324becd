/*
 * list.c - the `peers`, `tags` and `streams` subcommands: fetches the catalog once and prints it.
 */
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"

int list_run(const struct catalog_settings *settings, int count, char **operand)
{
	const char *what = operand[0], *peer = count > 1 ? operand[1] : NULL;      /* a host name or id prefix */
	struct catalog_client guest = {.common = settings->common};
	int status;

	print_check(settings, what);
	subcommand_connect(&guest);
	status = print_catalog(settings, what, peer, &guest);
	return catalog_client_close_or_fail(&guest, status);
}
