/*
 * lock_trust.c - see lock_trust.h.
 */
#include "cmd/mosaik-gateway/lock_trust.h"

#include <stdio.h>

#include "core/base/memory.h"
#include "cmd/shared/locks/lock_server_list.h"
#include "cmd/shared/locks/lock_bootstrap.h"

struct lock_trust {
	struct catalog_client *catalog;
	struct lock_quorum *named; /* for the servers of -p; NULL: there are none */
	struct id history;         /* of the last status */
};

struct lock_trust *lock_trust_new(struct catalog_client *catalog)
{
	struct lock_trust *trust = memory_new(sizeof *trust);

	trust->catalog = catalog;
	if (catalog->common.peers.count > 0)
		trust->named = lock_quorum_open(catalog->runtime, catalog_client_catalog(catalog), &catalog->common,
			LOCK_KEYS_PINNED);
	return trust;
}

void lock_trust_free(struct lock_trust *trust)
{
	if (trust->named)
		lock_quorum_close(trust->named);
	memory_free(trust);
}

static bool keeps_lease(const struct lock_quorum *quorum, const struct client_status *status, bool has_lease)
{
	return has_lease && !lock_quorum_is_elsewhere(quorum, status);
}

static bool have_keys(const struct texts *servers)
{
	struct dial dial;

	for (size_t i = 0; i < servers->count; i++)
		if (local_parse_token(servers->text[i], &dial) != OK || id_is_zero(&dial.peer))
			return false;
	return servers->count > 0;
}

/*
 * A command with -p may have remembered host names or bare addresses, which this node has not dialled. The listed servers then
 * stand in for them, and those that the catalog lacks count as missing, so that the majority is never smaller.
 */
static void substitute_listed(const struct catalog *catalog, struct texts *servers)
{
	size_t count = servers->count;

	lock_server_list_free(servers);
	lock_server_list_add_listed(catalog, servers);
	if (servers->count < count)
		servers->text = memory_resize(servers->text, count * sizeof *servers->text);
	while (servers->count < count)
		servers->text[servers->count++] = memory_copy_text("a remembered server that is not listed");
}

static bool accepts_learned(struct catalog_client *client, struct client_status *status, bool has_lease,
	char missing[LOCK_QUORUM_MISSING_SIZE])
{
	const struct catalog *catalog = catalog_client_catalog(client);
	struct common common = client->common, servers = common;

	common.peers = (struct texts){.count = 0};
	if (!common.no_local)
		lock_server_list_read(&common, &common.peers);
	bool are_remembered = common.peers.count > 0;

	if (!have_keys(&common.peers))
		substitute_listed(catalog, &common.peers);
	struct lock_quorum *quorum = lock_quorum_open(NULL, catalog, &common, LOCK_KEYS_LEARNED);
	bool has_majority = common.peers.count > 0 && lock_quorum_holds(quorum, status, missing);
	bool accepts = has_majority || keeps_lease(quorum, status, has_lease);

	servers.peers = lock_quorum_counted(quorum);
	if (has_majority && !are_remembered)
		lock_server_list_remember(&servers, status);
	else if (has_majority && lock_quorum_has_retired(quorum, status))
		(void)lock_server_list_renew(&common, status, catalog);
	lock_quorum_close(quorum);
	lock_server_list_free(&common.peers);
	return accepts;
}

bool lock_trust_accepts(struct lock_trust *trust, struct client_status *status, bool has_lease,
	char missing[LOCK_QUORUM_MISSING_SIZE])
{
	missing[0] = '\0';
	if (!status->status.online || lock_quorum_is_from_observer(status))
		return false;
	if (!id_equal(&trust->history, &status->status.lineage))
		(void)lock_bootstrap_warn_if_unrequested(&status->status.lineage);
	trust->history = status->status.lineage;
	if (!trust->named)
		return accepts_learned(trust->catalog, status, has_lease, missing);
	return lock_quorum_holds(trust->named, status, missing) || keeps_lease(trust->named, status, has_lease);
}
