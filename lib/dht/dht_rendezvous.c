/*
 * dht_rendezvous.c - see dht_rendezvous.h.
 *
 *     idle -> read all slots -> dial their peers -> write, if a slot is free -> idle
 *                                     |                      ^
 *                                     +-- none free: wait ---+   reclaim the slot of a peer that did not respond
 *
 * Members that start together all find the slots empty, and only one write per slot survives. While they have no neighbour they
 * soon read again, and then connect to the member whose write won.
 */
#include "dht/dht_rendezvous.h"

#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/rng.h"
#include "dht/bencode.h"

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
#define CLOCKS_DIFFER (HOUR / 6) /* msec before midnight from which peers may be on the next day */
#define NOBODY SIZE_MAX

struct posted {
	int64_t day;
	struct keypair key;
	bool is_known;               /* the lookup got a response */
	bool is_there;
	struct dht_note note;
	bool is_member, is_dialled;
};

struct dht_board {
	struct dht_board_options options;
	struct dht *dht;
	struct rng rng;
	msec wall_ahead;             /* wall clock minus `now` */
	enum { BOARD_RESTS, BOARD_READS, BOARD_WAITS, BOARD_WRITES } state;
	msec due;                    /* of the next transition, while idle or waiting */
	msec alone_span;
	bool is_alone;
	struct dial own;
	msec own_at;                 /* time of the last or next read caused by a change of `own` */
	struct posted posted[DHT_BOARD_NOTES_MAX]; /* today's slots first */
	size_t count;                /* slots in use */
	size_t reading;              /* lookups still running */
	size_t dials;
	size_t writing;
	size_t answers;              /* during the current read */
	struct dht_board_state told;
};

_Static_assert(DHT_BOARD_NOTES_MAX == 2 * DHT_BOARD_PLACES, "near midnight, the boards of two days are read");

struct dht_board *dht_board_new(const struct dht_board_options *options, msec now, msec wall)
{
	struct dht_board *board = memory_new(sizeof *board);

	board->options = *options;
	board->dht = dht_new(options->crypto, options->log, options->seed);
	rng_init(&board->rng, ~options->seed);
	board->wall_ahead = wall - now;
	board->due = MSEC_NEVER; /* no routers yet */
	board->alone_span = ALONE_MIN;
	board->is_alone = true;
	board->own_at = now - CLAIM_EVERY;
	return board;
}

void dht_board_free(struct dht_board *board)
{
	if (!board)
		return;
	dht_free(board->dht);
	memory_wipe(board->posted, sizeof board->posted);
	memory_free(board);
}

static msec wall_of(const struct dht_board *board, msec now)
{
	return now + board->wall_ahead;
}

static void hurry(struct dht_board *board, msec due)
{
	if (board->state == BOARD_RESTS && dht_routers(board->dht) > 0)
		board->due = msec_min(board->due, due);
}

void dht_board_add_router(struct dht_board *board, msec now, const struct address *router)
{
	dht_add_router(board->dht, router);
	if (board->told.answers == 0)
		hurry(board, now);
}

void dht_board_set_wall(struct dht_board *board, msec now, msec wall)
{
	board->wall_ahead = wall - now;
}

void dht_board_set_alone(struct dht_board *board, msec now, bool is_alone)
{
	if (is_alone && !board->is_alone)
		hurry(board, now + rng_jitter(&board->rng, ALONE_MIN, 50));
	board->is_alone = is_alone;
}

/* ---- reading ---- */

static void look_at(struct dht_board *board, msec now, int64_t day)
{
	struct keypair key;

	dht_note_key(board->options.crypto, &board->options.network, day, &key);
	for (size_t i = 0; i < DHT_BOARD_PLACES; i++) {
		const uint8_t salt = (uint8_t)('0' + i);

		board->posted[board->count] = (struct posted){.day = day, .key = key};
		dht_look(board->dht, now, board->count++, &key.public_key, bytes_of(&salt, 1));
		board->reading++;
	}
	memory_wipe(&key, sizeof key);
}

/* Near midnight, some members still use yesterday's slots or already use tomorrow's. */
static void read_board(struct dht_board *board, msec now)
{
	msec wall = wall_of(board, now);
	int64_t today = wall / DHT_DAY, before = (wall - HOUR) / DHT_DAY, after = (wall + CLOCKS_DIFFER) / DHT_DAY;

	board->state = BOARD_READS;
	board->count = board->reading = board->dials = board->answers = 0;
	look_at(board, now, today);
	if (before != today || after != today)
		look_at(board, now, before != today ? before : after);
}

static bool is_stale(const struct dht_board *board, msec now, const struct dht_note *note)
{
	msec age = wall_of(board, now) - note->written;

	return age > STALE_AFTER || age < -STALE_AFTER;
}

static void take_item(struct dht_board *board, msec now, struct posted *posted, const struct krpc_item *item)
{
	struct bytes sealed;
	struct dht_note note;

	if (!bencode_string(item->value, &sealed) || !dht_note_open(&board->options.network, posted->day, sealed, &note))
		return;
	posted->is_there = !is_stale(board, now, &note);
	posted->is_member = posted->is_dialled = false;
	posted->note = note;
}

const struct dht_note *dht_board_note(const struct dht_board *board, size_t number)
{
	return number < board->count && board->posted[number].is_there ? &board->posted[number].note : NULL;
}

void dht_board_judge(struct dht_board *board, msec now, size_t number, bool is_member)
{
	struct posted *posted = &board->posted[number];

	/* The member has left, so its slot is free, and no other reachable member may be published. */
	if (posted->is_member && !is_member && board->own.count > 0)
		hurry(board, now + rng_jitter(&board->rng, CLAIM_EVERY, 50));
	posted->is_member = is_member;
}

static bool is_ours(const struct dht_board *board, const struct dht_note *note)
{
	return id_equal(&note->who.peer, &board->own.peer);
}

bool dht_board_next_dial(struct dht_board *board, struct dial *out)
{
	for (size_t i = 0; i < board->count && board->dials < DHT_BOARD_DIALS; i++) {
		struct posted *posted = &board->posted[i];

		if (!posted->is_there || posted->is_member || posted->is_dialled || is_ours(board, &posted->note))
			continue;
		posted->is_dialled = true;
		board->dials++;
		*out = posted->note.who;
		return true;
	}
	return false;
}

/* ---- writing ---- */

static bool may_write(const struct posted *posted, const struct krpc_item *item)
{
	return posted->is_known && item->sequence < INT64_MAX;
}

/* Finds our record, or that of an earlier process at our address. */
static size_t find_own(const struct dht_board *board)
{
	for (size_t i = 0; i < DHT_BOARD_PLACES; i++)
		if (board->posted[i].is_there &&
			(is_ours(board, &board->posted[i].note) ||
				(board->own.count > 0 &&
					address_equal(&board->posted[i].note.who.address[0], &board->own.address[0]))))
			return i;
	return NOBODY;
}

/* Picks a random free slot, so that members that start together spread out. */
static size_t find_free(struct dht_board *board, bool may_replace)
{
	size_t found = NOBODY, count = 0;

	for (size_t i = 0; i < DHT_BOARD_PLACES; i++) {
		const struct posted *posted = &board->posted[i];
		bool is_free = !posted->is_there || (may_replace && posted->is_dialled && !posted->is_member);

		if (is_free && may_write(posted, dht_item(board->dht, i)) && rng_below(&board->rng, ++count) == 0)
			found = i;
	}
	return found;
}

/* A recent record is not rewritten at once, even if our addresses have changed. */
static bool is_good(const struct dht_board *board, msec now, const struct dht_note *note)
{
	msec age = wall_of(board, now) - note->written;
	struct dial said = board->own;

	if (said.count > DHT_NOTE_ADDRESSES_MAX)
		said.count = DHT_NOTE_ADDRESSES_MAX;
	return is_ours(board, note) && age < (dial_equal(&note->who, &said) ? RENEW_AFTER : CLAIM_EVERY);
}

static void write_note(struct dht_board *board, msec now, size_t number)
{
	struct posted *posted = &board->posted[number];
	uint8_t sealed[DHT_NOTE_SIZE], nonce[DHT_NOTE_NONCE_SIZE];
	struct krpc_item item = {.sequence = 0};
	struct buffer value = {0};

	posted->note = (struct dht_note){.written = wall_of(board, now), .who = board->own};
	bytes_put_be64(nonce, rng_next(&board->rng));
	bytes_put_be64(nonce + 8, rng_next(&board->rng));
	dht_note_seal(&board->options.network, posted->day, nonce, &posted->note, sealed);
	bencode_put_string(&value, bytes_of(sealed, sizeof sealed));
	item.value = buffer_bytes(&value);
	item.sequence = msec_max(posted->note.written, dht_item(board->dht, number)->sequence + 1);
	board->state = BOARD_WRITES;
	board->writing = number;
	dht_store(board->dht, now, number, &posted->key, &item);
	buffer_fini(&value);
}

/* ---- scheduling ---- */

static msec until_midnight(const struct dht_board *board, msec now)
{
	return DHT_DAY - wall_of(board, now) % DHT_DAY;
}

static bool is_full(const struct dht_board *board)
{
	bool is_full = true;

	for (size_t i = 0; i < DHT_BOARD_PLACES; i++)
		is_full = is_full && board->posted[i].is_there && board->posted[i].is_member;
	return is_full;
}

static void rest(struct dht_board *board, msec now)
{
	bool wants_place = board->own.count > 0 && !board->told.is_listed && !is_full(board);
	msec span = board->alone_span;

	if (board->is_alone)
		board->alone_span = msec_min(span * 3 / 2, board->told.is_listed ? LISTED_MAX : ALONE_MAX);
	else
		board->alone_span = ALONE_MIN;
	if (!board->is_alone)
		span = wants_place || board->told.answers == 0 ? CLAIM_EVERY : READ_EVERY;
	board->state = BOARD_RESTS;
	board->due = now + rng_jitter(&board->rng, span, board->is_alone || wants_place ? 25 : 5);
	if (board->told.is_listed) /* the next day's slots start empty */
		board->due = msec_min(board->due, now + until_midnight(board, now) + rng_jitter(&board->rng, HOUR / 4, 100));
}

/* A member that finds records connects to those peers first. It claims a slot only if it is still running at the next read,
 * because short-lived programs would leave stale records. */
static bool may_claim(const struct dht_board *board, bool has_waited)
{
	return board->is_alone ? has_waited || board->dials == 0 : board->told.read > 1;
}

/* Overwrites our record with an empty value while the write tokens are valid. Returns whether a write was started. */
static bool withdraw(struct dht_board *board, msec now)
{
	bool is_idle = board->state != BOARD_WRITES && board->reading == 0;
	size_t number = is_idle ? find_own(board) : NOBODY;
	struct krpc_item nothing = {.value = bytes_of_text("0:")};

	if (number == NOBODY || !is_ours(board, &board->posted[number].note) ||
		!may_write(&board->posted[number], dht_item(board->dht, number)))
		return false;
	board->posted[number].is_there = board->told.is_listed = false;
	board->writing = NOBODY;
	board->state = BOARD_WRITES;
	nothing.sequence = dht_item(board->dht, number)->sequence + 1;
	dht_store(board->dht, now, number, &board->posted[number].key, &nothing);
	return true;
}

static void decide(struct dht_board *board, msec now, bool may_replace)
{
	size_t number = find_own(board);

	if (board->own.count == 0) {
		if (!withdraw(board, now))
			rest(board, now);
		return;
	}
	board->told.is_listed = number != NOBODY && is_good(board, now, &board->posted[number].note);
	if (!board->told.is_listed) {
		if (number == NOBODY && may_claim(board, may_replace))
			number = find_free(board, may_replace);
		if (number != NOBODY && may_write(&board->posted[number], dht_item(board->dht, number))) {
			write_note(board, now, number);
			return;
		}
		if (!may_replace && board->dials > 0) {
			board->state = BOARD_WAITS;
			board->due = now + DIAL_WAIT;
			return;
		}
	}
	rest(board, now);
}

static void finish_reading(struct dht_board *board, msec now)
{
	board->told.read++;
	board->told.answers = board->answers;
	board->told.notes = 0;
	for (size_t i = 0; i < board->count; i++)
		board->told.notes += board->posted[i].is_there && !is_ours(board, &board->posted[i].note);
	decide(board, now, false);
}

/* Another member may have written the same slot concurrently; a write that reached only a minority of the nodes lost. Even the
 * winner may have been overwritten, so the slots are always read again soon. */
static void finish_writing(struct dht_board *board, msec now, bool is_stored)
{
	if (board->writing != NOBODY) {
		struct posted *posted = &board->posted[board->writing];

		posted->is_there = is_stored;
		board->told.is_listed = is_stored && is_good(board, now, &posted->note);
	}
	rest(board, now);
	hurry(board, now + rng_jitter(&board->rng, CHECK_AFTER, 50));
}

static void take_facts(struct dht_board *board, msec now)
{
	struct dht_fact fact;

	while (dht_next_fact(board->dht, &fact)) {
		struct posted *posted = &board->posted[fact.look];

		switch (fact.kind) {
		case DHT_FOUND:
			take_item(board, now, posted, dht_item(board->dht, fact.look));
			break;
		case DHT_LOOKED:
			posted->is_known = fact.count > 0;
			board->answers += fact.count;
			if (--board->reading == 0)
				finish_reading(board, now);
			break;
		case DHT_STORED:
			finish_writing(board, now, 2 * fact.count > fact.asked);
			break;
		}
	}
}

void dht_board_leave(struct dht_board *board, msec now)
{
	(void)withdraw(board, now);
}

void dht_board_set_own(struct dht_board *board, msec now, const struct dial *own)
{
	bool is_withdrawn;

	if (dial_equal(own, &board->own) && id_equal(&own->peer, &board->own.peer))
		return;
	is_withdrawn = own->count == 0 && board->own.count > 0 && withdraw(board, now);
	board->own = *own;
	if (is_withdrawn)
		return;
	/* Rate limit: the observed address of a multihomed host may flap. */
	if (board->own_at <= now)
		board->own_at = msec_max(now, board->own_at + CLAIM_EVERY);
	hurry(board, board->own_at);
}

/* ---- events ---- */

void dht_board_received(struct dht_board *board, msec now, const struct address *from, struct bytes packet)
{
	dht_received(board->dht, now, from, packet);
	take_facts(board, now);
}

void dht_board_tick(struct dht_board *board, msec now)
{
	dht_tick(board->dht, now);
	take_facts(board, now);
	if (board->due > now)
		return;
	if (board->state == BOARD_RESTS)
		read_board(board, now);
	else if (board->state == BOARD_WAITS)
		decide(board, now, true);
	take_facts(board, now);
}

msec dht_board_deadline(const struct dht_board *board)
{
	bool is_waiting = board->state == BOARD_RESTS || board->state == BOARD_WAITS;

	return msec_min(dht_deadline(board->dht), is_waiting ? board->due : MSEC_NEVER);
}

bool dht_board_next_packet(struct dht_board *board, struct dht_packet *out)
{
	return dht_next_packet(board->dht, out);
}

struct address dht_board_seen(const struct dht_board *board)
{
	return dht_seen(board->dht);
}

struct dht_board_state dht_board_state(const struct dht_board *board)
{
	struct dht_board_state state = board->told;

	state.is_reachable = board->own.count > 0;
	return state;
}
