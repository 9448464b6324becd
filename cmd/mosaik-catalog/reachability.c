/*
 * reachability.c - see reachability.h. Relays are probed before other members, because they accept incoming connections.
 */
#include "cmd/mosaik-catalog/reachability.h"

#include "client/survey/diagnosis.h"
#include "io/local/local.h"
#include "io/locate/tunnel.h"

#define PROBE_TIMEOUT 2000   /* msec for each member: a handshake, and one second for its dial-back */
#define DIALBACK_TIMEOUT 1000
#define PROBED_MAX 2

struct targets {
	char token[PROBED_MAX][LOCAL_TOKEN_SIZE];
	size_t count;
	size_t relays;               /* among `count`; other members may be behind a firewall themselves */
	bool is_relayed;
	bool is_silent;              /* not even the peers of -p respond */
};

/* Collects the peer's direct, non-loopback addresses. Returns false if there are none, or if the peer is on this host. */
static bool find_addresses(const struct card *card, const struct dial *ours, struct dial *out)
{
	const struct dial listed = diagnosis_addresses(card);

	*out = (struct dial){.peer = card->peer};
	if (diagnosis_shares_host(ours, &listed))
		return false;
	for (size_t i = 0; i < listed.count; i++) {
		const struct dial one = {.count = 1, .address = {listed.address[i]}};

		if (!diagnosis_is_this_host(ours, &one))
			dial_add(out, &listed.address[i]);
	}
	return out->count > 0;
}

static void choose(struct targets *targets, const struct catalog *catalog, const struct dial *ours, bool relays)
{
	struct dial dial;

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		bool is_relay = (card->skills & SKILL_RELAYING) != 0;

		targets->is_relayed |= is_relay;
		if (is_relay != relays || targets->count == PROBED_MAX || !find_addresses(card, ours, &dial))
			continue;
		local_format_token(&dial, targets->token[targets->count++]);
		targets->relays += relays;
	}
}

static void find_targets(const struct common *common, struct targets *out)
{
	struct catalog_client guest = {.common = *common};

	catalog_client_open(&guest);
	if (catalog_client_fetch(&guest)) {
		const struct dial ours = runtime_token(guest.runtime);

		choose(out, catalog_client_catalog(&guest), &ours, true);
		choose(out, catalog_client_catalog(&guest), &ours, false);
	}
	out->is_silent = guest.fetch.answers == 0 && common->peers.count > 0 &&
		(guest.over == EXIT_DEADLINE || guest.fetch.failure == ERROR_NO_ANSWER);
	(void)catalog_client_close(&guest, EXIT_YES);
}

/* Returns whether the member responded. */
static bool probe(const struct common *common, char *token, struct reachability *out)
{
	struct catalog_client guest = {.common = *common, .traffic = TRAFFIC_REPEATED};
	enum runtime_view view = RUNTIME_UNSEEN;
	msec until;

	catalog_client_pin(&guest, &token);
	catalog_client_open(&guest);
	if (catalog_client_fetch(&guest)) {
		until = catalog_client_now(&guest) + DIALBACK_TIMEOUT;
		do {
			view = runtime_seen_by(guest.runtime, &guest.fetch.member, &out->seen);
		} while (view == RUNTIME_SEEN && catalog_client_now(&guest) < until &&
			catalog_client_wait(&guest, false, until));
	}
	(void)catalog_client_close(&guest, EXIT_YES);
	if (view != RUNTIME_UNSEEN)
		out->kind = (enum reachability_kind)(REACHABILITY_SEEN + (view - RUNTIME_SEEN));
	return guest.fetch.answers > 0;
}

struct reachability reachability_probe(const struct common *common)
{
	struct reachability reachability = {.kind = REACHABILITY_UNKNOWN};
	struct common own = *common;
	struct targets targets = {.count = 0};
	bool is_answered = false;

	own.identity_path = NULL;
	own.discover = NULL;
	own.has_wait = false;
	if (!own.has_timeout || own.timeout > PROBE_TIMEOUT)
		own.timeout = PROBE_TIMEOUT;
	find_targets(&own, &targets);
	reachability.is_relayed = targets.is_relayed;
	for (size_t i = 0; i < targets.count && reachability.kind == REACHABILITY_UNKNOWN; i++)
		is_answered |= probe(&own, targets.token[i], &reachability);
	/* A node behind a 1:1 NAT may answer only at the address of -p. */
	for (size_t i = 0; targets.count > 0 && !is_answered && i < own.peers.count && i < PROBED_MAX; i++)
		if (!tunnel_is_command(own.peers.text[i]))
			is_answered = probe(&own, own.peers.text[i], &reachability) &&
				reachability.kind != REACHABILITY_UNKNOWN;
	if (targets.is_silent || (targets.relays > 0 && !is_answered))
		reachability.kind = REACHABILITY_BLOCKED;
	return reachability;
}
