/*
 * clients.c - the `clients` subcommand.
 */
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "program/client/client_rows.h"
#include "program/client/view.h"

#define TIMEOUT 2000 /* msec */

int clients_run(const struct catalog_settings *settings, int, char **)
{
	struct catalog_client guest = {.common = settings->common};

	listing_check(&settings->common, client_rows_columns);
	subcommand_connect(&guest);
	struct listing *listing = listing_open(&settings->common, client_rows_columns);
	struct network_view view = view_open(&guest, REPORT_OF_CLIENTS);

	view_ask_all(&view, TIMEOUT);
	client_rows_put(view.survey, catalog_client_catalog(&guest), listing);
	size_t missing = survey_count(view.survey, SURVEY_SILENT) + survey_count(view.survey, SURVEY_TRUNCATED);
	int status = print_close(listing);

	if (missing > 0)
		warn("clients may be missing, because %zu of the nodes sent no complete report; see 'mosaik status'", missing);
	view_close(&view);
	return catalog_client_close_or_fail(&guest, status);
}
