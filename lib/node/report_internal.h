/*
 * report_internal.h - what the parts of the report protocol share.
 *
 *      report.c           the links
 *      report_build.c     this node's report
 *      report_changes.c   applies the messages POST and DISMISS
 *      report_post.c      posts a client's holders
 *      report_share.c     copies a server's holders and dismissals to the other servers
 */
#ifndef NODE_REPORT_INTERNAL_H
#define NODE_REPORT_INTERNAL_H

#include "core/base/table.h"
#include "node/report.h"

#define POST_ANSWER_WITHIN 3000 /* msec */

/* These return the total size in bytes of the messages that they have sent. */
size_t report_send(const struct node *node, msec now, uint64_t parts, link_id link, struct outbox *out);
size_t report_confirm_post(link_id link, struct outbox *out);
size_t report_accept_post(struct node *node, msec now, const struct link *link, struct report_message *post,
	struct outbox *out);

/* The DISMISS messages of one link. Zero-initialised: there was none. */
struct dismissal_log {
	uint64_t messages;
	uint64_t changes; /* node_known_changes after the last one */
	struct report_receipt receipt;
};

void report_accept_dismissal(struct node *node, msec now, const struct link *link, const struct report_dismissal *dismissal,
	struct dismissal_log *log);
/* Sends the first message of a report if the log has any entry. Returns its size. */
size_t report_send_receipt(const struct node *node, const struct dismissal_log *log, link_id link, struct outbox *out);
bool reports_is_copy(const struct reports *reports, const struct report_backlog *holder); /* see struct report_backlog */

/* Splits items into POST messages. The caller sets the first two fields, and sends the last message. */
struct post_batch {
	link_id link;
	struct outbox *out;
	struct buffer items;
	size_t count, messages;
};

void post_batch_add(struct post_batch *batch, const struct report_item *item);
void post_batch_send(struct post_batch *batch);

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

/* Zero-initialised, except for `node`. The owner frees `servers` with id_table_free_all. */
struct sharer {
	struct node *node;
	struct id_table servers;
	uint64_t revision; /* of the catalog that they are from */
	msec scan_at;
};

/* These three ignore the links of others. */
void sharer_on_linked(struct sharer *sharer, msec now, link_id link, struct outbox *out);
void sharer_on_unlinked(struct sharer *sharer, msec now, link_id link);
void sharer_on_answer(struct sharer *sharer, msec now, link_id link);
void sharer_tick(struct sharer *sharer, msec now, struct outbox *out);
msec sharer_deadline(const struct sharer *sharer);
bool sharer_is_done(const struct sharer *sharer); /* see node_has_posted */
bool sharer_reaches(const struct sharer *sharer, const struct id *peer);

#endif
