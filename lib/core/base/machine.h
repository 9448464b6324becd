/*
 * machine.h - the interface that all protocols share.
 *
 *      link opened, message, sent, closed, now          (in, one call each)
 *                        |
 *                        v
 *                    machine  --- facts, pulled by its owner --->  the floor above
 *                        |
 *                        v
 *      connect, send, consumed, close                   (out, through the outbox; carried out after the call)
 *
 * A machine never reads a clock, opens a socket, or calls back. All calls come from one thread. `now` tells a machine
 * the time, and deadline() returns when tick() is due next.
 *
 * A LINK is one ordered, reliable, flow-controlled sequence of messages in both directions with one authenticated peer:
 * a bidirectional QUIC stream. Below the machines, all links of one protocol with one peer share a connection.
 */
#ifndef BASE_MACHINE_H
#define BASE_MACHINE_H

#include "core/base/address.h"
#include "core/base/blob.h"
#include "core/base/queue.h"
#include "core/base/time.h"

typedef uint64_t link_id;   /* never reused in the life of a node; even if opened here, odd if opened by the peer */

struct host_certificate;

struct link {
	link_id id;
	struct id peer;
	/* Derived from the encrypted session that carries the link: equal at both ends, unique to the session, and secret. */
	struct id binding;
	uint64_t skills;   /* what the peer understands: wire/skill.h; 0 where nobody asks */
	/* The peer's verified certificate, for host_may; it outlives the machine. NULL: the peer was admitted without one. */
	const struct host_certificate *certificate;
};

enum effect_kind {
	EFFECT_CONNECT,    /* open a link: answered by linked() or unlinked() */
	EFFECT_SEND,       /* payload is one message */
	EFFECT_CONSUMED,   /* the reader is done with this many bytes: the peer may send as many more */
	/*
	 * With reason OK the link closes once everything sent was delivered, otherwise at once. Answered by unlinked(),
	 * unless that came first.
	 */
	EFFECT_CLOSE,
};

struct effect {
	enum effect_kind kind;
	uint8_t protocol;              /* enum protocol of wire/protocol.h */
	enum error reason;             /* CLOSE */
	link_id link;
	union {
		struct dial *dial;         /* CONNECT: taken, memory_free */
		struct blob *payload;      /* SEND: taken, blob_drop */
		size_t bytes;              /* CONSUMED */
	};
};

/* A FIFO of effects. A zero-initialised outbox is empty and valid. */
struct outbox {
	struct queue effects;          /* struct effect */
	link_id next_link;
	uint8_t protocol;              /* stamped on effects; the owner sets it before it calls a machine */
};

void outbox_fini(struct outbox *out);                        /* drops what is waiting */
link_id outbox_connect(struct outbox *out, const struct dial *dial);   /* copied */
void outbox_send(struct outbox *out, link_id link, struct blob *payload);   /* taken */
void outbox_consumed(struct outbox *out, link_id link, size_t bytes);
void outbox_close(struct outbox *out, link_id link, enum error reason);
bool outbox_next(struct outbox *out, struct effect *effect);   /* false: empty. The caller now owns dial or payload */
void effect_drop(struct effect *effect);

struct machine_ops {
	uint8_t protocol;
	/* true: the driver gives flow-control credit for a message when receive() returns; false: only on EFFECT_CONSUMED. */
	bool credit_at_once;
	void (*linked)(void *self, msec now, const struct link *link, struct outbox *out);
	/* The last call about a link. It also comes if the link could not be connected. */
	void (*unlinked)(void *self, msec now, link_id link, enum error reason, struct outbox *out);
	/*
	 * Handles one message, borrowed; blob_keep to hold on to it. All foreign bytes enter here, so this function
	 * decodes them and checks every bound. If it returns an error, the driver closes the connection with the
	 * error's close code.
	 */
	enum error (*receive)(void *self, msec now, link_id link, struct blob *message, struct outbox *out);
	/*
	 * May be NULL. The peer acknowledged `bytes` more of what was sent on the link; those payloads are released. 0: it has
	 * acknowledged a part of a large one.
	 */
	void (*sent)(void *self, link_id link, size_t bytes, struct outbox *out);
	void (*tick)(void *self, msec now, struct outbox *out);      /* an early call is harmless */
	msec (*deadline)(const void *self);                          /* when tick is due, or MSEC_NEVER */
	void (*check)(const void *self);                             /* asserts every invariant */
};

#endif
