/*
 * links_internal.h - connections, links and attempts, shared by the links*.c files.
 *
 *      links.c             the public calls; opening and closing
 *      links_events.c      events from inside ngtcp2, delivered outside of it, in order
 *      links_dial.c        attempts: addresses in turn until one connection is proven
 *      links_connection.c  hello and proof, preference, idleness, the end
 *      links_access.c      certificates, policies and revocation
 *      links_redial.c      silent connections: redial and replacement
 *      links_link.c        framing, credit, close
 *
 * Lifetimes: a link is freed after its UNLINKED event was delivered, a connection after its GONE event. These are the
 * last events about them, so events may point at links and connections. `ended` is set when that last event is queued.
 */
#ifndef NET_LINKS_INTERNAL_H
#define NET_LINKS_INTERNAL_H

#include "core/base/list.h"
#include "core/base/queue.h"
#include "core/base/table.h"
#include "io/udp/allowance.h"
#include "io/links/peer_access.h"
#include "io/links/hello.h"
#include "io/links/intake.h"
#include "io/links/links.h"
#include "io/links/redial.h"
#include "io/quic/quic.h"
#include "core/wire/frame.h"
#include "core/wire/limits.h"

/* Limits that tests can make smaller; links_open uses links_tuning_default. */
struct links_tuning {
	msec handshake_max;          /* for TLS and hello together */
	msec next_address_after;
	msec redial_next_after;      /* the same in a redial, for which links have already waited */
	msec relays_after;           /* from the start of a dial until it also goes through relays */
	msec idle_max;               /* how long a connection without links lives; the acceptor waits half as long again */
	msec idle_unwanted_max;      /* the same, if new links prefer another connection */
	msec silent_max;             /* without a packet, although each side sends some: the peer may be elsewhere by now */
	size_t retry_above;
	size_t half_open_max;
	size_t connections_max;
	bool plain_udp;              /* without GSO and GRO */
	struct hello_range speaks;
};
extern const struct links_tuning links_tuning_default;
MUST_CHECK enum error links_open_tuned(const struct links_options *options, const struct links_tuning *tuning,
	struct links **out);

enum event_kind {
	EVENT_READY,             /* connection: the TLS handshake is complete */
	EVENT_HELLO,             /* connection, message */
	EVENT_POLICY,            /* connection, message */
	EVENT_FAULT,             /* connection, reason: the peer broke the rules */
	EVENT_ROOM,              /* connection: more streams may be opened */
	EVENT_GONE,              /* connection: its last event */
	EVENT_LINKED,            /* link */
	EVENT_RECEIVED,          /* link, message */
	EVENT_PEER_FINISHED,     /* link: the peer sends nothing more */
	EVENT_STOPPED,           /* link, reason: the peer aborted it */
	EVENT_FINISHED,          /* link: both directions are finished */
	EVENT_UNLINKED           /* link, reason: its last event */
};

struct links_event {
	enum event_kind kind;
	enum error reason;
	union {
		struct connection *connection;
		struct net_link *link;
	};
	struct blob *message;
};

struct links {
	struct links_options options;
	struct links_tuning tuning;
	uint64_t handshakes;
	struct id pinned;            /* see pins_peer; zero: none */
	struct quic *quic;
	struct hello_keys keys;
	struct buffer hello;         /* the entry that we present */
	struct number_table table;   /* link_id -> struct net_link, those that have not ended */
	link_id next_odd;
	struct list connections;     /* those that have not ended */
	struct list attempts;
	struct allowances vain_dials;   /* by peer: dials beyond this host since the last one that found it */
	struct allowances refused_dials;   /* by peer: dials that failed the check of certificates, at either end */
	struct list acked;           /* links with acknowledged bytes to report by sent() */
	struct queue events;         /* struct links_event: noted inside ngtcp2, not delivered yet */
	bool delivering, flushing, shut;
	bool told_release;           /* the user knows that there are nodes of another release */
};

/* A link and its stream. The stream of the hellos is one as well, but no link in the sense of links.h. */
struct net_link {
	struct links *links;
	struct connection *connection;   /* NULL: none yet */
	struct attempt *attempt;         /* the attempt that it waits for, or NULL */
	struct quic_stream *stream;      /* NULL: not open yet, or gone */
	link_id id;
	enum protocol protocol;
	bool is_hello;
	bool is_direct;                  /* see links_connect_direct */
	bool is_unnamed;                 /* the peer opened it, and has not said for which protocol: the owner has not heard of it */
	bool closed;                     /* links_close with reason OK: nothing more is sent */
	bool muted;                      /* links_close with another reason: nothing more is delivered */
	bool peer_finished;              /* the peer's FIN came, after a complete message */
	bool heard;                      /* the peer sent something */
	bool ended;
	struct list node;                /* in connection->open, connection->queued or attempt->waiting */
	struct list acked_node;
	size_t acked;                    /* body bytes acknowledged but not yet reported */
	size_t growth;                   /* bytes, as last reported to on_growth */
	struct blob **early;             /* sent before there was a stream */
	size_t early_count, early_capacity;

	/* credit: see links_link.c */
	struct frame_reader reader;
	struct intake_turn turn;         /* of a client's link with a gate; otherwise all zero */
	size_t frame_bytes;              /* of the frame being received, prefix included */
	size_t frame_prepaid;            /* how many of these are credited already */
	uint64_t held;                   /* bytes of complete bodies that the reader has not consumed */
	uint64_t owed;                   /* credit for them: with prefixes, without prepaid bytes */
};

struct connection {
	struct links *links;
	struct quic_connection *quic;    /* NULL: gone */
	struct attempt *attempt;         /* the attempt that dialled it, until it is proven */
	enum protocol protocol;
	struct id peer;                  /* zero until the handshake is complete, unless dialled by id */
	struct id binding;               /* link.binding of its links, once it is proven */
	bool dialled, ready, proven, ended;
	unsigned version;                /* of the protocols that both speak, once it is proven: see hello.h */
	struct address seen;             /* where the peer sees us, if we dialled it and it says so; port 0: unknown */
	struct address seen_from;        /* which address of ours that was; we may have moved since */
	msec dialled_at;
	bool is_retry;                   /* it repeats a silent handshake of its attempt */
	bool presented;                  /* our hello carried our entry: the peer lists us from now on */
	bool faulted;                    /* whatever it still sends is ignored */
	bool is_refused;                 /* a policy refused the peer after it was proven */
	struct peer_access admission;
	struct list node;
	struct list attempt_node;
	struct list open;                /* links with a stream */
	struct list queued;              /* links that wait for the peer to allow another stream */
	struct net_link hello;
	struct alarm idle;

	/* silence: see links_redial.c */
	bool is_guest;                   /* the peer presented no entry */
	uint64_t process;                /* see links_options.process_of */
	msec proven_at;
	struct redial redial;            /* due 0: not watched */
	struct dial *located;            /* the peer's addresses at the last redial; NULL: none yet */
	struct alarm watch;              /* for redial_check */
	struct alarm confirm;            /* for redial_confirm_at */
};

struct attempt {
	struct links *links;
	enum protocol protocol;
	struct dial dial;
	size_t next;                     /* index of the address to try next */
	struct list node;
	struct alarm retry_alarm;        /* for a handshake that has fallen silent */
	bool is_redial;                  /* it continues although no link waits */
	struct list connections;         /* in progress */
	struct list waiting;             /* links */
	struct alarm alarm;              /* for the next address */
	struct alarm relay_alarm;        /* for the fallback to relays */
	bool has_tried_relays;
	enum error reason;               /* the most telling failure so far */
};

/* links_events.c */
extern const struct quic_ops links_quic_ops;
void links_push(struct links *links, const struct links_event *event);
bool links_has_news(const struct links *links);
bool links_deliver(struct links *links);   /* makes the callbacks; false: there was nothing to deliver */

/* links_connection.c */
struct connection *links_connection_new(struct links *links, enum protocol protocol);
void links_connection_ready(struct connection *connection);
void links_connection_hello(struct connection *connection, struct blob *message);
/* Ends the connection and its links. Tells the peer, if it is still there, by the reason's close code. */
void links_connection_end(struct connection *connection, enum error reason);
void links_connection_refuse(struct connection *connection, enum error reason);   /* logs the reason, and ends it */
/* The QUIC connection is gone. */
void links_connection_closed(struct connection *connection, const struct quic_end *end);
/* A proven connection of any protocol that can carry all others, and is watched as closely as they need from now on. NULL: none. */
struct connection *links_connection_share(const struct links *links, const struct id *peer);
void links_connection_check_idle(struct connection *connection);
/* Returns the connection that a new link should use, or NULL if none is proven. With options.shares it may be one of another protocol. */
struct connection *links_connection_preferred(const struct links *links, enum protocol protocol, const struct id *peer);

/* links_access.c */
MUST_CHECK enum error links_access_admit(struct connection *connection, const struct hello_speaker *peer,
	const struct hello *hello);
void links_access_start(struct connection *connection);   /* it is proven, and both hellos were sent */
/* Returns whether the current policies still admit a proven connection, and ends it if they do not. */
bool links_access_confirm(struct connection *connection);
void links_access_send_policies(struct connection *connection);   /* those that the peer may lack */
void links_access_receive_policy(struct connection *connection, struct bytes policy);

/* links_dial.c */
void links_dial_init(struct links *links);
void links_dial_fini(struct links *links);
void links_dial_join(struct net_link *link, const struct dial *dial);   /* makes the link wait for an attempt */
void links_dial_leave(struct net_link *link);
void links_dial_proven(struct connection *connection);                  /* gives it to the links that wait for one */
void links_dial_failed(struct connection *connection, enum error reason);
void links_dial_abandon(struct attempt *attempt, enum error reason);    /* ends its links */
/* Dials every address that is not being dialled already, although no link waits. */
void links_dial_again(struct links *links, enum protocol protocol, const struct dial *dial);
void links_dial_rerouted(struct links *links, const struct id *relay);  /* retries the unanswered handshakes through it */
void links_dial_recovered(struct connection *connection);               /* it was silent; gives it to the links that wait */

/* links_redial.c */
void links_redial_start(struct connection *connection);   /* it is proven: watches it, and closes those that it replaces */
void links_redial_stop(struct connection *connection);
void links_redial_asked(struct connection *connection);   /* see quic_ops.asked */
bool links_redial_is_silent(const struct connection *connection);
bool links_redial_has_successor(const struct connection *connection);   /* the same process has just connected again */

/* links_link.c */
struct net_link *links_link_new(struct links *links, enum protocol protocol, link_id id);
void links_link_init_hello(struct connection *connection);
void links_link_attach(struct net_link *link, struct connection *connection);
void links_link_attach_queued(struct connection *connection);
void links_link_accept(struct connection *connection, struct quic_stream *stream);
void links_link_take(struct net_link *link, struct bytes data, bool last);      /* called inside ngtcp2 */
void links_link_consumed(struct net_link *link, size_t bytes);
void links_link_finish(struct net_link *link);           /* finishes after everything that was sent; at once if nothing was */
void links_link_peer_finished(struct net_link *link);
bool links_link_is_through(const struct net_link *link);   /* finished both ways, but for the acknowledgement of our FIN */
void links_link_end(struct net_link *link, enum error reason);
void links_link_free(struct net_link *link);
void links_link_reset(struct net_link *link, enum error reason);                /* tells the peer, then ends the link */

/* links.c */
#define LINKS_LOG(links, level, ...) \
	log_event((links)->options.log, level, links_now(links), "net", __VA_ARGS__)
msec links_now(const struct links *links);

#endif
