/*
 * stores_health.c - whether the stores of a daemon can serve clients; see stores.h.
 */
#include "cmd/mosaik-bootstrap/stores_internal.h"

#include <stdio.h>

#include "cmd/mosaik-bootstrap/supervisor.h"
#include "consensus/member/group_role.h"

/* Returns why this replica is not ready, or NULL if it is. */
static const char *obstacle_of(const struct served_store *store)
{
	struct group_status status;

	if (store->phase != STORE_SERVED || !store->host.participant.group)
		return "is not served";
	if (participant_faults_lacks_ticket(&store->host.participant))
		return "is not served: this node has no valid ticket";
	if (store->host.participant.quarantine.phase == QUARANTINE_WAITING)
		return "is not served: its data is damaged";
	if (supervisor_is_down(store->machine))
		return "has no running state machine";
	group_status(store->host.participant.group, &status);
	if (condition_is_disk_fault(status.health.own))
		return "cannot write to its disk";
	if (status.health.level == HEALTH_DOWN)
		return "has no quorum";
	if (group_role_awaits_replay(store->host.participant.group))
		return "is replaying its log";
	if (group_refuses_clients(store->host.participant.group))
		return "cannot reach its leader";
	if (group_redirects(store->host.participant.group))
		return "is served by another history";
	return readiness_text(group_role_readiness(store->host.participant.group));
}

/* The stores work without a quorum of the registry, and neither a stuck creation nor a move affects a client. */
static const char *health_obstacle(const struct served_store *store)
{
	if (!store->is_configured || store->source == SOURCE_FOUNDING || store->source == SOURCE_MOVING)
		return NULL;
	if (store->source != SOURCE_REGISTRY)
		return obstacle_of(store);
	enum readiness readiness = stores_group(store) ? group_role_readiness(stores_group(store)) : READINESS_ALONE;

	return readiness == READINESS_ALONE ? NULL : readiness_text(readiness);
}

bool stores_can_serve(const struct stores *stores, struct buffer *obstacles)
{
	size_t before = obstacles->size;

	for (const struct served_store *store = stores ? stores->first : NULL; store; store = store->next) {
		const char *obstacle = health_obstacle(store);
		char line[ENTRY_NAME_MAX + 64];

		if (!obstacle)
			continue;
		snprintf(line, sizeof line, "%s '%s' %s\n", store->host.line.kind, store->host.line.name, obstacle);
		buffer_append(obstacles, bytes_of_text(line));
	}
	return obstacles->size == before;
}
