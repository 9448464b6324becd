/*
 * holders.h - the backlogs that are no consumer groups: spools, their inboxes, and followers of files.
 *
 * A node posts its own holders to one server (report_post.c), which copies them to the others (report_share.c). Servers report
 * them also after the node has stopped. Copies may arrive in any order, and any number of times:
 *
 * - The owner gives each update a higher `version`, and the highest one counts.
 * - The owner starts a new `epoch` whenever it lowers its counts. A dismissal is a total within one epoch, so it is idempotent.
 * - A spool's `offset` is the end of its synced records. If it falls, the server adds a holder with STALL_ROLLED_BACK.
 * - A producer that has lost its groups adds a stopped holder with STALL_NO_OFFSETS, which lasts until it is dismissed.
 * - Enqueued records count only in the holder of their inbox. While no producer runs, --enqueue posts that one.
 *
 * The stored form is the time of writing in msec since 1970 (8 bytes, big-endian), followed by a POST message.
 * That has a third field, which version 0.5 skips and omits: the checksum of all preceding bytes.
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
struct catalog;
struct node;
struct producer;

/* Zero-initialised: empty. */
struct holder_table {
	struct id_table table; /* by report_backlog.group */
	uint64_t changes; /* grows with every change that should be posted or stored at once */
	uint64_t serial; /* grows with those, and with every post of an owner */
};

void holders_fini(struct holder_table *holders);
/* Copies the figures of an own holder. figures->version: the wall clock in msec, which is raised if necessary. */
void holders_put(struct holder_table *holders, const struct report_backlog *figures);
/* Merges figures that were figures->age old at `then`. Only their owner sends the age 0. */
void holders_merge(struct holder_table *holders, msec then, const struct report_backlog *figures);
bool holders_are_own(const struct holder_table *holders); /* a node has only its own holders, or only posted ones */
bool holders_has_running(const struct holder_table *holders, msec now);
/* Returns false if there are fewer. The texts of *out are borrowed until the next change. */
bool holders_at(const struct holder_table *holders, msec now, size_t n, struct report_backlog *out);
bool holders_find(const struct holder_table *holders, msec now, const struct id *id, struct report_backlog *out);
uint64_t holders_serial_at(const struct holder_table *holders, size_t n); /* holder_table.serial at its last update */
struct holder_counts holders_remaining(const struct report_backlog *figures); /* its counts less the dismissed ones */

/* Hides the counts until the owner takes them. A holder whose version is at most dismissal->seen is hidden altogether. */
void holders_dismiss(struct holder_table *holders, const struct report_dismissal *dismissal);
/* Makes the owner of this stream's spool start a new epoch, because the counts of one of its groups were lowered. */
void holders_end_epoch(struct holder_table *holders, const struct id *stream);
enum holder_phase {
	HOLDER_SETTLED,
	HOLDER_DISMISSED, /* the owner must subtract `dismissed` from its counts, and put them with the next epoch */
	HOLDER_STORING /* the owner must store both, and then call holders_settle */
};
enum holder_phase holders_phase(const struct holder_table *holders, const struct id *id);
void holders_settle(struct holder_table *holders, const struct id *id);
bool holders_are_settled(const struct holder_table *holders);

struct holder_ending {
	const struct producer *producer; /* a plain one, whose groups have the counts; or NULL */
	bool has_disk;
	bool is_service; /* it should run until it is stopped */
	enum { HOLDER_STOPPED, HOLDER_ERROR, HOLDER_IO_ERROR } cause;
	struct bytes reason; /* borrowed; ": " and the error of the disk, or empty. Status appends it to its text */
};

struct group_totals holders_group_totals(const struct producer *producer, msec now);
/* Adds `groups` to the holder's own counts, for a producer whose groups no longer report. */
void holders_adopt_totals(struct report_backlog *figures);
/* Completes the last figures of a spool, with the lag of its slowest group. Returns whether they must be posted. */
bool holders_conclude(const struct holder_ending *ending, msec now, struct report_backlog *figures);
/* Subtracts counts that holders_conclude has summed. */
void holders_dismiss_groups(struct producer *producer, msec now, struct holder_counts sums);

/*
 * For a server whose stored tables were damaged: adds a stopped holder of the kind BACKLOG_NODE, which lasts until it is
 * dismissed. It copies `name`, `label` and `damaged_files` from `damage`.
 */
void holders_note_damage(struct holder_table *holders, msec now, msec wall, struct report_backlog damage);
void holders_encode(const struct holder_table *holders, msec now, msec wall, struct buffer *out);
MUST_CHECK enum error holders_decode(struct holder_table *holders, msec now, msec wall,
	struct bytes stored); /* ERROR_MALFORMED */

struct holder_table *node_holders(struct node *node);
bool holders_is_server(const struct card *card); /* it accepts posts */
/* Returns the server that the holder prefers, or NULL. excluded: its keys are peer ids. */
const struct card *holders_choose_server(const struct catalog *catalog, const struct report_backlog *holder,
	const struct id_table *excluded);
/* Returns false while the node's last change has not reached a server, and a server may still accept it. */
bool node_has_posted(const struct node *node);
/* For a server that stops, and so may not store what it gets: it still accepts posts, but their senders keep responsibility. */
void node_stop_confirming(struct node *node);
bool node_has_reached_server(const struct node *node); /* a server has confirmed a post */
/* Appends the stored form of the own holders and a goodbye, if a server has seen them run and none has seen them stop. */
void node_encode_farewell(const struct node *node, msec now, msec wall, struct buffer *out);
MUST_CHECK enum error node_accept_farewell(struct node *node, msec now, msec wall, struct bytes stored); /* ERROR_MALFORMED */

#endif
