/*
 * unix_links.h - links between a node and the guests of its own user on this host, through Unix sockets.
 *
 * A command mostly asks a node of its own host one or two small questions. Over QUIC it would spend most of its time on a
 * handshake that protects them from nobody: the kernel carries them, and says which user is at the other end. So such a guest
 * first looks whether the node listens here. If it does not, as in other network namespaces and earlier releases, or belongs to
 * another user, or does not answer at once, the guest dials it over the network (links.h).
 *
 * To the node's machines these are links like all others: the same messages, back-pressure and reasons for an end. Each has a
 * socket of its own, so a slow reader of one holds up no other.
 */
#ifndef RUNTIME_GUEST_LINKS_H
#define RUNTIME_GUEST_LINKS_H

#include "links/links.h"

struct guest_links;

struct guest_links_options {
	uv_loop_t *loop;                    /* borrowed until guest_links_close */
	const struct links_ops *ops;        /* met() is for guests, which meet the node */
	void *self;                         /* first argument of every callback */
	struct id id, network;
	const struct buffer *entry;         /* borrowed: what we present; empty: a guest */
	bool (*credit_at_once)(void *self, enum protocol protocol); /* as in links_options */
	bool (*is_listed)(void *self, const struct id *peer); /* nobody is a guest under the id of a node */
	const struct log *log;              /* borrowed */
};

struct guest_links *guest_links_open(const struct guest_links_options *options);
/* For a node: guests are let in from now on. If the system does not allow that, they come over the network. */
void guest_links_listen(struct guest_links *links);
void guest_links_close(struct guest_links *links);   /* makes no callback; the loop must run once more. NULL is fine */

/*
 * For a guest. Returns false if the link has to go over the network; that takes GREETING_WITHIN at most, and once only. Otherwise
 * linked() follows, but not from inside this call.
 */
bool guest_links_connect(struct guest_links *links, enum protocol protocol, link_id id, const struct dial *dial);
/* These return false if the link is none of ours. NULL has no links. */
bool guest_links_send(struct guest_links *links, link_id link, struct blob *message);   /* taken, if true */
bool guest_links_consumed(struct guest_links *links, link_id link, size_t bytes);
bool guest_links_end(struct guest_links *links, link_id link, enum error reason);       /* as links_close */

void guest_links_flush(struct guest_links *links);   /* makes the callbacks that the calls above left to be made */
bool guest_links_busy(const struct guest_links *links);
/* The time that the node took to answer our first question, in microseconds; 0: there is no link to this peer. */
uint64_t guest_links_rtt(const struct guest_links *links, const struct id *peer);

#endif
