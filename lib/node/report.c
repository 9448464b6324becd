/*
 * report.c - the links of the report protocol; see report.h. report_build.c builds the reports.
 */
#include "node/report.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/table.h"
#include "node/holders.h"
#include "node/node_internal.h"
#include "node/report_internal.h"
#include "core/wire/protocol.h"

/* Limit on unacknowledged bytes. A peer may send its next request just before it acknowledges the last report. */
#define OUTSTANDING_MAX (2 * (size_t)REPORT_SIZE_MAX)
#define OUTSTANDING_HELD_MAX 4096   /* the same for a link that has received only empty reports */

struct report_link {
	struct id peer;
	const struct host_certificate *certificate;
	bool is_outgoing;
	bool is_held;         /* outgoing: only keeps the connection alive */
	msec keepalive_at;    /* held: time of the next keepalive; MSEC_NEVER: not open yet */
	uint64_t parts;       /* outgoing: the parts to request once the link is open */
	bool is_reader;       /* incoming: it has requested parts */
	size_t outstanding;   /* incoming: bytes sent and not acknowledged */
	msec idle_at;         /* incoming: idle deadline; MSEC_NEVER: already closed */
	struct dismissal_log dismissals; /* incoming */
};

struct reports {
	struct node *node;
	struct poster poster;
	struct sharer sharer;
	struct number_table links;       /* struct report_link, until unlinked */
	size_t accepted, readers;
	bool is_stopping;                /* see node_stop_confirming */
	struct queue facts;              /* struct report_fact */
};

struct reports *reports_new(struct node *node)
{
	struct reports *reports = memory_new(sizeof *reports);

	reports->node = reports->poster.node = reports->sharer.node = node;
	return reports;
}

void reports_free(struct reports *reports)
{
	struct report_fact fact;

	number_table_free_all(&reports->links);
	while (reports_next_fact(reports, &fact))
		blob_drop(fact.message);
	queue_fini(&reports->facts);
	presence_fini(&reports->node->presence);
	id_table_fini(&reports->poster.failed);
	id_table_free_all(&reports->sharer.servers);
	memory_free(reports);
}

bool reports_next_fact(struct reports *reports, struct report_fact *fact)
{
	return queue_take(&reports->facts, fact, sizeof *fact);
}

bool reports_has_fact(const struct reports *reports)
{
	return !queue_is_empty(&reports->facts);
}

/* ---- requests ---- */

link_id reports_ask(struct reports *reports, const struct dial *dial, uint64_t parts, struct outbox *out)
{
	struct report_link *link = memory_new(sizeof *link);
	link_id id = outbox_connect(out, dial);

	*link = (struct report_link){.peer = dial->peer,
		.is_outgoing = true,
		.parts = parts,
		.keepalive_at = MSEC_NEVER,
		.idle_at = MSEC_NEVER};
	number_table_put(&reports->links, id, link);
	return id;
}

void reports_ask_again(struct reports *reports, link_id link, uint64_t parts, struct outbox *out)
{
	if (number_table_get(&reports->links, link))
		outbox_send(out, link, report_encode_ask(parts));
}

void reports_dismiss(struct reports *reports, link_id link, const struct report_dismissal *dismissal, struct outbox *out)
{
	if (number_table_get(&reports->links, link))
		outbox_send(out, link, report_encode_dismiss(dismissal));
}

bool reports_have_posted(const struct reports *reports)
{
	return poster_is_done(&reports->poster) && sharer_is_done(&reports->sharer);
}

void reports_stop_confirming(struct reports *reports)
{
	reports->is_stopping = true;
}

bool reports_have_reached_server(const struct reports *reports)
{
	return reports->poster.confirmed > 0;
}

bool reports_have_lost_server(const struct reports *reports)
{
	return reports->poster.confirmed > 0 && reports->poster.confirmed != node_holders(reports->node)->changes;
}

bool reports_is_copy(const struct reports *reports, const struct report_backlog *holder)
{
	const struct card *best = holders_choose_server(node_catalog(reports->node), holder, &(struct id_table){0});

	return best && sharer_reaches(&reports->sharer, &best->peer);
}

void reports_close(struct reports *reports, link_id link, struct outbox *out)
{
	struct report_link *gone = number_table_remove(&reports->links, link);

	if (gone)
		outbox_close(out, link, OK);
	memory_free(gone);
}

/* ---- keepalive ---- */

static link_id held_link(const struct reports *reports, const struct id *peer)
{
	for (size_t i = 0; i < reports->links.count; i++) {
		const struct report_link *link = reports->links.slot[i].value;

		if (link->is_held && id_equal(&link->peer, peer))
			return reports->links.slot[i].key;
	}
	return 0;
}

void reports_hold(struct reports *reports, const struct id *peer, struct outbox *out)
{
	struct report_link *link;

	if (held_link(reports, peer) != 0)
		return;
	link = number_table_get(&reports->links, reports_ask(reports, &(struct dial){.peer = *peer}, 0, out));
	link->is_held = true;
}

void reports_release(struct reports *reports, const struct id *peer, struct outbox *out)
{
	link_id link = held_link(reports, peer);

	if (link != 0)
		reports_close(reports, link, out);
}

void reports_ping(struct reports *reports, const struct id *peer, struct outbox *out)
{
	link_id id = held_link(reports, peer);
	const struct report_link *link = number_table_get(&reports->links, id);

	if (link && link->keepalive_at != MSEC_NEVER)
		outbox_send(out, id, report_encode_ask(0));
}

bool reports_held_peer(const struct reports *reports, link_id link, struct id *out)
{
	const struct report_link *found = number_table_get(&reports->links, link);

	if (found && found->is_held)
		*out = found->peer;
	return found && found->is_held;
}

/* ---- links ---- */

static void close_incoming(struct report_link *link, link_id id, enum error reason, struct outbox *out)
{
	link->idle_at = MSEC_NEVER;
	outbox_close(out, id, reason);
}

static void accept(struct reports *reports, msec now, const struct link *opened, struct outbox *out)
{
	struct report_link *link = memory_new(sizeof *link);

	*link = (struct report_link){.peer = opened->peer,
		.certificate = opened->certificate,
		.keepalive_at = MSEC_NEVER,
		.idle_at = now + REPORT_IDLE};
	number_table_put(&reports->links, opened->id, link);
	reports->accepted++;
	if (reports->accepted > REPORT_LINKS_MAX)
		close_incoming(link, opened->id, ERROR_NO_CAPACITY, out);
}

static void linked(void *self, msec now, const struct link *opened, struct outbox *out)
{
	struct reports *reports = self;
	struct report_link *link = number_table_get(&reports->links, opened->id);

	if (!link) {
		if (opened->id % 2 == 1)
			accept(reports, now, opened, out);
		poster_on_linked(&reports->poster, now, opened->id, out);
		sharer_on_linked(&reports->sharer, now, opened->id, out);
		presence_on_linked(&reports->node->presence, now, opened->id, out);
		return;
	}
	link->peer = opened->peer;
	link->certificate = opened->certificate;
	if (link->is_held)
		link->keepalive_at = now + REPORT_KEEPALIVE;
	outbox_send(out, opened->id, report_encode_ask(link->parts));
}

static void unlinked(void *self, msec now, link_id id, enum error reason, struct outbox *out)
{
	struct reports *reports = self;
	struct report_link *link = number_table_remove(&reports->links, id);

	(void)out;
	poster_on_unlinked(&reports->poster, now, id);
	sharer_on_unlinked(&reports->sharer, now, id);
	presence_on_unlinked(&reports->node->presence, id);
	if (!link)
		return;
	if (link->is_outgoing && !link->is_held)
		*(struct report_fact *)queue_put(&reports->facts, sizeof(struct report_fact)) = (struct report_fact){.link = id,
			.peer = link->peer,
			.reason = reason == OK ? ERROR_GRACEFUL : reason};
	else if (!link->is_outgoing)
		reports->accepted--;
	reports->readers -= link->is_reader;
	memory_free(link);
}

static void answer(struct reports *reports, msec now, link_id id, struct report_message *message, struct outbox *out)
{
	struct report_link *link = number_table_get(&reports->links, id);
	const struct link from = {id, link->peer, .certificate = link->certificate};

	if (link->idle_at == MSEC_NEVER)
		return;
	if (message->parts != 0 && !link->is_reader) {
		if (reports->readers == REPORT_READERS_MAX) {
			close_incoming(link, id, ERROR_NO_CAPACITY, out);
			return;
		}
		link->is_reader = true;
		reports->readers++;
	}
	link->idle_at = now + REPORT_IDLE;
	if (message->kind == REPORT_ASK)
		link->outstanding += report_send_receipt(reports->node, &link->dismissals, id, out);
	if (message->kind == REPORT_POST)
		presence_accept(&reports->node->presence, now, &from, *message);
	if (message->kind == REPORT_DISMISS)
		report_accept_dismissal(reports->node, now, &from, &message->dismissal, &link->dismissals);
	else if (message->kind == REPORT_POST)
		link->outstanding += report_accept_post(reports->node, now, &from, message, out);
	else
		link->outstanding += report_send(reports->node, now, message->parts, id, out);
	if (message->kind == REPORT_POST && reports->is_stopping) {
		close_incoming(link, id, ERROR_GRACEFUL, out);
		return;
	}
	if (message->kind == REPORT_POST)
		link->outstanding += report_confirm_post(id, out);
	if (link->outstanding > (link->is_reader ? OUTSTANDING_MAX : OUTSTANDING_HELD_MAX))
		close_incoming(link, id, ERROR_TOO_SLOW, out);
}

static enum error receive(void *self, msec now, link_id id, struct blob *blob, struct outbox *out)
{
	struct reports *reports = self;
	const struct report_link *link = number_table_get(&reports->links, id);
	struct report_message message;

	if (!link) { /* it belongs to the sharer, the poster or the presence, or we have closed it */
		sharer_on_answer(&reports->sharer, now, id);
		return poster_receive(&reports->poster, now, id, blob_bytes(blob), out);
	}
	if (report_decode(blob_bytes(blob), &message) != OK || link->is_outgoing != (message.kind == REPORT_TELL))
		return ERROR_MALFORMED;
	if (link->is_outgoing && !link->is_held)
		*(struct report_fact *)queue_put(&reports->facts, sizeof(struct report_fact)) = (struct report_fact){.link = id,
			.peer = link->peer,
			.certificate = link->certificate,
			.message = blob_keep(blob)};
	else if (!link->is_outgoing)
		answer(reports, now, id, &message, out);
	return OK;
}

static void sent(void *self, link_id id, size_t bytes, struct outbox *out)
{
	const struct reports *reports = self;
	struct report_link *link = number_table_get(&reports->links, id);

	(void)out;
	if (link)
		link->outstanding -= bytes < link->outstanding ? bytes : link->outstanding;
}

/* ---- time ---- */

static void tick(void *self, msec now, struct outbox *out)
{
	struct reports *reports = self;

	poster_tick(&reports->poster, now, out);
	sharer_tick(&reports->sharer, now, out);
	presence_tick(&reports->node->presence, now, out);
	for (size_t i = 0; i < reports->links.count; i++) {
		struct report_link *link = reports->links.slot[i].value;

		if (link->keepalive_at <= now) {
			link->keepalive_at = now + REPORT_KEEPALIVE;
			outbox_send(out, reports->links.slot[i].key, report_encode_ask(0));
		}
		if (link->idle_at <= now)
			close_incoming(link, reports->links.slot[i].key, OK, out);
	}
}

static msec deadline(const void *self)
{
	const struct reports *reports = self;
	msec due = msec_min(poster_deadline(&reports->poster), sharer_deadline(&reports->sharer));

	due = msec_min(due, presence_deadline(&reports->node->presence));
	TABLE_EACH (const struct report_link, link, &reports->links)
		due = msec_min(due, msec_min(link->idle_at, link->keepalive_at));
	return due;
}

static void check(const void *self)
{
	const struct reports *reports = self;
	size_t accepted = 0;

	for (size_t i = 0; i < reports->links.count; i++)
		accepted += !((const struct report_link *)reports->links.slot[i].value)->is_outgoing;
	ASSERT(accepted == reports->accepted);
}

const struct machine_ops reports_ops = {.protocol = PROTOCOL_REPORT,
	.credit_at_once = true,
	.linked = linked,
	.unlinked = unlinked,
	.receive = receive,
	.sent = sent,
	.tick = tick,
	.deadline = deadline,
	.check = check};
