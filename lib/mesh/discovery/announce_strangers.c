/*
 * announce_strangers.c - dials beyond the neighbourhood, so that the network stays one.
 *
 *     LOST    peers that the catalog stopped listing without a goodbye are remembered with their addresses, and one of them
 *             is dialled now and then, for a day: so two halves find each other after a split
 *     MIXING  a new node, and one that misses the announcements of some listed peer, dials a random stranger; if it has more
 *             than ANNOUNCE_NEIGHBOURS, its oldest neighbour makes room: so no few nodes shut themselves in
 *
 * The lost are HyParView's passive view, where it has to outlive the catalog (Leitao et al., DSN 2007). A dial into a cut
 * costs some 8 KB of packets without an answer, so the nodes of a half share the work: together they dial about one of the
 * lost every LOST_PACE ms, however many they are. A side that lost less than half of the network may just have seen a host
 * die, and leaves most of the work to the other. After LOST_RECENT ms without a new loss, everybody dials more slowly, and after
 * hours there are also pauses between the dials of one peer, up to LOST_PAUSE_MAX ms.
 *
 * The paper has no mixing: joins alone are said to mix the views well enough. But walks are short. When 200 nodes join in
 * families of ten, each family through its first member, which joins the family before, the furthest nodes stay 7 or 8 links
 * apart instead of 5, and get news late. And when the evicted neighbour was drawn at random, a few nodes were seen to hold only
 * each other. A node that has lived for long and hears from everybody does not mix, so it pays nothing.
 */
#include "core/base/check.h"
#include "core/base/memory.h"
#include "mesh/discovery/announce_internal.h"

#define LOST_MAX 64
#define LOST_PACE 400            /* msec between the dials of one half */
#define LOST_INTERVAL_MIN 1500
#define LOST_INTERVAL_MAX 20000
#define LOST_SLOWER 4            /* times slower: for the larger part, and for everybody when no peer was lost lately */
#define LOST_RECENT 900000
#define LOST_FOR (24 * 3600000)  /* msec; then it has another address, or there are other ways back, such as bootstrap peers */
#define LOST_PAUSE_SHARE 1024    /* the pause between two dials of one peer is this part of the time since it was lost */
#define LOST_PAUSE_MAX 30000     /* msec */
#define REFUSED_UNTIL 1800000    /* msec; the host answers, the peer is still not there: its port may be another's by now */
#define MIX_FIRST 500            /* msec; doubled each time */
#define MIX_URGENT 4000
#define MIX_LAST 32000           /* from then on a node mixes only with a reason */
#define OVERDUE (ANNOUNCE_INTERVAL_MAX + ANNOUNCE_JITTER_MAX + 40000)   /* msec without news; no announcement is this late */

struct lost {
	struct dial dial;
	msec since;
	msec next_at;
};

/* --- the lost --- */

static size_t place_of(const struct announce *announce, const struct id *peer)
{
	size_t at = 0;

	while (at < announce->lost_count && !id_equal(&announce->lost[at].dial.peer, peer))
		at++;
	return at;
}

static void forget(struct announce *announce, size_t at)
{
	ASSERT(at < announce->lost_count);
	announce->lost[at] = announce->lost[--announce->lost_count];
}

static size_t count_recent(const struct announce *announce)
{
	size_t count = 0;

	for (size_t i = 0; i < announce->lost_count; i++)
		count += announce->now - announce->lost[i].since < LOST_RECENT;
	return count;
}

static msec lost_interval(const struct announce *announce)
{
	size_t live = announce->catalog->live;
	size_t recent = count_recent(announce);
	msec interval = (msec)live * LOST_PACE;

	if (interval < LOST_INTERVAL_MIN)
		interval = LOST_INTERVAL_MIN;
	interval = msec_min(interval, LOST_INTERVAL_MAX);
	return recent == 0 || recent < live ? interval * LOST_SLOWER : interval;
}

void announce_lost(struct announce *announce, msec now, const struct dial *dial)
{
	size_t at = place_of(announce, &dial->peer);

	if (now > announce->now)
		announce->now = now;
	if (announce->options.guest || dial->count == 0 || id_equal(&dial->peer, &announce->catalog->self))
		return;
	if (at == announce->lost_count && at == LOST_MAX)
		at = (size_t)rng_below(&announce->rng, LOST_MAX);
	else if (at == announce->lost_count)
		announce->lost = memory_grow(
			announce->lost, &announce->lost_capacity, ++announce->lost_count, sizeof(*announce->lost));
	announce->lost[at] = (struct lost){.dial = *dial, .since = announce->now, .next_at = announce->now};
	announce->lost_at = msec_min(announce->lost_at,
		announce->now + rng_jitter(&announce->rng, lost_interval(announce), ANNOUNCE_JITTER_PERCENT));
}

/* Forgets those that came back, or whose goodbye arrived after all, or who are gone for too long. */
static void forget_some(struct announce *announce)
{
	for (size_t i = announce->lost_count; i-- > 0;) {
		const struct lost *lost = &announce->lost[i];
		const struct catalog_peer *peer = peer_table_get(&announce->catalog->peers, &lost->dial.peer);

		if ((peer != NULL && (peer->entry->is_goodbye || !peer->is_suspected)) || announce->now - lost->since >= LOST_FOR)
			forget(announce, i);
	}
}

/* NULL: all of them were dialled a short while ago, compared with how long they are lost. */
static struct lost *draw_lost(struct announce *announce)
{
	struct lost *drawn = NULL;
	uint64_t seen = 0;

	for (size_t i = 0; i < announce->lost_count; i++)
		if (announce->lost[i].next_at <= announce->now && rng_below(&announce->rng, ++seen) == 0)
			drawn = &announce->lost[i];
	return drawn;
}

static bool is_busy_with(const struct announce *announce, const struct id *peer)
{
	for (size_t i = 0; i < announce->contact_count; i++)
		if (announce->contact[i]->link != 0 && id_equal(&announce->contact[i]->answered, peer))
			return true;
	return false;
}

static struct contact *add_stranger(struct announce *announce, const struct dial *dial)
{
	announce_contacts_add(announce, CONTACT_ONCE, dial);
	return announce->contact[announce->contact_count - 1];
}

static void dial_lost(struct announce *announce, const struct dial *dial, struct outbox *out)
{
	struct contact *contact = add_stranger(announce, dial);

	contact->is_urgent = contact->is_lost = true;
	announce_links_dial(announce, contact, out);
}

static void seek_lost(struct announce *announce, struct outbox *out)
{
	forget_some(announce);
	announce->lost_at = MSEC_NEVER;
	if (announce->lost_count == 0)
		return;
	announce->lost_at =
		announce->now + rng_jitter(&announce->rng, lost_interval(announce), ANNOUNCE_JITTER_PERCENT);
	struct lost *lost = draw_lost(announce);

	if (lost == NULL || is_busy_with(announce, &lost->dial.peer))
		return;
	lost->next_at = announce->now + msec_min((announce->now - lost->since) / LOST_PAUSE_SHARE, LOST_PAUSE_MAX);
	dial_lost(announce, &lost->dial, out);
}

void announce_strangers_dial_failed(struct announce *announce, const struct contact *contact, enum error reason)
{
	size_t at = place_of(announce, &contact->dial.peer);

	if (!contact->is_lost || at == announce->lost_count)
		return;
	if (reason == ERROR_WRONG_PEER ||
		(reason == ERROR_REFUSED && announce->now - announce->lost[at].since > REFUSED_UNTIL))
		forget(announce, at);
}

/* --- mixing --- */

/* Is a peer listed whose announcements should have come? Then nobody around us brings them. */
static bool somebody_is_overdue(const struct announce *announce)
{
	CATALOG_EACH (peer, announce->catalog)
		if (announce->now - peer->heard_at > OVERDUE && !id_equal(&peer->entry->card.peer, &announce->catalog->self))
			return true;
	return false;
}

static void mix(struct announce *announce, struct outbox *out)
{
	const struct id *chosen = announce_contacts_draw_listed(announce);
	struct contact *contact;

	if (chosen == NULL)
		return;
	if (announce->neighbours.count > ANNOUNCE_NEIGHBOURS)
		announce_links_evict(announce, out);
	contact = add_stranger(announce, &(struct dial){.peer = *chosen});
	/* While many nodes start at once, all of them are full, and a node that asks politely stays among those it knows. */
	contact->is_urgent = announce->mix_span <= MIX_URGENT;
	announce_links_dial(announce, contact, out);
}

static void mix_if_due(struct announce *announce, struct outbox *out)
{
	/* If the network more than doubled since the last time, the views are as new as its nodes, and mixing begins again. */
	if (announce->catalog->live > 2 * announce->mix_live)
		announce->mix_span = MIX_FIRST;
	/* Each round costs a handshake, so an overloaded node skips the first, rapid ones. */
	if (announce_is_overloaded(announce))
		announce->mix_span = msec_max(announce->mix_span, MIX_URGENT);
	announce->mix_live = announce->catalog->live;
	announce->mix_at = announce->now + rng_jitter(&announce->rng, announce->mix_span, ANNOUNCE_JITTER_PERCENT);
	if (announce->mix_span < MIX_LAST)
		announce->mix_span *= 2;
	else if (!somebody_is_overdue(announce))
		return;
	mix(announce, out);
}

/* --- time --- */

void announce_strangers_init(struct announce *announce)
{
	announce->lost_at = MSEC_NEVER;
	announce->mix_span = MIX_FIRST;
	announce->mix_at = announce->now + rng_jitter(&announce->rng, MIX_FIRST, ANNOUNCE_JITTER_PERCENT);
}

void announce_strangers_tick(struct announce *announce, struct outbox *out)
{
	if (announce->options.guest)
		return;
	if (announce->lost_at <= announce->now)
		seek_lost(announce, out);
	if (announce->mix_at <= announce->now && announce->neighbours.count > 0)
		mix_if_due(announce, out);
}

msec announce_strangers_deadline(const struct announce *announce)
{
	if (announce->options.guest)
		return MSEC_NEVER;
	return announce->neighbours.count > 0 ? msec_min(announce->lost_at, announce->mix_at) : announce->lost_at;
}

void announce_strangers_free(struct announce *announce)
{
	memory_free(announce->lost);
}

void announce_strangers_check(const struct announce *announce)
{
	ASSERT(announce->lost_count <= LOST_MAX);
	ASSERT(announce->lost_count == 0 || announce->lost_at != MSEC_NEVER);
	ASSERT(announce->mix_span >= MIX_FIRST && announce->mix_span <= MIX_LAST);
	for (size_t i = 0; i < announce->lost_count; i++) {
		ASSERT(place_of(announce, &announce->lost[i].dial.peer) == i);
		ASSERT(announce->lost[i].dial.count > 0 && announce->lost[i].since <= announce->now);
	}
}
