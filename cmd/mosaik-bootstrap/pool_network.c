/* pool_network.c - see pool_network.h. */
#include "cmd/mosaik-bootstrap/pool_network.h"

#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "program/host/participant_data.h"
#include "program/kinds/placed_line.h"
#include "program/kinds/store_host.h"
#include "program/locks/lock_bootstrap.h"
#include "consensus/lineage/lineage_id.h"
#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "mesh/discovery/group_name.h"
#include "node/known_stores.h"
#include "node/node_access.h"
#include "node/node_card.h"
#include "node/node_memory.h"
#include "stores/pool/pool_adoption.h"
#include "stores/pool/pool_names.h"
#include "stores/pool/pool_votes.h"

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

static size_t count_stores_left(const struct pool_network *network)
{
	const struct catalog *catalog = node_catalog(node_of(network));
	const struct catalog_peer *own = catalog_find(catalog, &catalog->self);
	size_t count = stores_count(network->options->stores);

	if (count >= STORES_MAX || (own && own->entry->left_out & (1U << RANK_OF_STORE | 1U << RANK_OF_ORIGIN)))
		return 0;
	return STORES_MAX - count;
}

struct pool_room pool_network_measure(const struct pool_network *network)
{
	const struct memory_totals memory = node_memory_totals(node_of(network));
	struct pool_room room = {.disk_free = POOL_DISK_NEEDED,
		.memory_used = memory.used,
		.memory_budget = memory.budget,
		.memory_spare = participant_memory_room(network->options->session),
		.stores_left = count_stores_left(network)};
	struct statvfs disk;

	if (statvfs(network->options->data, &disk) == 0) {
		room.disk_free = (uint64_t)disk.f_bavail * disk.f_frsize;
		room.disk_size = (uint64_t)disk.f_blocks * disk.f_frsize;
	}
	return room;
}

void pool_network_publish(struct pool_network *network, msec now, enum pool_standing standing)
{
	const struct pool_room room = pool_network_measure(network);
	struct pool_note *note = &network->note;
	char text[POOL_NOTE_SIZE];

	note->free_disk = pool_room_to_publish(note->free_disk, room.disk_free);
	note->standing = pool_room_standing(&room, standing);
	pool_note_format(note, text);
	set_note(network, now, POOL_NOTE_SUBJECT, text);
	pool_note_format_fields(note, text);
	set_note(network, now, POOL_FIELDS_SUBJECT, text[0] ? text : NULL);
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

static uint64_t listed_generation(const struct catalog *catalog, const struct id *group)
{
	CATALOG_EACH (peer, catalog) {
		uint64_t generation = known_origin_of(&peer->entry->card, group).generation;

		if (generation != 0)
			return generation;
	}
	return 0;
}

static struct pool_sighting sighting_of(const struct id *group, const struct seen_store *store)
{
	return (struct pool_sighting){.group = *group,
		.fate = known_stores_is_expected(store) ? SIGHTING_EXPECTED : SIGHTING_DISMISSED};
}

void pool_network_review_announced(struct pool_network *network, const struct tombstones *tombstones)
{
	const struct catalog *catalog = node_catalog(node_of(network));
	const struct id_table *known = &node_known_stores(node_of(network))->stores;

	for (size_t i = 0; i < known->count; i++) {
		struct pool_sighting store = sighting_of(&known->slot[i].key, known->slot[i].value);

		if (pool_note_names_destroyed(network->destroyed, &store.group)) {
			store.generation = listed_generation(catalog, &store.group);
			if (is_served(catalog, &store.group))
				store.listing = LISTED_AS_SERVED;
			else if (store.generation != 0)
				store.listing = LISTED_AS_PLACED;
		}
		pool_names_review(&store, tombstones, network->destroyed);
	}
}

static enum pool_voter voter_of(const struct pool_network *network, const struct group_member *member)
{
	if (member->up)
		return member->preference == PREFER_RELUCTANT ? VOTER_IS_RELUCTANT : VOTER_IS_UP;
	return pool_note_is_destroyed(node_catalog(node_of(network)), &member->member.peer) ? VOTER_IS_REPLACED : VOTER_IS_DOWN;
}

void pool_network_retire_replaced(struct pool_network *network, msec now, struct group *group)
{
	struct group_member member;
	struct pool_votes votes = {0};

	for (size_t n = 0; group && group_member_at(group, n, &member); n++) {
		if (member.up)
			pool_note_remove_destroyed(network->destroyed, &member.member.peer);
		if (member.voter)
			pool_votes_count(&votes, &member.member.peer, voter_of(network, &member));
		else if (member.up && member.preference == PREFER_RELUCTANT && member.condition == CONDITION_OK)
			pool_votes_count(&votes, &member.member.peer, VOTER_IS_RELUCTANT_STANDBY);
	}
	const struct id *replaced = pool_votes_to_retire(&votes);

	if (replaced && group_leads(group))
		group_declare_dead(group, now, replaced);
}

void pool_network_flush(struct pool_network *network, msec now)
{
	if (strcmp(network->destroyed, network->published) == 0)
		return;
	memcpy(network->published, network->destroyed, sizeof network->published);
	set_note(network, now, POOL_DESTROYED_SUBJECT, network->destroyed);
}

/* ---- the other daemons ---- */

static bool may_serve(const struct pool_network *network, const struct id *peer, const struct pool_spec *spec)
{
	return !spec->kind[0] ||
		node_member_may_serve(node_of(network), &network->registry, peer,
			&(struct access_target){spec->kind, spec->name});
}

static struct pool_candidate candidate_of(struct pool_network *network, const struct group *registry,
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
	candidate.reports = pool_bulletin_read(&network->bulletin, card);
	candidate.requests_repair = note.requests_repair != 0;
	candidate.free_disk = note.free_disk;
	struct pool_daemon daemon = {note.standing, &card->tags, DAEMON_MAY_SERVE};

	if (!may_serve(network, peer, spec))
		daemon.ability = DAEMON_LACKS_PERMISSION;
	else if (condition_is_disk_fault(member->condition))
		daemon.ability = DAEMON_HAS_DISK_FAULT;
	candidate.obstacle = pool_room_obstacle(&daemon, spec, purpose);
	return candidate;
}

/* The table of known stores includes those of the catalog. */
static enum pool_name_use find_name_use(const struct pool_network *network, const struct registry *registry,
	const struct pool_spec *spec)
{
	const struct catalog *catalog = node_catalog(node_of(network));
	const struct id_table *known = &node_known_stores(node_of(network))->stores;
	enum pool_name_use use = NAME_IS_FREE;

	for (size_t i = 0; i < known->count; i++) {
		const struct seen_store *seen = known->slot[i].value;
		struct pool_sighting store = sighting_of(&known->slot[i].key, seen);

		if (!pool_names_match(seen->listed, spec))
			continue;
		if (listed_generation(catalog, &store.group) != 0)
			store.listing = LISTED_AS_PLACED;
		use = pool_names_add_use(use, &store, network->destroyed, &registry->tombstones);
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

/* A daemon that has just started announces its copy before the group has accepted it. */
static bool is_joining(const struct pool_network *network, const struct group *group, const struct id *peer)
{
	const struct catalog_peer *listed = catalog_find(node_catalog(node_of(network)), peer);
	struct group_member member;

	for (size_t n = 0; group_member_at(group, n, &member); n++)
		if (id_equal(&member.member.peer, peer))
			return false;
	return listed && id_set_has(&listed->entry->card.groups, group_id(group));
}

/* A group forgets a standby that is down, but that daemon returns with its serve line and its copy. */
static void add_absent_hosts(const struct pool_network *network, const struct group *group, struct pool_served *served)
{
	const struct id_table *known = &node_known_stores(node_of(network))->stores;
	const struct seen_store *store = id_table_get(known, group_id(group));

	for (size_t i = 0; store && i < known->count; i++) {
		const struct seen_store *daemon = known->slot[i].value;

		if (daemon->kind == KNOWN_DAEMON && daemon->fate != FATE_DISMISSED &&
			(daemon->fate != FATE_PRESENT || is_joining(network, group, &known->slot[i].key)) &&
			known_stores_was_listed_by(store, &known->slot[i].key))
			pool_adoption_add_host(served, &known->slot[i].key, daemon->host);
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
			pool_adoption_add_host(out, &member.member.peer, member.host);
	add_absent_hosts(network, group, out);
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
		const uint64_t facts[] = {each->run, each->obstacle, each->requests_repair,
			listed ? listed->entry->card.version.update : 0};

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
	pool_bulletin_fini(&network->bulletin);
	memory_free(network->candidate);
}
