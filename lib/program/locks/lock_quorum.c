/*
 * lock_quorum.c - see lock_quorum.h.
 */
#include "program/locks/lock_quorum.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "program/locks/lock_service.h"
#include "program/locks/lock_notes.h"
#include "program/options/group_key.h"

#define PROBE_AGAIN 2500   /* msec */

struct named_server {
	struct id key;               /* zero: unknown */
	struct id listed;            /* the peer whose entry listed the address; kept after the entry expires */
	bool is_replaced;            /* `key` is not the one in its token */
	struct group_client probe;
	msec probe_at;
};

struct lock_quorum {
	struct runtime *runtime;
	const struct catalog *catalog;
	const struct common *common;
	enum lock_quorum_keys keys;
	struct texts counted;
	struct named_server server[];
};

struct lock_quorum *lock_quorum_open(struct runtime *runtime, const struct catalog *catalog, const struct common *common,
	enum lock_quorum_keys keys)
{
	struct lock_quorum *quorum = memory_new(sizeof *quorum + common->peers.count * sizeof quorum->server[0]);

	quorum->runtime = runtime;
	quorum->catalog = catalog;
	quorum->common = common;
	quorum->keys = keys;
	quorum->counted.text = memory_new((common->peers.count + 1) * sizeof *quorum->counted.text);
	return quorum;
}

void lock_quorum_close(struct lock_quorum *quorum)
{
	for (size_t i = 0; i < quorum->common->peers.count; i++)
		group_client_fini(&quorum->server[i].probe);
	memory_free(quorum->counted.text);
	memory_free(quorum);
}

/* ---- keys ---- */

static struct dial dial_of(const struct lock_quorum *quorum, size_t number)
{
	struct dial dial;

	if (quorum->runtime)
		return runtime_named_peer(quorum->runtime, number);
	return local_parse_token(quorum->common->peers.text[number], &dial) == OK ? dial : (struct dial){.count = 0};
}

/* Every entry lists loopback. That address identifies a node only if the node has no other. */
static bool lists(const struct card *card, const struct address *address)
{
	bool is_listed = false, has_other = false;

	for (size_t i = 0; i < card->address_count; i++) {
		is_listed |= address_equal(&card->address[i], address);
		has_other |= !address_is_loopback(&card->address[i]);
	}
	return is_listed && !(has_other && address_is_loopback(address));
}

static void find_listed(struct named_server *server, const struct dial *dial, const struct catalog *catalog)
{
	size_t count = 0;

	CATALOG_EACH (peer, catalog) {
		bool is_there = false;

		for (size_t i = 0; i < dial->count; i++)
			is_there |= lists(&peer->entry->card, &dial->address[i]);
		if (is_there)
			server->listed = count++ == 0 ? peer->entry->card.peer : (struct id){{0}};
	}
}

static bool is_taken(const struct lock_quorum *quorum, const struct id *key)
{
	for (size_t i = 0; i < quorum->common->peers.count; i++)
		if (id_equal(&quorum->server[i].key, key))
			return true;
	return false;
}

/* A catalog entry is unverified, so it never maps two named peers to the same server. */
static void identify(struct lock_quorum *quorum)
{
	for (size_t i = 0; i < quorum->common->peers.count; i++)
		quorum->server[i].key = dial_of(quorum, i).peer;
	for (size_t i = 0; i < quorum->common->peers.count; i++) {
		struct named_server *server = &quorum->server[i];
		struct dial dial = dial_of(quorum, i);

		if (!id_is_zero(&server->key))
			continue;
		find_listed(server, &dial, quorum->catalog);
		if (!is_taken(quorum, &server->listed))
			server->key = server->listed;
	}
}

static bool has_learned_key(const struct lock_quorum *quorum, size_t number)
{
	struct dial dial;

	return quorum->keys == LOCK_KEYS_LEARNED && local_parse_token(quorum->common->peers.text[number], &dial) == OK &&
		!id_is_zero(&dial.peer) && dial.count > 0;
}

/*
 * Only the first address counts, because the others include loopback and container bridges, which every host has. It must not
 * be an address of another named server, and the server must not have moved away from it.
 */
static bool owns_first_address(const struct lock_quorum *quorum, size_t number)
{
	const struct dial own = dial_of(quorum, number);
	const struct catalog_peer *peer = catalog_find(quorum->catalog, &own.peer);

	for (size_t i = 0; i < quorum->common->peers.count; i++) {
		const struct dial other = dial_of(quorum, i);

		for (size_t j = 0; j < other.count && i != number; j++)
			if (address_equal(&other.address[j], &own.address[0]))
				return false;
	}
	return !peer || lists(&peer->entry->card, &own.address[0]);
}

/* The handshake reveals the key. The probe's own facts are ignored. */
static void probe(struct lock_quorum *quorum, size_t number)
{
	struct named_server *server = &quorum->server[number];
	struct dial dial = dial_of(quorum, number);
	msec now = runtime_now(quorum->runtime);
	struct group_client_options options;

	if (dial.count == 0 || now < server->probe_at)
		return;
	group_client_fini(&server->probe);
	dial.peer = (struct id){{0}};   /* another server may have taken over the address */
	if (has_learned_key(quorum, number))
		dial.count = 1;
	options = (struct group_client_options){.target = TARGET_PEER,
		.query = {LOCK_GROUP_KIND, LOCK_GROUP_NAME},
		.key = group_key(quorum->common, LOCK_GROUP_KIND, LOCK_GROUP_NAME, NULL),
		.group = lock_service_group(quorum->common),
		.peer = dial};
	group_client_init_direct(&server->probe, now, runtime_node(quorum->runtime), &options);
	server->probe_at = now + PROBE_AGAIN;
	memory_wipe(&options, sizeof options);
}

/* ---- the check ---- */

static bool is_elsewhere(const struct lock_evidence *evidence, const struct id *server)
{
	const struct catalog_peer *peer = catalog_find(evidence->self, server);

	return peer && lock_notes_is_elsewhere(&peer->entry->card, &evidence->status->lineage);
}

struct lock_evidence lock_quorum_evidence(const struct client_status *status)
{
	return (struct lock_evidence){status->peer, &status->status, status->member, status->member_count,
		.is_elsewhere = is_elsewhere};
}

static bool is_listed(const struct client_status *status, const struct id *peer)
{
	for (size_t i = 0; i < status->member_count; i++)
		if (id_equal(&status->member[i].member.peer, peer))
			return true;
	return false;
}

static struct id occupant_of(const struct lock_quorum *quorum, const struct client_status *status, size_t number)
{
	const struct dial dial = dial_of(quorum, number);

	if (quorum->runtime)
		return runtime_named_occupant(quorum->runtime, number);
	for (size_t i = 0; i < status->member_count && dial.count > 0; i++) {
		const struct catalog_peer *peer = catalog_find(quorum->catalog, &status->member[i].member.peer);

		if (peer && lists(&peer->entry->card, &dial.address[0]))
			return peer->entry->card.peer;
	}
	return (struct id){{0}};
}

/* A member replaces at most one server, so the size of a majority stays the same. */
static void follow_replacements(struct lock_quorum *quorum, const struct client_status *status,
	const struct lock_evidence *evidence)
{
	for (size_t i = 0; i < quorum->common->peers.count; i++) {
		struct named_server *server = &quorum->server[i];
		const struct id occupant = occupant_of(quorum, status, i);

		server->is_replaced = !lock_trust_counts(evidence, &server->key) && lock_trust_counts(evidence, &occupant) &&
			!is_taken(quorum, &occupant) && has_learned_key(quorum, i) && owns_first_address(quorum, i);
		if (server->is_replaced)
			server->key = occupant;
	}
}

/* A server whose key is not known could be any member. Within its own history, the status is more recent than the catalog. */
bool lock_quorum_has_retired(const struct lock_quorum *quorum, const struct client_status *status)
{
	const struct catalog *catalog = quorum->catalog;

	for (size_t i = 0; i < quorum->common->peers.count; i++) {
		const struct id *key = &quorum->server[i].key;
		const struct catalog_peer *peer = catalog_find(catalog, key);
		bool serves_apart = peer && lock_notes_is_server(&peer->entry->card) &&
			!lock_notes_is_in(&peer->entry->card, &status->status.lineage);

		if (quorum->server[i].is_replaced || (!id_is_zero(key) && !is_listed(status, key) && !serves_apart))
			return true;
	}
	return false;
}

/* A token is shortened to its addresses. A list that does not fit ends with "...". */
static void add_missing(char list[LOCK_QUORUM_MISSING_SIZE], const char *named)
{
	const char *at = strchr(named, '@'), *address = at ? at + 1 : named;
	size_t size = strlen(list);

	if (snprintf(list + size, LOCK_QUORUM_MISSING_SIZE - size, "%s%s", size > 0 ? ", " : "", address) >=
		(int)(LOCK_QUORUM_MISSING_SIZE - size))
		memcpy(list + LOCK_QUORUM_MISSING_SIZE - sizeof "...", "...", sizeof "...");
}

enum lock_verdict lock_quorum_judge(struct lock_quorum *quorum, const struct client_status *status, bool has_lease,
	char missing[LOCK_QUORUM_MISSING_SIZE])
{
	const struct texts *named = &quorum->common->peers;
	struct id *counted = memory_new((named->count + 1) * sizeof *counted);
	struct lock_evidence evidence = lock_quorum_evidence(status);

	evidence.self = quorum->catalog;
	evidence.named = counted;
	evidence.has_lease = has_lease;
	identify(quorum);
	follow_replacements(quorum, status, &evidence);
	for (size_t i = 0; i < named->count; i++) {
		const struct id *key = &quorum->server[i].key;
		const struct catalog_peer *peer = catalog_find(quorum->catalog, key);

		if (peer && !lock_notes_is_server(&peer->entry->card) && !lock_trust_counts(&evidence, key))
			continue;   /* only a bootstrap node */
		counted[evidence.count] = *key;
		quorum->counted.text[evidence.count++] = named->text[i];
	}
	quorum->counted.count = evidence.count;
	enum lock_verdict verdict = lock_trust_judge(&evidence);
	bool has_majority = lock_trust_has_majority(&evidence);

	missing[0] = '\0';
	for (size_t i = 0; i < evidence.count && !has_majority; i++)
		if (!lock_trust_counts(&evidence, &counted[i]))
			add_missing(missing, quorum->counted.text[i]);
	for (size_t i = 0; i < named->count && !has_majority && quorum->runtime; i++)
		if (!lock_trust_counts(&evidence, &quorum->server[i].key))
			probe(quorum, i);
	memory_free(counted);
	return verdict;
}

struct texts lock_quorum_counted(const struct lock_quorum *quorum)
{
	return quorum->counted;
}
