/*
 * dht_rendezvous.c - see dht_rendezvous.h.
 *
 *     idle -> read all slots -> dial their peers -> write, if a slot is free -> idle
 *                                     |                      ^
 *                                     +-- none free: wait ---+   reclaim the slot of a peer that did not respond
 *
 * Members that start together all find the slots empty, and only one write per slot survives. While they have no neighbour they
 * soon read again, and then connect to the member whose write won.
 *
 * libtorrent ignores a host for five minutes after 50 packets in 10 s. A read sends at most one packet per slot to a node, plus
 * one if it is a router, plus a put. A token bucket for reads keeps that below PACKET_BURST + 10 s / PACKET_COST = 45.
 */
#include "mesh/dht/dht_rendezvous.h"

#include <string.h>

#include "core/base/backoff.h"
#include "core/base/memory.h"
#include "core/base/rng.h"
#include "mesh/dht/bencode.h"

#define HOUR 3600000
#define STALE_AFTER (2 * HOUR)   /* DHT nodes expire an item after this time */
#define RENEW_AFTER (HOUR * 3 / 4)
#define READ_EVERY (HOUR * 11 / 12)
#define CLAIM_EVERY 90000        /* msec between reads for a member that needs a slot */
#define ALONE_MIN 2500
#define ALONE_MAX 60000
#define LISTED_MAX 600000        /* replaces ALONE_MAX while our record is published, since peers can find us */
#define CHECK_AFTER 4000
#define DIAL_WAIT 4000           /* a live peer is in our catalog by then */
#define CLOCK_SKEW (HOUR / 6)    /* msec before midnight from which peers may be on the next day */
#define PACKET_COST 400          /* msec */
#define PACKET_BURST 20
#define BUDGET_POLL 250          /* msec between attempts to read; meanwhile, another process may cache records */
#define CACHE_HEAD_START 500
#define TOKEN_REFRESH 270000     /* write tokens are valid for at least five minutes (BEP 5) */
#define NO_SLOT SIZE_MAX

struct slot {
	int64_t day;
	struct keypair key;
	bool is_known;               /* the lookup got a response */
	bool has_record;
	struct dht_record record;
	bool is_member, is_dialled;
};

struct dht_rendezvous {
	struct dht_rendezvous_options options;
	struct dht *dht;
	struct rng rng;
	msec wall_offset;                    /* wall clock minus `now` */
	enum { RENDEZVOUS_IDLE, RENDEZVOUS_READING, RENDEZVOUS_WAITING, RENDEZVOUS_WRITING, RENDEZVOUS_REFRESHING } state;
	msec due;       /* of the next transition, while idle or waiting */
	msec backoff;
	bool is_alone;
	struct dial own;
	msec own_at;    /* time of the last or next read caused by a change of `own` */
	struct slot slot[DHT_RECORDS_MAX];   /* today's slots first */
	size_t count;   /* slots in use */
	size_t reading;                      /* lookups still running */
	size_t dials;
	size_t writing;
	size_t answers;                      /* during the current read */
	struct dht_rendezvous_state status;
	msec spent_until;                    /* when the packet budget is full again */
	msec first_read_at;                  /* no read starts earlier */
	msec refresh_at;                     /* when to fetch new write tokens for our slot */
	struct dial cached[DHT_RECORDS_MAX]; /* peers from the cache */
	size_t cached_count, cached_dialled;
	bool has_news;         /* the slots have changed since they were last saved */
};

static_assert(DHT_RECORDS_MAX == 2 * DHT_SLOTS, "near midnight, the boards of two days are read");

struct dht_rendezvous *dht_rendezvous_new(const struct dht_rendezvous_options *options, msec now, msec wall)
{
	struct dht_rendezvous *rendezvous = memory_new(sizeof *rendezvous);

	rendezvous->options = *options;
	rendezvous->dht = dht_new(options->crypto, options->log, options->seed);
	rng_init(&rendezvous->rng, ~options->seed);
	rendezvous->wall_offset = wall - now;
	rendezvous->due = MSEC_NEVER; /* no routers yet */
	rendezvous->backoff = ALONE_MIN;
	rendezvous->is_alone = true;
	rendezvous->status.silent_since = MSEC_NEVER;
	rendezvous->spent_until = rendezvous->first_read_at = now;
	rendezvous->own_at = now - CLAIM_EVERY;
	return rendezvous;
}

void dht_rendezvous_free(struct dht_rendezvous *rendezvous)
{
	if (!rendezvous)
		return;
	dht_free(rendezvous->dht);
	memory_wipe(rendezvous->slot, sizeof rendezvous->slot);
	memory_free(rendezvous);
}

static msec wall_of(const struct dht_rendezvous *rendezvous, msec now)
{
	return now + rendezvous->wall_offset;
}

static void read_by(struct dht_rendezvous *rendezvous, msec due)
{
	if ((rendezvous->state == RENDEZVOUS_IDLE || rendezvous->state == RENDEZVOUS_REFRESHING) &&
		dht_has_nodes(rendezvous->dht))
		rendezvous->due = msec_min(rendezvous->due, due);
}

void dht_rendezvous_add_router(struct dht_rendezvous *rendezvous, msec now, const struct address *router)
{
	if (dht_add_router(rendezvous->dht, router) && rendezvous->status.answers == 0)
		read_by(rendezvous, now);
}

void dht_rendezvous_set_wall(struct dht_rendezvous *rendezvous, msec now, msec wall)
{
	rendezvous->wall_offset = wall - now;
}

void dht_rendezvous_set_alone(struct dht_rendezvous *rendezvous, msec now, bool is_alone)
{
	if (is_alone && !rendezvous->is_alone)
		read_by(rendezvous, now + rng_jitter(&rendezvous->rng, ALONE_MIN, 50));
	rendezvous->is_alone = is_alone;
}

/* ---- reading ---- */

static void look_up(struct dht_rendezvous *rendezvous, msec now, size_t number)
{
	const uint8_t salt = (uint8_t)('0' + number % DHT_SLOTS);

	dht_get(rendezvous->dht, now, number, &rendezvous->slot[number].key.public_key, bytes_of(&salt, 1));
	rendezvous->reading++;
	rendezvous->refresh_at = now + TOKEN_REFRESH;
}

/* Takes the packets of a read from the budget. Returns false if it has too few. */
static bool spend(struct dht_rendezvous *rendezvous, msec now, msec slots)
{
	msec until = msec_max(now, rendezvous->spent_until) + (slots + 2) * PACKET_COST;

	if (until - now > (msec)PACKET_BURST * PACKET_COST)
		return false;
	rendezvous->spent_until = until;
	return true;
}

static void read_day(struct dht_rendezvous *rendezvous, msec now, int64_t day)
{
	struct keypair key;

	dht_record_key(rendezvous->options.crypto, &rendezvous->options.network, day, &key);
	for (size_t i = 0; i < DHT_SLOTS; i++) {
		rendezvous->slot[rendezvous->count] = (struct slot){.day = day, .key = key};
		look_up(rendezvous, now, rendezvous->count++);
	}
	memory_wipe(&key, sizeof key);
}

/* Near midnight, some members still use yesterday's slots or already use tomorrow's. */
static void read_slots(struct dht_rendezvous *rendezvous, msec now)
{
	msec wall = wall_of(rendezvous, now);
	int64_t today = wall / DHT_DAY, before = (wall - HOUR) / DHT_DAY, after = (wall + CLOCK_SKEW) / DHT_DAY;
	bool is_near_midnight = before != today || after != today;

	if (now < rendezvous->first_read_at || !spend(rendezvous, now, is_near_midnight ? DHT_RECORDS_MAX : DHT_SLOTS)) {
		rendezvous->due = now + BUDGET_POLL;
		return;
	}
	rendezvous->state = RENDEZVOUS_READING;
	rendezvous->status.silent_since = msec_min(rendezvous->status.silent_since, now);
	rendezvous->count = rendezvous->reading = rendezvous->dials = rendezvous->answers = 0;
	read_day(rendezvous, now, today);
	if (is_near_midnight)
		read_day(rendezvous, now, before != today ? before : after);
}

static bool is_stale(const struct dht_rendezvous *rendezvous, msec now, const struct dht_record *record)
{
	msec age = wall_of(rendezvous, now) - record->written;

	return age > STALE_AFTER || age < -STALE_AFTER;
}

static void on_item(struct dht_rendezvous *rendezvous, msec now, struct slot *slot, const struct krpc_item *item)
{
	struct bytes sealed;
	struct dht_record record;

	rendezvous->has_news = true;
	slot->has_record = false; /* a withdrawal replaces the older record that another node returned */
	if (!bencode_string(item->value, &sealed) || !dht_record_open(&rendezvous->options.network, slot->day, sealed, &record))
		return;
	slot->has_record = !is_stale(rendezvous, now, &record);
	slot->is_member = slot->is_dialled = false;
	slot->record = record;
}

const struct dht_record *dht_rendezvous_record(const struct dht_rendezvous *rendezvous, size_t number)
{
	return number < rendezvous->count && rendezvous->slot[number].has_record ? &rendezvous->slot[number].record : NULL;
}

void dht_rendezvous_set_member(struct dht_rendezvous *rendezvous, msec now, size_t number, bool is_member)
{
	struct slot *slot = &rendezvous->slot[number];

	/* The member has left, so its slot is free, and no other reachable member may be published. */
	if (slot->is_member && !is_member && rendezvous->own.count > 0)
		read_by(rendezvous, now + rng_jitter(&rendezvous->rng, CLAIM_EVERY, 50));
	slot->is_member = is_member;
}

static bool is_ours(const struct dht_rendezvous *rendezvous, const struct dht_record *record)
{
	return id_equal(&record->dial.peer, &rendezvous->own.peer);
}

bool dht_rendezvous_next_dial(struct dht_rendezvous *rendezvous, struct dial *out)
{
	if (rendezvous->cached_dialled < rendezvous->cached_count) {
		*out = rendezvous->cached[rendezvous->cached_dialled++];
		return true;
	}
	for (size_t i = 0; i < rendezvous->count && rendezvous->dials < DHT_DIALS_MAX; i++) {
		struct slot *slot = &rendezvous->slot[i];

		if (!slot->has_record || slot->is_member || slot->is_dialled || is_ours(rendezvous, &slot->record))
			continue;
		slot->is_dialled = true;
		rendezvous->dials++;
		*out = slot->record.dial;
		return true;
	}
	return false;
}

/* ---- writing ---- */

static bool may_write(const struct slot *slot, const struct krpc_item *item)
{
	return slot->is_known && item->sequence < INT64_MAX;
}

/* Finds our record, or that of an earlier process at our address. */
static size_t find_own(const struct dht_rendezvous *rendezvous)
{
	for (size_t i = 0; i < DHT_SLOTS; i++)
		if (rendezvous->slot[i].has_record &&
			(is_ours(rendezvous, &rendezvous->slot[i].record) ||
				(rendezvous->own.count > 0 &&
					address_equal(&rendezvous->slot[i].record.dial.address[0],
						&rendezvous->own.address[0]))))
			return i;
	return NO_SLOT;
}

/* Picks a random free slot, so that members that start together spread out. */
static size_t find_free(struct dht_rendezvous *rendezvous, bool may_replace)
{
	size_t found = NO_SLOT, count = 0;

	for (size_t i = 0; i < DHT_SLOTS; i++) {
		const struct slot *slot = &rendezvous->slot[i];
		bool is_free = !slot->has_record || (may_replace && slot->is_dialled && !slot->is_member);

		if (is_free && may_write(slot, dht_item(rendezvous->dht, i)) && rng_below(&rendezvous->rng, ++count) == 0)
			found = i;
	}
	return found;
}

/* A recent record is not rewritten at once, even if our addresses have changed. */
static bool is_current(const struct dht_rendezvous *rendezvous, msec now, const struct dht_record *record)
{
	msec age = wall_of(rendezvous, now) - record->written;
	struct dial own = rendezvous->own;

	if (own.count > DHT_RECORD_ADDRESSES_MAX)
		own.count = DHT_RECORD_ADDRESSES_MAX;
	return is_ours(rendezvous, record) && age < (dial_equal(&record->dial, &own) ? RENEW_AFTER : CLAIM_EVERY);
}

static void write_record(struct dht_rendezvous *rendezvous, msec now, size_t number)
{
	struct slot *slot = &rendezvous->slot[number];
	uint8_t sealed[DHT_RECORD_SIZE], nonce[DHT_RECORD_NONCE_SIZE];
	struct krpc_item item = {.sequence = 0};
	struct buffer value = {0};

	slot->record = (struct dht_record){.written = wall_of(rendezvous, now), .dial = rendezvous->own};
	bytes_put_be64(nonce, rng_next(&rendezvous->rng));
	bytes_put_be64(nonce + 8, rng_next(&rendezvous->rng));
	dht_record_seal(&rendezvous->options.network, slot->day, nonce, &slot->record, sealed);
	bencode_put_string(&value, bytes_of(sealed, sizeof sealed));
	item.value = buffer_bytes(&value);
	item.sequence = msec_max(slot->record.written, dht_item(rendezvous->dht, number)->sequence + 1);
	rendezvous->state = RENDEZVOUS_WRITING;
	rendezvous->writing = number;
	dht_put(rendezvous->dht, now, number, &slot->key, &item);
	buffer_fini(&value);
}

/* ---- scheduling ---- */

static msec until_midnight(const struct dht_rendezvous *rendezvous, msec now)
{
	return DHT_DAY - wall_of(rendezvous, now) % DHT_DAY;
}

static bool is_full(const struct dht_rendezvous *rendezvous)
{
	bool is_full = true;

	for (size_t i = 0; i < DHT_SLOTS; i++)
		is_full = is_full && rendezvous->slot[i].has_record && rendezvous->slot[i].is_member;
	return is_full;
}

static void go_idle(struct dht_rendezvous *rendezvous, msec now)
{
	bool wants_slot = rendezvous->own.count > 0 && !rendezvous->status.is_listed && !is_full(rendezvous);
	msec longest = rendezvous->status.is_listed ? LISTED_MAX : ALONE_MAX;
	const struct backoff backoff = {.min = ALONE_MIN, .max = longest, .growth_percent = 50};
	msec span = rendezvous->backoff;

	if (rendezvous->is_alone)
		rendezvous->backoff = backoff_next(&backoff, span);
	else
		rendezvous->backoff = ALONE_MIN;
	if (!rendezvous->is_alone)
		span = wants_slot || rendezvous->status.answers == 0 ? CLAIM_EVERY : READ_EVERY;
	rendezvous->state = RENDEZVOUS_IDLE;
	rendezvous->due = now + rng_jitter(&rendezvous->rng, span, rendezvous->is_alone || wants_slot ? 25 : 5);
	if (rendezvous->status.is_listed) /* the next day's slots start empty */
		rendezvous->due = msec_min(rendezvous->due,
			now + until_midnight(rendezvous, now) + rng_jitter(&rendezvous->rng, HOUR / 4, 100));
}

/* A member that finds records connects to those peers first. It claims a slot only if it is still running at the next read,
 * because short-lived programs would leave stale records. */
static bool may_claim(const struct dht_rendezvous *rendezvous, bool has_waited)
{
	return rendezvous->is_alone ? has_waited || rendezvous->dials == 0 : rendezvous->status.read > 1;
}

/* Overwrites our record with an empty value while the write tokens are valid. Returns whether a write was started. */
static bool withdraw(struct dht_rendezvous *rendezvous, msec now)
{
	bool is_idle = rendezvous->state != RENDEZVOUS_WRITING && rendezvous->reading == 0;
	size_t number = is_idle ? find_own(rendezvous) : NO_SLOT;
	struct krpc_item nothing = {.value = bytes_of_text("0:")};

	if (number == NO_SLOT || !is_ours(rendezvous, &rendezvous->slot[number].record) ||
		!may_write(&rendezvous->slot[number], dht_item(rendezvous->dht, number)))
		return false;
	rendezvous->slot[number].has_record = rendezvous->status.is_listed = false;
	rendezvous->has_news = true;
	rendezvous->writing = NO_SLOT;
	rendezvous->state = RENDEZVOUS_WRITING;
	nothing.sequence = dht_item(rendezvous->dht, number)->sequence + 1;
	dht_put(rendezvous->dht, now, number, &rendezvous->slot[number].key, &nothing);
	return true;
}

static void decide(struct dht_rendezvous *rendezvous, msec now, bool may_replace)
{
	size_t number = find_own(rendezvous);

	if (rendezvous->own.count == 0) {
		if (!withdraw(rendezvous, now))
			go_idle(rendezvous, now);
		return;
	}
	rendezvous->status.is_listed = number != NO_SLOT && is_current(rendezvous, now, &rendezvous->slot[number].record);
	if (!rendezvous->status.is_listed) {
		if (number == NO_SLOT && may_claim(rendezvous, may_replace))
			number = find_free(rendezvous, may_replace);
		if (number != NO_SLOT && may_write(&rendezvous->slot[number], dht_item(rendezvous->dht, number))) {
			write_record(rendezvous, now, number);
			return;
		}
		if (!may_replace && rendezvous->dials > 0) {
			rendezvous->state = RENDEZVOUS_WAITING;
			rendezvous->due = now + DIAL_WAIT;
			return;
		}
	}
	go_idle(rendezvous, now);
}

static void finish_reading(struct dht_rendezvous *rendezvous, msec now)
{
	rendezvous->status.read++;
	rendezvous->has_news |= rendezvous->answers > 0;
	rendezvous->status.answers = rendezvous->answers;
	rendezvous->status.records = 0;
	for (size_t i = 0; i < rendezvous->count; i++)
		rendezvous->status.records += rendezvous->slot[i].has_record &&
			!is_ours(rendezvous, &rendezvous->slot[i].record);
	decide(rendezvous, now, false);
}

/* Another member may have written the same slot concurrently; a write that reached only a minority of the nodes lost. Even the
 * winner may have been overwritten, so the slots are always read again soon. */
static void finish_writing(struct dht_rendezvous *rendezvous, msec now, bool is_stored)
{
	if (rendezvous->writing != NO_SLOT) {
		struct slot *slot = &rendezvous->slot[rendezvous->writing];

		slot->has_record = is_stored;
		rendezvous->has_news = true;
		rendezvous->status.is_listed = is_stored && is_current(rendezvous, now, &slot->record);
	}
	go_idle(rendezvous, now);
	read_by(rendezvous, now + rng_jitter(&rendezvous->rng, CHECK_AFTER, 50));
}

/* A process that exits has no time for a lookup, so a published member keeps the write tokens for its withdrawal fresh. */
static msec refresh_deadline(const struct dht_rendezvous *rendezvous)
{
	bool is_published = rendezvous->status.is_listed && find_own(rendezvous) != NO_SLOT;

	return rendezvous->state == RENDEZVOUS_IDLE && is_published ? rendezvous->refresh_at : MSEC_NEVER;
}

static void finish_refreshing(struct dht_rendezvous *rendezvous, msec now)
{
	rendezvous->state = RENDEZVOUS_IDLE;
	if (find_own(rendezvous) == NO_SLOT || rendezvous->own.count == 0)
		read_by(rendezvous, now);
}

static void handle_facts(struct dht_rendezvous *rendezvous, msec now)
{
	struct dht_fact fact;

	while (dht_next_fact(rendezvous->dht, &fact)) {
		struct slot *slot = &rendezvous->slot[fact.search];

		switch (fact.kind) {
		case DHT_FOUND:
			on_item(rendezvous, now, slot, dht_item(rendezvous->dht, fact.search));
			break;
		case DHT_LOOKUP_DONE:
			slot->is_known = fact.count > 0;
			rendezvous->answers += fact.count;
			if (--rendezvous->reading > 0)
				break;
			if (rendezvous->state == RENDEZVOUS_REFRESHING)
				finish_refreshing(rendezvous, now);
			else
				finish_reading(rendezvous, now);
			break;
		case DHT_STORED:
			finish_writing(rendezvous, now, 2 * fact.count > fact.asked);
			break;
		}
	}
}

void dht_rendezvous_leave(struct dht_rendezvous *rendezvous, msec now)
{
	(void)withdraw(rendezvous, now);
}

void dht_rendezvous_set_own(struct dht_rendezvous *rendezvous, msec now, const struct dial *own)
{
	bool is_withdrawn;

	if (dial_equal(own, &rendezvous->own) && id_equal(&own->peer, &rendezvous->own.peer))
		return;
	is_withdrawn = own->count == 0 && rendezvous->own.count > 0 && withdraw(rendezvous, now);
	rendezvous->own = *own;
	if (is_withdrawn)
		return;
	/* Rate limit: the observed address of a multihomed host may flap. */
	if (rendezvous->own_at <= now)
		rendezvous->own_at = msec_max(now, rendezvous->own_at + CLAIM_EVERY);
	read_by(rendezvous, rendezvous->own_at);
}

/* ---- the cache ---- */

static void add_cached(struct dht_rendezvous *rendezvous, msec now, const struct dht_record *record)
{
	if (rendezvous->cached_count == DHT_RECORDS_MAX || is_stale(rendezvous, now, record) || is_ours(rendezvous, record))
		return;
	for (size_t i = 0; i < rendezvous->cached_count; i++)
		if (id_equal(&rendezvous->cached[i].peer, &record->dial.peer))
			return;
	if (rendezvous->options.prefers_cache && rendezvous->cached_count == 0)
		rendezvous->first_read_at = now + CACHE_HEAD_START;
	rendezvous->cached[rendezvous->cached_count++] = record->dial;
}

void dht_rendezvous_load(struct dht_rendezvous *rendezvous, msec now, const struct dht_cache *cache)
{
	msec wall = wall_of(rendezvous, now);

	/* A later time means that the clock was set back. */
	if (cache->spent_until > wall && cache->spent_until - wall <= 2 * (msec)PACKET_BURST * PACKET_COST)
		rendezvous->spent_until = msec_max(rendezvous->spent_until, now + (cache->spent_until - wall));
	if (rendezvous->count > 0)
		return;
	for (size_t i = 0; i < cache->contact_count; i++)
		dht_add_contact(rendezvous->dht, &cache->contact[i]);
	for (size_t i = 0; i < cache->record_count; i++)
		add_cached(rendezvous, now, &cache->record[i]);
	read_by(rendezvous, now);
}

static void save_record(struct dht_cache *cache, const struct dht_record *record)
{
	for (size_t i = 0; i < cache->record_count; i++)
		if (id_equal(&cache->record[i].dial.peer, &record->dial.peer))
			return;
	if (cache->record_count < DHT_RECORDS_MAX)
		cache->record[cache->record_count++] = *record;
}

void dht_rendezvous_save(struct dht_rendezvous *rendezvous, msec now, struct dht_cache *cache)
{
	const struct dht_cache before = *cache;

	cache->spent_until = msec_max(0, wall_of(rendezvous, rendezvous->spent_until));
	if (!rendezvous->has_news)
		return;
	rendezvous->has_news = false;
	cache->contact_count = dht_contacts(rendezvous->dht, cache->contact);
	cache->record_count = 0;
	for (size_t i = 0; i < rendezvous->count; i++)
		if (rendezvous->slot[i].has_record)
			save_record(cache, &rendezvous->slot[i].record);
	/* An unfinished read does not show that the other records are gone. */
	for (size_t i = 0; i < before.record_count && rendezvous->state == RENDEZVOUS_READING; i++)
		if (!is_stale(rendezvous, now, &before.record[i]))
			save_record(cache, &before.record[i]);
}

/* ---- events ---- */

void dht_rendezvous_received(struct dht_rendezvous *rendezvous, msec now, const struct address *from, struct bytes packet)
{
	dht_received(rendezvous->dht, now, from, packet);
	handle_facts(rendezvous, now);
}

void dht_rendezvous_tick(struct dht_rendezvous *rendezvous, msec now)
{
	dht_tick(rendezvous->dht, now);
	handle_facts(rendezvous, now);
	if (rendezvous->due > now && refresh_deadline(rendezvous) <= now) {
		rendezvous->state = RENDEZVOUS_REFRESHING;
		look_up(rendezvous, now, find_own(rendezvous));
		handle_facts(rendezvous, now);
	}
	if (rendezvous->due > now)
		return;
	if (rendezvous->state == RENDEZVOUS_IDLE)
		read_slots(rendezvous, now);
	else if (rendezvous->state == RENDEZVOUS_WAITING)
		decide(rendezvous, now, true);
	handle_facts(rendezvous, now);
}

msec dht_rendezvous_deadline(const struct dht_rendezvous *rendezvous)
{
	bool is_waiting = rendezvous->state == RENDEZVOUS_IDLE || rendezvous->state == RENDEZVOUS_WAITING;
	msec due = msec_min(dht_deadline(rendezvous->dht), refresh_deadline(rendezvous));

	return msec_min(due, is_waiting ? rendezvous->due : MSEC_NEVER);
}

struct dht *dht_rendezvous_client(const struct dht_rendezvous *rendezvous)
{
	return rendezvous->dht;
}

struct dht_rendezvous_state dht_rendezvous_state(const struct dht_rendezvous *rendezvous)
{
	struct dht_rendezvous_state state = rendezvous->status;

	if (dht_has_responded(rendezvous->dht))
		state.silent_since = MSEC_NEVER;
	state.has_news = rendezvous->has_news;
	state.is_reachable = rendezvous->own.count > 0;
	return state;
}
