/*
 * known_stores.c - see known_stores.h.
 */
#include "node/known_stores.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/base/text.h"
#include "mesh/discovery/group_name.h"
#include "mesh/discovery/pool_note.h"
#include "node/node_card.h"
#include "node/node_internal.h"
#include "core/wire/cbor.h"
#include "mesh/discovery/replica_note.h"

#define FORMAT_1_FIELDS 3
#define FORMAT_2_FIELDS 20
#define FORMAT_2_FIELDS_MIN 14
#define PROGRESS_STORED_EVERY 30000 /* msec */
#define FILTER_BITS 3 /* for each peer */
#define LAST_DAEMON_SPAN 3600000 /* msec after which a gone daemon is forgotten, if others outlive it */
#define SCAN_LARGE 100 /* nodes; a larger catalog changes all the time, and is scanned less often */
#define SCAN_LARGE_SLOWER 10
#define UNNAMED "store " /* is followed by the short id */

struct known_stores *node_known_stores(struct node *node)
{
	return &node->known_stores;
}

uint64_t node_known_changes(const struct node *node)
{
	return node->known_stores.changes + node->holders.changes;
}

bool node_knows_running_spool(const struct node *node, msec now)
{
	TABLE_EACH (const struct seen_store, store, &node->known_stores.stores)
		if (store->kind == KNOWN_PRODUCER && store->fate == FATE_PRESENT)
			return true;
	return holders_has_running(&node->holders, now);
}

bool known_is_daemon(const struct card *card)
{
	struct id tag = id_hash(bytes_of_text("bootstrap"));

	return (card->skills & SKILL_RELAYING) != 0 || id_set_has(&card->tags, &tag);
}

bool known_is_permanent(const struct card *card)
{
	return (card->groups.count > 0 || (card->skills & (SKILL_RELAYING | SKILL_DURABLE)) != 0) && known_is_daemon(card);
}

struct id known_producer_id(const struct id *peer, const struct id *stream)
{
	return id_derive(peer, bytes_of(stream->byte, ID_SIZE));
}

static bool has_failed(const struct seen_store *store)
{
	return store->failed_run != 0 && store->failed_run == store->version.start;
}

static bool is_unnamed(const char *listed)
{
	return strncmp(listed, UNNAMED, strlen(UNNAMED)) == 0;
}

static struct seen_store *add(struct known_stores *known, const struct id *id, struct bytes listed)
{
	struct seen_store *store = memory_new(sizeof *store + listed.size + 1);

	memcpy(store->listed, listed.data, listed.size);
	id_table_put(&known->stores, id, store);
	known->changes++;
	return store;
}

static void set_fate(struct known_stores *known, struct seen_store *store, enum report_fate fate, msec wall)
{
	if (fate == FATE_LEFT && has_failed(store))
		fate = FATE_VANISHED;
	known->changes += store->fate != fate;
	if (fate == FATE_PRESENT && store->fate != FATE_PRESENT)
		store->failed_run = 0;
	store->fate = fate;
	if (fate == FATE_LEFT && store->kind == KNOWN_PRODUCER)
		store->origin = 0; /* it has posted what its spool holds */
	if (fate == FATE_PRESENT || store->absent_since == 0)
		store->absent_since = fate == FATE_PRESENT ? 0 : wall;
}

/* ---- origins ---- */

static struct id origin_note(const struct id *subject)
{
	return id_derive(subject, bytes_of_text("origin"));
}

/* The text is "d" (disk) or "m" (memory), and the time in hexadecimal. A placed store adds "/" and its generation. */
void known_publish_origin(struct node *node, msec now, const struct id *subject, struct known_origin origin)
{
	struct id note = origin_note(subject);
	char text[sizeof "d0123456789abcdef/18446744073709551615"];
	int size = snprintf(text, sizeof text, "%c%" PRIx64, origin.is_on_disk ? 'd' : 'm', origin.created);

	if (origin.generation != 0)
		snprintf(text + size, sizeof text - (size_t)size, "/%" PRIu64, origin.generation);
	node_note_set(node, now, &note, origin.created != 0 || origin.generation != 0 ? text : NULL);
	card_set_rank(announce_card(node->announce), &note, RANK_OF_ORIGIN);
}

struct known_origin known_origin_of(const struct card *card, const struct id *subject)
{
	struct id note = origin_note(subject);
	const char *text = card_name(card, &note);
	static const char digits[] = "0123456789abcdef";
	struct known_origin origin = {.is_on_disk = text && text[0] == 'd'};
	const char *digit;

	for (size_t i = 1; text && text[0] && (digit = memchr(digits, text[i], sizeof digits - 1)) != NULL; i++)
		origin.created = origin.created << 4 | (uint64_t)(digit - digits);
	if (text && strchr(text, '/'))
		(void)text_number(bytes_of_text(strchr(text, '/') + 1), UINT64_MAX, &origin.generation);
	return origin;
}

/* Returns false if the card has other, later data. A change within one run comes from an operator command. */
static bool follow_origin(struct known_stores *known, struct seen_store *store, const struct card *card,
	struct known_origin origin)
{
	if (store->origin != 0 && origin.created > store->origin && card->version.start != store->witness) {
		store->rival_revision = known->revision;
		return false;
	}
	if (origin.is_on_disk || (store->origin != 0 && origin.created != store->origin)) {
		known->changes += store->origin != origin.created;
		store->origin = origin.is_on_disk ? origin.created : 0;
	}
	store->witness = card->version.start;
	store->origin_revision = known->revision;
	return true;
}

/* ---- what is listed ---- */

struct listing_of {
	const struct card *card;
	enum known_kind kind;
	const char *name;
	struct known_origin origin;
};

static bool is_durable(const struct card *card)
{
	return (card->skills & SKILL_DURABLE) != 0;
}

/* A daemon that has lost its key returns as a new node. */
static void replace_daemons(struct known_stores *known, const struct card *card)
{
	for (size_t i = 0; card->host && i < known->stores.count; i++) {
		struct seen_store *old = known->stores.slot[i].value;

		if (old->kind == KNOWN_DAEMON && old->fate != FATE_PRESENT && strcmp(old->host, card->host) == 0)
			set_fate(known, old, FATE_DISMISSED, old->absent_since);
	}
}

/* Adds the peer to the Bloom filter, or only tests it. Returns whether it was there. */
static bool has_listed(struct id *filter, const struct id *peer, bool adds)
{
	bool was_there = true;

	for (size_t i = 0; i < FILTER_BITS; i++) {
		uint8_t *byte = &filter->byte[peer->byte[i] / 8], bit = (uint8_t)(1u << peer->byte[i] % 8);

		was_there &= (*byte & bit) != 0;
		*byte |= adds ? bit : 0;
	}
	return was_there;
}

bool known_stores_was_listed_by(const struct seen_store *store, const struct id *peer)
{
	struct id filter = store->listers;

	return has_listed(&filter, peer, false);
}

static bool is_missing(const struct seen_store *store)
{
	return (store->fate == FATE_VANISHED || store->fate == FATE_REPLACED) && store->is_durable;
}

static bool has_its_data(struct known_stores *known, struct seen_store *store, struct listing_of listing)
{
	bool is_exact = store->origin != 0 && listing.origin.created != 0;

	if (store->lost_up_to != 0 || (!is_exact && store->origin != 0 && store->fate == FATE_REPLACED))
		return false;
	if (!is_exact && store->origin != 0 && store->failed_run == listing.card->version.start) {
		store->rival_revision = known->revision; /* a daemon has opened the store again, and found it empty */
		return false;
	}
	if (!is_exact && store->kind == KNOWN_STORE && is_missing(store) &&
		!has_listed(&store->listers, &listing.card->peer, false)) {
		set_fate(known, store, FATE_REPLACED, store->absent_since);
		return false;
	}
	return listing.origin.created == 0 || follow_origin(known, store, listing.card, listing.origin);
}

/* Of the nodes that list a store, the entry describes the one that was heard last, and prefers those with a disk. */
static void observe(struct known_stores *known, const struct id *id, struct listing_of listing)
{
	struct seen_store *store = id_table_get(&known->stores, id);
	const struct card *card = listing.card;
	bool has_data = listing.kind == KNOWN_DAEMON || is_durable(card);

	if (store && is_unnamed(store->listed) && !is_unnamed(listing.name)) {
		store = memory_resize(store, sizeof *store + strlen(listing.name) + 1);
		memcpy(store->listed, listing.name, strlen(listing.name) + 1);
		id_table_put(&known->stores, id, store);
		known->changes++;
	}
	if (!store) {
		if (known->stores.count == KNOWN_STORES_MAX)
			return;
		if (listing.kind == KNOWN_DAEMON)
			replace_daemons(known, card);
		store = add(known, id, bytes_of_text(listing.name));
		store->kind = listing.kind;
	} else if (store->dismissed == KNOWN_DESTROYED && (listing.origin.generation != 0 || listing.origin.created == 0)) {
		return;
	} else if (store->dismissed == KNOWN_DESTROYED) {
		store->dismissed = 0; /* it is not a placed store, so the note was false */
	} else if (store->fate == FATE_DISMISSED && card->version.start == store->version.start &&
		card->version.update <= store->version.update) {
		return; /* its node is dead, but not suspected yet */
	}
	store->is_placed |= listing.origin.generation != 0;
	if (!has_its_data(known, store, listing))
		return;
	known->changes += !has_listed(&store->listers, &card->peer, true);
	if (store->revision == known->revision &&
		(has_data != store->is_durable ? !has_data : card->version.update < store->version.update)) {
		return;
	}
	set_fate(known, store, FATE_PRESENT, 0);
	store->revision = known->revision;
	store->is_durable = has_data;
	store->peer = card->peer;
	store->version = card->version;
	store->address = card->address_count > 0 ? card->address[0] : (struct address){0};
	snprintf(store->host, sizeof store->host, "%s", card->host ? card->host : "");
}

static void observe_group(struct known_stores *known, const struct card *card, const struct id *group)
{
	char unnamed[sizeof UNNAMED + ID_SHORT_SIZE] = UNNAMED;
	const char *listed = card_name(card, group);

	if (!listed)
		id_format_short(group, unnamed + strlen(UNNAMED));
	if (!listed || !group_name_is_internal(listed))
		observe(known, group,
			(struct listing_of){card, KNOWN_STORE, listed ? listed : unnamed, known_origin_of(card, group)});
}

static void observe_node(struct known_stores *known, const struct card *card)
{
	char id[ID_SHORT_SIZE];

	id_format_short(&card->peer, id);
	if (known_is_permanent(card))
		observe(known, &card->peer, (struct listing_of){card, KNOWN_DAEMON, .name = card->host ? card->host : id});
	for (size_t i = 0; i < card->groups.count; i++)
		observe_group(known, card, &card->groups.id[i]);
	for (size_t i = 0; card->groups.count == 0 && is_durable(card) && i < card->streams.count; i++) {
		struct id key = known_producer_id(&card->peer, &card->streams.id[i]);
		const char *name = card_name(card, &card->streams.id[i]);
		struct id note = replica_note_id(&card->streams.id[i]);

		if (!card_name(card, &note)) /* a replica that is stopping may list its stream without the group */
			observe(known, &key,
				(struct listing_of){card, KNOWN_PRODUCER, name ? name : id,
					known_origin_of(card, &card->streams.id[i])});
	}
}

/* ---- what is no longer listed ---- */

static bool has_successor(const struct catalog *catalog, const struct seen_store *daemon)
{
	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		if (known_is_permanent(card) && card->address_count > 0 && address_equal(&card->address[0], &daemon->address) &&
			strcmp(card->host ? card->host : "", daemon->host) == 0)
			return true;
	}
	return false;
}

/* The departure was clean if the node has sent a goodbye, or has withdrawn the entry while it kept running. */
static void judge_absence(struct known_stores *known, msec wall, const struct catalog *catalog, struct seen_store *store)
{
	bool is_goodbye = false;
	struct version version = {0};

	(void)catalog_version(catalog, &store->peer, &version, &is_goodbye);
	int order = version_compare(&version, &store->version); /* a goodbye has the version of the entry that it ends */
	bool is_withdrawn = is_goodbye ? order >= 0 : order > 0 && catalog_find(catalog, &store->peer);

	if (store->fate == FATE_PRESENT && store->kind == KNOWN_DAEMON && has_successor(catalog, store)) {
		set_fate(known, store, FATE_DISMISSED, wall);
	} else if (is_withdrawn && (store->kind == KNOWN_DAEMON || version.start == store->version.start)) {
		store->version = version;
		set_fate(known, store, FATE_LEFT, wall);
	} else if (id_equal(&store->peer, &catalog->self) || id_is_zero(&store->peer)) {
		set_fate(known, store, FATE_LEFT, wall);
	} else {
		set_fate(known, store, FATE_VANISHED, wall);
	}
}

static void dismiss_destroyed(struct known_stores *known, msec wall, const char *note)
{
	for (size_t i = 0; note && i < known->stores.count; i++) {
		struct seen_store *store = known->stores.slot[i].value;

		if (store->kind == KNOWN_DAEMON && store->fate != FATE_PRESENT && store->fate != FATE_DISMISSED &&
			pool_note_names_destroyed(note, &known->stores.slot[i].key))
			set_fate(known, store, FATE_DISMISSED, store->absent_since);
		if (store->kind != KNOWN_STORE || store->dismissed == KNOWN_DESTROYED ||
			!pool_note_names_destroyed(note, &known->stores.slot[i].key))
			continue;
		store->version.update = store->dismissed = KNOWN_DESTROYED;
		store->origin = store->rival_revision = store->lost_up_to = 0;
		set_fate(known, store, FATE_DISMISSED, wall);
	}
}

static void forget_absent(struct known_stores *known, msec wall, msec age_min, bool spares_missing)
{
	for (size_t i = known->stores.count; i-- > 0;) {
		const struct seen_store *store = known->stores.slot[i].value;
		struct id id = known->stores.slot[i].key;
		bool is_trivial = store->kind == KNOWN_PRODUCER && !store->is_durable && store->fate == FATE_LEFT;

		if (!is_trivial && (known_stores_age(store, wall) < age_min || (spares_missing && is_missing(store))))
			continue;
		memory_free(id_table_remove(&known->stores, &id));
		known->changes++;
	}
}

static void make_room(struct known_stores *known, msec wall, bool spares_missing)
{
	for (msec age = KNOWN_STORES_SPAN / 2; age > 0 && known->stores.count == KNOWN_STORES_MAX; age /= 2)
		forget_absent(known, wall, age, spares_missing);
}

void known_stores_observe(struct known_stores *known, msec now, const struct catalog *catalog)
{
	msec wall = catalog_wall(catalog, now);

	if (now < known_stores_deadline(known, catalog) || wall == MSEC_NEVER)
		return;
	known->revision = catalog->revision;
	known->scan_at = now + (msec)catalog->live * (catalog->live > SCAN_LARGE ? SCAN_LARGE_SLOWER : 1);
	forget_absent(known, wall, KNOWN_STORES_SPAN, true);
	make_room(known, wall, true);
	make_room(known, wall, false);
	CATALOG_EACH (peer, catalog)
		observe_node(known, &peer->entry->card);
	TABLE_EACH (struct seen_store, store, &known->stores) {
		if (store->rival_revision == known->revision && store->origin_revision != known->revision) {
			store->is_durable = true;
			set_fate(known, store, FATE_REPLACED, wall);
		} else if (store->revision != known->revision && store->fate <= FATE_VANISHED) {
			judge_absence(known, wall, catalog, store);
		}
	}
	CATALOG_EACH (peer, catalog)
		dismiss_destroyed(known, wall, pool_note_destroyed(&peer->entry->card));
}

/* Its present slot, or a free one, or that of the daemon that is gone longest. NULL: all others are listed. */
static struct last_daemon *slot_for(struct last_daemons *all, const struct id *peer)
{
	struct last_daemon *best = NULL;

	for (struct last_daemon *last = all->daemon; last < all->daemon + LAST_DAEMONS_MAX; last++) {
		if (id_equal(&last->peer, peer))
			return last;
		if (last->state != LAST_DAEMON_LISTED &&
			(!best || last->state < best->state || (last->state == best->state && last->gone_at < best->gone_at)))
			best = last;
	}
	return best;
}

static void remember_daemon(struct last_daemon *last, const struct card *card)
{
	struct pool_note note;

	*last = (struct last_daemon){LAST_DAEMON_LISTED, card->peer, card->version.update,
		.has_pool = pool_note_read(card, &note)};
	snprintf(last->host, sizeof last->host, "%s", card->host ? card->host : "");
}

static void review_daemon(struct last_daemon *last, msec now, const struct catalog *catalog)
{
	const struct catalog_peer *listed = catalog_find(catalog, &last->peer);
	struct version version;
	bool is_goodbye = false;

	if (listed && known_is_permanent(&listed->entry->card)) {
		remember_daemon(last, &listed->entry->card);
		return;
	}
	last->gone_at = last->state == LAST_DAEMON_LISTED ? now : last->gone_at;
	(void)catalog_version(catalog, &last->peer, &version, &is_goodbye);
	last->state = (is_goodbye || listed) && !last->has_pool ? LAST_DAEMON_NONE : LAST_DAEMON_GONE;
}

bool known_stores_has_outage(const struct known_stores *known)
{
	for (size_t i = 0; i < LAST_DAEMONS_MAX; i++)
		if (known->last_daemons.daemon[i].state == LAST_DAEMON_LISTED)
			return false;
	return true;
}

void known_stores_observe_daemon(struct known_stores *known, msec now, const struct catalog *catalog)
{
	struct last_daemons *all = &known->last_daemons;

	if (all->revision == catalog->revision)
		return;
	bool had_outage = known_stores_has_outage(known);

	all->revision = catalog->revision;
	for (struct last_daemon *last = all->daemon; last < all->daemon + LAST_DAEMONS_MAX; last++) {
		if (last->state == LAST_DAEMON_GONE && !had_outage && now - last->gone_at >= LAST_DAEMON_SPAN)
			last->state = LAST_DAEMON_NONE;
		if (last->state != LAST_DAEMON_NONE)
			review_daemon(last, now, catalog);
	}
	if (now < all->search_at && !known_stores_has_outage(known))
		return;
	all->search_at = catalog->live > SCAN_LARGE ? now + (msec)catalog->live * SCAN_LARGE_SLOWER : now;
	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		struct last_daemon *slot = known_is_permanent(card) ? slot_for(all, &card->peer) : NULL;

		if (slot)
			remember_daemon(slot, card);
	}
}

msec known_stores_deadline(const struct known_stores *known, const struct catalog *catalog)
{
	return known->revision == catalog->revision ? MSEC_NEVER : known->scan_at;
}

msec known_stores_age(const struct seen_store *store, msec wall)
{
	return store->absent_since == 0 || wall < store->absent_since ? 0
								      : msec_min(wall - store->absent_since, REPORT_SPAN_MAX);
}

bool known_stores_is_expected(const struct seen_store *store)
{
	return store->kind == KNOWN_STORE && store->fate != FATE_DISMISSED && !is_unnamed(store->listed);
}

void known_stores_dismiss(struct known_stores *known, msec wall, const struct id *id, uint64_t seen)
{
	struct seen_store *store = id_table_get(&known->stores, id);
	struct last_daemon *last = slot_for(&known->last_daemons, id);

	if (last && last->state == LAST_DAEMON_GONE && id_equal(id, &last->peer))
		last->state = LAST_DAEMON_NONE;
	if (!store || store->version.update > seen)
		return;
	store->version.update = store->dismissed = seen;
	store->origin = store->rival_revision = store->lost_up_to = 0;
	set_fate(known, store, FATE_DISMISSED, wall);
	known->revision = 0; /* a replaced store is listed, which the next scan notes */
}

bool known_stores_next_ended(const struct known_stores *known, size_t *at, struct report_absent *out)
{
	while (*at < known->stores.count) {
		const struct id_table_slot *slot = &known->stores.slot[(*at)++];
		const struct seen_store *store = slot->value;
		bool has_left = (store->fate == FATE_LEFT && !id_is_zero(&store->peer)) ||
			known_stores_cause(store) == ABSENCE_FAILURE;

		*out = (struct report_absent){.id = slot->key,
			.kind = store->kind,
			.name = bytes_of_text(store->listed),
			.fate = has_left ? store->fate : FATE_DISMISSED,
			.cause = has_left ? known_stores_cause(store) : ABSENCE_UNEXPLAINED,
			.seen = has_left ? store->version.update : store->dismissed};
		if (out->seen != 0)
			return true;
	}
	return false;
}

void known_stores_merge_ended(struct known_stores *known, msec wall, const struct report_absent *item)
{
	struct seen_store *store = id_table_get(&known->stores, &item->id);

	/* An entry without a revision is from the disk, which may be out of date. */
	if (!store || (store->fate == FATE_PRESENT && store->revision != 0) || store->version.update > item->seen)
		return;
	if (item->fate == FATE_DISMISSED) {
		known_stores_dismiss(known, wall, &item->id, item->seen);
	} else if (store->fate != FATE_REPLACED && store->fate != FATE_DISMISSED) {
		if (item->cause == ABSENCE_FAILURE)
			store->failed_run = store->version.start;
		else if (item->seen > store->version.update)
			store->failed_run = 0;
		store->version.update = item->seen;
		set_fate(known, store, FATE_LEFT, wall);
	}
}

/* ---- what replicas post ---- */

static void begin_period(struct known_stores *known, msec wall, struct seen_store *store, const struct sole_period *next)
{
	bool is_same = id_equal(&store->sole.history, &next->history);

	if (is_same && next->first < store->sole.reached) {
		store->lost_up_to = u64_max(store->lost_up_to, store->sole.reached);
		store->version.start = 0; /* after a dismissal, the current card counts as a return */
		set_fate(known, store, FATE_REPLACED, wall);
	} else if (is_same && store->sole.reached < store->lost_up_to && next->first >= store->lost_up_to) {
		store->lost_up_to = known->revision = 0; /* the newer copy is back, which the next scan notes */
	}
	store->sole = *next;
	store->sole_changed_at = 0;
}

void known_stores_merge_replica(struct known_stores *known, msec wall, const struct report_replica *item)
{
	struct seen_store *store = id_table_get(&known->stores, &item->group);

	if (!store || store->kind != KNOWN_STORE)
		return;
	if (item->sole.since > store->sole.since)
		begin_period(known, wall, store, &item->sole);
	else if (item->sole.since == store->sole.since)
		store->sole.reached = u64_max(store->sole.reached, item->sole.reached);
	if (item->phase == REPLICA_HAS_FAILED && (!has_failed(store) || store->fate == FATE_PRESENT))
		store->failed_run = item->run;
	if (store->fate == FATE_LEFT && has_failed(store))
		set_fate(known, store, FATE_VANISHED, wall);
	if (item->phase != REPLICA_RUNS || wall - store->sole_changed_at >= PROGRESS_STORED_EVERY) {
		store->sole_changed_at = wall;
		known->changes++;
	}
}

enum absence_cause known_stores_cause(const struct seen_store *store)
{
	if (store->lost_up_to != 0)
		return ABSENCE_ROLLBACK;
	return store->fate == FATE_VANISHED && has_failed(store) ? ABSENCE_FAILURE : ABSENCE_UNEXPLAINED;
}

void known_stores_set_waits(struct known_stores *known, struct seen_store *store, struct bytes waits)
{
	ASSERT(waits.size <= sizeof store->waits);
	known->changes += !bytes_equal(waits, bytes_of(store->waits, store->waits_size));
	store->waits_size = waits.size;
	(void)bytes_move_to(&waits, store->waits);
}

/* ---- the stored forms ---- */

static struct id fingerprint(const struct id *network)
{
	return id_derive(network, bytes_of_text("known stores"));
}

static void encode_store(const struct id *id, const struct seen_store *store, unsigned format, struct buffer *out)
{
	cbor_put_array(out, format == 1 ? FORMAT_1_FIELDS : FORMAT_2_FIELDS);
	cbor_put_id(out, id);
	cbor_put_text(out, bytes_of_text(store->listed));
	cbor_put_uint(out, (uint64_t)store->absent_since);
	if (format == 1)
		return;
	cbor_put_uint(out, store->kind);
	cbor_put_uint(out, store->fate);
	cbor_put_bool(out, store->is_durable);
	cbor_put_id(out, &store->peer);
	cbor_put_uint(out, store->version.start);
	cbor_put_uint(out, store->version.update);
	cbor_put_id(out, &store->listers);
	cbor_put_text(out, bytes_of_text(store->host));
	cbor_put_uint(out, store->origin);
	cbor_put_uint(out, store->witness);
	cbor_put_uint(out, store->dismissed);
	cbor_put_uint(out, store->failed_run);
	cbor_put_id(out, &store->sole.history);
	cbor_put_uint(out, store->sole.since);
	cbor_put_uint(out, store->sole.reached);
	cbor_put_uint(out, store->lost_up_to);
	cbor_put_bytes(out, bytes_of(store->waits, store->waits_size));
}

void known_stores_encode(const struct known_stores *known, const struct id *network, unsigned format, struct buffer *out)
{
	const struct id_table_slot *slot = known->stores.slot;
	struct id ours = fingerprint(network);
	size_t count = 0;

	for (size_t i = 0; i < known->stores.count; i++)
		count += format > 1 || known_stores_is_expected(slot[i].value);
	cbor_put_array(out, 3);
	cbor_put_uint(out, format);
	cbor_put_id(out, &ours);
	cbor_put_array(out, count);
	for (size_t i = 0; i < known->stores.count; i++)
		if (format > 1 || known_stores_is_expected(slot[i].value))
			encode_store(&slot[i].key, slot[i].value, format, out);
}

static bool decode_store(struct cbor *in, uint64_t format, struct known_stores *out)
{
	size_t fields = cbor_array(in, FORMAT_2_FIELDS);
	struct id id = cbor_id(in);
	struct bytes listed = cbor_text(in);

	if (!card_is_name(listed) || id_table_get(&out->stores, &id))
		return false;
	struct seen_store *store = add(out, &id, listed);

	store->absent_since = (msec)cbor_uint_up_to(in, INT64_MAX);
	store->fate = store->absent_since != 0 ? FATE_LEFT : FATE_PRESENT;
	if (format == 1)
		return fields == FORMAT_1_FIELDS;
	store->kind = (enum known_kind)cbor_uint_up_to(in, KNOWN_KINDS - 1);
	store->fate = (enum report_fate)cbor_uint_up_to(in, FATE_DISMISSED);
	store->is_durable = cbor_bool(in);
	store->peer = cbor_id(in);
	store->version.start = cbor_uint(in);
	store->version.update = cbor_uint(in);
	store->listers = cbor_id(in);
	struct bytes host = cbor_text(in);

	if (host.size > 0 && host.size <= ENTRY_HOST_MAX && card_is_name(host))
		memcpy(store->host, host.data, host.size);
	store->origin = cbor_uint(in);
	store->witness = cbor_uint(in);
	store->dismissed = cbor_uint(in);
	if (fields != FORMAT_2_FIELDS)
		return fields == FORMAT_2_FIELDS_MIN;
	store->failed_run = cbor_uint(in);
	store->sole.history = cbor_id(in);
	store->sole.since = cbor_uint(in);
	store->sole.reached = cbor_uint(in);
	store->lost_up_to = cbor_uint(in);
	struct bytes waits = cbor_bytes(in);

	if (waits.size > sizeof store->waits)
		return false;
	known_stores_set_waits(out, store, waits);
	return true;
}

enum error known_stores_decode(struct bytes stored, const struct id *network, struct known_stores *out)
{
	struct id ours = fingerprint(network);
	struct known_stores read = {0};
	struct cbor in;

	cbor_init_array(&in, stored, 3);
	uint64_t format = cbor_uint_up_to(&in, KNOWN_STORES_FORMATS);
	struct id theirs = cbor_id(&in);
	bool is_valid = format > 0;

	for (size_t left = cbor_array(&in, KNOWN_STORES_MAX); is_valid && left > 0; left--)
		is_valid = decode_store(&in, format, &read);
	enum error error = !is_valid || cbor_end(&in) != OK ? ERROR_MALFORMED
		: id_equal(&ours, &theirs)                  ? OK
							    : ERROR_DIFFERENT_NETWORK;

	for (size_t i = read.stores.count; error == OK && i-- > 0 && out->stores.count < KNOWN_STORES_MAX;) {
		struct id id = read.stores.slot[i].key;

		if (!id_table_get(&out->stores, &id))
			id_table_put(&out->stores, &id, id_table_remove(&read.stores, &id));
	}
	known_stores_fini(&read);
	return error;
}

void known_stores_fini(struct known_stores *known)
{
	id_table_free_all(&known->stores);
	*known = (struct known_stores){0};
}
