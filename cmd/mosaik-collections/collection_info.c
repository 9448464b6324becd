/* collection_info.c - `info`: the size and the settings of a collection. */
#include "cmd/mosaik-collections/subcommands.h"

#include <errno.h>

#include "program/client/store_report.h"
#include "program/kinds/store_edit.h"
#include "program/options/printed.h"

int collection_info_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct collection_shape shape;
	struct store_report report;
	struct store_info info;
	size_t rows;

	store_report_init_collection(&report, collection_kind_name(invocation->kind));
	listing_check(&settings->common, report.column);
	struct remote *remote = collection_find(invocation, (struct remote_wanted){.is_brief = true}, &shape);
	int status = store_edit_read(remote, settings->local ? QUERY_LOCAL : QUERY_STRONG, &info);

	if (status != EXIT_YES)
		return remote_free(remote, status);
	struct listing *listing = listing_open(&settings->common, report.column);

	store_report_fill_collection(&report, &info, listing);
	listing_end_row(listing);
	if (listing_finish(listing, &rows) != OK)
		status = printed_not(errno);
	listing_free(listing);
	return remote_free(remote, status);
}
