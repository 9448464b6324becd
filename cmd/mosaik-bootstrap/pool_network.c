/* pool_network.c - see pool_network.h. */
#include "cmd/mosaik-bootstrap/pool_network.h"

#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "cmd/shared/host/participant_data.h"
#include "cmd/shared/kinds/placed_line.h"
#include "cmd/shared/kinds/store_host.h"
#include "cmd/shared/locks/lock_bootstrap.h"
#include "consensus/lineage/lineage_id.h"
#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "mesh/discovery/group_name.h"
#include "node/known_stores.h"
#include "node/node_access.h"
#include "node/node_card.h"
#include "node/node_memory.h"

/* In bytes, for one more store. */
#define DISK_NEEDED (UINT64_C(64) << 20) /* includes the reserve of the streams */
#define MEMORY_NEEDED (UINT64_C(8) << 20)
#define STORES_MAX (NODE_LISTED_MAX - 16) /* leaves room for the lock group, and for creations that are under way */

static struct node *node_of(const struct pool_network *network)
{
	return runtime_node(network->options->session->runtime);
}

static void set_note(const struct pool_network *network, msec now, const char *subject, const char *text)
{
	struct id id = pool_note_id(&network->options->session->identity.public_key, subject);

	node_note_set(node_of(network), now, &id, text);
}

/* ---- this daemon ---- */

static bool has_room(const struct pool_network *network, uint64_t free_disk)
{
	const struct catalog *catalog = node_catalog(node_of(network));
	const struct catalog_peer *own = catalog_find(catalog, &catalog->self);

	return free_disk >= DISK_NEEDED && stores_count(network->options->stores) < STORES_MAX &&
		!(own && own->entry->left_out & (1U << RANK_OF_STORE | 1U << RANK_OF_ORIGIN)) &&
		participant_memory_room(network->options->session) >= MEMORY_NEEDED;
}

bool pool_network_lacks_memory(const struct pool_network *network)
{
	const struct memory_totals memory = node_memory_totals(node_of(network));

	return memory.used > memory.budget - memory.budget / 10;
}

static bool is_tight(const struct pool_network *network, const struct statvfs *disk)
{
	const struct memory_totals memory = node_memory_totals(node_of(network));

	return disk->f_bavail < disk->f_blocks / 5 || memory.used > memory.budget - memory.budget / 5;
}

/* Each change sends the whole card to every node, so the free space changes only by a quarter or more. */
void pool_network_publish(struct pool_network *network, msec now, enum pool_standing standing)
{
	struct pool_note *note = &network->note;
	char text[POOL_NOTE_SIZE];
	struct statvfs disk = {0};
	uint64_t free_disk = statvfs(network->options->data, &disk) == 0 ? (uint64_t)disk.f_bavail * disk.f_frsize
									 : DISK_NEEDED;

	if (free_disk < note->free_disk - note->free_disk / 4 || free_disk > note->free_disk + note->free_disk / 4)
		note->free_disk = free_disk;
	if ((standing == STANDING_OPEN || standing == STANDING_TIGHT) && !has_room(network, free_disk))
		standing = STANDING_FULL;
	note->standing = standing == STANDING_OPEN && is_tight(network, &disk) ? STANDING_TIGHT : standing;
	pool_note_format(note, text);
	set_note(network, now, POOL_NOTE_SUBJECT, text);
}

void pool_network_announce_gone(struct pool_network *network, const struct id *id)
{
	pool_note_add_destroyed(network->destroyed, id);
}

static bool is_served(const struct catalog *catalog, const struct id *group)
{
	CATALOG_EACH (peer, catalog) {
		struct known_origin origin = known_origin_of(&peer->entry->card, group);

		if (origin.created != 0 && origin.generation == 0)
			return true;
	}
	return false;
}

void pool_network_review_announced(struct pool_network *network, const struct tombstones *tombstones)
{
	const struct id_table *known = &node_known_stores(node_of(network))->stores;

	for (size_t i = 0; i < known->count; i++) {
		const struct id *id = &known->slot[i].key;

		if (known_stores_is_expected(known->slot[i].value) && tombstones_have(tombstones, bytes_get_be64(id->byte)))
			pool_note_add_destroyed(network->destroyed, id);
		else if (pool_note_names_destroyed(network->destroyed, id) && is_served(node_catalog(node_of(network)), id))
			pool_note_remove_destroyed(network->destroyed, id);
	}
}

void pool_network_retire_replaced(struct pool_network *network, msec now, struct group *group)
{
	struct group_member member;
	struct id replaced = {{0}};
	size_t voters_up = 0;

	for (size_t n = 0; group && group_member_at(group, n, &member); n++) {
		voters_up += member.voter && member.up;
		if (member.up)
			pool_note_remove_destroyed(network->destroyed, &member.member.peer);
		else if (member.voter && pool_note_is_destroyed(node_catalog(node_of(network)), &member.member.peer))
			replaced = member.member.peer;
	}
	if (!id_is_zero(&replaced) && voters_up >= 3 && group_leads(group))
		group_declare_dead(group, now, &replaced);
}

void pool_network_flush(struct pool_network *network, msec now)
{
	if (strcmp(network->destroyed, network->published) == 0)
		return;
	memcpy(network->published, network->destroyed, sizeof network->published);
	set_note(network, now, POOL_DESTROYED_SUBJECT, network->destroyed);
}

/* ---- the other daemons ---- */

static enum pool_obstacle obstacle_of(const struct pool_network *network, const struct card *card, const struct pool_note *note,
	const struct pool_spec *spec, enum pool_purpose purpose)
{
	struct id tag;

	if (note->standing == STANDING_DRAINED)
		return OBSTACLE_DRAIN;
	if (spec->tag[0] && (id_from_text(spec->tag, &tag) != OK || !id_set_has(&card->tags, &tag)))
		return OBSTACLE_TAG;
	if (spec->kind[0] &&
		!node_member_may_serve(node_of(network), &network->registry, &card->peer,
			&(struct access_target){spec->kind, spec->name}))
		return OBSTACLE_PERMISSION;
	return note->standing == STANDING_OPEN || (note->standing == STANDING_TIGHT && purpose != FOR_MOVE) ? OBSTACLE_NONE
													    : OBSTACLE_ROOM;
}

static struct pool_candidate candidate_of(const struct pool_network *network, const struct group *registry,
	const struct group_member *member, const struct pool_spec *spec, enum pool_purpose purpose)
{
	const struct catalog *catalog = node_catalog(node_of(network));
	const struct id *peer = &member->member.peer;
	const struct catalog_peer *listed = catalog_find(catalog, peer);
	const struct card *card = listed ? &listed->entry->card : NULL;
	struct pool_candidate candidate = {.peer = *peer, .obstacle = OBSTACLE_DOWN};
	struct pool_note note;

	snprintf(candidate.name, sizeof candidate.name, "%s", card && card->host ? card->host : member->host);
	if (candidate.name[0] == '\0')
		id_format_short(peer, candidate.name);
	if (!card || !pool_note_read(card, &note) || !member->up ||
		!(id_equal(peer, &catalog->self) || group_role_is_connected(registry, peer)))
		return candidate;
	snprintf(candidate.zone, sizeof candidate.zone, "%s", note.zone);
	candidate.run = note.run;
	candidate.free_disk = note.free_disk;
	candidate.obstacle = obstacle_of(network, card, &note, spec, purpose);
	if (candidate.obstacle == OBSTACLE_NONE && condition_is_disk_fault(member->condition))
		candidate.obstacle = OBSTACLE_ROOM;
	return candidate;
}

static uint64_t listed_generation(const struct catalog *catalog, const struct id *group)
{
	CATALOG_EACH (peer, catalog) {
		uint64_t generation = known_origin_of(&peer->entry->card, group).generation;

		if (generation != 0)
			return generation;
	}
	return 0;
}

/* The table of known stores includes those of the catalog. */
static enum pool_name_use find_name_use(const struct pool_network *network, const struct registry *registry,
	const struct pool_spec *spec)
{
	const struct catalog *catalog = node_catalog(node_of(network));
	const struct id_table *known = &node_known_stores(node_of(network))->stores;
	enum pool_name_use use = NAME_IS_FREE;
	const char *types;

	for (size_t i = 0; i < known->count && use != NAME_IS_SERVED; i++) {
		const struct seen_store *store = known->slot[i].value;

		if (!known_stores_is_expected(store) || !group_name_matches(store->listed, spec->kind, spec->name, &types) ||
			pool_note_names_destroyed(network->destroyed, &known->slot[i].key) ||
			tombstones_have(&registry->tombstones, bytes_get_be64(known->slot[i].key.byte)))
			continue;
		use = listed_generation(catalog, &known->slot[i].key) == 0 ? NAME_IS_SERVED : NAME_IS_PLACED;
	}
	return use;
}

void pool_network_look(struct pool_network *network, const struct group *registry, const struct pool_spec *spec,
	enum pool_purpose purpose, struct pool_view *out)
{
	struct profile histories[GROUP_HISTORIES_MAX];
	struct group_member member;
	size_t count = 0;

	for (; group_member_at(registry, count, &member); count++) {
		network->candidate = memory_grow(network->candidate, &network->capacity, count + 1, sizeof *network->candidate);
		network->candidate[count] = candidate_of(network, registry, &member, spec, purpose);
	}
	*out = (struct pool_view){.candidate = network->candidate,
		.count = count,
		.expect = network->options->setup->expect,
		.name_use = purpose == FOR_MOVE || !spec->kind[0]
			? NAME_IS_FREE
			: find_name_use(network, registry_of(group_state(registry)), spec),
		.is_split = group_histories(registry, histories) > 1,
		.random = purpose == FOR_MOVE ? 1 : participant_random(),
		.wall = runtime_wall(network->options->session->runtime)};
}

static void add_host(struct pool_served *served, const struct id *peer, const char *name)
{
	for (size_t i = 0; i < served->hosts && i < POOL_HOSTS_MAX; i++)
		if (id_equal(&served->host[i].peer, peer))
			return;
	if (served->hosts++ >= POOL_HOSTS_MAX)
		return;
	struct pool_host *host = &served->host[served->hosts - 1];

	host->peer = *peer;
	snprintf(host->name, sizeof host->name, "%s", name);
	if (name[0] == '\0')
		id_format_short(peer, host->name);
}

/* A group forgets a standby that is down, but that daemon returns with its serve line and its copy. */
static void add_absent_hosts(const struct pool_network *network, const struct id *group, struct pool_served *served)
{
	const struct id_table *known = &node_known_stores(node_of(network))->stores;
	const struct seen_store *store = id_table_get(known, group);

	for (size_t i = 0; store && i < known->count; i++) {
		const struct seen_store *daemon = known->slot[i].value;

		if (daemon->kind == KNOWN_DAEMON && daemon->fate != FATE_PRESENT && daemon->fate != FATE_DISMISSED &&
			known_stores_was_listed_by(store, &known->slot[i].key))
			add_host(served, &known->slot[i].key, daemon->host);
	}
}

/* While an earlier store with this id is still announced as destroyed, the adopted one would count as that store. */
void pool_network_find_served(const struct pool_network *network, const struct pool_spec *spec, struct pool_served *out)
{
	const struct served_store *store = stores_find_served(network->options->stores, spec->kind, spec->name);
	const struct group *group = stores_group(store);
	struct profile histories[GROUP_HISTORIES_MAX];
	struct group_member member;

	if (!store)
		return;
	const struct store_line *line = &stores_host(store)->line;

	out->spec = placed_line_spec(line);
	out->state = line->key_path || line->policy ? SERVED_WITH_SECRET : SERVED_WITHOUT_LEADER;
	if (out->state == SERVED_WITH_SECRET || !group || !group_role(group).is_online ||
		group_histories(group, histories) > 1 ||
		pool_note_is_destroyed(node_catalog(node_of(network)), group_id(group)))
		return;
	const struct id history = group_role(group).lineage;

	out->state = SERVED_SOUNDLY;
	out->created = lineage_id_created(&history);
	for (size_t n = 0; group_member_at(group, n, &member); n++)
		if (member.voter || member.preference != PREFER_OBSERVER)
			add_host(out, &member.member.peer, member.host);
	add_absent_hosts(network, group_id(group), out);
}

bool pool_network_has_changed(struct pool_network *network, const struct group *registry)
{
	const struct catalog *catalog = node_catalog(node_of(network));
	struct id before = network->digest;
	struct pool_view view;

	pool_network_look(network, registry, &(struct pool_spec){0}, FOR_MOVE, &view);
	network->digest = (struct id){{view.is_split}};
	for (const struct pool_candidate *each = view.candidate; each < view.candidate + view.count; each++) {
		const struct catalog_peer *listed = catalog_find(catalog, &each->peer);
		const uint64_t facts[] = {each->run, each->obstacle, listed ? listed->entry->card.tags.count : 0};

		network->digest = id_derive(&network->digest, bytes_of(facts, sizeof facts));
	}
	return !id_equal(&before, &network->digest);
}

enum pool_presence pool_network_presence(const struct pool_network *network, const struct group *registry,
	const struct id *peer)
{
	if (registry && group_role_is_connected(registry, peer))
		return PEER_CONNECTED;
	return catalog_find(node_catalog(node_of(network)), peer) ? PEER_LISTED : PEER_ABSENT;
}

static uint64_t zone_of(const void *catalog, const struct id *peer)
{
	const struct catalog_peer *listed = catalog_find(catalog, peer);
	struct pool_note note;

	if (!listed || !pool_note_read(&listed->entry->card, &note))
		return 0;
	struct id hash = id_hash(bytes_of_text(note.zone));

	return bytes_get_be64(hash.byte) | 1;
}

struct raft_zones pool_network_zones(const struct pool_network *network)
{
	return (struct raft_zones){zone_of, node_catalog(node_of(network))};
}

/* ---- the first history ---- */

bool pool_network_lists_registry(const struct pool_network *network)
{
	const struct catalog *catalog = node_catalog(node_of(network));

	CATALOG_EACH (peer, catalog)
		if (!id_equal(&peer->entry->card.peer, &catalog->self) &&
			id_set_has(&peer->entry->card.groups, &network->registry))
			return true;
	return false;
}

enum founding_verdict pool_network_judge(const struct pool_network *network, const struct group *registry)
{
	const struct session *session = network->options->session;
	const struct stores_setup *setup = network->options->setup;
	const struct catalog *catalog = node_catalog(node_of(network));
	char address[ADDRESS_TEXT_SIZE];
	struct founding_evidence evidence = {
		.options = {.replicas = setup->expect,
			.requires_expect = setup->requires_expect,
			.only_discovers = session->common->ways != 0 && session->common->peers.count == 0},
		.nodes = 1,
		.has_silent_peer = lock_bootstrap_silent_peer(session, address) != NULL,
		.has_met_other = runtime_has_met_other_host(session->runtime)};

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		if (id_equal(&card->peer, &catalog->self) || !id_set_has(&card->groups, &network->registry))
			continue;
		evidence.nodes++;
		if (registry && group_role_is_connected(registry, &card->peer))
			evidence.has_met_other = true;
		else
			evidence.has_unreached_server |= known_origin_of(card, &network->registry).created != 0;
	}
	return lock_founding_judge(FOUNDING_NEW, &evidence);
}

void pool_network_fini(struct pool_network *network)
{
	memory_free(network->candidate);
}
