/* pool_network.h - what a daemon publishes for the pool, and what it derives from the catalog and the registry's members. */
#ifndef BOOTSTRAP_POOL_NETWORK_H
#define BOOTSTRAP_POOL_NETWORK_H

#include "cmd/mosaik-bootstrap/pool_bulletin.h"
#include "cmd/mosaik-bootstrap/pool_service.h"
#include "consensus/member/group_role.h"
#include "mesh/discovery/pool_note.h"
#include "stores/locks/lock_founding.h"
#include "stores/pool/pool_agent.h"
#include "stores/pool/pool_request.h"
#include "stores/pool/pool_room.h"

struct pool_network {
	const struct pool_options *options; /* borrowed */
	struct id registry; /* its group */
	struct pool_note note; /* as published */
	char destroyed[POOL_NOTE_SIZE], published[POOL_NOTE_SIZE];
	struct pool_candidate *candidate; /* of the last look */
	size_t capacity;
	struct pool_bulletin bulletin;
	struct id digest; /* of the candidates */
};

/* Publishes the note if it has changed. standing: STANDING_OPEN becomes FULL or TIGHT without room. Reads files. */
void pool_network_publish(struct pool_network *network, msec now, enum pool_standing standing);
struct pool_room pool_network_measure(const struct pool_network *network); /* reads files */
void pool_network_announce_gone(struct pool_network *network, const struct id *id); /* a destroyed store or a replaced daemon */
/*
 * Announces each destroyed store that the node still expects, as after a restart that has lost the dismissal. Withdraws the id
 * of an adopted one that a serve line uses again.
 */
void pool_network_review_announced(struct pool_network *network, const struct tombstones *tombstones);
/*
 * For the registry and the lock group, which may be NULL: if we lead, a replaced daemon loses its vote, unless fewer than
 * three would remain. Also withdraws the announcement of a daemon that has returned.
 */
void pool_network_retire_replaced(struct pool_network *network, msec now, struct group *group);
void pool_network_flush(struct pool_network *network, msec now); /* publishes the announcements */

/* registry: our member. The candidates are valid until the next call. */
void pool_network_look(struct pool_network *network, const struct group *registry, const struct pool_spec *spec,
	enum pool_purpose purpose, struct pool_view *out);
void pool_network_find_served(const struct pool_network *network, const struct pool_spec *spec, struct pool_served *out);
/* Returns whether a daemon, or its card, has changed since the last call. */
bool pool_network_has_changed(struct pool_network *network, const struct group *registry);
enum pool_presence pool_network_presence(const struct pool_network *network, const struct group *registry,
	const struct id *peer);

struct raft_zones pool_network_zones(const struct pool_network *network); /* valid for as long as the node */

bool pool_network_lists_registry(const struct pool_network *network); /* another node does */
/* For a daemon whose member of the registry has no history. registry: NULL if it is not open yet. */
enum founding_verdict pool_network_judge(const struct pool_network *network, const struct group *registry);

void pool_network_fini(struct pool_network *network);

#endif
