/*
 * report_changes.c - applies the messages that change what a node reports: POST and DISMISS.
 */
#include <stdio.h>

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

		if (item.kind != REPORT_HOLDER || !may_use(link, ACCESS_WRITE, &figures->stream, figures->name) ||
			(holders_find(&node->holders, now, &figures->group, &known) &&
				!id_equal(&known.stream, &figures->stream)))
			continue;
		holders_put(&node->holders, now, figures);
		const struct report_dismissal dismissal = {figures->stream, figures->group,
			.lost = holders_take_dismissed(&node->holders, &figures->group)};

		if (dismissal.lost > 0)
			size += send(link->id, report_encode_dismiss(&dismissal), out);
	}
	return size + send(link->id, report_encode_tell(REPORT_COMPLETE, 0, bytes_of(NULL, 0)), out);
}

void report_accept_dismissal(struct node *node, msec now, const struct link *link, const struct report_dismissal *dismissal)
{
	const char *name = card_name(announce_card(node->announce), &dismissal->subject);
	struct report_backlog holder;
	struct producer *producer;

	if (holders_find(&node->holders, now, &dismissal->group, &holder) && may_dismiss(link, &holder.stream, holder.name))
		holders_dismiss(&node->holders, now, &dismissal->group, dismissal->lost);
	if (id_is_zero(&dismissal->group) && is_of_server(link))
		known_stores_dismiss(&node->known_stores, catalog_wall(&node->catalog, now), &dismissal->subject,
			dismissal->seen);
	for (size_t n = 0; (producer = streams_producer(node->streams, n)) != NULL; n++) {
		struct id stream = producer_stream(producer);

		if (id_equal(&stream, &dismissal->subject) && may_dismiss(link, &stream, bytes_of_text(name ? name : "")))
			producer_dismiss(producer, &dismissal->group, dismissal->lost, dismissal->failed);
	}
}
