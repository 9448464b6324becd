/*
 * dht_rendezvous.h - the board in BitTorrent's DHT where members of a network leave notes, so that others who know only its name find them.
 *
 * The board of a day has room for DHT_BOARD_PLACES notes. Everybody reads them all. A member that others can reach takes a place that is
 * empty, or whose note is old or leads nowhere, and renews its note every hour. A machine without a socket, as dht.h is.
 */
#ifndef DHT_DHT_BOARD_H
#define DHT_DHT_BOARD_H

#include "dht/dht.h"
#include "dht/dht_record.h"

#define DHT_BOARD_PLACES 4
#define DHT_BOARD_DIALS 3        /* each time that the board is read: anybody who ever knew the name may have written it */

struct dht_board;

struct dht_board_options {
	struct id network;
	const struct crypto *crypto; /* borrowed */
	const struct log *log;       /* borrowed */
	uint64_t seed;
};

struct dht_board *dht_board_new(const struct dht_board_options *options, msec now, msec wall);
void dht_board_free(struct dht_board *board); /* NULL is fine */

void dht_board_add_router(struct dht_board *board, msec now, const struct address *router);
void dht_board_set_wall(struct dht_board *board, msec now, msec wall);
/* What others may dial. Without an address, the board is only read, and a note that we left is taken back if that is still possible. */
void dht_board_set_own(struct dht_board *board, msec now, const struct dial *own);
/*
 * While we have no neighbour, the board is read again and again: each time a little later, up to a minute, or ten if our note is there. Else once an
 * hour.
 */
void dht_board_set_alone(struct dht_board *board, msec now, bool is_alone);

/* Whose notes are there? The owner says which of them are in the network, and then takes those that it should dial. */
#define DHT_BOARD_NOTES_MAX DHT_LOOKS_MAX
const struct dht_note *dht_board_note(const struct dht_board *board, size_t number); /* NULL: none under this number */
void dht_board_judge(struct dht_board *board, msec now, size_t number, bool is_member);
bool dht_board_next_dial(struct dht_board *board, struct dial *out);

/* Takes our note back, if it is a young one: nodes let us write for some minutes. The last call; what is left is to send the packets. */
void dht_board_leave(struct dht_board *board, msec now);

void dht_board_received(struct dht_board *board, msec now, const struct address *from, struct bytes packet);
void dht_board_tick(struct dht_board *board, msec now);
msec dht_board_deadline(const struct dht_board *board);
bool dht_board_next_packet(struct dht_board *board, struct dht_packet *out);

struct address dht_board_seen(const struct dht_board *board); /* see dht_seen */

/* How it went the last time. */
struct dht_board_state {
	unsigned read;     /* how often the board was read to its end */
	size_t answers;    /* of nodes, the last time; 0: the DHT is not reached */
	size_t notes;      /* that others have left */
	bool is_listed;    /* our own note is there */
	bool is_reachable; /* we have an address to write on one */
};
struct dht_board_state dht_board_state(const struct dht_board *board);

#endif
