/*
 * report_post.c - posts the holders of a client to one server.
 *
 * The choice of the server depends only on the catalog. A client that has moved to another server keeps trying the better ones.
 */
#include <string.h>

#include "node/node_internal.h"
#include "node/report_internal.h"

/* All times are in msec. */
#define SEARCH_EVERY 10000
#define SEARCH_SOON 500 /* while no server has the figures */

static bool is_active(const struct poster *poster)
{
	return holders_are_own(&poster->node->holders);
}

bool holders_is_server(const struct card *card)
{
	return known_is_permanent(card) || card->groups.count > 0;
}

/* 0: the node accepts no post. The daemon of the client's own host is best, because its metrics cover that host. */
static int rank_of(const struct card *card, struct bytes label)
{
	size_t size = card->host ? strlen(card->host) : 0;

	if (!holders_is_server(card))
		return 0;
	if (!known_is_daemon(card))
		return 1;
	return size > 0 && size < label.size && memcmp(label.data, card->host, size) == 0 && label.data[size] == ':' ? 3 : 2;
}

/* Equal servers are ordered by rendezvous hashing. All holders of a directory have one label, and so one server. */
const struct card *holders_choose_server(const struct catalog *catalog, const struct report_backlog *holder,
	const struct id_table *excluded)
{
	const struct card *best = NULL;
	struct id best_score = {{0}};
	int best_rank = 1;

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		int rank = rank_of(card, holder->label);

		if (rank < best_rank || id_table_get(excluded, &card->peer))
			continue;
		struct id score = id_derive(&card->peer,
			holder->label.size > 0 ? holder->label : bytes_of(holder->stream.byte, ID_SIZE));

		if (rank > best_rank || id_compare(&score, &best_score) >= 0) {
			best = card;
			best_rank = rank;
			best_score = score;
		}
	}
	return best;
}

static const struct card *choose(const struct poster *poster)
{
	struct report_backlog holder;

	(void)holders_at(&poster->node->holders, 0, 0, &holder);
	return holders_choose_server(&poster->node->catalog, &holder, &poster->failed);
}

void post_batch_send(struct post_batch *batch)
{
	outbox_send(batch->out, batch->link, report_encode_post(batch->count, buffer_bytes(&batch->items)));
	buffer_fini(&batch->items);
	batch->count = 0;
	batch->messages++;
}

void post_batch_add(struct post_batch *batch, const struct report_item *item)
{
	if (batch->items.size >= FRAME_REPORT_MAX / 2)
		post_batch_send(batch);
	report_put_item(&batch->items, item);
	batch->count++;
}

static void post(struct poster *poster, msec now, struct post_link *link, struct outbox *out)
{
	struct report_item item = {.kind = REPORT_HOLDER};
	struct post_batch batch = {.link = link->id, .out = out};

	for (size_t n = 0; holders_at(&poster->node->holders, now, n, &item.backlog); n++)
		post_batch_add(&batch, &item);
	post_batch_send(&batch);
	link->answer_by = now + POST_ANSWER_WITHIN;
	link->changes = poster->node->holders.changes;
}

static struct post_link *link_of(struct poster *poster, link_id id)
{
	return id == poster->current.id ? &poster->current : id == poster->trial.id ? &poster->trial : NULL;
}

void poster_on_linked(struct poster *poster, msec now, link_id link, struct outbox *out)
{
	if (link == poster->trial.id)
		post(poster, now, &poster->trial, out);
}

void poster_on_unlinked(struct poster *poster, msec now, link_id link)
{
	struct post_link *lost = link_of(poster, link);

	if (!lost)
		return;
	if (!id_table_get(&poster->failed, &lost->peer))
		id_table_put(&poster->failed, &lost->peer, poster);
	lost->id = 0;
	poster->search_at = now;
}

enum error poster_receive(struct poster *poster, msec now, link_id link, struct bytes message, struct outbox *out)
{
	struct post_link *answered = link_of(poster, link);
	struct report_message read;

	if (!answered)
		return OK;
	if (report_decode(message, &read) != OK || (read.kind != REPORT_TELL && read.kind != REPORT_DISMISS))
		return ERROR_MALFORMED;
	if (read.kind == REPORT_DISMISS) {
		holders_dismiss(&poster->node->holders, &read.dismissal);
		return OK;
	}
	answered->answer_by = MSEC_NEVER;
	poster->confirmed = answered->changes;
	poster->post_at = now + HOLDER_POST_EVERY;
	if (answered == &poster->current)
		return OK;
	if (poster->current.id != 0)
		outbox_close(out, poster->current.id, OK);
	poster->current = poster->trial;
	poster->trial.id = 0;
	return OK;
}

static void search(struct poster *poster, msec now, struct outbox *out)
{
	const struct card *best = choose(poster);

	poster->searched_peers = poster->node->catalog.live;
	if (best && (poster->current.id == 0 || !id_equal(&best->peer, &poster->current.peer))) {
		poster->trial = (struct post_link){outbox_connect(out, &(struct dial){.peer = best->peer}), best->peer,
			.answer_by = now + POST_ANSWER_WITHIN};
		return;
	}
	id_table_fini(&poster->failed);
	poster->search_at = now + (poster->current.id != 0 ? SEARCH_EVERY : SEARCH_SOON);
}

static msec search_due(const struct poster *poster)
{
	if (poster->trial.id != 0)
		return MSEC_NEVER;
	return poster->searched_peers != poster->node->catalog.live ? 0 : poster->search_at;
}

static msec post_due(const struct poster *poster)
{
	if (poster->current.id == 0 || poster->current.answer_by != MSEC_NEVER)
		return MSEC_NEVER;
	return poster->current.changes != poster->node->holders.changes ? 0 : poster->post_at;
}

void poster_tick(struct poster *poster, msec now, struct outbox *out)
{
	const struct post_link *const links[] = {&poster->current, &poster->trial};

	if (!is_active(poster))
		return;
	for (size_t i = 0; i < sizeof links / sizeof links[0]; i++) {
		if (links[i]->id != 0 && now >= links[i]->answer_by) {
			outbox_close(out, links[i]->id, OK);
			poster_on_unlinked(poster, now, links[i]->id);
		}
	}
	if (now >= search_due(poster))
		search(poster, now, out);
	if (now >= post_due(poster))
		post(poster, now, &poster->current, out);
}

msec poster_deadline(const struct poster *poster)
{
	if (!is_active(poster))
		return MSEC_NEVER;
	msec due = msec_min(post_due(poster), poster->trial.id != 0 ? poster->trial.answer_by : search_due(poster));

	return poster->current.id != 0 ? msec_min(due, poster->current.answer_by) : due;
}

bool poster_is_done(const struct poster *poster)
{
	if (!is_active(poster) || poster->confirmed == poster->node->holders.changes)
		return true;
	return poster->current.id == 0 && poster->trial.id == 0 && !choose(poster);
}
