/*
 * doctor_stores.c - reports the groups and stores that are not healthy.
 */
#include "program/client/view.h"
#include "cmd/mosaik-catalog/doctor.h"

#define PATIENCE 4000 /* msec for the catalog and the reports */

static void check_store(struct doctor *doctor, const struct overview_store *store)
{
	struct report_group group;
	const struct group_status *status = &group.status;
	char short_id[ID_SHORT_SIZE];

	if (store->listed_replicas == 0 || !overview_freshest(store, &group) || status->health.level == HEALTH_GOOD)
		return;
	id_format_short(&store->id, short_id);
	doctor_say(doctor, status->health.level == HEALTH_DOWN ? DOCTOR_FAIL : DOCTOR_WARN, "store",
		"%s is %s, with %u of %u voters up: run mosaik status", store->listed ? store->listed : short_id,
		status->health.level == HEALTH_DOWN ? "down" : "degraded", status->voters_up, status->voters);
}

void doctor_stores(struct doctor *doctor)
{
	struct catalog_client guest = {.common = doctor->settings->common};

	guest.common.identity_path = NULL;
	guest.common.bind_text = doctor->common.bind_text;
	guest.common.has_wait = false;
	if (!guest.common.has_timeout || guest.common.timeout > PATIENCE)
		guest.common.timeout = PATIENCE;
	catalog_client_open(&guest);
	if (catalog_client_fetch(&guest)) {
		catalog_client_merge_all(&guest);
		struct network_view view = view_open(&guest, REPORT_OF_GROUPS);
		view_ask_stores(&view);
		for (size_t i = 0; i < view.overview.stores.count; i++)
			check_store(doctor, view.overview.stores.slot[i].value);
		view_close(&view);
	}
	(void)catalog_client_close(&guest, EXIT_YES); /* the other checks have reported the nodes that do not answer */
}
