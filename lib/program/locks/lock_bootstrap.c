/*
 * lock_bootstrap.c - see lock_bootstrap.h.
 */
#include "program/locks/lock_bootstrap.h"

#include <stdio.h>

#include "program/locks/lock_notes.h"
#include "consensus/member/group_role.h"
#include "consensus/lineage/lineage_id.h"
#include "node/node_refusal.h"
#include "io/os/host.h"
#include "io/runtime/runtime.h"

#define REPORT_AFTER 3000 /* msec */
#define DIAL_EVERY 2000 /* msec; a new group grants its first lock 6 s after the start */
#define WARN_FOR 3600000 /* msec after an unrequested bootstrap */
#define WAITS "no lock is granted until "

/* The evidence, with the names that messages need. */
struct findings {
	struct founding_evidence evidence;
	const char *silent; /* may point to `address` */
	char address[ADDRESS_TEXT_SIZE];
	char unreached[ID_SHORT_SIZE];
};

/* ---- a server without a history ---- */

/* Our own name can lead to a NAT without hairpinning, or by /etc/hosts to a loopback address that we are not bound to. */
static bool is_own(const struct session *session, const struct address *address)
{
	const struct catalog *catalog = node_catalog(runtime_node(session->runtime));
	const struct dial own = runtime_token(session->runtime);

	CATALOG_EACH (peer, catalog)
		if (lock_notes_names_at(&peer->entry->card, &catalog->self, address))
			return true;
	return address_is_loopback(address) && !address_is_loopback(&own.address[0]) && address->port == own.address[0].port;
}

const char *lock_bootstrap_silent_peer(const struct session *session, char text[ADDRESS_TEXT_SIZE])
{
	const struct dial silent = node_silent_addresses(runtime_node(session->runtime));
	const struct texts *peers = &session->common->peers;

	for (size_t i = 0; i < peers->count; i++)
		if (runtime_named_peer(session->runtime, i).count == 0)
			return strncmp(peers->text[i], "exec:", strlen("exec:")) == 0 ? "an exec: command" : peers->text[i];
	for (size_t i = 0; i < silent.count; i++) {
		address_format(&silent.address[i], text);
		if (!is_own(session, &silent.address[i]))
			return text;
	}
	return NULL;
}

static void collect(const struct lock_bootstrap *bootstrap, const struct group *group, struct findings *out)
{
	const struct session *session = bootstrap->session;
	const struct catalog *catalog = node_catalog(runtime_node(session->runtime));
	struct founding_evidence *evidence = &out->evidence;

	out->silent = lock_bootstrap_silent_peer(session, out->address);
	evidence->has_silent_peer = out->silent != NULL;
	evidence->has_met_other = runtime_has_met_other_host(session->runtime);
	evidence->has_rival = lock_notes_has_other_history(catalog, &bootstrap->server->record.lineage);
	evidence->nodes = 1;
	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		if (id_equal(&card->peer, &catalog->self))
			continue;
		evidence->nodes += card->groups.count > 0;
		if (group_role_is_connected(group, &card->peer)) {
			evidence->has_met_other = true;
		} else if (lock_notes_is_server(card) && lock_notes_is_elsewhere(card, &(struct id){{0}})) {
			evidence->has_unreached_server = true;
			id_format_short(&card->peer, out->unreached);
		}
	}
}

static void describe(enum founding_verdict verdict, const struct findings *findings, char out[ENTRY_NAME_MAX])
{
	switch (verdict) {
	case FOUNDING_CLEAR:
		break;
	case FOUNDING_AWAITS_REQUEST:
		snprintf(out, ENTRY_NAME_MAX,
			WAITS "this server joins a lock group; only if no host has one, start the daemon with --expect N");
		break;
	case FOUNDING_AWAITS_PEER:
		snprintf(out, ENTRY_NAME_MAX, WAITS "all peers of this lock server have answered; start or remove: %s",
			findings->silent);
		break;
	case FOUNDING_AWAITS_SERVER:
		snprintf(out, ENTRY_NAME_MAX, WAITS "this new lock server reaches node %s, which is in a lock group",
			findings->unreached);
		break;
	case FOUNDING_AWAITS_NODES:
		snprintf(out, ENTRY_NAME_MAX, WAITS "the %u nodes of --expect are up; this new lock server sees %zu",
			findings->evidence.options.replicas, findings->evidence.nodes);
		break;
	case FOUNDING_AWAITS_DISCOVERY:
		snprintf(out, ENTRY_NAME_MAX,
			WAITS "this new lock server discovers another host; if it is the only one, name it as its own peer");
		break;
	}
}

static void check_founding(struct lock_bootstrap *bootstrap, msec now, const struct group *group)
{
	struct findings findings = {.evidence.options = bootstrap->options};
	struct lock_founding *founding = &bootstrap->founding;

	if (lock_founding_stage(founding) != FOUNDING_OVER)
		collect(bootstrap, group, &findings);
	lock_founding_check(founding, now, &findings.evidence);
	describe(founding->verdict, &findings, bootstrap->obstacle);
	bootstrap->check_at = now + (lock_founding_stage(founding) != FOUNDING_OVER ? LOCK_FOUNDING_CHECK_EVERY : DIAL_EVERY);
}

static void report_obstacle(struct lock_bootstrap *bootstrap, msec now)
{
	if (bootstrap->founding.verdict == FOUNDING_CLEAR) {
		bootstrap->report_at = now + REPORT_AFTER;
	} else if (now >= bootstrap->report_at) {
		bootstrap->report_at = MSEC_NEVER;
		warn("%s", bootstrap->obstacle);
	}
	node_set_trouble(runtime_node(bootstrap->session->runtime), "lock bootstrap",
		bootstrap->report_at == MSEC_NEVER ? bootstrap->obstacle : NULL);
}

/* ---- a voter ---- */

/* Gossip backs off for too long, and insists on the key of a token, which a reinstalled host has lost. */
static void dial_absent_peers(const struct session *session, msec now, const struct group *group)
{
	struct node *node = runtime_node(session->runtime);

	for (size_t i = 0; i < session->common->peers.count; i++) {
		const struct dial named = runtime_named_peer(session->runtime, i);
		const struct id occupant = runtime_named_occupant(session->runtime, i);
		const struct id *key = id_is_zero(&occupant) ? &named.peer : &occupant;
		const struct catalog_peer *listed = catalog_find(node_catalog(node), key);
		struct dial dial = {.count = 0};

		if (id_equal(key, &session->identity.public_key) || group_role_is_connected(group, key) ||
			group_role_is_connected(group, &named.peer) || (listed && !lock_notes_is_server(&listed->entry->card)))
			continue;
		for (size_t j = 0; j < named.count; j++)
			if (named.address[j].detour == 0 && !is_own(session, &named.address[j]))
				dial_add(&dial, &named.address[j]);
		if (dial.count > 0)
			node_add_hint(node, now, &dial);
	}
}

static void advise_peers(struct lock_bootstrap *bootstrap, const struct group *group)
{
	const struct session *session = bootstrap->session;
	struct group_status status;

	if (bootstrap->has_advised || session->common->peers.count > 0 || session->common->ways != 0 ||
		bootstrap->options.replicas > 1)
		return;
	group_status(group, &status);
	bootstrap->has_advised = status.voters >= 3 && lock_notes_is_named(node_catalog(runtime_node(session->runtime)));
	if (bootstrap->has_advised)
		warn("name the other lock servers as peers of this node; otherwise it can grant their locks again "
		     "if it starts with an empty disk while they cannot reach it");
}

bool lock_bootstrap_warn_if_unrequested(const struct id *lineage)
{
	if (!lineage_id_is_unrequested(lineage) || host_wall() - lineage_id_created(lineage) >= WARN_FOR)
		return false;
	warn("the lock group is new and was created without --expect; if the network has other lock servers that are "
	     "out of reach, two hosts can hold one lock");
	return true;
}

void lock_bootstrap_attach(struct lock_bootstrap *bootstrap, msec now, struct group *group)
{
	const struct common *common = bootstrap->session->common;

	bootstrap->options.only_discovers = common->ways != 0 && common->peers.count == 0;
	lock_founding_init(&bootstrap->founding, bootstrap->server, group);
	bootstrap->is_new = false;
	bootstrap->check_at = now;
	bootstrap->report_at = now + REPORT_AFTER;
	lock_bootstrap_turn(bootstrap, now, group);
}

void lock_bootstrap_turn(struct lock_bootstrap *bootstrap, msec now, struct group *group)
{
	if (now < bootstrap->check_at)
		return;
	const struct group_role role = group_role(group);

	if (bootstrap->is_new && role.is_voter)
		(void)lock_bootstrap_warn_if_unrequested(&role.lineage);
	bootstrap->is_new = id_is_zero(&role.lineage);
	check_founding(bootstrap, now, group);
	report_obstacle(bootstrap, now);
	if (role.is_voter && role.is_online) {
		dial_absent_peers(bootstrap->session, now, group);
		advise_peers(bootstrap, group);
	}
}
