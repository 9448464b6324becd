/*
 * announce_gossip.c - entries and goodbyes of others: judged by the catalog and the clock, spread over the tree.
 *
 *     GOSSIP  news      --> catalog --> broadcast_news        (whole to eager branches, named to lazy ones)
 *             known     --> broadcast_duplicate               (PRUNE)
 *     REFRESH --> the whole entry is rebuilt, and treated like GOSSIP; if that fails: WANT
 *     IHAVE   would be news --> broadcast_named               (later: GRAFT)
 *     GRAFT, WANT --> the newest entry that the catalog has of that peer
 */
#include "core/base/check.h"
#include "core/base/memory.h"
#include "mesh/discovery/announce_internal.h"
#include "mesh/discovery/refresh.h"
#include "core/wire/limits.h"

#include <inttypes.h>
#include <string.h>

/* A goodbye has the version of the peer's last entry, which may have been signed this long ago. */
#define SKEW_JITTER_MAX ((msec)1000)   /* between the delays of two entries */
#define GOODBYE_AGE_MAX (ANNOUNCE_DRIFT_MAX + 2 * ANNOUNCE_INTERVAL_MAX)

/* msec. A new neighbour may have missed news that went round before its link was up; a join with lost packets takes so long. */
#define RECENT 3000
#define RECENT_MAX ANNOUNCE_GOSSIP_MAX   /* one frame; with more recent news, the exchange repeats less */
#define BRIEF_GREETING 16                /* entries that an overloaded node sends instead */

#define PILOT_BITS 5   /* 32 pilots: their refreshes are 4 s apart at the longest interval */

#define BUNDLE_TARGET (48u * KIB)   /* fuller bundles would hardly be fewer */
#define WHOLE_OVERHEAD 8   /* a round and the head of a byte string */
_Static_assert(BUNDLE_TARGET + WHOLE_OVERHEAD * ANNOUNCE_GOSSIP_MAX + 16 <= FRAME_ANNOUNCE_MAX, "a bundle fits a frame");
_Static_assert(ENTRY_SIZE_MAX + WHOLE_OVERHEAD + 16 <= FRAME_ANNOUNCE_MAX, "the largest entry fits a frame");

static const char protocol[] = "announce";

/* How far the clock that made this version is ahead of ours. */
static msec drift_of(const struct announce *announce, const struct version *version)
{
	uint64_t wall = (uint64_t)(announce->wall + (announce->now - announce->wall_at));
	uint64_t apart = version->update > wall ? version->update - wall : wall - version->update;

	if (apart > (uint64_t)MSEC_NEVER)
		apart = (uint64_t)MSEC_NEVER;
	return version->update > wall ? (msec)apart : -(msec)apart;
}

static bool is_within(msec drift, msec most)
{
	return drift <= most && drift >= -most;
}

bool announce_gossip_is_young(const struct announce *announce, const struct version *version)
{
	return is_within(drift_of(announce, version), ANNOUNCE_DRIFT_MAX);
}

/* An entry is also late if a process on its way was paused. Only a slow clock makes the peer's next entries equally late. */
static bool is_steadily_late(const struct announce *announce, struct announce_link *link, const struct id *peer, msec drift)
{
	bool is_same = link->late.drift != 0 && id_equal(&link->late.peer, peer);
	msec elapsed = announce->now - link->late.at;

	if (is_same && is_within(drift - link->late.drift, SKEW_JITTER_MAX))
		return elapsed > 2 * SKEW_JITTER_MAX;
	if (is_same || link->late.drift == 0 || elapsed > ANNOUNCE_INTERVAL_MAX) {
		link->late.peer = *peer;
		link->late.at = announce->now;
		link->late.drift = drift;
	}
	return false;
}

static void name_skew(const struct announce *announce, struct announce_link *link, const struct id *peer, msec drift)
{
	char text[ID_SHORT_SIZE];

	if (link->skew_named)
		return;   /* once per link: its entries keep coming */
	if (drift < 0 && !is_steadily_late(announce, link, peer, drift))
		return;
	link->skew_named = true;
	id_format_short(peer, text);
	log_event(announce->options.log, LOG_WARN, announce->now, protocol,
		"skewed-clock peer=%s clock %" PRId64 " s %s", text, (drift < 0 ? -drift : drift) / 1000,
		drift < 0 ? "behind" : "ahead");
}

static bool is_accused(const struct announce *announce, const struct id *peer)
{
	const struct catalog_peer *known = peer_table_get(&announce->catalog->peers, peer);

	return known != NULL && (known->is_suspected || suspicion_holds(&announce->suspicion, peer));
}

/* Is this news as young as an announcement has to be? */
static bool is_timely(const struct announce *announce, const struct message_id *id)
{
	struct version known;
	bool is_goodbye;

	/* A peer that is thought dead and speaks is alive, whatever the clock says, and has only seconds to be heard. */
	if (!id->is_goodbye)
		return announce_gossip_is_young(announce, &id->version) || is_accused(announce, &id->peer);
	/* The goodbye of a peer we know ends what we know, however old it is; that of a stranger might be a replay. */
	return catalog_version(announce->catalog, &id->peer, &known, &is_goodbye) ||
	       is_within(drift_of(announce, &id->version), GOODBYE_AGE_MAX);
}

static struct message_id id_of(const struct entry *entry)
{
	return (struct message_id){
		.peer = entry->card.peer, .version = entry->card.version, .is_goodbye = entry->is_goodbye};
}

static bool is_news(const struct announce *announce, const struct message_id *id)
{
	struct entry_label head = {.is_goodbye = id->is_goodbye, .network = announce->catalog->network, .peer = id->peer,
		.version = id->version};
	enum catalog_result result = catalog_judge(announce->catalog, &head);

	return result == CATALOG_NEW || result == CATALOG_UPDATED || result == CATALOG_LEFT;
}

/* The pilots (broadcast.h) of a large network are the first listed peer in each range of ids. They refresh in id order. */
bool announce_gossip_is_pilot(const struct announce *announce, const struct id *peer)
{
	const struct id first = {{(uint8_t)(peer->byte[0] >> (8 - PILOT_BITS) << (8 - PILOT_BITS))}};
	size_t at = peer_table_lower(&announce->catalog->peers, &first);
	const struct catalog_peer *pilot = announce_calm_is_large(announce) ? catalog_next(announce->catalog, &at) : NULL;

	return pilot != NULL && id_equal(&pilot->entry->card.peer, peer);
}

/* Is the newest entry of this peer a refresh that leaves the tree as it is? */
static bool is_passive(const struct announce *announce, const struct id *peer)
{
	const struct catalog_peer *known = peer_table_get(&announce->catalog->peers, peer);

	return known != NULL && known->is_refresh && announce_calm_is_large(announce) && !announce_gossip_is_pilot(announce, peer);
}

/* --- sending --- */

static const struct catalog_peer *may_be_sent(const struct announce *announce, const struct id *peer)
{
	const struct catalog_peer *known = peer_table_get(&announce->catalog->peers, peer);

	return known == NULL || known->is_suspected ? NULL : known;
}

/* Sends the newest entry that we know of the peer. That answers the question, whichever version was asked for. */
void announce_gossip_send_newest(struct announce *announce, struct announce_link *link, const struct id *peer, unsigned round,
	struct outbox *out)
{
	const struct catalog_peer *known = may_be_sent(announce, peer);

	if (known == NULL)
		return;
	announce_links_tell(announce, link, &(struct announce_message){.kind = ANNOUNCE_GOSSIP, .whole_count = 1,
		.whole = {{.round = round, .signed_bytes = blob_bytes(known->entry->signed_bytes)}}}, out);
}

/* Entries for one neighbour, sent in as many frames as needed. */
struct parcel {
	struct announce_link *link;
	struct announce_message message;
	size_t size;
};

static void parcel_send(struct announce *announce, struct parcel *parcel, struct outbox *out)
{
	if (parcel->message.whole_count > 0)
		announce_links_tell(announce, parcel->link, &parcel->message, out);
	parcel->message.whole_count = parcel->size = 0;
}

static void parcel_put(struct announce *announce, struct parcel *parcel, const struct announce_whole *whole,
	struct outbox *out)
{
	struct announce_message *message = &parcel->message;

	if (message->whole_count == ANNOUNCE_GOSSIP_MAX || parcel->size + whole->signed_bytes.size > BUNDLE_TARGET)
		parcel_send(announce, parcel, out);
	message->whole[message->whole_count++] = *whole;
	parcel->size += whole->signed_bytes.size + WHOLE_OVERHEAD;
}

/* Sends the newest entry of each peer, and refreshes in their compact form. */
static void send_bundle(struct announce *announce, struct announce_link *link, const struct broadcast_action *action,
	struct outbox *out)
{
	struct parcel parcel = {.link = link, .message.kind = ANNOUNCE_GOSSIP};
	struct parcel compact = {.link = link, .message.kind = ANNOUNCE_REFRESH};
	__attribute__((uninitialized)) uint8_t refresh[ANNOUNCE_GOSSIP_MAX][REFRESH_SIZE];

	ASSERT(action->have_count <= ANNOUNCE_GOSSIP_MAX);
	for (size_t i = 0; i < action->have_count; i++) {
		const struct announce_have *have = &action->have[i];
		const struct catalog_peer *known = may_be_sent(announce, &have->id.peer);

		if (known == NULL)
			continue;
		if (have->is_refresh && refresh_encode(known, refresh[i]))
			parcel_put(announce, &compact, &(struct announce_whole){have->round, bytes_of(refresh[i], REFRESH_SIZE)}, out);
		else
			parcel_put(announce, &parcel, &(struct announce_whole){have->round, blob_bytes(known->entry->signed_bytes)}, out);
	}
	parcel_send(announce, &parcel, out);
	parcel_send(announce, &compact, out);
}

/*
 * May a new neighbour lack this entry, because it went round before there was a link to it? Goodbyes are left to the exchange:
 * where many nodes come for one record and go, each would have to check the signatures of all that were there before it.
 */
static bool is_recent(const struct announce *announce, const struct catalog_peer *peer)
{
	return !peer->entry->is_goodbye && peer->heard_at + RECENT >= announce->now && !peer->is_refresh &&
		may_be_sent(announce, &peer->entry->card.peer) != NULL &&
		announce_gossip_is_young(announce, &peer->entry->card.version);
}

static size_t count_recent(const struct announce *announce)
{
	size_t count = 0;

	for (size_t i = 0; i < announce->catalog->peers.count; i++)
		count += is_recent(announce, peer_table_at(&announce->catalog->peers, i));
	return count;
}

/* Gives a joining peer a few other nodes to dial, from which it can get the catalog. It would ignore entries that are not young. */
static void greet_briefly(struct announce *announce, struct announce_link *link, struct outbox *out)
{
	const struct peer_table *peers = &announce->catalog->peers;
	struct parcel parcel = {.link = link, .message.kind = ANNOUNCE_GOSSIP};
	size_t first = (size_t)rng_below(&announce->rng, peers->count), left = BRIEF_GREETING;

	for (size_t i = 0; i < peers->count && left > 0; i++) {
		const struct catalog_peer *peer = peer_table_at(peers, (first + i) % peers->count);

		if (peer->entry->is_goodbye || peer->is_suspected || !announce_gossip_is_young(announce, &peer->entry->card.version))
			continue;
		left--;
		parcel_put(announce, &parcel, &(struct announce_whole){0, blob_bytes(peer->entry->signed_bytes)}, out);
	}
	parcel_send(announce, &parcel, out);
}

void announce_gossip_greet(struct announce *announce, struct announce_link *link, struct outbox *out)
{
	const struct peer_table *peers = &announce->catalog->peers;
	struct parcel parcel = {.link = link, .message.kind = ANNOUNCE_GOSSIP};

	if (announce_is_overloaded(announce)) {
		if (link->has_joined)
			greet_briefly(announce, link, out);
		return;
	}
	if (!link->has_joined && count_recent(announce) > RECENT_MAX)
		return;
	for (size_t i = 0; i < peers->count; i++) {
		const struct catalog_peer *peer = peer_table_at(peers, i);
		const struct id *id = &peer->entry->card.peer;

		if (!id_equal(id, &link->link.peer) && !id_equal(id, &announce->catalog->self) && is_recent(announce, peer))
			parcel_put(announce, &parcel, &(struct announce_whole){0, blob_bytes(peer->entry->signed_bytes)}, out);
	}
	parcel_send(announce, &parcel, out);
}

static void carry_out(struct announce *announce, struct announce_link *link, const struct broadcast_action *action,
	struct outbox *out)
{
	struct announce_message message = {.id = action->id, .flag = action->wanted};

	switch (action->kind) {
	case BROADCAST_GOSSIP:
		send_bundle(announce, link, action, out);
		return;
	case BROADCAST_IHAVE:
		message.kind = ANNOUNCE_IHAVE;
		message.have_count = action->have_count;
		memcpy(message.have, action->have, action->have_count * sizeof(action->have[0]));
		break;
	case BROADCAST_GRAFT:
		message.kind = ANNOUNCE_GRAFT;
		announce->counters.grafts++;
		break;
	case BROADCAST_WANT:
		message.kind = ANNOUNCE_WANT;
		break;
	case BROADCAST_PRUNE:
		message.kind = ANNOUNCE_PRUNE;
		announce->counters.prunes++;
		break;
	}
	if (action->kind != BROADCAST_IHAVE)
		announce_calm_disturb(announce);
	announce_links_tell(announce, link, &message, out);
}

void announce_gossip_carry_out(struct announce *announce, struct outbox *out)
{
	struct broadcast_action action;

	broadcast_flush(&announce->broadcast, announce->now);
	while (broadcast_next_action(&announce->broadcast, &action)) {
		struct announce_link *link = id_table_get(&announce->neighbours, &action.to);

		if (link != NULL)
			carry_out(announce, link, &action, out);
		memory_free(action.have);
	}
}

static bool is_refresh(const struct announce *announce, const struct entry *news)
{
	const struct catalog_peer *known = peer_table_get(&announce->catalog->peers, &news->card.peer);

	/* News that refutes a suspicion is urgent. */
	return known != NULL && known->is_refresh && !suspicion_holds(&announce->suspicion, &news->card.peer);
}

void announce_gossip_offer(struct announce *announce, struct entry *news, const struct id *from, struct outbox *out)
{
	struct announce_have have = {.id = id_of(news), .round = 1, .is_refresh = is_refresh(announce, news)};

	broadcast_offer(&announce->broadcast, announce->now, &have, from);
	announce_gossip_carry_out(announce, out);
	if (news->is_goodbye)
		announce_links_part(announce, &news->card.peer, out);
}

void announce_gossip_spread(struct announce *announce, struct entry *news, unsigned round, const struct id *from,
	struct outbox *out)
{
	struct announce_have have = {.id = id_of(news), .round = round, .is_refresh = is_refresh(announce, news)};

	have.is_unnamed = have.is_refresh && is_passive(announce, &news->card.peer);
	if (!have.is_refresh)
		announce_calm_disturb(announce);
	broadcast_news(&announce->broadcast, announce->now, &have, from);
	if (!announce->is_unbundling)
		announce_gossip_carry_out(announce, out);
	if (news->is_goodbye)
		announce_links_part(announce, &news->card.peer, out);
}

/* --- receiving --- */

/* A newer node may send entries that we do not understand; a link that brings many of them is broken or hostile. */
static enum error strike(const struct announce *announce, struct announce_link *link)
{
	char text[ID_SHORT_SIZE];

	id_format_short(&link->link.peer, text);
	log_event(announce->options.log, LOG_DEBUG, announce->now, protocol, "bad-entry from=%s", text);
	return ++link->bad > ANNOUNCE_BAD_MAX ? ERROR_MALFORMED : OK;
}

/* Returns ERROR_MALFORMED for an entry that is malformed, badly signed or of another network. */
static enum error receive_entry(struct announce *announce, struct announce_link *link,
	const struct announce_whole *whole, struct outbox *out)
{
	struct id from = link->link.peer;   /* a goodbye may end the link */
	struct message_id id;
	struct entry_label head;
	struct entry *entry = NULL;
	enum catalog_result result;

	announce->counters.gossip_received++;
	if (catalog_peek(announce->catalog, whole->signed_bytes, &head) == OK && id_equal(&head.network, &announce->catalog->network)) {
		id = (struct message_id){.peer = head.peer, .version = head.version, .is_goodbye = head.is_goodbye};
		/* Only news is judged by its clock. What came by another way before is neither logged as skewed nor passed on. */
		if (!is_news(announce, &id)) {
			announce->counters.duplicates++;
			/* A peer may always send us its own entry: such a greeting does not mean that there is a second way. */
			if (!id_equal(&head.peer, &from) && !is_passive(announce, &head.peer))
				(void)broadcast_duplicate(&announce->broadcast, announce->now, &id, whole->round, &from);
			if (!id_equal(&head.peer, &announce->catalog->self))
				return OK;
		} else if (!is_timely(announce, &id)) {
			announce_calm_disturb(announce);   /* anti-entropy has to carry it */
			if (!head.is_goodbye)
				name_skew(announce, link, &head.peer, drift_of(announce, &head.version));
			return OK;
		} else if (id_equal(&head.peer, &link->late.peer)) {
			link->late.drift = 0;
		}
	}
	if (catalog_put_signed(announce->catalog, announce->now, whole->signed_bytes, &result, &entry) != OK ||
		result == CATALOG_FOREIGN)
		return ERROR_MALFORMED;
	if (entry == NULL)
		return OK;
	announce_gossip_spread(announce, entry, whole->round, &from, out);
	announce_doubts_on_news(announce, NULL, entry, out);
	return OK;
}

/* A bad signature is not held against the sender: its previous version may differ from ours, as in a key that we do not know. */
static void receive_refresh(struct announce *announce, struct announce_link *link, const struct announce_whole *compact,
	struct outbox *out)
{
	const struct catalog_peer *known = refresh_find(announce->catalog, compact->signed_bytes.data);
	struct blob *whole = known != NULL ? refresh_expand(known->entry, compact->signed_bytes.data) : NULL;
	struct announce_message want = {.kind = ANNOUNCE_WANT};

	if (known != NULL)
		want.id = id_of(known->entry);
	if (whole == NULL || receive_entry(announce, link, &(struct announce_whole){compact->round, blob_bytes(whole)}, out) != OK) {
		announce_calm_disturb(announce);   /* anti-entropy brings an unknown peer */
		if (known != NULL)
			announce_links_tell(announce, link, &want, out);
	}
	blob_drop(whole);
}

/* The news of a bundle is passed on in bundles, after all of it was read. */
static enum error receive_bundle(struct announce *announce, struct announce_link *link,
	const struct announce_message *message, struct outbox *out)
{
	enum error error = OK;

	announce->is_unbundling = true;
	for (size_t i = 0; i < message->whole_count && error == OK && link->state == LINK_UP; i++) {
		if (message->kind == ANNOUNCE_REFRESH)
			receive_refresh(announce, link, &message->whole[i], out);
		else if (receive_entry(announce, link, &message->whole[i], out) != OK)
			error = strike(announce, link);
	}
	announce->is_unbundling = false;
	if (announce->is_calm)
		announce_doubts_stagger(announce, link);
	announce_gossip_carry_out(announce, out);
	return error;
}

static void receive_names(struct announce *announce, const struct announce_link *link,
	const struct announce_message *message)
{
	for (size_t i = 0; i < message->have_count; i++) {
		struct announce_have have = message->have[i];

		if (!is_news(announce, &have.id) || !is_timely(announce, &have.id))
			continue;
		have.is_pilot = announce_gossip_is_pilot(announce, &have.id.peer);
		broadcast_named(&announce->broadcast, announce->now, &have, &link->link.peer);
	}
}

enum error announce_gossip_receive(struct announce *announce, struct announce_link *link,
	const struct announce_message *message, struct outbox *out)
{
	ASSERT(link->state == LINK_UP);
	if (message->kind == ANNOUNCE_GOSSIP || message->kind == ANNOUNCE_REFRESH)
		return receive_bundle(announce, link, message, out);
	if (message->kind == ANNOUNCE_IHAVE) {
		receive_names(announce, link, message);
		return OK;
	}
	announce_calm_disturb(announce);
	if (message->kind == ANNOUNCE_WANT) {
		announce_gossip_send_newest(announce, link, &message->id.peer, 0, out);
	} else if (message->kind == ANNOUNCE_GRAFT) {
		broadcast_grafted(&announce->broadcast, &link->link.peer);
		if (message->flag)
			announce_gossip_send_newest(announce, link, &message->id.peer, 1, out);
	} else {
		ASSERT(message->kind == ANNOUNCE_PRUNE);
		broadcast_pruned(&announce->broadcast, announce->now, &link->link.peer);
		announce_gossip_carry_out(announce, out);
	}
	return OK;
}
