/*
 * reachability.c - see reachability.h. Relays are probed before other members, because they accept incoming connections.
 */
#include "cmd/mosaik-catalog/reachability.h"

#include <string.h>

#include "local/local.h"

#define PATIENCE 2000   /* msec for each member: a handshake, and one second for its dial-back */
#define REACHED_WITHIN 1000
#define ASKED_MAX 2

struct others {
	char token[ASKED_MAX][LOCAL_TOKEN_SIZE];
	size_t count;
	size_t relays;               /* among `count`; other members may be behind a firewall themselves */
	bool is_relayed;
	bool is_silent;              /* not even the peers of -p respond */
};

static bool is_ours(const struct dial *ours, const struct address *address)
{
	for (size_t i = 0; i < ours->count; i++)
		if (memcmp(ours->address[i].ip, address->ip, sizeof address->ip) == 0)
			return true;
	return false;
}

/* Collects the peer's direct, non-loopback addresses. Returns false if there are none, or if the peer is on this host. */
static bool find_way(const struct card *card, const struct dial *ours, struct dial *out)
{
	*out = (struct dial){.peer = card->peer};
	for (size_t i = 0; i < card->address_count; i++) {
		const struct address *address = &card->address[i];

		if (!address_is_loopback(address) && is_ours(ours, address))
			return false;
		if (!address_is_loopback(address) && !address_is_through(address))
			dial_add(out, address);
	}
	return out->count > 0;
}

static void choose(struct others *others, const struct catalog *catalog, const struct dial *ours, bool relays)
{
	const struct catalog_peer *peer;
	struct dial way;
	size_t at = 0;

	while ((peer = catalog_next(catalog, &at)) != NULL) {
		const struct card *card = &peer->entry->card;
		bool is_relay = (card->skills & SKILL_RELAYING) != 0;

		others->is_relayed |= is_relay;
		if (is_relay != relays || others->count == ASKED_MAX || !find_way(card, ours, &way))
			continue;
		local_format_token(&way, others->token[others->count++]);
		others->relays += relays;
	}
}

static void find_others(const struct common *common, struct others *out)
{
	struct guest guest = {.common = *common};

	guest_open(&guest);
	if (guest_ask(&guest)) {
		const struct dial ours = runtime_token(guest.runtime);

		choose(out, guest_catalog(&guest), &ours, true);
		choose(out, guest_catalog(&guest), &ours, false);
	}
	out->is_silent = guest.answers == 0 && common->peers.count > 0 &&
		(guest.over == EXIT_DEADLINE || guest.failure == ERROR_NO_ANSWER);
	(void)guest_close(&guest, EXIT_YES);
}

/* Returns whether the member responded. */
static bool ask(const struct common *common, char *token, struct outside *out)
{
	struct guest guest = {.common = *common, .stays = true};
	enum runtime_view view = RUNTIME_UNSEEN;
	msec until;

	guest_only(&guest, &token);
	guest_open(&guest);
	if (guest_ask(&guest)) {
		until = guest_now(&guest) + REACHED_WITHIN;
		do {
			view = runtime_seen_by(guest.runtime, &guest.member, &out->seen);
		} while (view == RUNTIME_SEEN && guest_now(&guest) < until && guest_sleep(&guest, false, until));
	}
	(void)guest_close(&guest, EXIT_YES);
	if (view != RUNTIME_UNSEEN)
		out->kind = (enum outside_kind)(OUTSIDE_SEEN + (view - RUNTIME_SEEN));
	return guest.answers > 0;
}

struct outside outside_look(const struct common *common)
{
	struct outside outside = {.kind = OUTSIDE_UNKNOWN};
	struct common own = *common;
	struct others others = {.count = 0};
	bool is_answered = false;

	own.identity_path = NULL;
	own.discover = NULL;
	own.has_wait = false;
	if (!own.has_timeout || own.timeout > PATIENCE)
		own.timeout = PATIENCE;
	find_others(&own, &others);
	outside.is_relayed = others.is_relayed;
	for (size_t i = 0; i < others.count && outside.kind == OUTSIDE_UNKNOWN; i++)
		is_answered |= ask(&own, others.token[i], &outside);
	if (others.is_silent || (others.relays > 0 && !is_answered))
		outside.kind = OUTSIDE_BLOCKED;
	return outside;
}
