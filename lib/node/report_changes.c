/*
 * report_changes.c - applies the messages that change what a node reports: POST and DISMISS.
 */
#include <stdio.h>

#include "core/base/minmax.h"
#include "mesh/access/host_certificate.h"
#include "node/node_internal.h"
#include "node/report_internal.h"

/* name: of the stream, or empty. A name that does not hash to the id is ignored. */
static bool may_use(const struct link *link, enum access_verb verb, const struct id *stream, struct bytes name)
{
	char text[ENTRY_NAME_MAX + 1];
	struct id named;

	snprintf(text, sizeof text, "%.*s", (int)name.size, name.size > 0 ? (const char *)name.data : "");
	if (id_from_text(text, &named) != OK || !id_equal(&named, stream))
		id_format(stream, text);
	return host_may(link->certificate, verb, &(struct access_target){"stream", text});
}

static bool is_of_server(const struct link *link)
{
	for (size_t i = 0; link->certificate && i < link->certificate->permission_count; i++)
		if (permission_allows_serving(link->certificate->permission[i]))
			return true;
	return !link->certificate;
}

static bool may_dismiss(const struct link *link, const struct id *stream, struct bytes name)
{
	return is_of_server(link) || may_use(link, ACCESS_WORK, stream, name) || may_use(link, ACCESS_WRITE, stream, name);
}

static size_t send(link_id link, struct blob *message, struct outbox *out)
{
	size_t size = blob_size(message);

	outbox_send(out, link, message);
	return size;
}

size_t report_accept_post(struct node *node, msec now, const struct link *link, struct report_message *post, struct outbox *out)
{
	struct report_backlog known;
	struct report_item item;
	size_t size = 0;

	while (report_next_item(post, &item)) {
		const struct report_backlog *figures = &item.backlog;

		if (item.kind != REPORT_HOLDER ||
			!(is_of_server(link) || may_use(link, ACCESS_WRITE, &figures->stream, figures->name)) ||
			(holders_find(&node->holders, now, &figures->group, &known) &&
				!id_equal(&known.stream, &figures->stream)))
			continue;
		holders_merge(&node->holders, now, figures);
		if (figures->fate != FATE_PRESENT || figures->age > 0)
			continue; /* the sender could not apply a dismissal */
		struct holder_counts counts = holders_take_dismissed(&node->holders, &figures->group);
		const struct report_dismissal dismissal = {figures->stream, figures->group, counts.lost, counts.failed,
			.seen = 0};

		if (counts.lost > 0 || counts.failed > 0)
			size += send(link->id, report_encode_dismiss(&dismissal), out);
	}
	return size + send(link->id, report_encode_tell(REPORT_COMPLETE, 0, bytes_of(NULL, 0)), out);
}

/* A stopped producer has posted the sums over its groups. */
static void dismiss_sums(struct producer *producer, msec now, struct holder_counts left)
{
	for (struct group_backlog group = {.crew = NULL}; producer_next_backlog(producer, now, &group);) {
		struct holder_counts own = {u64_min(left.lost, group.lost), u64_min(left.failed, group.failed)};

		producer_dismiss(producer, &group.name, own.lost, own.failed);
		left = (struct holder_counts){left.lost - own.lost, left.failed - own.failed};
	}
}

void report_apply_own_dismissal(struct node *node, msec now, const struct report_dismissal *dismissal)
{
	const struct holder_counts counts = {dismissal->lost, dismissal->failed};
	struct report_backlog holder;
	struct producer *producer;

	if (!holders_find(&node->holders, now, &dismissal->group, &holder))
		return;
	holders_dismiss(&node->holders, now, &dismissal->group, counts);
	for (size_t n = 0; holder.kind == BACKLOG_SPOOL && (producer = streams_producer(node->streams, n)) != NULL; n++) {
		struct id stream = producer_stream(producer);

		if (id_equal(&stream, &holder.stream))
			dismiss_sums(producer, now, counts);
	}
}

void report_accept_dismissal(struct node *node, msec now, const struct link *link, const struct report_dismissal *dismissal)
{
	const char *name = card_name(announce_card(node->announce), &dismissal->subject);
	struct report_backlog holder;
	struct producer *producer;
	bool is_allowed = holders_find(&node->holders, now, &dismissal->group, &holder) &&
		may_dismiss(link, &holder.stream, holder.name);

	if (is_allowed && dismissal->seen == DISMISSAL_OF_COPY)
		holders_forget_older(&node->holders, &dismissal->group, HOLDER_OWN);
	else if (is_allowed)
		holders_dismiss(&node->holders, now, &dismissal->group,
			(struct holder_counts){dismissal->lost, dismissal->failed});
	if (id_is_zero(&dismissal->group) && is_of_server(link))
		known_stores_dismiss(&node->known_stores, catalog_wall(&node->catalog, now), &dismissal->subject,
			dismissal->seen);
	for (size_t n = 0; (producer = streams_producer(node->streams, n)) != NULL; n++) {
		struct id stream = producer_stream(producer);

		if (id_equal(&stream, &dismissal->subject) && may_dismiss(link, &stream, bytes_of_text(name ? name : "")))
			producer_dismiss(producer, &dismissal->group, dismissal->lost, dismissal->failed);
	}
}
