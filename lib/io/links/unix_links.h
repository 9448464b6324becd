/*
 * unix_links.h - links over Unix sockets between a node and clients of the same user on the same host.
 *
 * Most commands send one or two small requests to a local node. Over QUIC, most of their time would go to a TLS handshake that
 * adds no protection, because the kernel carries the data and reports the peer's uid. A client therefore tries the Unix socket
 * first. It falls back to QUIC (links.h) if the node is in another network namespace, belongs to another
 * user or does not reply promptly.
 *
 * To the node's state machines these are ordinary links, with the same messages, backpressure and close reasons. Each link has
 * its own socket, so a slow reader does not block other links.
 */
#ifndef LINKS_UNIX_LINKS_H
#define LINKS_UNIX_LINKS_H

#include "io/links/links.h"

#define UNIX_HANDSHAKE_TIMEOUT 100 /* msec */

struct unix_links;

struct unix_links_options {
	uv_loop_t *loop;           /* borrowed until unix_links_close */
	const struct links_ops *ops;                                  /* met() is called only on the client side */
	void *self;         /* first argument of every callback */
	struct id id, network;
	const struct buffer *entry;                                   /* borrowed; our catalog entry, empty for a client */
	bool (*credit_at_once)(void *self, enum protocol protocol);   /* as in links_options */
	bool (*is_listed)(void *self, const struct id *peer);         /* clients may not use the id of a listed node */
	struct access *access;     /* this and the next: as in links_options */
	peer_check_sink *on_peer_check;
	struct client_intake *intake;     /* as in links_options */
	struct hello_lookup lookup;
	const struct log *log;     /* borrowed */
	msec handshake_timeout;    /* for each step of a client's handshake; 0: UNIX_HANDSHAKE_TIMEOUT */
};

struct unix_links *unix_links_open(const struct unix_links_options *options);
/* Node side: starts accepting clients. Failure is silent, because clients fall back to QUIC. */
void unix_links_listen(struct unix_links *links);
void unix_links_close(struct unix_links *links);   /* no callbacks; the loop must run once more; accepts NULL */

/* Client side. Returns false if the link must use QUIC. An unresponsive node costs the handshake timeout, but only once. On
 * success, linked() is called later, never from inside this call. */
bool unix_links_connect(struct unix_links *links, enum protocol protocol, link_id id, const struct dial *dial);
/* These return false if the link is not a Unix link, or if `links` is NULL. */
bool unix_links_send(struct unix_links *links, link_id link, struct blob *message);   /* takes ownership if true */
bool unix_links_consumed(struct unix_links *links, link_id link, size_t bytes);
bool unix_links_end(struct unix_links *links, link_id link, enum error reason);       /* like links_close */

/* Like links_review_access; accepts NULL. unix_links_flush reports the closed links. */
void unix_links_review_access(struct unix_links *links);
void unix_links_report_peers(const struct unix_links *links); /* like links_report_peers; accepts NULL */

void unix_links_flush(struct unix_links *links);   /* runs the callbacks that the calls above deferred */
bool unix_links_busy(const struct unix_links *links);
/* Returns the round-trip time of the handshake in microseconds, or 0 if there is no outbound link to this peer. */
uint64_t unix_links_rtt(const struct unix_links *links, const struct id *peer);

#endif
