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

/* Answers an owner that lacks a dismissal, or whose version is too low. Returns the size of that message. */
static size_t accept_holder(struct node *node, msec now, const struct link *link, const struct report_backlog *figures,
	struct outbox *out)
{
	struct report_backlog known;

	if (holders_are_own(&node->holders) ||
		!(is_of_server(link) || may_use(link, ACCESS_WRITE, &figures->stream, figures->name)) ||
		(holders_find(&node->holders, now, &figures->group, &known) && !id_equal(&known.stream, &figures->stream)))
		return 0;
	holders_merge(&node->holders, now, figures);
	if (figures->age > 0 || !holders_find(&node->holders, now, &figures->group, &known) ||
		(known.version == figures->version && known.dismissed.lost == figures->dismissed.lost &&
			known.dismissed.failed == figures->dismissed.failed))
		return 0;
	const struct report_dismissal dismissal = {known.stream, known.group, known.dismissed.lost, known.dismissed.failed,
		known.version, .epoch = known.epoch};

	return send(link->id, report_encode_dismiss(&dismissal), out);
}

size_t report_accept_post(struct node *node, msec now, const struct link *link, struct report_message *post, struct outbox *out)
{
	struct report_item item;
	size_t size = 0;

	while (report_next_item(post, &item))
		if (item.kind == REPORT_HOLDER)
			size += accept_holder(node, now, link, &item.backlog, out);
		else if (item.kind == REPORT_ABSENT && is_of_server(link))
			known_stores_merge_ended(&node->known_stores, catalog_wall(&node->catalog, now), &item.absent);
		else if (item.kind == REPORT_REPLICA && is_of_server(link))
			known_stores_merge_replica(&node->known_stores, catalog_wall(&node->catalog, now), &item.replica);
	return size;
}

size_t report_confirm_post(link_id link, struct outbox *out)
{
	return send(link, report_encode_tell(REPORT_COMPLETE, 0, bytes_of(NULL, 0)), out);
}

/* Returns the number of records that are retried. */
static uint64_t change_group(struct node *node, const struct report_dismissal *dismissal)
{
	struct producer *producer;
	uint64_t retried = 0;

	for (size_t n = 0; (producer = streams_producer(node->streams, n)) != NULL; n++) {
		struct id stream = producer_stream(producer);

		if (!id_equal(&stream, &dismissal->subject))
			continue;
		if (dismissal->retries)
			retried += producer_retry_group(producer, &dismissal->group);
		else
			producer_dismiss(producer, &dismissal->group, dismissal->lost, dismissal->failed);
		holders_end_epoch(&node->holders, &stream);
	}
	return retried;
}

void report_accept_dismissal(struct node *node, msec now, const struct link *link, const struct report_dismissal *dismissal,
	struct dismissal_log *log)
{
	const char *name = card_name(announce_card(node->announce), &dismissal->subject);
	struct report_backlog target = {.stream = dismissal->subject, .name = bytes_of_text(name ? name : "")};
	bool is_holder = holders_find(&node->holders, now, &dismissal->group, &target);

	if (id_is_zero(&dismissal->group) && is_of_server(link))
		known_stores_dismiss(&node->known_stores, catalog_wall(&node->catalog, now), &dismissal->subject,
			dismissal->seen);
	else if (id_is_zero(&dismissal->group))
		log->receipt.refused_absences++;
	else if (!may_dismiss(link, &target.stream, target.name))
		log->receipt.refused_backlogs++;
	else if (is_holder)
		holders_dismiss(&node->holders, dismissal);
	else
		log->receipt.retried += change_group(node, dismissal);
	log->messages++;
	log->changes = node_known_changes(node);
}

size_t report_send_receipt(const struct node *node, const struct dismissal_log *log, link_id link, struct outbox *out)
{
	struct report_item item = {.kind = REPORT_RECEIPT, .receipt = log->receipt};
	uint64_t unstored = node->known_stores.first_unstored;
	struct buffer items = {0};

	if (log->messages == 0)
		return 0;
	item.receipt.is_stored = (unstored == 0 || log->changes < unstored) && holders_are_settled(&node->holders);
	report_put_item(&items, &item);
	size_t size = send(link, report_encode_tell(REPORT_MORE, 1, buffer_bytes(&items)), out);

	buffer_fini(&items);
	return size;
}
