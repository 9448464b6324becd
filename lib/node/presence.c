/*
 * presence.c - see presence.h.
 */
#include "node/presence.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "node/node_internal.h"
#include "node/report_internal.h"

static bool take_item(const struct presence_list *list, msec now, struct bytes *rest, struct report_item *out)
{
	if (!report_take_item(rest, out))
		return false;
	out->client.age = msec_min(out->client.age + (now - list->at), REPORT_SPAN_MAX);
	return true;
}

/* ---- the client ---- */

static void post(struct presence_set *presence, msec now, struct outbox *out)
{
	struct post_batch batch = {.link = presence->link, .out = out};
	struct report_item item;

	for (struct bytes rest = buffer_bytes(&presence->own.items); take_item(&presence->own, now, &rest, &item);)
		post_batch_add(&batch, &item);
	post_batch_send(&batch);
	ASSERT(batch.messages == 1);
	presence->post_at = now + PRESENCE_POST_EVERY;
}

static void connect(struct node *node, const struct id *witness, struct outbox *out)
{
	const struct catalog_peer *peer = catalog_find(&node->catalog, witness);

	if (!peer || !(peer->entry->card.skills & SKILL_V0_9))
		return;
	struct dial dial = node_dial_of(node, &peer->entry->card);

	dial.shares = true; /* a second connection would double the memory that a watcher takes at its replica */
	node->presence.witness = *witness;
	node->presence.link = outbox_connect(out, &dial);
}

void node_show_clients(struct node *node, msec now, const struct id *witness, const struct report_client *client, size_t count)
{
	struct presence_set *presence = &node->presence;
	struct outbox *out = node_outbox(node, PROTOCOL_REPORT);

	ASSERT(count > 0 && count <= PRESENCE_CLIENTS_MAX);
	buffer_clear(&presence->own.items);
	presence->own.at = now;
	for (size_t i = 0; i < count; i++)
		report_put_item(&presence->own.items, &(struct report_item){.kind = REPORT_CLIENT, .client = client[i]});
	if (presence->link != 0 && !id_equal(&presence->witness, witness)) {
		outbox_close(out, presence->link, OK);
		presence_on_unlinked(presence, presence->link);
	}
	if (presence->link == 0)
		connect(node, witness, out);
	else if (presence->post_at != 0)
		post(presence, now, out);
}

void presence_on_linked(struct presence_set *presence, msec now, link_id link, struct outbox *out)
{
	if (link == presence->link)
		post(presence, now, out);
}

void presence_tick(struct presence_set *presence, msec now, struct outbox *out)
{
	if (now >= presence_deadline(presence))
		post(presence, now, out);
}

msec presence_deadline(const struct presence_set *presence)
{
	return presence->post_at != 0 ? presence->post_at : MSEC_NEVER;
}

/* ---- the witness ---- */

static void forget(struct presence_set *presence, link_id link)
{
	struct presence_list *list = number_table_remove(&presence->posted, link);

	if (!list)
		return;
	presence->posted_size -= list->items.size;
	buffer_fini(&list->items);
	memory_free(list);
}

void presence_accept(struct presence_set *presence, msec now, const struct link *from, struct report_message post)
{
	struct presence_list list = {.at = now};
	struct report_item item;

	for (size_t count = 0; count < PRESENCE_CLIENTS_MAX && report_next_item(&post, &item);) {
		if (item.kind != REPORT_CLIENT)
			continue;
		item.client.peer = from->peer;
		report_put_item(&list.items, &item);
		count++;
	}
	if (list.items.size > 0)
		forget(presence, from->id);
	if (list.items.size == 0 || presence->posted_size + list.items.size > PRESENCE_SIZE_MAX) {
		buffer_fini(&list.items);
		return;
	}
	struct presence_list *kept = memory_new(sizeof *kept);

	*kept = list;
	number_table_put(&presence->posted, from->id, kept);
	presence->posted_size += list.items.size;
}

bool presence_next(const struct presence_set *presence, msec now, struct presence_cursor *at)
{
	const struct number_table *posted = &presence->posted;

	if (at->rest.size == 0 && at->next_list == posted->count)
		return false;
	if (at->rest.size == 0)
		at->rest = buffer_bytes(&((const struct presence_list *)posted->slot[at->next_list++].value)->items);
	return take_item(posted->slot[at->next_list - 1].value, now, &at->rest, &at->item);
}

/* ---- both ---- */

void presence_on_unlinked(struct presence_set *presence, link_id link)
{
	forget(presence, link);
	if (link != presence->link)
		return;
	presence->link = 0;
	presence->post_at = 0;
}

void presence_fini(struct presence_set *presence)
{
	while (presence->posted.count > 0)
		forget(presence, presence->posted.slot[presence->posted.count - 1].key);
	number_table_fini(&presence->posted);
	buffer_fini(&presence->own.items);
}
