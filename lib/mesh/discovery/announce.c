/*
 * announce.c - see announce.h: our own entry, and the messages.
 *
 *     changed ------- 20 ms ---+
 *     every 15 s +- 50 % ------+--> sign a new version --> own catalog --> every neighbour
 *     the first neighbour -----+                                            a new neighbour, if it is young
 *
 * Neighbours compare the clock of an announcement with their own (10 s at most), so an older one is not sent to a new
 * neighbour: it would look like a slow clock. The neighbour has our entry from our hello, or gets it by anti-entropy. When
 * a node gets its first neighbour, it signs anew instead, because until then its announcements reached nobody.
 */
#include "mesh/discovery/announce.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "mesh/discovery/announce_internal.h"
#include "core/wire/protocol.h"

#define YOUNG (ANNOUNCE_DRIFT_MAX / 2)   /* msec; the way to the neighbour may take as long again */
#define FRESH 2000                       /* msec; a node that is linked this soon after its start need not sign twice */
#define SLEPT 2000                       /* msec without any call: this process was not running */
#define FLOOD 32                         /* pieces of news: eight neighbours that name as many reach BROADCAST_MISSING_MAX */
#define FLOOD_SPAN 1000                  /* msec: about what asking by name takes per hop */
#define NOTES_PACE 512                   /* bytes of entries per msec; see notes_due_at */
#define WAVE_MAX 22500                   /* msec between two waves of refreshes */
#define WAVE_NODES 128                   /* a larger network has more waves, so that each takes little time to verify */
#define OVERLOAD_BUNDLE 75               /* msec, stretched like SUSPICION_REFUTE, which must outlast the bundles of all hops */
#define FACTS_MAX 1024                   /* the owner pulls them after each call */

/* --- small things --- */

static msec wall_now(const struct announce *announce)
{
	return announce->wall + (announce->now - announce->wall_at);
}

static msec on_deadline(const void *self);

/* Every call brings the time. The tests of a driver may pass the same instant many times. */
static void advance(struct announce *announce, msec now)
{
	struct local_health *health = &announce->suspicion.health;
	msec due = now - announce->now >= LOCAL_HEALTH_LATE ? msec_max(on_deadline(announce), announce->now) : now;

	local_health_advance(health, now, announce->catalog->live);
	local_health_note_delay(health, now, now - due);
	announce->broadcast.flood_interval =
		local_health_is_overloaded(health, now) && !announce->is_calm ? announce_stretch(announce, OVERLOAD_BUNDLE) : 0;
		/* A node with neighbours hears from them, or pings them, far more often than that. */
	if (now - announce->now > SLEPT)
		announce->has_slept = true;
	if (now > announce->now)
		announce->now = now;
}

void announce_put_fact(struct announce *announce, const struct announce_fact *fact)
{
	ASSERT(announce->facts.count < FACTS_MAX);
	*(struct announce_fact *)queue_put(&announce->facts, sizeof(*fact)) = *fact;
}

/* --- our entry --- */

static bool speaks(const struct announce *announce)
{
	return !announce->options.guest && !announce->departed;
}

/* The interval grows with the network, so that a node hears about as much per second, until the cap. See announce.h. */
static msec interval_of(const struct announce *announce)
{
	msec interval = ANNOUNCE_INTERVAL * (msec)announce->catalog->live / ANNOUNCE_SMALL;

	if (interval < ANNOUNCE_INTERVAL)
		return ANNOUNCE_INTERVAL;
	return msec_min(interval, ANNOUNCE_INTERVAL_MAX);
}

/* Returns the msec until the wall clock is at `phase` of a cycle. */
static msec until_phase(msec wall, msec phase, msec cycle)
{
	return (phase + cycle - wall % cycle) % cycle;
}

static msec cycle_of(const struct announce *announce)
{
	return (interval_of(announce) + ANNOUNCE_INTERVAL - 1) / ANNOUNCE_INTERVAL * ANNOUNCE_INTERVAL;
}

/* Returns the msec between two waves, which divides the cycle. */
static msec wave_of(const struct announce *announce)
{
	msec cycle = cycle_of(announce);

	return cycle / ((cycle + WAVE_MAX - 1) / WAVE_MAX + (msec)announce->catalog->live / WAVE_NODES);
}

/*
 * Plans the next refresh in a large network, at least `pause` msec after the last version. Our id selects its time in the
 * cycle, which spreads out the nodes. One wave before that time, choose_refresh decides.
 */
static void plan_refresh(struct announce *announce, msec pause)
{
	msec cycle = cycle_of(announce);
	msec phase = (msec)bytes_get_be32(announce->card.peer.byte) * cycle >> 32;
	msec earliest = announce->signed_at + pause;

	announce->refresh_at = msec_min(earliest + until_phase(wall_now(announce) + (earliest - announce->now), phase, cycle),
		announce->signed_at + interval_of(announce) + ANNOUNCE_JITTER_MAX);
	announce->announce_at = msec_max(announce->refresh_at - wave_of(announce), earliest);
	announce->plan = PLAN_OPEN;
}

/* Called when announce_at is due. May move it. */
static void choose_refresh(struct announce *announce)
{
	/* The first round shapes the tree. In a network that has turned out to be large, only pilots do that. */
	if (announce->plan == PLAN_SMALL && announce_calm_is_large(announce) &&
		!announce_gossip_is_pilot(announce, &announce->card.peer))
		plan_refresh(announce, CATALOG_SETTLE);
	if (announce->plan != PLAN_OPEN || announce->announce_at > announce->now)
		return;
	msec slack = announce->signed_at + interval_of(announce) - announce->refresh_at;

	/* A first refresh is early, to reach its time in the cycle. Postponing it by half the slack keeps the nodes spread out. */
	if (announce_is_overloaded(announce) && slack > 2 * wave_of(announce)) {
		announce->refresh_at += slack / 2;
		announce->announce_at = announce->refresh_at - wave_of(announce);
		return;
	}
	announce->plan = PLAN_FINAL;
	announce->announce_at = announce->refresh_at;
	/* A wave shares packets. A tree with cycles must not get one: concurrent pilots would cut each cycle in several places. */
	if (announce->is_calm || (announce_is_overloaded(announce) && !announce_gossip_is_pilot(announce, &announce->card.peer)))
		announce->announce_at = msec_min(announce->refresh_at, announce->now + until_phase(wall_now(announce), 0, wave_of(announce)));
}

/* Two versions within CATALOG_SETTLE would make digests differ. A wave may have come before our time, which is then skipped. */
static void schedule_refresh(struct announce *announce)
{
	if (announce_calm_is_large(announce)) {
		plan_refresh(announce, CATALOG_SETTLE + (announce->plan == PLAN_FINAL ? wave_of(announce) : 0));
		return;
	}
	announce->plan = PLAN_SMALL;
	announce->announce_at = announce->now + rng_jitter(&announce->rng, ANNOUNCE_INTERVAL, ANNOUNCE_JITTER_PERCENT);
}

static void sign(struct announce *announce)
{
	struct version *version = &announce->card.version;
	msec wall = wall_now(announce);

	ASSERT(speaks(announce));
	/* A clock that stands still or is set back must not stop our news. */
	version->update = version->update + 1 > (uint64_t)wall ? version->update + 1 : (uint64_t)wall;
	entry_drop(announce->entry);
	announce->entry = entry_sign(&announce->card, announce->options.identity, announce->options.crypto);
	catalog_put_self(announce->catalog, announce->now, announce->entry);
	announce->signed_at = announce->now;
	announce->sign_at = MSEC_NEVER;
	/* The catalog of a new node is still small, so its first refresh is early. */
	schedule_refresh(announce);
	announce->unsent = true;
	announce_put_fact(
		announce, &(struct announce_fact){.kind = ANNOUNCE_ENTRY_SIGNED, .peer = announce->card.peer});
}

/*
 * Every version of an entry is signed and sent whole, and the notes of hundreds of stores change one after the other when a
 * host fails. So a large entry collects such changes. Returns when to sign them, or 0 if they cannot wait.
 */
static msec notes_due_at(const struct announce *announce)
{
	if (announce->entry == NULL)
		return 0;
	msec due = announce->signed_at + (msec)(blob_size(announce->entry->signed_bytes) / NOTES_PACE);
	struct card next = announce->card, last = announce->entry->card;

	next.name_count = last.name_count = 0;
	return due > announce->now + ANNOUNCE_COALESCE && card_equal(&next, &last) ? due : 0;
}

/* A change that was undone before it was signed needs no new version. */
static void sign_change(struct announce *announce)
{
	announce->sign_at = notes_due_at(announce);
	if (announce->sign_at != 0)
		return;
	announce->sign_at = MSEC_NEVER;
	if (announce->entry == NULL || !card_equal(&announce->card, &announce->entry->card))
		sign(announce);
}

static void flood_own(struct announce *announce, struct outbox *out)
{
	ASSERT(announce->entry != NULL);
	announce->unsent = false;
	announce_gossip_spread(announce, announce->entry, 0, NULL, out);
}

/* We dialled this link before we left, and it is up only now. The peer got our entry with the hello and still lists us. */
static void tell_goodbye(struct announce *announce, struct announce_link *link, struct outbox *out)
{
	const struct catalog_peer *own = peer_table_get(&announce->catalog->peers, &announce->catalog->self);

	if (own != NULL && own->entry->is_goodbye)
		announce_links_tell(announce, link, &(struct announce_message){.kind = ANNOUNCE_GOSSIP,
			.whole = {{.signed_bytes = blob_bytes(own->entry->signed_bytes)}}, .whole_count = 1}, out);
}

void announce_greet(struct announce *announce, struct announce_link *link, struct outbox *out)
{
	msec age = announce->now - announce->signed_at;

	announce_calm_disturb(announce);
	if (announce->departed) {
		tell_goodbye(announce, link, out);
		return;
	}
	announce_doubts_greet(announce, link, out);
	announce_gossip_greet(announce, link, out);
	if (!speaks(announce) || announce->entry == NULL)
		return;
	if (announce->neighbours.count == 1 && age > FRESH)
		sign(announce);
	if (announce->unsent) {
		flood_own(announce, out);   /* to this neighbour, too */
		return;
	}
	if (age > YOUNG)
		return;
	announce_links_tell(announce, link, &(struct announce_message){.kind = ANNOUNCE_GOSSIP,
		.whole = {{.signed_bytes = blob_bytes(announce->entry->signed_bytes)}}, .whole_count = 1}, out);
}

/* --- the machine --- */

static void on_linked(void *self, msec now, const struct link *link, struct outbox *out)
{
	struct announce *announce = self;

	advance(announce, now);
	announce_links_linked(announce, link, out);
}

static void on_unlinked(void *self, msec now, link_id link, enum error reason, struct outbox *out)
{
	struct announce *announce = self;

	advance(announce, now);
	announce_links_unlinked(announce, link, reason, out);
}

static enum error dispatch(struct announce *announce, struct announce_link *link,
	const struct announce_message *message, struct outbox *out)
{
	bool is_first_word = message->kind == ANNOUNCE_JOIN || message->kind == ANNOUNCE_NEIGHBOR;

		/* A link that has no place yet can only ask for one. */
	if (link->state == LINK_WAITING && !is_first_word) {
		announce_links_refuse(link, ERROR_NO_CAPACITY, out);
		return OK;
	}
	announce_doubts_heard(announce, link, out);
	link->has_spoken_last = false;
	switch (message->kind) {
	case ANNOUNCE_GOSSIP:
	case ANNOUNCE_REFRESH:
	case ANNOUNCE_IHAVE:
	case ANNOUNCE_GRAFT:
	case ANNOUNCE_PRUNE:
	case ANNOUNCE_WANT:
		return announce_gossip_receive(announce, link, message, out);
	case ANNOUNCE_JOIN:
	case ANNOUNCE_FORWARD_JOIN:
	case ANNOUNCE_NEIGHBOR:
	case ANNOUNCE_SHUFFLE:
	case ANNOUNCE_SHUFFLE_REPLY:
		announce_views_receive(announce, link, message, out);
		return OK;
	case ANNOUNCE_RELAX:
		link->they_relax = message->flag;
		return OK;
	case ANNOUNCE_PING:
	case ANNOUNCE_PROBE:
	case ANNOUNCE_PROBED:
	case ANNOUNCE_SUSPECT:
		announce_doubts_receive(announce, link, message, out);
		return OK;
	}
	return ERROR_MALFORMED;
}

static enum error on_receive(void *self, msec now, link_id id, struct blob *message, struct outbox *out)
{
	struct announce *announce = self;
	struct announce_link *link = number_table_get(&announce->links, id);
	struct announce_message in;
	enum error error;

	ASSERT(link != NULL && link->state != LINK_DIALLING);
	advance(announce, now);
	announce->counters.bytes_received += blob_size(message);
	if (link->state == LINK_CLOSING)
		return OK;
	error = announce_wire_get(blob_bytes(message), &in);
	if (error != OK)
		return error;
	return dispatch(announce, link, &in, out);
}

static void on_sent(void *self, link_id id, size_t bytes, struct outbox *out)
{
	struct announce *announce = self;
	struct announce_link *link = number_table_get(&announce->links, id);

	ASSERT(link != NULL);
	link->outstanding -= bytes < link->outstanding ? bytes : link->outstanding;
	/* The time is that of our last call, which was not before the message was sent. */
	if (link->state != LINK_UP)
		return;
	announce_doubts_heard(announce, link, out);
	link->has_spoken_last = true;
}

static void on_tick(void *self, msec now, struct outbox *out)
{
	struct announce *announce = self;

	advance(announce, now);
	announce_links_tick(announce, out);
	announce_calm_tick(announce, out);
	announce_doubts_tick(announce, out);
	if (speaks(announce)) {
		if (announce->announce_at <= announce->now)
			choose_refresh(announce);
		if (announce->announce_at <= announce->now)
			sign(announce);
		else if (announce->sign_at <= announce->now)
			sign_change(announce);
		if (announce->unsent)
			flood_own(announce, out);
	}
	broadcast_tick(&announce->broadcast, announce->now);
	announce_gossip_carry_out(announce, out);
	announce_views_tick(announce, out);
	announce_contacts_tick(announce, out);
	announce_strangers_tick(announce, out);
}

static msec on_deadline(const void *self)
{
	const struct announce *announce = self;
	msec due = announce_contacts_deadline(announce);

	due = msec_min(due, broadcast_deadline(&announce->broadcast));
	due = msec_min(due, announce_doubts_deadline(announce));
	due = msec_min(due, announce_links_deadline(announce));
	due = msec_min(due, announce_calm_deadline(announce));
	due = msec_min(due, announce_strangers_deadline(announce));
	if (announce->neighbours.count > 0)
		due = msec_min(due, announce->shuffle_at);
	if (!speaks(announce))
		return due;
	if (announce->unsent)
		return announce->now;
	return msec_min(due, msec_min(announce->sign_at, announce->announce_at));
}

static void on_check(const void *self)
{
	const struct announce *announce = self;

	card_check(&announce->card);
	ASSERT(id_equal(&announce->card.peer, &announce->catalog->self));
	ASSERT(id_equal(&announce->card.network, &announce->catalog->network));
	ASSERT(!announce->options.guest || (announce->entry == NULL && announce->neighbours.count == 0));
	if (announce->entry != NULL)
		ASSERT(version_compare(&announce->entry->card.version, &announce->card.version) == 0);
	ASSERT(announce->broadcast.branches.count == announce->neighbours.count);
	ASSERT(announce->asker_count <= ASKERS_MAX);
	membership_check(&announce->membership);
	broadcast_check(&announce->broadcast);
	suspicion_check(&announce->suspicion);
	announce_links_check(announce);
	announce_contacts_check(announce);
	announce_strangers_check(announce);
}

const struct machine_ops announce_ops = {
	.protocol = PROTOCOL_ANNOUNCE,
	.credit_at_once = true,
	.linked = on_linked,
	.unlinked = on_unlinked,
	.receive = on_receive,
	.sent = on_sent,
	.tick = on_tick,
	.deadline = on_deadline,
	.check = on_check,
};

/* --- for its owner --- */

struct announce *announce_new(const struct announce_options *options, msec now, msec wall)
{
	struct announce *announce = memory_new(sizeof(*announce));

	ASSERT(now >= 0 && wall >= 0);
	ASSERT(id_equal(&options->identity->public_key, &options->catalog->self));
	announce->options = *options;
	announce->catalog = options->catalog;
	rng_init(&announce->rng, options->seed);
	announce->now = announce->wall_at = now;
	announce->wall = wall;
	announce->card.network = options->catalog->network;
	announce->card.peer = options->catalog->self;
	announce->card.version.start = (uint64_t)wall;
	announce->sign_at = options->guest ? MSEC_NEVER : now;
	announce->announce_at = MSEC_NEVER;
	announce->shuffle_at = now + rng_jitter(&announce->rng, ANNOUNCE_SHUFFLE_INTERVAL, ANNOUNCE_JITTER_PERCENT);
	announce_contacts_init(announce);
	announce_strangers_init(announce);
	return announce;
}

void announce_free(struct announce *announce)
{
	if (announce == NULL)
		return;
	announce_links_free(announce);
	broadcast_fini(&announce->broadcast);
	suspicion_fini(&announce->suspicion);
	announce_contacts_free(announce);
	announce_strangers_free(announce);
	card_fini(&announce->card);
	entry_drop(announce->entry);
	queue_fini(&announce->facts);
	memory_free(announce);
}

void announce_set_wall(struct announce *announce, msec now, msec wall)
{
	ASSERT(wall >= 0);
	if (now > announce->now)   /* this runs in every turn of the loop, and a busy one has many turns in a millisecond */
		advance(announce, now);
	announce->wall = wall;
	announce->wall_at = announce->now;
}

void announce_set_joining(struct announce *announce, bool is_joining)
{
	announce->is_joining = is_joining;
}

struct card *announce_card(struct announce *announce)
{
	return &announce->card;
}

void announce_changed(struct announce *announce, msec now)
{
	advance(announce, now);
	if (speaks(announce))
		announce->sign_at = msec_min(announce->sign_at, announce->now + ANNOUNCE_COALESCE);
}

struct entry *announce_entry(struct announce *announce, msec now)
{
	advance(announce, now);
	if (speaks(announce) && announce->sign_at <= announce->now + ANNOUNCE_COALESCE)
		sign_change(announce);
	return announce->entry;
}

size_t announce_add_bootstrap(struct announce *announce, msec now, const struct dial *dial)
{
	advance(announce, now);
	return announce->options.guest ? 0 : announce_contacts_add_bootstrap(announce, dial);
}

void announce_move_bootstrap(struct announce *announce, msec now, size_t number, const struct dial *dial, struct outbox *out)
{
	advance(announce, now);
	announce_contacts_move(announce, number, dial, out);
}

void announce_resolved(struct announce *announce, msec now, size_t number, struct announce_addresses list, struct outbox *out)
{
	ASSERT(list.count > 0);
	advance(announce, now);
	announce_names_resolved(announce, number, list, out);
}

static bool is_busy_with(const struct announce *announce, const struct dial *dial)
{
	if (id_is_zero(&dial->peer))
		return false;
	if (id_table_get(&announce->neighbours, &dial->peer) != NULL || id_equal(&dial->peer, &announce->catalog->self))
		return true;
	for (size_t i = 0; i < announce->contact_count; i++)
		if (announce->contact[i]->link != 0 && id_equal(&announce->contact[i]->answered, &dial->peer))
			return true;
	return false;
}

void announce_add_hint(struct announce *announce, msec now, const struct dial *dial, struct outbox *out)
{
	advance(announce, now);
	if (announce->options.guest || is_busy_with(announce, dial))
		return;
	announce_contacts_add(announce, CONTACT_ONCE, dial);
	announce_links_dial(announce, announce->contact[announce->contact_count - 1], out);
}

/*
 * Is there a lot of news from anti-entropy? Then the catalogs of two parts of a young network have met, and the tree, which
 * does not reach the other part yet, brings none of it. If we only named it, our neighbours would need a second to ask for it
 * all, and their neighbours another.
 */
static bool is_flood(struct announce *announce)
{
	if (announce->now - announce->flood_at > FLOOD_SPAN) {
		announce->flood_at = announce->now;
		announce->flood_count = 0;
	}
	return ++announce->flood_count > FLOOD;
}

bool announce_spread_from(struct announce *announce, const struct id *from, struct entry *news, struct outbox *out)
{
	/* The neighbours share our suspicion, and the slow exchange of an overloaded network would refute it too late. */
	bool is_awaited = announce_is_overloaded(announce) && suspicion_holds(&announce->suspicion, &news->card.peer);

	announce_calm_disturb(announce);
	announce_doubts_on_news(announce, from, news, out);
	if (announce->options.guest)
		return true;
	/* Neighbours would mistake an old entry for a skewed clock. The exchange brings it to them. */
	if (!news->is_goodbye && !is_awaited && !announce_gossip_is_young(announce, &news->card.version))
		return false;
	if (from != NULL && !is_flood(announce) && !announce_is_overloaded(announce))
		announce_gossip_offer(announce, news, from, out);
	else
		announce_gossip_spread(announce, news, 0, from, out);
	return true;
}

void announce_heard(struct announce *announce, msec now, const struct id *peer, struct outbox *out)
{
	struct announce_link *link = id_table_get(&announce->neighbours, peer);

	advance(announce, now);
	if (link != NULL)
		announce_doubts_heard(announce, link, out);
}

void announce_outdo(struct announce *announce, msec now, const struct version *rival)
{
	advance(announce, now);
	if (!speaks(announce) || version_compare(rival, &announce->card.version) <= 0)
		return;
	announce->card.version.start = rival->start + 1;
	sign(announce);
}

void announce_depart(struct announce *announce, msec now, struct outbox *out)
{
	struct entry *goodbye;
	struct blob *message;

	advance(announce, now);
	if (!speaks(announce))
		return;
	announce->departed = true;
	announce->unsent = false;
	if (announce->entry == NULL)
		return;   /* nobody has heard of us */
	/* The goodbye has the version of the last entry, so it ends that entry and no later life of ours. */
	goodbye = entry_sign_goodbye(&announce->entry->card, announce->options.identity, announce->options.crypto);
	catalog_put_self(announce->catalog, announce->now, goodbye);
	message = announce_wire_put(&(struct announce_message){.kind = ANNOUNCE_GOSSIP,
		.whole = {{.signed_bytes = blob_bytes(goodbye->signed_bytes)}}, .whole_count = 1});
	announce_links_flood(announce, NULL, NULL, message, out);   /* whole to all: nobody can graft it from us later */
	blob_drop(message);
	entry_drop(goodbye);
}

bool announce_next_fact(struct announce *announce, struct announce_fact *fact)
{
	return queue_take(&announce->facts, fact, sizeof(*fact));
}

struct announce_counters announce_count(const struct announce *announce)
{
	return announce->counters;
}

bool announce_is_overloaded(const struct announce *announce)
{
	return local_health_is_overloaded(&announce->suspicion.health, announce->now);
}

size_t announce_neighbours(const struct announce *announce)
{
	return announce->neighbours.count;
}
