/*
 * presence.h - lists the clients that stay connected: gateways, workers, members of consumer groups, and watchers.
 *
 * A client is not in the catalog, and cannot be asked. So it posts its CLIENT items (report_wire.h) to a witness, which is a
 * node that it is connected to anyway. Each post replaces the last one of its link. The witness reports the items until that
 * link ends, and stores nothing. A member of a consumer group is a node, and reports itself.
 */
#ifndef NODE_PRESENCE_H
#define NODE_PRESENCE_H

#include "core/base/table.h"
#include "node/report.h"

#define PRESENCE_POST_EVERY (REPORT_IDLE / 3) /* msec */
#define PRESENCE_CLIENTS_MAX 128 /* in one post */
#define PRESENCE_SIZE_MAX (REPORT_SIZE_MAX / 2) /* bytes that a witness keeps; it ignores further posts */

/*
 * Posts the clients, which are copied, to a listed peer, and leaves the previous witness. If the link ends, only the next call
 * reopens it. A peer without SKILL_V0_9 gets nothing.
 */
void node_show_clients(struct node *node, msec now, const struct id *witness, const struct report_client *client, size_t count);

/* ---- for the other parts of the report protocol ---- */

struct presence_list {
	struct buffer items; /* CLIENT items, with their ages at `at` */
	msec at;
};

/* Zero-initialised: empty. */
struct presence_set {
	struct presence_list own;
	struct id witness;
	link_id link; /* to the witness; 0: none */
	msec post_at; /* 0: the link is not open */
	struct number_table posted; /* struct presence_list, by incoming link */
	size_t posted_size; /* bytes */
};

void presence_fini(struct presence_set *presence);
/* These ignore the links of others. */
void presence_on_linked(struct presence_set *presence, msec now, link_id link, struct outbox *out);
void presence_on_unlinked(struct presence_set *presence, link_id link);
/* Keeps the CLIENT items of a POST, if it has any. */
void presence_accept(struct presence_set *presence, msec now, const struct link *from, struct report_message post);
void presence_tick(struct presence_set *presence, msec now, struct outbox *out);
msec presence_deadline(const struct presence_set *presence);

struct presence_cursor { /* zero-initialised: at the start */
	struct report_item item;
	struct bytes rest;
	size_t next_list;
};

/* Moves to the next posted item, with its age at `now`. Returns false at the end. */
bool presence_next(const struct presence_set *presence, msec now, struct presence_cursor *at);

#endif
