/*
 * report_share.c - posts a server's holders and replicas to the other servers, so that its loss hides nothing.
 *
 * A server that appears gets all holders, and the goodbyes and dismissals that it may have missed. After that, it gets each
 * change at once, and the figures of running holders periodically. Without either, there is no traffic.
 */
#include "core/base/memory.h"
#include "node/node_internal.h"
#include "node/report_internal.h"

#define SERVERS_MAX 16 /* daemons are preferred */
#define RETRY_AFTER 5000 /* msec */

struct share_mark {
	uint64_t changes; /* of both tables */
	uint64_t holders, replicas; /* their serials */
};

struct share_server {
	uint64_t start; /* of the version of its card */
	link_id link; /* 0: none */
	enum { SHARE_IDLE, SHARE_SENDING, SHARE_FAILED } phase;
	msec due; /* in these phases: of the next periodic copy, of the answer, and of the next attempt */
	size_t unanswered; /* messages */
	struct share_mark sent, confirmed;
	bool lacks_absences;
};

static struct share_mark mark_of(const struct node *node)
{
	return (struct share_mark){node->holders.changes + node->replicas.changes, node->holders.serial, node->replicas.serial};
}

static bool is_active(const struct node *node)
{
	return !holders_are_own(&node->holders) && (node->holders.table.count > 0 || node->known_stores.stores.count > 0);
}

static void add_servers(struct sharer *sharer, bool daemons)
{
	const struct node *node = sharer->node;
	const struct catalog_peer *peer;

	for (size_t at = 0; sharer->servers.count < SERVERS_MAX && (peer = catalog_next(&node->catalog, &at)) != NULL;) {
		const struct card *card = &peer->entry->card;
		struct share_server server = {.start = card->version.start};
		struct report_absent item;

		if (id_table_get(&sharer->servers, &card->peer) || id_equal(&card->peer, &node->catalog.self) ||
			!holders_is_server(card) || known_is_daemon(card) != daemons)
			continue;
		server.lacks_absences = (daemons || (card->skills & SKILL_DURABLE) != 0) &&
			known_stores_next_ended(&node->known_stores, &(size_t){0}, &item);
		id_table_put(&sharer->servers, &card->peer, memory_copy(&server, sizeof server));
	}
}

static void scan(struct sharer *sharer, msec now, struct outbox *out)
{
	const struct catalog *catalog = &sharer->node->catalog;

	sharer->revision = catalog->revision;
	sharer->scan_at = now + (msec)catalog->live; /* at most one peer per millisecond */
	for (size_t i = sharer->servers.count; i-- > 0;) {
		const struct id peer = sharer->servers.slot[i].key;
		const struct share_server *server = sharer->servers.slot[i].value;
		const struct catalog_peer *listed = catalog_find(catalog, &peer);

		if (listed && listed->entry->card.version.start == server->start)
			continue;
		if (server->link != 0)
			outbox_close(out, server->link, OK);
		memory_free(id_table_remove(&sharer->servers, &peer));
	}
	add_servers(sharer, true);
	add_servers(sharer, false);
}

static void send_updates(const struct node *node, msec now, struct share_server *server, struct outbox *out)
{
	struct report_item holder = {.kind = REPORT_HOLDER}, ended = {.kind = REPORT_ABSENT};
	struct post_batch batch = {.link = server->link, .out = out};

	for (size_t n = 0; holders_at(&node->holders, now, n, &holder.backlog); n++) {
		holder.backlog.age = msec_max(holder.backlog.age, 1);
		if (holders_serial_at(&node->holders, n) > server->confirmed.holders)
			post_batch_add(&batch, &holder);
	}
	TABLE_EACH (const struct own_replica, own, &node->replicas.table)
		if (own->serial > server->confirmed.replicas)
			post_batch_add(&batch, &(struct report_item){REPORT_REPLICA, .replica = own->item});
	for (size_t at = 0; server->lacks_absences && known_stores_next_ended(&node->known_stores, &at, &ended.absent);)
		post_batch_add(&batch, &ended);
	post_batch_send(&batch);
	server->unanswered = batch.messages;
	server->sent = mark_of(node);
}

static struct share_server *server_of(const struct sharer *sharer, link_id link)
{
	for (size_t i = 0; i < sharer->servers.count; i++)
		if (((const struct share_server *)sharer->servers.slot[i].value)->link == link)
			return sharer->servers.slot[i].value;
	return NULL;
}

static msec due_of(const struct sharer *sharer, const struct share_server *server)
{
	const struct share_mark mark = mark_of(sharer->node);

	if (server->phase != SHARE_IDLE)
		return server->due;
	if (server->lacks_absences || server->confirmed.changes != mark.changes)
		return 0;
	return server->confirmed.holders != mark.holders || server->confirmed.replicas != mark.replicas ? server->due
													: MSEC_NEVER;
}

static msec scan_due(const struct sharer *sharer)
{
	return sharer->revision != sharer->node->catalog.revision && is_active(sharer->node) ? sharer->scan_at : MSEC_NEVER;
}

void sharer_on_linked(struct sharer *sharer, msec now, link_id link, struct outbox *out)
{
	struct share_server *server = server_of(sharer, link);

	if (server)
		send_updates(sharer->node, now, server, out);
}

void sharer_on_unlinked(struct sharer *sharer, msec now, link_id link)
{
	struct share_server *server = server_of(sharer, link);

	if (!server)
		return;
	server->link = 0;
	if (server->phase == SHARE_SENDING) {
		server->phase = SHARE_FAILED;
		server->due = now + RETRY_AFTER;
	}
}

void sharer_on_answer(struct sharer *sharer, msec now, link_id link)
{
	struct share_server *server = server_of(sharer, link);

	if (!server || server->phase != SHARE_SENDING || --server->unanswered > 0)
		return;
	server->phase = SHARE_IDLE;
	server->due = now + HOLDER_POST_EVERY;
	server->confirmed = server->sent;
	server->lacks_absences = false;
}

void sharer_tick(struct sharer *sharer, msec now, struct outbox *out)
{
	if (now >= scan_due(sharer))
		scan(sharer, now, out);
	for (size_t i = 0; i < sharer->servers.count; i++) {
		struct share_server *server = sharer->servers.slot[i].value;

		if (now < due_of(sharer, server))
			continue;
		if (server->phase == SHARE_SENDING) {
			outbox_close(out, server->link, OK);
			sharer_on_unlinked(sharer, now, server->link);
			continue;
		}
		server->phase = SHARE_SENDING;
		server->due = now + POST_ANSWER_WITHIN;
		if (server->link != 0)
			send_updates(sharer->node, now, server, out);
		else
			server->link = outbox_connect(out, &(struct dial){.peer = sharer->servers.slot[i].key});
	}
}

msec sharer_deadline(const struct sharer *sharer)
{
	msec due = scan_due(sharer);

	for (size_t i = 0; i < sharer->servers.count; i++)
		due = msec_min(due, due_of(sharer, sharer->servers.slot[i].value));
	return due;
}

/* One server is enough, because it passes the changes on. */
bool sharer_is_done(const struct sharer *sharer)
{
	size_t failed = 0;

	TABLE_EACH (const struct share_server, server, &sharer->servers) {
		if (server->confirmed.changes == mark_of(sharer->node).changes)
			return true;
		failed += server->phase == SHARE_FAILED;
	}
	return failed == sharer->servers.count;
}

bool sharer_reaches(const struct sharer *sharer, const struct id *peer)
{
	const struct share_server *server = id_table_get(&sharer->servers, peer);

	return server && server->confirmed.holders > 0 && server->phase != SHARE_FAILED;
}
