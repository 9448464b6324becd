/*
 * stores_health.c - the faults of the stores of a daemon, and whether they can serve clients; see stores.h.
 */
#include "cmd/mosaik-bootstrap/stores_internal.h"

#include <stdio.h>
#include <sys/statvfs.h>

#include "cmd/mosaik-bootstrap/serve_line.h"
#include "cmd/mosaik-bootstrap/supervisor.h"
#include "consensus/member/group_role.h"

/* ---- faults ---- */

static const char *why_unusable(const struct stores *stores, int status)
{
	const uint64_t room_min = 64u << 10;   /* bytes; enough for an empty store */
	struct statvfs disk;
	bool is_full = stores->data && statvfs(stores->data, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < room_min;

	if (status == NAME_IS_PLACED)
		return "the pool has placed a store of that name";
	if (status == EXIT_REFUSED)
		return "the host certificate does not allow it";
	if (status == EXIT_SYSTEM)
		return "the daemon lacks file descriptors, processes or memory";
	if (status == EXIT_CONFIG)
		return "its data has other options, another owner or a newer version";
	return is_full ? "its data cannot be used, and its disk is full" : "its data cannot be used";
}

bool stores_awaits_expect(const struct served_store *store)
{
	return stores_group(store) && stores_lacks_expect(store) && !group_role(store->host.participant.group).has_entries;
}

static bool awaits_keep(const struct served_store *store)
{
	return stores_group(store) && store->host.line.has_ambiguous_keep &&
		!group_role(store->host.participant.group).has_entries;
}

/* No client depends on a copy that the pool is creating or moving. */
static bool opens_routinely(const struct served_store *store)
{
	return (store->life.source == SOURCE_FOUNDING || store->life.source == SOURCE_MOVING) &&
		(store->life.phase != LIFE_OPENING || store->life.slow_at != MSEC_NEVER);
}

void stores_set_fault(struct served_store *store)
{
	char text[ENTRY_NAME_MAX + 1] = "", shortage[ENTRY_NAME_MAX / 2];

	participant_memory_describe(&store->life.shortage, shortage, sizeof shortage);
	if (store->life.shortage.phase != SHORTAGE_NONE)
		snprintf(text, sizeof text, "%s '%.80s' is not served: %s", store->host.line.kind, store->host.line.name,
			shortage);
	else if (store->life.phase == LIFE_CLOSED && store->life.backoff > 0)
		snprintf(text, sizeof text, "%s '%s' is not served: %s", store->host.line.kind, store->host.line.name,
			why_unusable(store->stores, store->open_status));
	else if ((replica_life_is_queued(&store->life) || store->life.phase == LIFE_OPENING) && !opens_routinely(store))
		snprintf(text, sizeof text, "%s '%s' is not served: it is being opened%s", store->host.line.kind,
			store->host.line.name,
			store->life.phase == LIFE_OPENING && store->life.slow_at == MSEC_NEVER ? SLOW_OPEN : "");
	else if (store->life.phase == LIFE_TAKEN_OVER)
		snprintf(text, sizeof text, "%s '%s' is not served: another key owns its data, and no leader was found",
			store->host.line.kind, store->host.line.name);
	else if (supervisor_is_down(store->machine))
		snprintf(text, sizeof text, "%s '%s' has no running state machine", store->host.line.kind,
			store->host.line.name);
	else if (store->life.removal.phase == REMOVAL_BLOCKED)
		snprintf(text, sizeof text, "%s '%s' has no serve line, and is served only until the daemon restarts",
			store->host.line.kind, store->host.line.name);
	else if (awaits_keep(store))
		snprintf(text, sizeof text, "stream '%.80s' is not created: " SERVE_LINE_AMBIGUOUS_KEEP, store->host.line.name);
	else if (stores_awaits_expect(store))
		snprintf(text, sizeof text, "%s '%s' only joins existing replicas, because of require-expect",
			store->host.line.kind, store->host.line.name);
	bool is_unserved = (store->life.phase == LIFE_CLOSED && store->life.backoff > 0) ||
		replica_life_is_queued(&store->life) || store->life.phase == LIFE_OPENING ||
		store->life.phase == LIFE_TAKEN_OVER || store->life.phase == LIFE_TOO_LARGE || awaits_keep(store);

	store->fault = is_unserved ? FAULT_NOT_SERVED : stores_awaits_expect(store) ? FAULT_NO_EXPECT : FAULT_OTHER;
	node_set_fault(runtime_node(store->stores->session->runtime), store->host.line.listed,
		(struct node_fault){store->fault, store->host.line.kind, store->host.line.name, text[0] ? text : NULL});
}

/* The operator may believe that the store runs as the configuration says. */
void stores_set_conflict_fault(const struct served_store *store)
{
	char about[ENTRY_NAME_MAX + 16], text[ENTRY_NAME_MAX + 96];
	bool has_fault = store->life.is_configured && store->conflict && is_open(store);

	snprintf(about, sizeof about, "rules %s", store->host.line.listed);
	snprintf(text, sizeof text, "%s '%s' %s", store->host.line.kind, store->host.line.name,
		has_fault ? store->conflict : "");
	node_set_fault(runtime_node(store->stores->session->runtime), about,
		(struct node_fault){FAULT_OTHER, store->host.line.kind, store->host.line.name, has_fault ? text : NULL});
}

void stores_review_fault(struct served_store *store)
{
	if ((store->fault == FAULT_NO_EXPECT && !stores_awaits_expect(store)) ||
		(store->fault == FAULT_NOT_SERVED && store->life.phase == LIFE_SERVED && !awaits_keep(store)))
		stores_set_fault(store);
}

/* ---- readiness ---- */

/* Returns why this replica is not ready, or NULL if it is. */
static const char *obstacle_of(const struct served_store *store)
{
	struct group_status status;

	if (!stores_group(store))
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
	if (!store->life.is_configured || store->life.source == SOURCE_FOUNDING || store->life.source == SOURCE_MOVING)
		return NULL;
	if (store->life.source != SOURCE_REGISTRY)
		return obstacle_of(store);
	enum readiness readiness = stores_group(store) ? group_role_readiness(stores_group(store)) : READINESS_ALONE;

	return readiness == READINESS_ALONE ? NULL : readiness_text(readiness);
}

bool stores_can_serve(const struct stores *stores, struct buffer *obstacles)
{
	size_t before = obstacles->size;

	if (!stores)
		return true;
	STORES_EACH (store, stores) {
		const char *obstacle = health_obstacle(store);
		char line[ENTRY_NAME_MAX + 64];

		if (!obstacle)
			continue;
		snprintf(line, sizeof line, "%s '%s' %s\n", store->host.line.kind, store->host.line.name, obstacle);
		buffer_append(obstacles, bytes_of_text(line));
	}
	return obstacles->size == before;
}
