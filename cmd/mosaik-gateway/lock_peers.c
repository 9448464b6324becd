/*
 * lock_peers.c - see lock_peers.h.
 */
#include "cmd/mosaik-gateway/lock_peers.h"

#include <stdio.h>

#include "core/base/memory.h"
#include "program/locks/lock_server_list.h"
#include "program/locks/lock_bootstrap.h"

struct lock_peers {
	struct catalog_client *catalog;
	struct lock_quorum *named; /* for the servers of -p; NULL: there are none */
	struct id history;         /* the last trusted one */
};

struct lock_peers *lock_peers_new(struct catalog_client *catalog)
{
	struct lock_peers *peers = memory_new(sizeof *peers);

	peers->catalog = catalog;
	if (catalog->common.peers.count > 0)
		peers->named = lock_quorum_open(catalog->runtime, catalog_client_catalog(catalog), &catalog->common,
			LOCK_KEYS_PINNED);
	return peers;
}

void lock_peers_free(struct lock_peers *peers)
{
	if (peers->named)
		lock_quorum_close(peers->named);
	memory_free(peers);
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
	size_t count = servers->count > 0 ? servers->count : 1;

	lock_server_list_free(servers);
	lock_server_list_add_listed(catalog, servers);
	if (servers->count < count)
		servers->text = memory_resize(servers->text, count * sizeof *servers->text);
	while (servers->count < count)
		servers->text[servers->count++] = memory_copy_text("a server that is not listed");
}

static enum lock_verdict judge_learned(struct catalog_client *client, const struct client_status *status, bool has_lease,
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
	enum lock_verdict verdict = lock_quorum_judge(quorum, status, has_lease, missing);

	servers.peers = lock_quorum_counted(quorum);
	if (verdict == LOCK_TRUSTED && !are_remembered)
		lock_server_list_remember(&servers, status);
	else if (verdict == LOCK_TRUSTED && lock_quorum_has_retired(quorum, status))
		(void)lock_server_list_renew(&common, status, catalog);
	lock_quorum_close(quorum);
	lock_server_list_free(&common.peers);
	return verdict;
}

enum lock_verdict lock_peers_judge(struct lock_peers *peers, const struct client_status *status, bool has_lease,
	char missing[LOCK_QUORUM_MISSING_SIZE])
{
	enum lock_verdict verdict = peers->named ? lock_quorum_judge(peers->named, status, has_lease, missing)
						 : judge_learned(peers->catalog, status, has_lease, missing);

	if (verdict == LOCK_TRUSTED && !id_equal(&peers->history, &status->status.lineage)) {
		(void)lock_bootstrap_warn_if_unrequested(&status->status.lineage);
		peers->history = status->status.lineage;
	}
	if (!status->status.online)
		missing[0] = '\0'; /* the missing leader is the cause */
	return verdict;
}
