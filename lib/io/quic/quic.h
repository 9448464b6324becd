/*
 * quic.h - a QUIC endpoint (RFC 9000): one UDP socket, many connections, both roles, on a libuv loop.
 *
 *      links            what a stream carries, who is let in, when to dial
 *        |  ^
 *        v  | quic_ops
 *      quic             connections, streams, packets, timers
 *
 * This layer knows keys and ALPN names, but no networks, proofs or frames. A connection starts UNPROVEN: the peer may
 * open one stream (if it dialled) and send WINDOW_UNPROVEN bytes, and must be proven within the handshake deadline.
 *
 * Most callbacks in quic_ops run INSIDE ngtcp2, where nothing may be written or freed. Such a callback notes what
 * happened and calls only functions marked (inside too). `turn` is called outside, after every batch.
 */
#ifndef NET_QUIC_H
#define NET_QUIC_H

#include "core/base/address.h"
#include "core/base/blob.h"
#include "core/base/crypto.h"
#include "io/os/timers.h"

struct quic;
struct udp_counters;
struct quic_connection;
struct quic_stream;

/* How a connection ended. */
struct quic_end {
	enum error reason;
	bool by_peer;         /* the peer closed it; else we did, or a timer, or ICMP */
	bool application;     /* code is an application's; else a transport error of RFC 9000 section 20.1 */
	uint64_t code;
};

struct quic_ops {
	/* Inside. The handshake is complete; peer and ALPN are known. Set the owner of an accepted connection here. */
	void (*ready)(void *self, struct quic_connection *connection);
	/* Inside. The peer opened a stream. */
	void (*opened)(void *self, struct quic_connection *connection, struct quic_stream *stream);
	/* Inside. Data arrived, in order and without gaps. last: the stream ends with it. */
	void (*data)(void *self, struct quic_stream *stream, struct bytes data, bool last);
	/* Inside. Messages with `bytes` body bytes in total were acknowledged and released; 0: a part of a large one was acknowledged. */
	void (*acked)(void *self, struct quic_stream *stream, size_t bytes);
	/* Inside. The peer aborted the stream, in one direction at least. */
	void (*stopped)(void *self, struct quic_stream *stream, uint64_t code);
	/* Inside. Both directions are finished and acknowledged; the stream is freed after the call. */
	void (*finished)(void *self, struct quic_stream *stream);
	/* Inside. The peer lets us open more streams. */
	void (*roomier)(void *self, struct quic_connection *connection);
	/* Outside. The connection and its streams are freed after the call. Not called for a connection without an owner. */
	void (*closed)(void *self, struct quic_connection *connection, const struct quic_end *end);
	/* Inside; optional. quic_asked_at of a proven connection may have become earlier, or its path is blocked. */
	void (*asked)(void *self, struct quic_connection *connection);
	/* Outside, after a batch of packets or timers. */
	void (*turn)(void *self);
};

struct quic_options {
	uv_loop_t *loop;
	const struct quic_ops *ops;
	void *self;
	const struct keypair *identity;   /* NULL: a client without a key, for tests of refusal */
	struct address bind;
	bool is_idle;                 /* it may well never have a connection: what only these need is opened with the first one */
	bool plain_udp;                   /* no GSO, no GRO */
	nsec handshake_max;               /* from the first packet to quic_prove */
	nsec blocked_after;               /* see quic_blocked_since; 0: never */
	size_t retry_above;               /* half-open connections; above this, strangers must prove their address first */
	size_t half_open_max;             /* one source (see sources.h) has at most half of them */
	size_t connections_max;
};

/* ERROR_SYSTEM or ERROR_BAD_KEY. */
MUST_CHECK enum error quic_open(const struct quic_options *options, struct quic **out);
struct address quic_address(const struct quic *quic);
enum error quic_source(const struct quic *quic, const struct address *to, struct address *out);   /* see udp_source */
const struct udp_counters *quic_traffic(const struct quic *quic);
struct timers *quic_timers(struct quic *quic);   /* for alarms of the layer above */
void quic_random(void *out, size_t size);        /* unpredictable bytes */

/* Sets the memory limit of the process, which bounds the growth of windows. Without a call, memory_limit_find is used once. */
void quic_set_memory_limit(struct quic *quic, uint64_t bytes);
void quic_set_memory_room(struct quic *quic, uint64_t bytes);   /* a window grows by at most this much until the next call */
void quic_limit_accepted(struct quic *quic, size_t count);      /* with this many connections, it refuses inbound ones */

struct quic_memory {            /* in bytes, without the messages of streams */
	uint64_t allocated;     /* for connections; an estimate */
	uint64_t window_growth; /* what peers may send, or owners may queue, beyond the usual windows */
};

struct quic_memory quic_memory_held(const struct quic *quic);

/* Our addresses or routes have changed: connections go on from others where they can, and end where our address is gone. */
void quic_review_paths(struct quic *quic);

/* Writes what may leave now, then arms the timers. `more`: the layer above has work left, so the loop must not block. */
void quic_flush(struct quic *quic, bool more);

/* Drops every connection without telling the peer, and closes the handles. Then the loop must run until quic_closed(). */
void quic_shut(struct quic *quic);
bool quic_closed(const struct quic *quic);
void quic_free(struct quic *quic);

struct quic_dial {
	const char *alpn;
	struct id peer;                   /* zero: whoever answers */
	struct address address;
	nsec extension;                   /* added to the handshake deadline if the peer has answered, but late */
	bool bulk;                        /* much will be sent: use packets as large as the path allows */
	void *owner;
};

/* ERROR_UNREACHABLE, ERROR_FULL, ERROR_HANDSHAKE (ngtcp2 or GnuTLS could not set up a session). */
MUST_CHECK enum error quic_connect(struct quic *quic, const struct quic_dial *dial, struct quic_connection **out);

void quic_set_owner(struct quic_connection *connection, void *owner);      /* inside too */
void *quic_owner(const struct quic_connection *connection);
const struct id *quic_peer(const struct quic_connection *connection);      /* from ready() on */
struct bytes quic_alpn(const struct quic_connection *connection);          /* from ready() on */
struct address quic_remote(const struct quic_connection *connection);
struct address quic_local(const struct quic_connection *connection);        /* ours; its port says nothing */
nsec quic_heard_at(const struct quic_connection *connection);              /* when the last packet came, by uv_hrtime */
/*
 * A path is blocked if the peer's packets keep arriving, but not the acknowledgement of a large packet; see black_hole.h.
 * Returns since when the data has waited, or 0 if the path is not blocked. ops->asked is called when it becomes blocked.
 */
nsec quic_blocked_since(const struct quic_connection *connection);
/* When the first packet since quic_heard_at left that the peer must answer, or when the keep-alive packet is due. */
nsec quic_asked_at(const struct quic_connection *connection);
nsec quic_probe_timeout(const struct quic_connection *connection);         /* RFC 9002 section 6.2.1, without backoff */
void quic_path_works(struct quic_connection *connection);                  /* after an outage: retransmit without backoff */
bool quic_is_local(const struct quic_connection *connection);              /* its packets never leave this host */
uint64_t quic_rtt_us(const struct quic_connection *connection);
bool quic_export(const struct quic_connection *connection, const char *label, uint8_t out[32]);   /* see tls_export */

/*
 * Call this when the peer's proof was accepted. It grants full windows and LINKS_PER_CONNECTION_MAX streams, starts
 * keep-alive packets and cancels the handshake deadline.
 */
void quic_prove(struct quic_connection *connection, nsec keep_alive);
void quic_keep_alive(struct quic_connection *connection, nsec after);   /* pings after so long a silence */
/*
 * The peer's proof was wrong. After many wrong ones from one source (sources.h), nobody there is let in for some seconds: they may
 * be guesses at the network's name.
 */
void quic_guessed(struct quic_connection *connection);
/*
 * The peer's certificate was refused. After many refusals, handshakes from its address and port are rate-limited. Other hosts
 * behind the same NAT have other ports, and are not affected.
 */
void quic_refused(struct quic_connection *connection);
/*
 * Sends CONNECTION_CLOSE with this application code at the next flush. The owner gets no more callbacks about
 * the connection and its streams.
 */
void quic_close(struct quic_connection *connection, uint64_t code);
/* Extends the connection's window by `bytes`, on behalf of streams that are gone (inside too). */
void quic_credit(struct quic_connection *connection, uint64_t bytes);

/*
 * Opens a stream. The peer hears of it at the next flush, even without data. NULL: the peer's limit is
 * reached, and roomier() will follow.
 */
struct quic_stream *quic_stream_open(struct quic_connection *connection);
void quic_stream_set_owner(struct quic_stream *stream, void *owner);       /* inside too */
void *quic_stream_owner(const struct quic_stream *stream);
void quic_stream_send(struct quic_stream *stream, struct blob *message);   /* taken */
/*
 * Gives one stream of a proven connection priority, for a few small messages. The other streams leave part of the connection's
 * window to it, and its credit is not batched. Both peers must call this.
 */
void quic_stream_make_urgent(struct quic_stream *stream);
/*
 * True if nothing was sent on the stream but the empty frame that announced it. Such a stream must be reset, never
 * finished. An empty FIN would have the same offset as that frame. If both are lost, ngtcp2 0.12.1 finds the offset
 * taken when it queues the second one again, and an assertion ends the process (fixed in 1.x).
 */
bool quic_stream_is_hollow(const struct quic_stream *stream);
void quic_stream_finish(struct quic_stream *stream);                       /* sends FIN after what is queued; not if hollow */
bool quic_stream_is_finishing(const struct quic_stream *stream);           /* the FIN is in a packet: too late to send more */
bool quic_stream_is_busy(const struct quic_stream *stream);                /* something is unsent or unacknowledged */
/* The reader has consumed `bytes`, prefixes included (inside too). Extends the windows of stream and connection. */
void quic_stream_credit(struct quic_stream *stream, uint64_t bytes);
/*
 * With many connections for its memory limit, an endpoint accepts further ones with a gate on each stream that the peer opens.
 * Whatever the credit, the peer may send only up to the gate, so the owner must move or remove it (inside too).
 */
#define QUIC_GATE_AHEAD (32u * 1024) /* bytes */
bool quic_stream_has_gate(const struct quic_stream *stream);
/* Moves the gate to QUIC_GATE_AHEAD after the received bytes and `expected` more. It never moves back. */
void quic_stream_move_gate(struct quic_stream *stream, uint64_t expected);
void quic_stream_remove_gate(struct quic_stream *stream);   /* accepts a stream without one */
/* Lets the stream's windows in both directions exceed WINDOW_LINK by up to WINDOW_GROWTH_MAX; see quic_window.c. */
void quic_stream_allow_growth(struct quic_stream *stream);
/*
 * Call this after an acknowledgement. Returns how many bytes beyond WINDOW_LINK the owner may leave unacknowledged, and reserves
 * them in the endpoint's budget until the next call.
 */
uint64_t quic_stream_update_send_growth(struct quic_stream *stream);
uint64_t quic_stream_waiting(const struct quic_stream *stream); /* bytes that are not in a packet yet */
bool quic_stream_awaits_credit(const struct quic_stream *stream); /* bytes wait, and the peer has all that its window allows */
/* Sends RESET_STREAM and STOP_SENDING. The owner gets no more callbacks about the stream. */
void quic_stream_reset(struct quic_stream *stream, uint64_t code);

/* Sends bytes that are not a message, and that `acked` does not count. */
void quic_stream_send_raw(struct quic_stream *stream, struct bytes data);

#endif
