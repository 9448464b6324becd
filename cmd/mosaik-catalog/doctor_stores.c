/*
 * doctor_stores.c - reports the groups and stores that are not healthy.
 */
#include "cmd/mosaik-catalog/doctor.h"
#include "cmd/mosaik-catalog/groups.h"

#define PATIENCE 4000 /* msec for the catalog and the reports */

static void check_store(void *self, const struct id *id, const char *name, const struct group_status *status)
{
	struct doctor *doctor = self;
	char short_id[ID_SHORT_SIZE];

	id_format_short(id, short_id);
	if (name == NULL)
		name = short_id;
	if (status == NULL || status->health.level == HEALTH_GOOD)
		return;
	doctor_say(doctor, status->health.level == HEALTH_DOWN ? DOCTOR_FAIL : DOCTOR_WARN, "store",
		"%s is %s, with %u of %u voters up: run mosaik status", name,
		status->health.level == HEALTH_DOWN ? "down" : "degraded", status->voters_up, status->voters);
}

void doctor_stores(struct doctor *doctor)
{
	struct catalog_client guest = {.common = doctor->settings->common};
	enum doctor_level worst = doctor->worst;

	guest.common.identity_path = NULL;
	guest.common.bind_text = doctor->common.bind_text;
	guest.common.has_wait = false;
	if (!guest.common.has_timeout || guest.common.timeout > PATIENCE)
		guest.common.timeout = PATIENCE;
	catalog_client_open(&guest);
	if (catalog_client_fetch(&guest)) {
		catalog_client_merge_all(&guest);
		groups_visit(&guest, check_store, doctor);
	}
	(void)catalog_client_close(&guest, EXIT_YES); /* the other checks have reported the nodes that do not answer */
	doctor->worst = worst;                        /* scripts use the exit status as a test of connectivity */
}
