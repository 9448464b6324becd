/*
 * announce_wire.h - the messages of /mosaik/announce, each a CBOR array that begins with its kind.
 *
 *     gossip         [1, round, signed bytes, ...]            entries and goodbyes, whole (eager push): one, or a bundle
 *     join           [2]                                      the first word of a newcomer on the link it opened
 *     forward-join   [3, hops left, peer]                     a random walk that finds the newcomer a neighbour
 *     neighbor       [4, urgent?]                             the first word of everybody else on a link it opened
 *     shuffle        [5, [peer on the way...], [peer...]]     a random walk that notes its way back
 *     shuffle-reply  [6, [peer on the way...], [peer...]]     returns by that way
 *     ihave          [7, [[peer, start, update, goodbye?, round]...]]   (lazy push)
 *     graft          [8, wanted?, peer, start, update, goodbye?]
 *     prune          [9]
 *     ping           [10]                                     the transport's acknowledgement is the answer
 *     probe          [11, peer]                               is this peer alive, as far as you can tell?
 *     probed         [12, peer, alive?]
 *     suspect        [13, peer, start, update]                this life of the peer is thought to be over
 *     want           [14, peer, start, update, goodbye?]      asks for the message; the tree stays as it is
 *     refresh        [15, round, refresh, ...]                like gossip, in the form of refresh.h
 *     relax          [16, offered?]                           offers to ping this link rarely, or withdraws that; the same
 *
 * A message id is (peer, version, kind). Two messages with the same id never differ in what they say.
 */
#ifndef DISCOVERY_ANNOUNCE_WIRE_H
#define DISCOVERY_ANNOUNCE_WIRE_H

#include "core/base/blob.h"
#include "core/base/error.h"
#include "mesh/discovery/card.h"

#define ANNOUNCE_WAY_MAX 6       /* hops of a random walk: ARWL */
#define ANNOUNCE_SAMPLE_MAX 8    /* peers in a shuffle: ourselves, 3 active, 4 passive */
#define ANNOUNCE_HAVE_MAX 64     /* ids in one ihave */
#define ANNOUNCE_GOSSIP_MAX 256  /* entries in one gossip */
#define ANNOUNCE_ROUND_MAX 255   /* hops a gossip has made; more are counted as this many */

struct message_id {
	struct id peer;
	struct version version;
	bool is_goodbye;
};

bool message_id_equal(const struct message_id *a, const struct message_id *b);

enum announce_kind {
	ANNOUNCE_GOSSIP = 1, ANNOUNCE_JOIN, ANNOUNCE_FORWARD_JOIN, ANNOUNCE_NEIGHBOR, ANNOUNCE_SHUFFLE,
	ANNOUNCE_SHUFFLE_REPLY, ANNOUNCE_IHAVE, ANNOUNCE_GRAFT, ANNOUNCE_PRUNE, ANNOUNCE_PING, ANNOUNCE_PROBE,
	ANNOUNCE_PROBED, ANNOUNCE_SUSPECT, ANNOUNCE_WANT, ANNOUNCE_REFRESH, ANNOUNCE_RELAX
};

struct announce_have {
	struct message_id id;
	unsigned round;
	bool is_refresh;         /* the card is the same as before; not on the wire */
	bool is_pilot;           /* see broadcast.h; not on the wire */
	bool is_unnamed;         /* lazy branches are not told of it; not on the wire */
};

/* An entry or a goodbye, and the hops it has made. */
struct announce_whole {
	unsigned round;
	struct bytes signed_bytes;       /* borrowed; in a REFRESH, the REFRESH_SIZE bytes of the compact form */
};

/* Fields that a kind does not carry are zero. */
struct announce_message {
	enum announce_kind kind;
	bool flag;                       /* urgent?, wanted?, alive?, offered? */
	unsigned round;                  /* FORWARD_JOIN: hops left */
	struct announce_whole whole[ANNOUNCE_GOSSIP_MAX];   /* GOSSIP, REFRESH: at least one */
	size_t whole_count;
	struct message_id id;            /* GRAFT, WANT; FORWARD_JOIN, PROBE, PROBED: its peer; SUSPECT: peer and version */
	struct id way[ANNOUNCE_WAY_MAX];
	size_t way_count;
	struct id sample[ANNOUNCE_SAMPLE_MAX];
	size_t sample_count;
	struct announce_have have[ANNOUNCE_HAVE_MAX];
	size_t have_count;
};

struct blob *announce_wire_put(const struct announce_message *message);
MUST_CHECK enum error announce_wire_get(struct bytes data, struct announce_message *out);   /* ERROR_MALFORMED */

#endif
