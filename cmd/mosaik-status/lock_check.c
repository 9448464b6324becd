/*
 * lock_check.c - see lock_check.h.
 */
#include "cmd/mosaik-status/lock_check.h"

#include "core/base/memory.h"
#include "program/locks/lock_quorum.h"
#include "program/locks/lock_server_list.h"
#include "program/locks/lock_notes.h"
#include "program/locks/lock_service.h"

#define IDENTIFY_TIMEOUT 1000 /* msec for the handshakes that reveal the keys of the named servers */
#define POLL_EVERY 50         /* msec; a handshake is no event */

/* client: has the lock servers as its peers. */
static void check_majority(struct network_view *view, struct catalog_client *client, const struct overview_store *locks)
{
	struct lock_quorum *quorum = lock_quorum_open(client->runtime, catalog_client_catalog(view->client), &client->common,
		client == view->client ? LOCK_KEYS_PINNED : LOCK_KEYS_LEARNED);
	struct client_status status = {.status = locks->status};
	msec now = catalog_client_now(client);
	msec until = now + msec_min(IDENTIFY_TIMEOUT, (view->client->session.deadline - now) / 2);
	char missing[LOCK_QUORUM_MISSING_SIZE];

	status.member = overview_members(locks, &status.member_count);
	while (lock_quorum_judge(quorum, &status, false, missing) == LOCK_NO_MAJORITY) {
		now = catalog_client_now(client);
		if (now >= until || !catalog_client_wait(client, false, msec_min(until, now + POLL_EVERY))) {
			overview_add_no_majority(&view->overview, locks, missing, client != view->client);
			break;
		}
		catalog_client_drop_events(client);
	}
	lock_quorum_close(quorum);
	memory_free(status.member);
}

static void check_remembered(struct network_view *view, struct texts servers, const struct overview_store *locks)
{
	struct catalog_client client = {.common = view->client->common, .is_silent = true, .retries = true};

	client.common.peers = servers;
	client.common.ways = 0;
	/* The first client still uses its key and its port. */
	client.common.identity_path = NULL;
	if (lock_service_has_port(&client.common))
		client.common.bind_text = NULL;
	catalog_client_open(&client);
	check_majority(view, &client, locks);
	(void)catalog_client_close(&client, EXIT_YES);
}

static void check_leader(struct network_view *view, const struct overview_store *locks)
{
	const struct catalog_peer *leader = catalog_find(catalog_client_catalog(view->client), &locks->status.leader);
	enum lock_grace grace = leader ? lock_notes_grace(&leader->entry->card) : LOCK_GRACE_NONE;

	if (leader && lock_notes_is_paused(&leader->entry->card))
		overview_add_lock_pause(&view->overview);
	else if (grace != LOCK_GRACE_NONE)
		overview_add_lock_grace(&view->overview, grace == LOCK_GRACE_ENDLESS);
}

void lock_check(struct network_view *view)
{
	const struct common *common = &view->client->common;
	const struct id group = lock_service_group(common);
	const struct overview_store *locks = id_table_get(&view->overview.stores, &group);
	struct texts remembered = {0};

	/* These already have a problem that names the cause. */
	if (view->overview.isolation || (locks && (!locks->source || locks->status.health.level == HEALTH_DOWN)))
		return;
	if (locks)
		check_leader(view, locks);
	if (common->peers.count == 0 && !common->no_local)
		lock_server_list_read(common, &remembered);
	if (!locks && (common->host_config || remembered.count > 0))
		overview_add_no_lock_server(&view->overview);
	else if (locks && remembered.count > 0)
		check_remembered(view, remembered, locks);
	else if (locks)
		check_majority(view, view->client, locks);
	lock_server_list_free(&remembered);
}
