/*
 * relay_internal.h - endpoint state and wire format shared by relay.c, dialback.c and hole_punch.c.
 */
#ifndef QUIC_RELAY_INTERNAL_H
#define QUIC_RELAY_INTERNAL_H

#include "io/quic/dialback.h"
#include "io/quic/relay.h"
#include "io/quic/relay_backlog.h"
#include "io/quic/fair_queue.h"
#include "io/udp/routes.h"
#include "io/os/timers.h"
#include "core/base/address_wire.h"

#include <string.h>

#define RELAY_DETOUR 1           /* the first detour of every endpoint */

/* A peer with an authenticated connection that is direct or tunnelled. */
struct relay_peer {
	uint8_t prefix[RELAY_PREFIX_SIZE];
	struct address address;                  /* the one from which it sent last */
	struct address local;                    /* our address on that path; wildcard: any */
	nsec heard_at;
	bool is_active;			  /* see relay_take_activity */
	nsec keep_alive;                        /* for our connections to it, if it is our relay; otherwise 0 */
	uint8_t introduced[RELAY_PREFIX_SIZE];   /* the last peer whose address it was sent, and when */
	nsec introduced_at;
	nsec probes_since;                       /* start of the dialback rate limit period, and the probes sent in it */
	unsigned probes;
};

/* The path of one such connection. */
struct relay_source {
	struct relay_peer *peer;
	struct address address, local;
	nsec heard_at;
};

struct relay {
	struct quic *quic;
	uint64_t forwarded;
	struct fair_queue queue;
	struct alarm alarm;                    /* for the next queued packet */
	struct relay_peer *entry;
	size_t count;
	struct relay_source *source;
	size_t source_count;
	struct routes by_prefix;               /* -> struct relay_peer */
	struct routes by_address;              /* -> struct relay_source */
	struct relay_backlog backlog;
	relay_dialler *dialler;                /* NULL: peers are not dialled on demand */
	void *dialler_self;
	nsec built_at;    /* when the peer table was built; 0: it is out of date */
};

#define RELAY_VERSION 0x6D736B01                  /* not an assigned QUIC version (RFC 9000 section 15) */
#define RELAY_HEAD_SIZE (5 + RELAY_PREFIX_SIZE)   /* 0x80 + type, version, id prefix */

static inline bool relay_is_packet(struct bytes data)
{
	return (data.data[0] & 0x80) != 0 && data.size >= RELAY_HEAD_SIZE && bytes_get_be32(data.data + 1) == RELAY_VERSION;
}

enum relay_type {
	RELAY_SEND = 0x81,
	RELAY_DELIVER,
	RELAY_UNREACHABLE,
	RELAY_PEER_ADDRESS,
	RELAY_PUNCH,
	RELAY_DIALBACK,
	RELAY_PROBE,
	RELAY_PROBE_SENT
};   /* the first byte */

static inline void relay_put_head(uint8_t *out, enum relay_type type, const uint8_t *prefix)
{
	out[0] = (uint8_t)type;
	bytes_put_be32(out + 1, RELAY_VERSION);
	memcpy(out + 5, prefix, RELAY_PREFIX_SIZE);
}

void relay_init(struct quic *quic, uint64_t secret);
void relay_stop(struct quic *quic);
void relay_fini(struct quic *quic);
void relay_on_proven(struct quic *quic, const struct id *peer);   /* sends the packets that wait for this peer */
void relay_on_moved(struct quic *quic);                           /* our addresses have changed */
void relay_receive(struct quic *quic, const struct udp_packet *packet);
/* Handles an ICMP port unreachable error. Returns whether it quotes a packet that we sent through a relay, which
 * proves that this relay is gone. */
bool relay_is_refused(struct quic *quic, const struct address *to, struct bytes quoted);

/* Sends a control datagram to a connected peer. Does nothing if the peer is not connected directly. */
void relay_send(struct quic *quic, const uint8_t *prefix, enum relay_type type, struct bytes content);
void relay_send_to(struct quic *quic, const struct relay_peer *to, enum relay_type type, struct bytes content);

/* dialback.c */
#define DIALBACK_PROBES_MAX 4
#define DIALBACK_NONCE_SIZE 16

struct dialback {
	struct quic *quic;
	struct alarm alarm;
	enum dialback_result result;
	nsec retry_at;                /* earliest start of the next test */
	bool is_pending;
	struct id peer;               /* the responder */
	uint8_t nonce[DIALBACK_NONCE_SIZE];
	struct address seen;          /* our observed address; port 0: not reported */
	unsigned requests, replies;   /* RELAY_DIALBACK sent, RELAY_PROBE_SENT received */
};

void dialback_init(struct quic *quic);
void dialback_on_probe(struct quic *quic, struct bytes payload);   /* RELAY_PROBE, from any source */
void dialback_on_reply(struct quic *quic, struct bytes payload);   /* RELAY_PROBE_SENT */
void dialback_on_request(struct quic *quic, struct relay_peer *requester, struct bytes nonce); /* RELAY_DIALBACK */

/* hole_punch.c */
#define PUNCH_PEERS_MAX 256   /* per PUNCH_PERIOD; further peers stay relayed */
#define PUNCH_HOSTS_MAX 4     /* per peer */

struct punch {
	uint8_t peer[RELAY_PREFIX_SIZE];
	nsec since;         /* 0: unused entry */
	struct address at;                       /* candidate address */
	unsigned left;      /* packets still to send there */
	struct address tried[PUNCH_HOSTS_MAX];   /* addresses that relays reported */
	size_t tried_count;
	unsigned answered;                       /* replies sent to the source of a valid PUNCH */
};

struct hole_punch {
	struct quic *quic;
	struct alarm alarm;
	struct punch *punch;   /* [PUNCH_PEERS_MAX]; NULL until it is needed, which saves page faults at the start */
};

void hole_punch_init(struct quic *quic);
void hole_punch_fini(struct quic *quic);
void hole_punch_on_address(struct quic *quic, const struct relay_peer *relay, const uint8_t *peer,
	struct address at);            /* RELAY_PEER_ADDRESS */
void hole_punch_on_packet(struct quic *quic, const struct udp_packet *packet);   /* RELAY_PUNCH, not yet verified */

#endif
