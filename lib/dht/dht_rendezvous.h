/*
 * dht_rendezvous.h - a rendezvous in the BitTorrent DHT, where members publish records that only need the network secret to
 * find.
 *
 * Each day has DHT_SLOTS slots, and every member reads them all. A reachable member claims a slot that is empty, or whose
 * record is stale or names a dead peer, and renews its record hourly. A state machine without I/O, like dht.h.
 */
#ifndef DHT_DHT_BOARD_H
#define DHT_DHT_BOARD_H

#include "dht/dht.h"
#include "dht/dht_record.h"

#define DHT_BOARD_PLACES 4
#define DHT_BOARD_DIALS 3        /* per read; any past holder of the network secret can write records */

struct dht_board;

struct dht_board_options {
	struct id network;
	const struct crypto *crypto; /* borrowed */
	const struct log *log;       /* borrowed */
	uint64_t seed;
};

struct dht_board *dht_board_new(const struct dht_board_options *options, msec now, msec wall);
void dht_board_free(struct dht_board *board); /* accepts NULL */

void dht_board_add_router(struct dht_board *board, msec now, const struct address *router);
void dht_board_set_wall(struct dht_board *board, msec now, msec wall);
/* Sets our dialable addresses. With none, the slots are only read, and our record is withdrawn if that is still possible. */
void dht_board_set_own(struct dht_board *board, msec now, const struct dial *own);
/* Without a neighbour, reads repeat with exponential backoff up to one minute, or ten minutes while our record is published.
 * With a neighbour, they repeat hourly. */
void dht_board_set_alone(struct dht_board *board, msec now, bool is_alone);

/* The owner iterates over the records, reports which peers are already members, and then takes the peers to dial. */
#define DHT_BOARD_NOTES_MAX DHT_LOOKS_MAX
const struct dht_note *dht_board_note(const struct dht_board *board, size_t number); /* NULL: empty */
void dht_board_judge(struct dht_board *board, msec now, size_t number, bool is_member);
bool dht_board_next_dial(struct dht_board *board, struct dial *out);

/* Withdraws our record if it is recent; write tokens last a few minutes. Afterwards, only send the remaining packets. */
void dht_board_leave(struct dht_board *board, msec now);

void dht_board_received(struct dht_board *board, msec now, const struct address *from, struct bytes packet);
void dht_board_tick(struct dht_board *board, msec now);
msec dht_board_deadline(const struct dht_board *board);
bool dht_board_next_packet(struct dht_board *board, struct dht_packet *out);

struct address dht_board_seen(const struct dht_board *board); /* see dht_seen */

/* The result of the last read. */
struct dht_board_state {
	unsigned read;     /* number of completed reads */
	size_t answers;    /* responses from DHT nodes; 0: the DHT is unreachable */
	size_t notes;      /* published by other members */
	bool is_listed;    /* our record is published */
	bool is_reachable; /* we have an address to publish */
};
struct dht_board_state dht_board_state(const struct dht_board *board);

#endif
