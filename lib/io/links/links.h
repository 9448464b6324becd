/*
 * links.h - links over QUIC: (protocol, peer) -> ordered messages, over one UDP socket.
 *
 * Two nodes have one connection per protocol (RFC 9000), shared by all their links of that protocol in both directions.
 * Catalog-sync uses that of announce if there is one, and a short-lived program has one for everything (`shares`).
 * The dialer opens stream 0 and sends a HELLO; the acceptor checks its proof and answers with its own (hello.h). Until
 * both proofs are accepted, nothing else is sent and no link exists. Every further stream is a link and carries frames
 * (wire/frame.h). Either side may open links. When two nodes dial each other at the same time, both connections live,
 * and new links prefer the one that the smaller id dialled. Idle connections close with code 200, sooner if they are not
 * preferred.
 *
 * When a connection falls silent, its peer is dialled again (redial.h), and new links avoid it. It is closed once the peer is
 * proven on another path. Its links then end with ERROR_STALE if the same process answered there, and otherwise with ERROR_IDLE.
 * They also end with ERROR_STALE if a burst of packet loss closes the connection.
 *
 * Flow control is the only back-pressure. A link's receive window is extended when the reader has consumed data
 * (links_consumed). Sent messages are held, by reference, until the peer acknowledges them (ops->sent).
 *
 * Everything runs on one thread and one libuv loop. Callbacks are made by links_flush and by the loop. Inside a
 * callback, every links_* function except links_free may be called.
 */
#ifndef NET_LINKS_H
#define NET_LINKS_H

#include <uv.h>

#include "core/base/crypto.h"
#include "core/base/log.h"
#include "core/base/machine.h"
#include "core/wire/protocol.h"
#include "io/links/hello.h"

struct access;
struct access_peer;
struct client_intake;
struct links;
struct quic;
struct udp_counters;

struct links_ops {
	/*
	 * A connection was proven. hello: the entry that the peer presented, empty for a guest. Called before
	 * the connection's first linked().
	 */
	void (*met)(void *self, const struct id *peer, const struct address *from, struct bytes hello);
	/* A link is open: one of ours after links_connect, or one that the peer opened (odd id). */
	void (*linked)(void *self, enum protocol protocol, const struct link *link);
	/* The last callback about a link, whoever ended it. Payloads that are still held are dropped. */
	void (*unlinked)(void *self, enum protocol protocol, link_id link, enum error reason);
	/* A message arrived; it is borrowed. If this returns an error, the whole connection is closed with its close code. */
	enum error (*received)(void *self, enum protocol protocol, link_id link, struct blob *message);
	void (*sent)(void *self, enum protocol protocol, link_id link, size_t bytes);
};

/* The outcome of a peer's certificate check, or of a review that closed its connection. Borrowed. */
struct peer_check {
	struct id peer;
	struct address from;                /* all zero on the Unix socket */
	bool is_client;                     /* it presented no catalog entry */
	const struct access_peer *proven;
	enum error outcome;                 /* of access_admit or access_review */
};
typedef void peer_check_sink(void *self, const struct peer_check *check);

struct links_options {
	uv_loop_t *loop;                    /* borrowed until links_free */
	const struct links_ops *ops;
	void *self;                         /* first argument of every callback */
	const struct keypair *identity;     /* borrowed */
	struct id network;
	struct address bind;                /* wildcard and port 0 are fine; a wildcard is dual stack where the host has IPv6 */
	const struct log *log;              /* borrowed; NULL: silent */
	size_t stream_frame_max;            /* largest message of streams, in bytes; 0: FRAME_STREAMS_MAX */
	size_t stream_asked_max;            /* the same on links that peers open, which carry only requests; 0: as above */
	bool shares;                        /* links of all protocols to a peer that we dial use one connection */
	bool pins_peer;                     /* after the first proven peer, other keys are refused with ERROR_NO_CAPACITY */
	struct access *access;              /* borrowed; NULL: no host file, so every peer with the network secret is admitted */
	peer_check_sink *on_peer_check;   /* may be NULL */
	struct client_intake *intake;       /* borrowed; NULL: the messages of clients never wait */
	struct hello_lookup lookup;
	bool is_idle;                       /* see quic_options */
	bool (*credit_at_once)(void *self, enum protocol protocol);   /* true: extend the window when received() returns */
	/* Called before ops->sent if the link's send growth has changed; see links_allow_growth. May be NULL. */
	void (*on_growth)(void *self, enum protocol protocol, link_id link, size_t bytes);
	void (*locate)(void *self, struct dial *dial);      /* adds the addresses of dial->peer for a redial; NULL: no redials */
	uint64_t (*process_of)(struct bytes entry);         /* identifies the process behind a hello; 0 or NULL: unknown */
	/*
	 * Called when the peer's addresses have failed or stayed silent for a second. Adds paths through relays
	 * to `out`, best first. is_refused: all addresses have failed, one with a closed port. It may run inside links_connect,
	 * and must not call a function that changes links. NULL: there are no relays.
	 */
	void (*find_relays)(void *self, const struct id *peer, bool is_refused, struct dial *out);
};

/* ERROR_SYSTEM (errno says why: address in use, not available) or ERROR_BAD_KEY. */
MUST_CHECK enum error links_open(const struct links_options *options, struct links **out);

/* Sets the entry to present in hellos from now on; copied. Until the first call it is empty, which means a guest. */
void links_set_hello(struct links *links, struct bytes entry);

/* The exporter label from which link.binding is derived. */
#define LINKS_BINDING_EXPORTER "EXPORTER-mosaik-binding"

/* The socket's own address; a wildcard stays a wildcard. */
struct address links_address(const struct links *links);
/* The address of ours that a peer at `to` sees, unless there is a translator between us. ERROR_UNREACHABLE. */
enum error links_source(const struct links *links, const struct address *to, struct address *out);

struct quic *links_endpoint(struct links *links);   /* for detour.h and relay.h */
/*
 * Where does this peer see us, which we dialled? If it is no address of ours, a translator (NAT) is between us, and others do not reach us through it.
 * out: that address; untouched if it says nothing, or is on this host.
 */
enum links_view {
	LINKS_UNSEEN,
	LINKS_SEEN_ONCE,             /* we have another address since it said so; it says more when it has knocked (dialback.h) */
	LINKS_SEEN,
	LINKS_SEEN_TRANSLATED
};
enum links_view links_seen_by(const struct links *links, const struct id *peer, struct address *out);

/*
 * Call this when access_generation has changed. It closes the connections that are now refused and those that their peers relay,
 * and sends the new policies to the other peers. It calls on_peer_check, which must not call a function that changes links.
 * Nothing of a refused peer is delivered even before this call.
 */
void links_review_access(struct links *links);
/* Calls on_peer_check again for each admitted connection. */
void links_report_peers(const struct links *links);

/* Our addresses or routes have changed: connections go on from others. Those that cannot end with ERROR_IDLE. */
void links_review_paths(struct links *links);

/*
 * Opens link `id` (even, never used before) to dial->peer, over an existing connection or a new one. Addresses are
 * tried in order: the next one 250 ms after the previous one, or as soon as that fails. The first proven connection
 * wins. Answered by linked() or unlinked(), never from inside this call.
 */
void links_connect(struct links *links, enum protocol protocol, link_id id, const struct dial *dial);
/* The same, but this link reuses no relayed connection, and its dial does not fall back to relays. */
void links_connect_direct(struct links *links, enum protocol protocol, link_id id, const struct dial *dial);
void links_send(struct links *links, link_id link, struct blob *message);   /* taken; dropped if the link is unknown */
void links_consumed(struct links *links, link_id link, size_t bytes);
/*
 * Lets the windows of an open link grow on a long path (quic_window.c). The receive window follows the reader's rate. The send
 * growth is how many bytes beyond LINK_OUTSTANDING_MAX the owner may leave unacknowledged. An unknown link is ignored.
 */
void links_allow_growth(struct links *links, link_id link);
struct links_queue {
	size_t waiting; /* see quic_stream_waiting */
	bool awaits_credit; /* see quic_stream_awaits_credit */
};
struct links_queue links_send_queue(const struct links *links, link_id link); /* zero for an unknown link */
/* With reason OK, finishes our direction after everything that was sent. Otherwise resets the link with the close code. */
void links_close(struct links *links, link_id link, enum error reason);

/* Writes every packet that may leave now. The runtime calls it once per turn, just before the loop would block. */
void links_flush(struct links *links);

struct id_table;

/* Describes the proven connection on which a peer was heard last. */
struct links_path {
	enum way way;           /* WAY_NONE: there is no such connection */
	uint64_t rtt_us;        /* smoothed; 0 with WAY_NONE */
	struct address relay;   /* as from address_through; all zero unless the way is WAY_RELAYED */
};
/* index: NULL, which costs a walk over all connections, or from links_index_by_peer. */
struct links_path links_path_to(const struct links *links, const struct id_table *index, const struct id *peer);
/* Fills an empty table, which the caller finishes. It is valid until a connection ends. */
void links_index_by_peer(const struct links *links, struct id_table *out);

const struct udp_counters *links_traffic(const struct links *links);   /* see udp.h */
/* Whether no peer on another host has been heard for half the time after which a connection counts as silent. */
bool links_are_silent(const struct links *links);
bool links_stream_is_silent(const struct links *links, const struct id *peer);   /* a connection for streams; see redial.h */
struct id links_pinned_peer(const struct links *links);                /* see pins_peer; zero: none */
uint64_t links_handshakes(const struct links *links);                  /* how many were completed, as either side */

/*
 * True while anything sent to a live peer is unsent or unacknowledged, and while a peer was given our entry but has no link
 * with us yet, over which we could say goodbye. A graceful exit waits until this is false.
 */
bool links_busy(const struct links *links);
/* The longest probe timeout (RFC 9002) of the connections that carry streams of records; 0 if there is none. */
msec links_stream_probe_timeout(const struct links *links);

/*
 * Closes every connection, with code 204 GracefulShutdown, or 200 for a guest. The caller has first waited for
 * !links_busy, as long as it wanted to. After this call no callback is made, and the loop must run until
 * links_closed(), which links_free asserts.
 */
void links_shut(struct links *links);
bool links_closed(const struct links *links);
void links_free(struct links *links);   /* NULL is fine */

#endif
