/*
 * quic_internal.h - the endpoint, its connections and streams, shared by the quic_*.c files.
 *
 *      quic.c              sockets and handles, packets to connections, the order of a flush
 *      quic_accept.c       packets of no connection: accept, Retry, version negotiation, stateless reset
 *      quic_connection.c   life and death of a connection
 *      quic_path.c         from which addresses a connection takes packets
 *      quic_callbacks.c    callbacks of ngtcp2; one decrypts, and has quic_screen.c look at what strangers sent
 *      quic_write.c        writing packets
 *      quic_resume.c       retransmission after an outage
 *      black_hole.c        when to send small packets only
 *      quic_stream.c       streams
 *      quic_window.c       windows that grow on long paths
 *      detour.c            packets that our socket does not carry
 *      relay.c             packets that we carry for others, and others for us
 *      hole_punch.c             how two get rid of their relay
 */
#ifndef NET_QUIC_INTERNAL_H
#define NET_QUIC_INTERNAL_H

#include "core/base/list.h"
#include "io/udp/allowance.h"
#include "io/quic/black_hole.h"
#include "io/quic/detour.h"
#include "io/quic/quic.h"
#include "io/quic/quic_screen.h"
#include "io/quic/relay_internal.h"
#include "io/udp/routes.h"
#include "io/quic/send_queue.h"
#include "io/udp/sources.h"
#include "io/quic/tls.h"
#include "io/quic/window_meter.h"
#include "io/udp/udp.h"

#include <netinet/in.h>

#define QUIC_CID_SIZE 10                /* our own ids: 80 random bits */
#define QUIC_IDS_MAX 3                  /* that a peer holds ready for us: one in use, others for where we may move */
#define QUIC_RESET_TOKENS_MAX 8         /* for the peer's ids in use, on all paths */
#define QUIC_WAYS_MAX 3
#define QUIC_PAUSES_MAX 64
#define QUIC_GROWTH_PAUSE (600000 * NSEC_PER_MSEC)
#define QUIC_WINDOW_FIRST (256u * 1024) /* bytes of a new stream's window; see quic_stream_received */

struct quic_detour {
	const struct detour_ops *ops;
	void *self;
};

/* A peer towards which no window grows for a while; see quic_window.c. */
struct quic_growth_pause {
	struct id peer;
	nsec until;
};

struct quic {
	struct quic_options options;
	struct tls *tls;
	struct udp *udp;
	struct timers *timers;
	uv_poll_t poll;
	uv_idle_t idle;                 /* active while work is left over: keeps the loop from blocking */
	int poll_events;
	unsigned handles_closed;
	bool shut;
	nsec now;                       /* the only clock ngtcp2 sees: 1.x aborts if it goes back */
	struct id token_secret;
	struct routes routes;
	struct list connections;
	struct list dirty;              /* connections that may have something to write */
	size_t connection_count;
	struct list half_open;          /* connections that were accepted and are not proven, the oldest first */
	size_t half_open_count;
	struct list deferred;           /* first packets that wait until the socket is empty, the oldest first */
	size_t deferred_count;
	nsec timestamps_until;          /* when the socket stops reporting arrival times; 0: it reports none */
	struct sources sources;         /* where they come from */
	struct allowances guesses;      /* by source: wrong proofs */
	struct allowances refusals;     /* by address and port: refused certificates */
	uint64_t memory_limit;          /* bytes; 0: not known yet */
	uint64_t memory_room;           /* bytes; see quic_set_memory_room */
	size_t accepted_max;            /* see quic_limit_accepted */
	uint64_t allocated;             /* bytes, by ngtcp2 */
	uint64_t growth;                /* bytes: the receive_growth and send_growth of all streams, and every surplus */
	struct quic_growth_pause pause[QUIC_PAUSES_MAX];
	bool jumbo;                     /* the loopback device takes large packets */
	struct quic_detour detour[DETOURS_MAX];   /* number n is at n - 1 */
	size_t detour_count;
	struct relay relay;
	struct hole_punch punching;
	struct dialback knocking;
};

enum quic_state {
	QUIC_LIVE,
	QUIC_CLOSE_WANTED,              /* CONNECTION_CLOSE leaves at the next flush */
	QUIC_CLOSING,                   /* CONNECTION_CLOSE was sent; repeated now and then if the peer goes on sending */
	QUIC_DRAINING                   /* the peer closed: we send nothing more */
};

/* How far the peer is authenticated. It only advances, and is kept when the connection closes. */
enum quic_trust {
	QUIC_ANONYMOUS,                 /* during the handshake */
	QUIC_IDENTIFIED,                /* the handshake is complete, and `peer` is known */
	QUIC_PROVEN                     /* the owner has accepted the peer's proof */
};

/* A path as ngtcp2 sees it: a label stands in place of our port. See quic_path.c. */
struct quic_way {
	struct sockaddr_in6 local, remote;
	uint16_t label;                 /* 0: none */
	bool is_sought;                 /* we asked whether the peer is there */
};

struct quic_connection {
	struct tls_session tls;
	ngtcp2_conn *conn;
	ngtcp2_mem memory;
	struct quic *quic;
	void *owner;
	enum quic_state state;
	enum quic_trust trust;
	bool dialled;
	bool unpaced;                   /* large packets within the host: everything that the windows allow leaves at once */
	struct id peer;
	struct list node;
	struct list dirty_node;
	struct list half_open_node;
	uint64_t source;                /* of a half-open connection */
	nsec born_at;
	nsec extension;                 /* see quic_dial; 0 once it is used */
	struct alarm expiry;            /* ngtcp2's timer; after the end: when to free */
	struct alarm deadline;          /* for the proof; later, for an answer on a new path */
	struct quic_screen screen;
	struct quic_way side[QUIC_WAYS_MAX];   /* on which packets came, too */
	uint16_t label;                 /* the last one that was given; 0: only that of the first path, which is our port */
	nsec moved_at;                  /* to another path; 0: never */
	nsec moved_timeout;             /* the probe timeout (RFC 9002 section 6.2.1) before that */
	bool narrow;                    /* small packets only */
	bool is_uprooted;               /* our address of the path is gone: packets leave from any other */
	nsec heard_at;                  /* on the usual path */
	nsec asked_at;                  /* when stream data first left after heard_at; stale if it is not later */
	nsec keep_alive;                /* the interval */
	nsec keep_alive_since;          /* when that was set */
	bool is_local;                  /* within this host */
	struct black_hole black_hole;
	struct blockage blockage;
	struct alarm stall;             /* for black_hole_check */
	bool checks_stall;              /* that alarm is set */
	struct alarm resume;            /* see quic_resume.c */
	nsec skipped;                   /* how far ngtcp2's clock is ahead of ours */
	nsec skipped_for;               /* heard_at when it last skipped ahead */
	nsec sought_at;                 /* when we last asked elsewhere */
	unsigned sought;                /* how often, lately */
	struct address copies_to;       /* where the peer may be by now */
	unsigned copies_left;           /* how many more packets go there, too */
	nsec keep_alive_unused;         /* to a relay: the interval to restore when it carries nothing for us */
	struct list streams;
	struct list in_flight;          /* those with unacknowledged data; each store adds idle ones */
	struct list sending;            /* streams with something to send, in turn */
	uint64_t unfinished;           /* bytes sent of incomplete messages: the sum of queue.next_part of its streams */
	struct quic_stream *urgent;     /* see quic_stream_make_urgent; NULL: none */
	uint64_t credit;                /* connection credit that is not granted yet */
	uint64_t first_gate;            /* of the streams that the peer opens, in bytes; 0: they have no gate */
	uint64_t surplus;               /* bytes of its window beyond WINDOW_CONNECTION and the growth of its streams */
	size_t unanswered;              /* bytes received since we last wrote */
	nsec answer_by;                 /* when they must be acknowledged at the latest */
	bool expired;                   /* ngtcp2's timer fired since we last wrote */
	bool hurry;                     /* a stream ended: its sender may wait for the acknowledgement before it exits */
	ngtcp2_cid first_dcid;          /* chosen by the client; late duplicates of its first packet must find us */
	ngtcp2_cid reset_token[QUIC_RESET_TOKENS_MAX];
	size_t reset_token_count;
	ngtcp2_ccerr close_error;
	uint8_t *close_packet;
	size_t close_packet_size;
	struct udp_target close_target;
	uint64_t close_heard;           /* packets received since we closed */
};

struct quic_stream {
	struct quic_connection *connection;
	void *owner;
	int64_t id;
	uint64_t credit;                /* not granted yet, like that of the connection */
	uint64_t received;              /* bytes */
	uint64_t gate;                  /* the offset at which its window ends at the latest; 0: none */
	uint64_t window_end;            /* with a gate: the offset up to which the peer may send */
	uint64_t behind_gate;           /* credit that the gate withholds */
	uint64_t receive_growth;        /* bytes of its window beyond WINDOW_LINK */
	uint64_t send_growth;           /* the last result of quic_stream_update_send_growth */
	struct window_meter meter;
	nsec grows_from;                /* when its windows may begin to grow; 0: never */
	struct list node;
	struct list sending_node, in_flight_node;
	struct send_queue queue;
	nsec progress_at;               /* while data is in flight: when it left, or was last acknowledged in part */
	bool announced;                 /* the peer knows of it */
	bool hollow;                    /* announced by an empty frame, and nothing was sent since */
	bool parked;                    /* waits until the peer extends the stream's window */
	bool finish, finished;          /* FIN wanted; FIN in a packet */
	bool reset;
};

static inline struct bytes quic_cid_bytes(const ngtcp2_cid *cid)
{
	return (struct bytes){cid->data, cid->datalen};
}

/* quic.c */
nsec quic_tick(struct quic *quic);                              /* reads the clock into quic->now */
enum error quic_open_tls(struct quic *quic);                         /* if it is not open yet; ERROR_BAD_KEY */
void quic_mark_dirty(struct quic_connection *connection);
void quic_send_now(struct quic *quic, const struct udp_target *target, struct bytes packet);   /* copied; dropped if blocked */
void quic_commit(struct quic *quic, const struct udp_target *target, const uint8_t *room, size_t size);   /* a packet in udp_room leaves */
struct address quic_end_of(const struct quic *quic, uint16_t detour);   /* our address there, as connections know it */
bool quic_is_quoted(const struct quic_connection *connection, struct bytes quoted);   /* was this packet, which ICMP quotes, sent on it? */
void quic_on_packet(void *quic, const struct udp_packet *packet);
void quic_on_unreachable(void *quic, const struct address *to, enum error reason, struct bytes quoted);   /* see udp_ops */

/* quic_accept.c. quic_accept returns NULL if there is no connection; it has then sent any answer that was due. */
struct quic_connection *quic_accept(struct quic *quic, const struct udp_packet *packet);
bool quic_accept_deferred(struct quic *quic);   /* starts a few deferred handshakes; returns whether more are waiting */
void quic_drop_deferred(struct quic *quic);
void quic_send_version_negotiation(struct quic *quic, const struct udp_packet *packet, const ngtcp2_version_cid *ids);
void quic_send_reset(struct quic *quic, const struct udp_packet *packet, const ngtcp2_version_cid *ids);
void quic_send_retry(struct quic *quic, const struct udp_packet *packet, const ngtcp2_pkt_hd *header);

/* quic_connection.c */
struct quic_birth {
	struct address local;
	struct address remote;
	const struct quic_dial *dial;           /* NULL: accepted */
	const ngtcp2_pkt_hd *initial;           /* of an accepted connection: its first packet's header */
	size_t initial_size;
	const ngtcp2_cid *retried;              /* the destination id before our Retry, if the client answered it; or NULL */
};

enum error quic_connection_new(struct quic *quic, const struct quic_birth *birth, struct quic_connection **out);
void quic_connection_free(struct quic_connection *connection);   /* tells neither owner nor peer */
void quic_connection_read(struct quic_connection *connection, const struct udp_packet *packet);
void quic_connection_fail(struct quic_connection *connection, int failure);   /* closes after an ngtcp2 error */
void quic_connection_give_up(struct quic_connection *connection, enum error reason);   /* not proven in time: may free */
void quic_connection_lost(struct quic_connection *connection, enum error reason);   /* the peer is gone: frees */
void quic_tell_asked(struct quic_connection *connection);        /* calls ops->asked */
ngtcp2_path quic_path(struct sockaddr_in6 *local, struct sockaddr_in6 *remote);

/* quic_path.c */
bool quic_path_enter(struct quic_connection *connection, const struct udp_packet *packet, struct quic_way *out);   /* false: drop it */
void quic_path_settle(struct quic_connection *connection, const struct quic_way *by);   /* after reading a packet: it may have moved the connection */
void quic_path_review(struct quic_connection *connection);   /* our addresses or routes have changed: moves, or ends it, which frees */
void quic_path_try(struct quic_connection *connection, const struct udp_packet *packet);   /* the peer is also where this came from */
void quic_path_doubt(struct quic_connection *connection);    /* some time after a path was not validated: may end it, which frees */
int quic_path_judged(struct quic_connection *connection, const ngtcp2_path *path, bool is_good);   /* validated, or not */

/* quic_callbacks.c */
ngtcp2_mem quic_memory_of(struct quic_connection *connection);   /* all that ngtcp2 allocates for it */
extern const ngtcp2_callbacks quic_callbacks;

/* quic_write.c */
void quic_write(struct quic_connection *connection);
void quic_write_close(struct quic_connection *connection);
void quic_repeat_close(struct quic_connection *connection);

/* quic_stream.c */
struct quic_stream *quic_stream_new(struct quic_connection *connection, int64_t id, bool announced);
void quic_stream_free(struct quic_stream *stream);
void quic_stream_received(struct quic_stream *stream, uint64_t offset, size_t size);   /* data arrived, in order */
void quic_stream_unpark(struct quic_stream *stream);
bool quic_stream_wants(const struct quic_stream *stream);       /* it has something to put into a packet */

/* quic_window.c. All sizes are in bytes. */
uint64_t quic_window_first_gate(const struct quic *quic);   /* for a connection that it accepts now; 0: none */
void quic_window_init_gate(struct quic_stream *stream);     /* the peer has opened it */
void quic_window_pause_growth(struct quic_connection *connection);   /* for later streams to the same peer */
uint64_t quic_window_measure(struct quic_stream *stream, uint64_t consumed);   /* returns the growth that the stream needs */
void quic_window_grant(struct quic_stream *stream, uint64_t wanted);   /* grants stream->credit, and moves towards that growth */
uint64_t quic_window_withhold(struct quic_connection *connection, uint64_t credit);   /* returns the credit after the surplus */
void quic_window_release(struct quic_stream *stream);                  /* before the stream is freed */

/* quic_resume.c. Every timestamp that is exchanged with ngtcp2 goes through the first two. */
ngtcp2_tstamp quic_timestamp(const struct quic_connection *connection);
nsec quic_expiry(const struct quic_connection *connection);          /* ngtcp2's next timer, on our clock */
void quic_resume_heard(struct quic_connection *connection, nsec before);   /* a packet came; before: the previous heard_at */
nsec quic_stalled_since(const struct quic_connection *connection);   /* the oldest progress_at in flight; UINT64_MAX: none */

#endif
