/*
 * holders.h - the backlogs that are no consumer groups: spools, and followers of files.
 *
 * A node posts its own holders to a server (report_post.c), which reports them, also after the node has stopped. A server that
 * stops posts its holders to another one. Of two copies, the more recent one counts. The stored form is the time of writing in
 * msec since 1970 (8 bytes, big-endian), followed by a POST message.
 */
#ifndef NODE_HOLDERS_H
#define NODE_HOLDERS_H

#include "core/base/table.h"
#include "node/report_wire.h"

#define HOLDERS_MAX 1024 /* at this number, a new holder replaces the least important one */
#define HOLDER_POST_EVERY 2000 /* msec */
#define HOLDER_SILENCE_MAX 10000 /* msec without a post, after which a holder has vanished */
#define HOLDER_OWN MSEC_NEVER

struct card;
struct node;
struct producer;

struct holder_counts {
	uint64_t lost, failed;
};

/* Zero-initialised: empty. */
struct holder_table {
	struct id_table table; /* by report_backlog.group */
	uint64_t changes; /* grows with every change that should be posted or stored at once */
};

void holders_fini(struct holder_table *holders);
/* Copies the figures. posted_at: the time of the post, or HOLDER_OWN. FATE_DISMISSED removes the holder. */
void holders_put(struct holder_table *holders, msec posted_at, const struct report_backlog *figures);
/* Adds figures that were figures->age old at `then`, unless the table has newer ones. */
void holders_merge(struct holder_table *holders, msec then, const struct report_backlog *figures);
void holders_forget_older(struct holder_table *holders, const struct id *id, msec than); /* than: the time of a post */
bool holders_are_own(const struct holder_table *holders); /* a node has only its own holders, or only posted ones */
bool holders_has_vanished(const struct holder_table *holders, msec now); /* any one; it may have moved to another server */
/* Returns false if there are fewer. The texts of *out are borrowed until the next change. */
bool holders_at(const struct holder_table *holders, msec now, size_t n, struct report_backlog *out);
bool holders_find(const struct holder_table *holders, msec now, const struct id *id, struct report_backlog *out);
/* Hides up to these counts until the holder takes them. A holder that has stopped is hidden altogether. */
void holders_dismiss(struct holder_table *holders, msec now, const struct id *id, struct holder_counts counts);
/* Returns what was dismissed since the last call. The holder must subtract it from its own counts. */
struct holder_counts holders_take_dismissed(struct holder_table *holders, const struct id *id);
/* Adds the counts of all groups of a plain producer to the figures of its spool, which take the lag of the slowest one. */
void holders_sum_groups(const struct producer *producer, msec now, struct report_backlog *figures);

void holders_encode(const struct holder_table *holders, msec now, msec wall, struct buffer *out);
MUST_CHECK enum error holders_decode(struct holder_table *holders, msec now, msec wall,
	struct bytes stored); /* ERROR_MALFORMED */

struct holder_table *node_holders(struct node *node);
bool holders_is_server(const struct card *card); /* it accepts posts */
/* Returns false while the node's last change has not reached a server, and a server may still accept it. */
bool node_has_posted(const struct node *node);

#endif
