/*
 * report_build.c - builds a node's report from its current state.
 */
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "node/node_internal.h"
#include "node/report_internal.h"

#define MESSAGE_SIZE (64u << 10)       /* bytes of items after which a new message starts */

struct telling {
	const struct node *node;
	msec now;
	report_hearer *told;                 /* NULL: messages go to the link */
	void *self;
	link_id link;
	struct outbox *out;
	struct buffer items;                 /* of the next message */
	size_t count;
	size_t size;    /* bytes sent so far */
	bool is_cut;
};

static void send(struct telling *telling, enum report_rest rest)
{
	struct blob *message = report_encode_tell(rest, telling->count, buffer_bytes(&telling->items));

	telling->size += blob_size(message);
	outbox_send(telling->out, telling->link, message);
	buffer_clear(&telling->items);
	telling->count = 0;
}

static void tell(struct telling *telling, const struct report_item *item)
{
	if (telling->told) {
		telling->told(telling->self, &telling->node->catalog.self, item);
		return;
	}
	if (telling->size + telling->items.size >= REPORT_SIZE_MAX - MESSAGE_SIZE) {
		telling->is_cut = true;
		return;
	}
	report_put_item(&telling->items, item);
	telling->count++;
	if (telling->items.size >= MESSAGE_SIZE)
		send(telling, REPORT_GOES_ON);
}

/* ---- the node ---- */

static void tell_node(struct telling *telling)
{
	const struct node *node = telling->node;
	struct node_counters count = node_count(node);

	tell(telling,
		&(struct report_item){.kind = REPORT_NODE,
			.span = telling->now - node->started_at,
			.neighbours = node_neighbours(node),
			.peers = node->catalog.live,
			.sent = node->traffic.sent,
			.received = node->traffic.received,
			.messages = count.announce.messages_sent + count.exchange.messages_sent,
			.news = count.announce.gossip_received,
			.refused = count.entries_refused});
	for (const struct node_trouble *trouble = node->troubles; trouble; trouble = trouble->next)
		tell(telling, &(struct report_item){.kind = REPORT_TROUBLE, .text = bytes_of_text(trouble->text)});
}

static void tell_counts(struct telling *telling)
{
	const struct node *node = telling->node;
	const struct groups_counters groups = groups_count(node->groups);

	tell(telling,
		&(struct report_item){.kind = REPORT_COUNTS,
			.counted = {[COUNT_CONNECTIONS] = node->traffic.connections,
				[COUNT_DISCOVERED] = node->catalog.events_of[PEER_DISCOVERED],
				[COUNT_UPDATED] = node->catalog.events_of[PEER_UPDATED],
				[COUNT_DEPARTED] = node->catalog.events_of[PEER_DEPARTED],
				[COUNT_COMPARISONS] = node_count(node).exchange.syncs,
				[COUNT_MEMBER_MESSAGES_SENT] = groups.messages_sent,
				[COUNT_MEMBER_MESSAGES_RECEIVED] = groups.messages_received,
				[COUNT_MEMBER_BYTES_SENT] = groups.bytes_sent,
				[COUNT_MEMBER_BYTES_RECEIVED] = groups.bytes_received}});
}

void node_set_trouble(struct node *node, const char *about, const char *text)
{
	struct node_trouble **place = &node->troubles, *trouble;

	while (*place && strcmp((*place)->about, about) != 0)
		place = &(*place)->next;
	trouble = *place;
	if (trouble) {
		*place = trouble->next;
		memory_free(trouble->about);
		memory_free(trouble->text);
		memory_free(trouble);
	}
	if (!text)
		return;
	trouble = memory_new(sizeof *trouble);
	*trouble = (struct node_trouble){memory_copy_text(about), memory_copy_text(text), node->troubles};
	for (size_t size = strlen(text); !card_is_name(bytes_of_text(trouble->text)) && size > 0; size--)
		trouble->text[size - 1] = '\0';      /* the text is too long, or ends inside a UTF-8 sequence */
	ASSERT(trouble->text[0]);
	node->troubles = trouble;
}

static void tell_links(struct telling *telling)
{
	const struct catalog_peer *peer;
	size_t at = 0;

	while ((peer = catalog_next(&telling->node->catalog, &at)) != NULL)
		if (peer->way != WAY_NONE)
			tell(telling,
				&(struct report_item){.kind = REPORT_LINK,
					.peer = peer->entry->card.peer,
					.way = (enum way)peer->way,
					.rtt_us = peer->rtt_us});
}

/* ---- groups ---- */

static void tell_group(struct telling *telling, const struct id *id)
{
	const struct group *group = groups_find(telling->node->groups, id);
	const struct state *state = group_state(group);
	struct report_item item = {.kind = REPORT_GROUP, .group = *id, .entries = UINT64_MAX};
	struct group_member member;

	group_status(group, &item.status);
	while (group_member_at(group, item.members, &member)) {
		item.members++;
		item.members_up += member.up;
	}
	if (state->ops->count)
		item.entries = state->ops->count(state->self);
	tell(telling, &item);
}

static void tell_groups(struct telling *telling)
{
	const struct id *id;

	for (size_t n = 0; (id = groups_at(telling->node->groups, n)) != NULL; n++)
		tell_group(telling, id);
}

/* ---- streams ---- */

static msec since(const struct telling *telling, msec at)
{
	return telling->now > at ? telling->now - at : 0;
}

static void tell_producer(struct telling *telling, const struct producer *producer)
{
	struct report_item item = {.kind = REPORT_PRODUCER,
		.stream = producer_stream(producer),
		.records = producer_written(producer),
		.subscribers = producer_subscribers(producer),
		.waiting = producer_waiting(producer)};
	struct subscription_stats stats;

	tell(telling, &item);
	for (size_t n = 0; producer_subscription(producer, n, &stats); n++)
		tell(telling,
			&(struct report_item){.kind = REPORT_SUBSCRIBER,
				.stream = item.stream,
				.peer = stats.peer,
				.records = stats.records,
				.bytes = stats.bytes,
				.queued = stats.queued,
				.missed = stats.dropped,
				.span = since(telling, stats.since)});
}

static void tell_consumer(struct telling *telling, const struct node_consumer *one)
{
	struct channel_stats stats;

	tell(telling, &(struct report_item){.kind = REPORT_CONSUMER, .stream = one->stream});
	for (size_t n = 0; consumer_channel(one->consumer, n, &stats); n++)
		tell(telling,
			&(struct report_item){.kind = REPORT_CHANNEL,
				.stream = one->stream,
				.peer = stats.peer,
				.state = stats.state,
				.records = stats.records,
				.bytes = stats.bytes,
				.missed = stats.missed,
				.span = stats.state == CHANNEL_RUNNING ? since(telling, stats.since) : 0});
}

static void tell_streams(struct telling *telling)
{
	const struct producer *producer;

	for (size_t n = 0; (producer = streams_producer(telling->node->streams, n)) != NULL; n++)
		tell_producer(telling, producer);
	for (const struct node_consumer *one = telling->node->consumers; one; one = one->next)
		tell_consumer(telling, one);
}

static void tell_backlog(struct telling *telling, const struct producer *producer)
{
	struct group_backlog backlog;

	for (size_t n = 0; producer_group_backlog(producer, telling->now, n, &backlog); n++) {
		struct bytes label = bytes_of_text(backlog.label ? backlog.label : "");

		tell(telling,
			&(struct report_item){.kind = REPORT_BACKLOG,
				.stream = producer_stream(producer),
				.group = backlog.name,
				.text = card_is_name(label) ? label : bytes_of_text(""),
				.members = backlog.members,
				.offset = backlog.offset,
				.records = backlog.records,
				.bytes = backlog.bytes,
				.in_flight = backlog.in_flight,
				.failed = backlog.failed,
				.span = backlog.oldest_age > 0 ? msec_min(backlog.oldest_age, REPORT_SPAN_MAX) : 0});
	}
}

static void tell_backlogs(struct telling *telling)
{
	const struct producer *producer;

	for (size_t n = 0; (producer = streams_producer(telling->node->streams, n)) != NULL; n++)
		tell_backlog(telling, producer);
}

static void tell_parts(struct telling *telling, uint64_t parts)
{
	if (parts & REPORT_OF_NODE) {
		tell_node(telling);
		tell_counts(telling);
	}
	if (parts & REPORT_OF_GROUPS)
		tell_groups(telling);
	if (parts & REPORT_OF_STREAMS)
		tell_streams(telling);
	if (parts & REPORT_OF_LINKS)
		tell_links(telling);
	if (parts & REPORT_OF_BACKLOG)
		tell_backlogs(telling);
}

void node_report(const struct node *node, msec now, report_hearer *told, void *self)
{
	struct telling telling = {.node = node, .now = now, .told = told, .self = self};

	tell_parts(&telling, REPORT_OF_NODE | REPORT_OF_GROUPS | REPORT_OF_STREAMS | REPORT_OF_BACKLOG);
}

size_t report_tell(const struct node *node, msec now, uint64_t parts, link_id link, struct outbox *out)
{
	struct telling telling = {.node = node, .now = now, .link = link, .out = out};

	tell_parts(&telling, parts);
	send(&telling, telling.is_cut ? REPORT_IS_CUT : REPORT_ENDS);
	buffer_fini(&telling.items);
	return telling.size;
}
