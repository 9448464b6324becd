/* peer_learner.c - see peer_learner.h. */
#include "cmd/mosaik-bootstrap/peer_learner.h"

#include <string.h>

#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "io/os/disk_wait.h"
#include "program/options/options.h"

#define REVIEW_EVERY 500 /* msec */
#define DIAL_EVERY 2000 /* msec */
#define MEMBERS_MAX 64 /* that are examined */

static bool lists(const struct card *card, const struct address *address)
{
	for (size_t i = 0; i < card->address_count; i++)
		if (address_equal(&card->address[i], address))
			return true;
	return false;
}

/* Leaves out what would lead to this daemon, such as the address of a container bridge that every host has. */
static struct dial addresses_of(const struct catalog *catalog, const struct id *peer)
{
	const struct catalog_peer *listed = catalog_find(catalog, peer), *self = catalog_find(catalog, &catalog->self);
	struct dial routable = {.peer = *peer}, loopback = {.peer = *peer};

	for (size_t i = 0; listed && self && i < listed->entry->card.address_count; i++) {
		const struct address *address = &listed->entry->card.address[i];

		if (!address_is_through(address) && !lists(&self->entry->card, address))
			dial_add(address_is_loopback(address) ? &loopback : &routable, address);
	}
	return routable.count > 0 ? routable : loopback;
}

/* A group lists only the members of its own history. */
static bool learn(struct learned_peers *peers, const struct catalog *catalog, const struct group *registry)
{
	struct dial *members = memory_new(MEMBERS_MAX * sizeof *members);
	struct group_member member;
	size_t count = 0;

	for (int wants_voters = 1; wants_voters >= 0; wants_voters--) {
		for (size_t n = 0; count < MEMBERS_MAX && group_member_at(registry, n, &member); n++) {
			const struct id *peer = &member.member.peer;

			if (member.voter == wants_voters && !id_equal(peer, &catalog->self))
				members[count++] = member.up ? addresses_of(catalog, peer) : (struct dial){.peer = *peer};
		}
	}
	bool has_changed = learned_peers_update(peers, members, count);

	memory_free(members);
	return has_changed;
}

static void store(struct peer_learner *learner)
{
	disk_wait_begin(learner->path, warn);
	int error = learned_peers_write(learner->path, &learner->peers);

	disk_wait_end();
	if (error != 0 && learner->file != LEARNED_UNWRITABLE)
		warn("cannot write '%s': %s; after a restart, this daemon may not find the others; retrying", learner->path,
			strerror(error));
	learner->file = error == 0 ? LEARNED_STORED : LEARNED_UNWRITABLE;
}

static void dial_absent(const struct learned_peers *peers, msec now, struct node *node, const struct group *registry)
{
	for (size_t i = 0; i < peers->count; i++) {
		struct dial dial = peers->peer[i];

		if (id_equal(&dial.peer, &node_catalog(node)->self) ||
			(registry && group_role_is_connected(registry, &dial.peer)))
			continue;
		dial.peer = (struct id){};
		node_add_hint(node, now, &dial);
	}
}

void peer_learner_init(struct peer_learner *learner, const char *path)
{
	*learner = (struct peer_learner){.path = path};
	if (path)
		learned_peers_read(path, &learner->peers);
}

void peer_learner_turn(struct peer_learner *learner, msec now, struct node *node, const struct group *registry)
{
	if (now < peer_learner_deadline(learner))
		return;
	learner->review_at = now + REVIEW_EVERY;
	if (registry && group_role(registry).is_online && learn(&learner->peers, node_catalog(node), registry) &&
		learner->file == LEARNED_STORED)
		learner->file = LEARNED_CHANGED;
	if (learner->file != LEARNED_STORED)
		store(learner);
	if (now >= learner->dial_at) {
		learner->dial_at = now + DIAL_EVERY;
		dial_absent(&learner->peers, now, node, registry);
	}
}

msec peer_learner_deadline(const struct peer_learner *learner)
{
	return learner->path ? learner->review_at : MSEC_NEVER;
}
