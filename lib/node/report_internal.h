/*
 * report_internal.h - what the parts of the report protocol share.
 *
 *      report.c           the links
 *      report_build.c     this node's report
 *      report_changes.c   applies the messages POST and DISMISS
 *      report_post.c      posts a client's holders
 */
#ifndef NODE_REPORT_INTERNAL_H
#define NODE_REPORT_INTERNAL_H

#include "core/base/table.h"
#include "node/report.h"

/* These two return the total size in bytes of the messages that they have sent. */
size_t report_send(const struct node *node, msec now, uint64_t parts, link_id link, struct outbox *out);
size_t report_accept_post(struct node *node, msec now, const struct link *link, struct report_message *post,
	struct outbox *out);
/* Does nothing if the sender's certificate lacks the permission. */
void report_accept_dismissal(struct node *node, msec now, const struct link *link, const struct report_dismissal *dismissal);
/* For a dismissal that a server has kept, and returns in answer to a post. */
void report_apply_own_dismissal(struct node *node, msec now, const struct report_dismissal *dismissal);

struct post_link {
	link_id id; /* 0: none */
	struct id peer;
	msec answer_by; /* MSEC_NEVER: no post is in flight */
	uint64_t changes; /* holders.changes of the last post */
};

/* Zero-initialised, except for `node`. */
struct poster {
	struct node *node;
	struct post_link current; /* its server has accepted a post */
	struct post_link trial; /* to a better server */
	struct id_table failed; /* its keys: servers that have failed in this round */
	msec post_at, search_at;
	size_t searched_peers; /* the size of the catalog at the last search */
	uint64_t confirmed; /* holders.changes */
};

void poster_on_linked(struct poster *poster, msec now, link_id link, struct outbox *out);
void poster_on_unlinked(struct poster *poster, msec now, link_id link);
MUST_CHECK enum error poster_receive(struct poster *poster, msec now, link_id link, struct bytes message, struct outbox *out);
void poster_tick(struct poster *poster, msec now, struct outbox *out);
msec poster_deadline(const struct poster *poster);
bool poster_is_done(const struct poster *poster); /* see node_has_posted */

#endif
