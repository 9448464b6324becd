/* records.c - see records.h. */
#include "cmd/mosaik-status/records.h"

#include "program/client/placement.h"
#include "program/client/placement_group.h"
#include "program/client/registry_reader.h"
#include "stores/pool/pool_lookup.h"

/* Without a quorum, the records of one member still name the hosts of each store. */
static enum query_level choose_level(const struct overview *overview)
{
	struct report_group report;

	TABLE_EACH (const struct overview_store, store, &overview->stores)
		if (bytes_equal(overview_store_name(store).kind, bytes_of_text(REGISTRY_KIND)) &&
			overview_freshest(store, &report) && report.status.health.level != HEALTH_DOWN)
			return QUERY_STRONG;
	return QUERY_LOCAL;
}

static bool read_list(struct registry_reader *reader, struct network_view *view)
{
	struct pool_progress progress = {.request.verb = POOL_LIST};
	struct pool_answer answer;

	do {
		if (!registry_reader_ask(reader, &progress.request, &answer))
			return false;
		for (size_t i = 0; i < answer.records; i++) {
			struct id group = placement_group(&answer.record[i], &view->client->common);

			overview_add_record(&view->overview, &group, &answer.record[i]);
		}
	} while (pool_progress_on_answer(&progress, &answer) == POOL_FOUND);
	return true;
}

static void find_buried(struct registry_reader *reader, struct overview *overview)
{
	struct pool_answer answer;

	TABLE_EACH (struct overview_store, store, &overview->stores) {
		const struct pool_request request = pool_lookup_by_generation(&(struct pool_spec){0},
			overview_unrecorded_generation(store));

		if (request.generation == 0)
			continue;
		if (!registry_reader_ask(reader, &request, &answer))
			return;
		store->is_buried = pool_lookup_is_destroyed(&answer);
	}
}

void records_read(struct network_view *view)
{
	struct registry_reader reader;

	if (!placement_has_registry(catalog_client_catalog(view->client)))
		return;
	registry_reader_open(&reader, view->client, choose_level(&view->overview));
	view->overview.has_all_records = read_list(&reader, view);
	if (view->overview.has_all_records)
		find_buried(&reader, &view->overview);
	registry_reader_close(&reader);
}
