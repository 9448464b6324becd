/*
 * announce_doubts.c - whether the neighbours are alive, and what to do when one does not answer.
 *
 *     silent 1.3 s -> PING -300 ms--> doubt: PROBE to 3 others, a dial of our own --> SUSPECT to everybody
 *     link broken, dial refused ------/
 *     PROBE: a neighbour heard just now is alive; another is pinged, a stranger dialled; PROBED reports the outcome
 *
 * Any message, any acknowledgement of one of ours and any exchange round proves that a neighbour lives, so busy links need no
 * pings. On a silent link the side that did not speak last pings first, the other ANNOUNCE_QUIET_SPOKE ms later; one ping
 * serves both. They alternate because an endpoint that only acknowledges must ask for an acknowledgement itself now and then
 * (RFC 9000 section 13.2.4), which costs a packet more. On one host, the dial to a dead process is refused at once, and a doubt
 * is settled in a round trip.
 */
#include "core/base/check.h"
#include "mesh/discovery/announce_internal.h"

#define PROBES_MAX 3
#define HEARD_JUST_NOW 200   /* msec; far less than the silence that makes a neighbour ask */
#define REFUTE_INTERVAL 200  /* msec between refutations, so that a liar cannot make us sign all day */
#define GREETED_DEAD_MAX 512 /* suspicions told to one new neighbour */

static void answer_askers(struct announce *announce, const struct id *target, bool is_alive, struct outbox *out)
{
	size_t kept = 0;

	for (size_t i = 0; i < announce->asker_count; i++) {
		const struct announce_asker *asker = &announce->asker[i];
		struct announce_link *link = id_table_get(&announce->neighbours, &asker->asker);

		if (!id_equal(&asker->target, target)) {
			if (asker->until > announce->now)
				announce->asker[kept++] = *asker;
		} else if (link != NULL) {
			announce_links_tell(announce, link, &(struct announce_message){.kind = ANNOUNCE_PROBED,
				.id.peer = *target, .flag = is_alive}, out);
		}
	}
	announce->asker_count = kept;
}

void announce_doubts_heard(struct announce *announce, struct announce_link *link, struct outbox *out)
{
	if (link->ping_due == MSEC_NEVER)
		local_health_note_false_alarm(&announce->suspicion.health, announce->now);
	link->heard_at = announce->now;
	link->ping_due = 0;
	suspicion_alive(&announce->suspicion, &link->link.peer);
	if (announce->asker_count > 0)
		answer_askers(announce, &link->link.peer, true, out);
}

void announce_doubts_dial_failed(struct announce *announce, const struct id *peer, struct outbox *out)
{
	if (id_table_get(&announce->neighbours, peer) != NULL)
		return;
	suspicion_denied(&announce->suspicion, announce->now, peer);
	answer_askers(announce, peer, false, out);
}

void announce_doubts_stagger(struct announce *announce, struct announce_link *link)
{
	if (announce_calm_is_large(announce))
		link->early = (msec)rng_below(&announce->rng, ANNOUNCE_QUIET - ANNOUNCE_ANSWER);
}

static msec ping_at(const struct announce *announce, const struct announce_link *link)
{
	msec at = link->heard_at + link->quiet + (link->has_spoken_last ? ANNOUNCE_QUIET_SPOKE : 0);

	at += (announce_stretch(announce, ANNOUNCE_ANSWER) - ANNOUNCE_ANSWER) / 2;
	return link->we_relax && link->they_relax ? at + ANNOUNCE_QUIET_RELAXED - ANNOUNCE_QUIET : at - link->early;
}

static msec answer_due(const struct announce *announce, const struct announce_link *link)
{
	if (link->ping_due == MSEC_NEVER)
		return MSEC_NEVER;
	return link->ping_due - ANNOUNCE_ANSWER +
		(announce->is_joining && link->contact != NULL ? ANNOUNCE_ANSWER_JOINING : announce_stretch(announce, ANNOUNCE_ANSWER));
}

static void ping(struct announce *announce, struct announce_link *link, struct outbox *out)
{
	if (link->ping_due != 0)
		return;
	link->early = 0;
	link->ping_due = announce->now + ANNOUNCE_ANSWER;
	announce_links_tell(announce, link, &(struct announce_message){.kind = ANNOUNCE_PING}, out);
}

/* Asks `asked` different neighbours: those that follow a random one in id order. */
static void ask_others(struct announce *announce, const struct id *peer, size_t asked, struct outbox *out)
{
	size_t count = announce->neighbours.count;
	size_t at = count > 0 ? (size_t)rng_below(&announce->rng, count) : 0;

	for (size_t i = 0; i < count && asked > 0; i++) {
		const struct id_table_slot *slot = &announce->neighbours.slot[(at + i) % count];

		if (id_equal(&slot->key, peer))
			continue;
		asked--;
		announce_links_tell(announce, slot->value,
			&(struct announce_message){.kind = ANNOUNCE_PROBE, .id.peer = *peer}, out);
	}
	ASSERT(asked == 0);
}

void announce_doubts_begin(struct announce *announce, const struct id *peer, struct outbox *out)
{
	const struct catalog_peer *known = catalog_find(announce->catalog, peer);
	bool is_neighbour = id_table_get(&announce->neighbours, peer) != NULL;
	size_t others = announce->neighbours.count - is_neighbour;
	size_t most = announce_is_overloaded(announce) ? 1 : PROBES_MAX;
	size_t asked = others < most ? others : most;

	/* A guest has nobody to tell. */
	if (known == NULL || announce->options.guest)
		return;
	if (!suspicion_doubt(&announce->suspicion, announce->now, peer, &known->entry->card.version, asked))
		return;
	announce->counters.doubts++;
	announce_calm_disturb(announce);
	ask_others(announce, peer, asked, out);
	if (!is_neighbour && !announce_contacts_dial_now(announce, peer, true, out))
		suspicion_denied(&announce->suspicion, announce->now, peer);
}

/* --- questions of others --- */

static void receive_probe(struct announce *announce, struct announce_link *from, const struct id *target,
	struct outbox *out)
{
	struct announce_link *link = id_table_get(&announce->neighbours, target);
	struct announce_message answer = {.kind = ANNOUNCE_PROBED, .id.peer = *target};

	answer.flag = id_equal(target, &announce->catalog->self) ||
		(link != NULL && announce->now - link->heard_at <= HEARD_JUST_NOW);
	if (!answer.flag && announce->asker_count < ASKERS_MAX) {
		if (link != NULL)
			ping(announce, link, out);
		if (link != NULL || announce_contacts_dial_now(announce, target, true, out)) {
			announce->asker[announce->asker_count++] = (struct announce_asker){.asker = from->link.peer,
				.target = *target, .until = announce->now + announce_stretch(announce, SUSPICION_DOUBT)};
			return;
		}
	}
	announce_links_tell(announce, from, &answer, out);
}

/* --- suspicions --- */

static void tell_all(struct announce *announce, const struct id *from, const struct id *peer,
	const struct version *version, struct outbox *out)
{
	struct announce_message message = {.kind = ANNOUNCE_SUSPECT, .id = {.peer = *peer, .version = *version}};
	struct blob *blob = announce_wire_put(&message);

	local_health_note_suspicions(&announce->suspicion.health, announce->now, announce->suspicion.doubts.count);
	/* The accused is not left out: it has to hear of the suspicion to refute it. */
	announce_links_flood(announce, from, NULL, blob, out);
	blob_drop(blob);
}

static void refute(struct announce *announce, const struct version *version)
{
	const struct entry *own = announce->entry;

	/* If an older version is suspected, a newer one is on its way already. If we never signed it, nobody has to be told. */
	if (own == NULL || announce->departed || version_compare(version, &own->card.version) != 0)
		return;
	announce->counters.refutations++;
	announce->plan = PLAN_FINAL;   /* a refutation waits for no wave */
	announce->announce_at = msec_min(announce->announce_at, announce->signed_at + announce_stretch(announce, REFUTE_INTERVAL));
}

static void receive_suspicion(struct announce *announce, struct announce_link *link, const struct message_id *id,
	struct outbox *out)
{
	const struct catalog_peer *known = peer_table_get(&announce->catalog->peers, &id->peer);

	/* Under overload, the newer version may have grown too old for gossip on its way. An accuser still accepts it. */
	if (known != NULL && announce_is_overloaded(announce) && version_compare(&known->entry->card.version, &id->version) > 0)
		announce_gossip_send_newest(announce, link, &id->peer, 0, out);
	if (id_equal(&id->peer, &announce->catalog->self)) {
		refute(announce, &id->version);
		return;
	}
	if (known != NULL && (known->entry->is_goodbye || known->is_suspected ||
		version_compare(&known->entry->card.version, &id->version) > 0))
		return;
	if (!suspicion_told(&announce->suspicion, announce->now, &id->peer, &id->version))
		return;
	announce->counters.suspicions++;
	/* A suspicion of a stranger is kept, because its entry may be on its way, but it is not passed on. */
	if (known != NULL)
		tell_all(announce, &link->link.peer, &id->peer, &id->version, out);
	else
		suspicion_mark_stranger(&announce->suspicion, &id->peer);
}

/*
 * An entry that was signed before we lost the peer ends every suspicion, but proves nothing. Without a link, or with
 * a ping that is still unanswered, no further ping would follow. So the peer is probed again.
 */
static bool needs_another_probe(const struct announce *announce, const struct entry *news)
{
	const struct announce_link *link = id_table_get(&announce->neighbours, &news->card.peer);
	msec since = suspicion_ours_since(&announce->suspicion, &news->card.peer);

	if (since == MSEC_NEVER || (link != NULL && link->ping_due != MSEC_NEVER))
		return false;
	return news->card.version.update <= (uint64_t)msec_max(announce->wall + (since - announce->wall_at), 0);
}

/*
 * The time to refute protects a listed peer from a false departure. A stranger is not listed, so it stays hidden until it
 * refutes. Otherwise each new node would list all recently crashed peers during its first second.
 */
void announce_doubts_on_news(struct announce *announce, const struct id *from, const struct entry *news, struct outbox *out)
{
	const struct id *peer = &news->card.peer;
	bool is_second_hand = from != NULL && !id_equal(from, peer) && id_table_get(&announce->neighbours, peer) == NULL;
	bool is_late = needs_another_probe(announce, news);
	bool was_doubted = suspicion_holds(&announce->suspicion, peer);

	if (suspicion_take_stranger(&announce->suspicion, peer, &news->card.version) && is_second_hand &&
		catalog_suspect(announce->catalog, announce->now, peer, &news->card.version))
		announce->counters.deaths++;
	suspicion_refuted(&announce->suspicion, peer, &news->card.version);
	if (is_late && !suspicion_holds(&announce->suspicion, peer)) {
		announce_doubts_begin(announce, peer, out);
		suspicion_mark_repeated(&announce->suspicion, peer);
	}
	if (was_doubted && !news->is_goodbye && !suspicion_holds(&announce->suspicion, peer))
		local_health_note_false_alarm(&announce->suspicion.health, announce->now);
}

/* A new neighbour gets the entries of dead peers like all others. We tell it of them, as nobody suspects them a second time. */
void announce_doubts_greet(struct announce *announce, struct announce_link *link, struct outbox *out)
{
	struct announce_message message = {.kind = ANNOUNCE_SUSPECT};
	size_t left = GREETED_DEAD_MAX;

	for (size_t i = 0; i < announce->catalog->peers.count && left > 0; i++) {
		const struct catalog_peer *peer = peer_table_at(&announce->catalog->peers, i);

		if (!peer->is_suspected)
			continue;
		left--;
		message.id.peer = peer->entry->card.peer;
		message.id.version = peer->entry->card.version;
		announce_links_tell(announce, link, &message, out);
	}
	for (size_t at = 0; left > 0 && suspicion_next_told(&announce->suspicion, &at, &message.id.peer, &message.id.version); left--)
		announce_links_tell(announce, link, &message, out);
}

void announce_doubts_receive(struct announce *announce, struct announce_link *link,
	const struct announce_message *message, struct outbox *out)
{
	if (message->kind == ANNOUNCE_PING) {
		link->early = 0;
		return;
	}
	announce_calm_disturb(announce);
	if (message->kind == ANNOUNCE_PROBE) {
		receive_probe(announce, link, &message->id.peer, out);
	} else if (message->kind == ANNOUNCE_PROBED) {
		if (message->flag)
			suspicion_alive(&announce->suspicion, &message->id.peer);
		else
			suspicion_denied(&announce->suspicion, announce->now, &message->id.peer);
	} else if (message->kind == ANNOUNCE_SUSPECT) {
		announce_doubts_stagger(announce, link);
		receive_suspicion(announce, link, &message->id, out);
	}
}

/* --- time --- */

/* If the link still works, the refutation is only late. Closing the link would delay it further, and cost a handshake. */
static void bury_if_silent(struct announce *announce, const struct id *peer, struct outbox *out)
{
	const struct announce_link *link = id_table_get(&announce->neighbours, peer);

	if (link != NULL && (link->ping_due == MSEC_NEVER ||
		announce->now - link->heard_at >= announce_stretch(announce, SUSPICION_REFUTE)))
		announce_links_bury(announce, peer, out);
}

static void decide(struct announce *announce, struct outbox *out)
{
	struct suspicion_verdict verdict;

	while (suspicion_next(&announce->suspicion, announce->now, &verdict)) {
		const struct catalog_peer *known = peer_table_get(&announce->catalog->peers, &verdict.peer);
		int order = known != NULL ? version_compare(&known->entry->card.version, &verdict.version) : -1;

		if (order > 0 || (known != NULL && (known->entry->is_goodbye || known->is_suspected)))
			continue;   /* the peer spoke, or left, or was settled before */
		if (order < 0 && verdict.kind == SUSPICION_DEAD) {
			suspicion_await(&announce->suspicion, announce->now, &verdict);
			if (known == NULL && suspicion_holds(&announce->suspicion, &verdict.peer))
				suspicion_mark_stranger(&announce->suspicion, &verdict.peer);
		} else if (verdict.kind == SUSPICION_TELL) {
			announce->counters.suspicions++;
			tell_all(announce, NULL, &verdict.peer, &verdict.version, out);
		} else if (catalog_suspect(announce->catalog, announce->now, &verdict.peer, &verdict.version)) {
			announce->counters.deaths++;
			bury_if_silent(announce, &verdict.peer, out);
			announce_contacts_declared_dead(announce, &verdict.peer);
		}
	}
}

void announce_doubts_tick(struct announce *announce, struct outbox *out)
{
	/* While we were not running, messages of others piled up unread. Nothing is decided before they are read. */
	if (announce->has_slept) {
		/* In a large network we may be the only node that pings the peer. */
		suspicion_put_off(&announce->suspicion, announce->now, announce_calm_is_large(announce));
		announce_calm_disturb(announce);
	}
	announce->has_slept = false;
	decide(announce, out);
	/* If a neighbour is removed, the next one is skipped. It stays due, so another tick follows at once. */
	for (size_t i = 0; i < announce->neighbours.count; i++) {
		struct announce_link *link = announce->neighbours.slot[i].value;

		if (link->ping_due == 0 && ping_at(announce, link) <= announce->now) {
			ping(announce, link, out);
		} else if (link->ping_due != 0 && answer_due(announce, link) <= announce->now) {
			link->ping_due = MSEC_NEVER;
			if (catalog_is_suspected(announce->catalog, &link->link.peer))
				announce_links_bury(announce, &link->link.peer, out);
			else
				announce_doubts_begin(announce, &link->link.peer, out);
		}
	}
}

msec announce_doubts_deadline(const struct announce *announce)
{
	msec due = suspicion_deadline(&announce->suspicion);

	TABLE_EACH (const struct announce_link, link, &announce->neighbours)
		due = msec_min(due, link->ping_due != 0 ? answer_due(announce, link) : ping_at(announce, link));
	return due;
}
