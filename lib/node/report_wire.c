/*
 * report_wire.c - see report_wire.h.
 */
#include "node/report_wire.h"

#include <string.h>

#include "access/access_policy.h"
#include "base/check.h"
#include "discovery/card.h"
#include "service/client_wire.h"
#include "wire/limits.h"

#define FIELDS_MAX 64          /* per item, including fields that later versions add */
#define GROUP_EXTRAS 7         /* fields of GROUP from the health on */

/* The number of fields that every version sends for each kind, including the kind itself. */
static const uint8_t known_fields[REPORT_KINDS] = {[REPORT_NODE] = 9,
	[REPORT_GROUP] = 6,
	[REPORT_PRODUCER] = 5,
	[REPORT_SUBSCRIBER] = 8,
	[REPORT_CONSUMER] = 2,
	[REPORT_CHANNEL] = 8,
	[REPORT_TROUBLE] = 2,
	[REPORT_COUNTS] = 1 + COUNTS,
	[REPORT_LINK] = 4,
	[REPORT_BACKLOG] = 11,
	[REPORT_MEMBER] = 7,
	[REPORT_SEED] = 4,
	[REPORT_KEYS] = 4,
	[REPORT_ACCESS] = 8,
	[REPORT_CERTIFIED] = 10,
	[REPORT_UNCERTIFIED] = 4,
	[REPORT_REFUSALS] = 3};

/* The number of optional fields that an item has. */
static size_t extra_fields(const struct report_item *item)
{
	if (item->kind == REPORT_NODE)
		return item->version.size > 0;
	return item->kind == REPORT_GROUP && !item->status.health.is_estimate ? GROUP_EXTRAS : 0;
}

/* ---- encoding ---- */

static void put_numbers(struct buffer *out, const uint64_t *number, size_t count)
{
	for (size_t i = 0; i < count; i++)
		cbor_put_uint(out, number[i]);
}

static void put_figure(struct buffer *out, uint64_t figure)
{
	if (figure == UINT64_MAX)
		cbor_put_null(out);
	else
		cbor_put_uint(out, figure);
}

static void put_optional_text(struct buffer *out, struct bytes text)
{
	if (text.size == 0)
		cbor_put_null(out);
	else
		cbor_put_text(out, text);
}

static void put_member(struct buffer *out, const struct report_item *item)
{
	cbor_put_id(out, &item->group);
	cbor_put_id(out, &item->peer);
	cbor_put_bool(out, item->is_voter);
	cbor_put_bool(out, item->is_leader);
	cbor_put_uint(out, item->condition);
	put_optional_text(out, item->text);
}

static void put_seed(struct buffer *out, const struct report_item *item)
{
	put_optional_text(out, item->text);
	cbor_put_bool(out, item->is_missed);
	put_optional_text(out, bytes_of_text(item->failure == OK ? "" : error_name(item->failure)));
}

static void put_keys(struct buffer *out, const struct report_item *item)
{
	cbor_put_id(out, &item->group);
	cbor_put_uint(out, item->key_count);
	cbor_put_id(out, &item->key_digest);
}

static void put_group(struct buffer *out, const struct report_item *item)
{
	const uint64_t figures[] = {item->disk_used, item->disk_free, item->jobs_ready, item->jobs_running, item->jobs_failed,
		item->locks_held};

	cbor_put_id(out, &item->group);
	client_wire_put_status(out, &item->status);
	cbor_put_uint(out, item->members);
	cbor_put_uint(out, item->members_up);
	put_figure(out, item->entries);
	if (extra_fields(item) == 0)
		return;
	client_wire_put_health(out, &item->status.health);
	for (size_t i = 0; i < sizeof figures / sizeof *figures; i++)
		put_figure(out, figures[i]);
}

static void put_backlog(struct buffer *out, const struct report_item *item)
{
	const uint64_t numbers[] = {item->members, item->offset, item->records, item->bytes, item->in_flight, item->failed,
		(uint64_t)item->span};

	cbor_put_id(out, &item->group);
	put_optional_text(out, item->text);
	put_numbers(out, numbers, sizeof numbers / sizeof *numbers);
}

/* The kinds from REPORT_ACCESS on. */
static void put_access(struct buffer *out, const struct report_item *item)
{
	if (item->kind == REPORT_ACCESS || item->kind == REPORT_CERTIFIED) {
		cbor_put_id(out, &item->ca);
		cbor_put_id(out, &item->key);
		cbor_put_uint(out, item->serial);
		cbor_put_text(out, item->text);
		cbor_put_text(out, item->permissions);
	}
	if (item->kind == REPORT_ACCESS) {
		cbor_put_bytes(out, item->policy);
		cbor_put_uint(out, item->stored_version);
	} else if (item->kind == REPORT_REFUSALS) {
		cbor_put_uint(out, item->sent);
		cbor_put_uint(out, item->received);
	} else {
		if (item->kind == REPORT_CERTIFIED)
			cbor_put_id(out, &item->peer);
		cbor_put_bytes(out, bytes_of(item->address.ip, sizeof item->address.ip));
		cbor_put_bool(out, item->is_client);
		cbor_put_uint(out, (uint64_t)item->span);
	}
}

void report_put_item(struct buffer *out, const struct report_item *item)
{
	const uint64_t node[] = {(uint64_t)item->span, item->neighbours, item->peers, item->sent, item->received,
		item->messages, item->news, item->refused};
	const uint64_t producer[] = {item->records, item->subscribers, item->waiting};
	const uint64_t subscriber[] = {item->records, item->bytes, item->queued, item->missed, (uint64_t)item->span};
	const uint64_t channel[] = {item->state, item->records, item->bytes, item->missed, (uint64_t)item->span};
	const uint64_t link[] = {item->way, item->rtt_us};

	ASSERT(item->kind > 0 && item->kind < REPORT_KINDS && item->span >= 0);
	cbor_put_array(out, known_fields[item->kind] + extra_fields(item));
	cbor_put_uint(out, item->kind);
	if (item->kind == REPORT_NODE)
		put_numbers(out, node, sizeof node / sizeof *node);
	else if (item->kind == REPORT_GROUP)
		put_group(out, item);
	else if (item->kind == REPORT_TROUBLE)
		cbor_put_text(out, item->text);
	else if (item->kind == REPORT_COUNTS)
		put_numbers(out, item->counted, COUNTS);
	else if (item->kind == REPORT_MEMBER)
		put_member(out, item);
	else if (item->kind == REPORT_SEED)
		put_seed(out, item);
	else if (item->kind == REPORT_KEYS)
		put_keys(out, item);
	else if (item->kind >= REPORT_ACCESS)
		put_access(out, item);
	else if (item->kind != REPORT_LINK)
		cbor_put_id(out, &item->stream);
	if (item->kind == REPORT_SUBSCRIBER || item->kind == REPORT_CHANNEL || item->kind == REPORT_LINK)
		cbor_put_id(out, &item->peer);
	if (item->kind == REPORT_PRODUCER)
		put_numbers(out, producer, sizeof producer / sizeof *producer);
	else if (item->kind == REPORT_SUBSCRIBER)
		put_numbers(out, subscriber, sizeof subscriber / sizeof *subscriber);
	else if (item->kind == REPORT_CHANNEL)
		put_numbers(out, channel, sizeof channel / sizeof *channel);
	else if (item->kind == REPORT_LINK)
		put_numbers(out, link, sizeof link / sizeof *link);
	else if (item->kind == REPORT_BACKLOG)
		put_backlog(out, item);
	else if (item->kind == REPORT_NODE && extra_fields(item) > 0)
		cbor_put_text(out, item->version);
}

struct blob *report_encode_ask(uint64_t parts)
{
	struct buffer out = {0};

	cbor_put_array(&out, 2);
	cbor_put_uint(&out, REPORT_ASK);
	cbor_put_uint(&out, parts);
	return blob_from_buffer(&out);
}

struct blob *report_encode_tell(enum report_rest rest, size_t count, struct bytes items)
{
	struct buffer out = {0};

	cbor_put_array(&out, 3);
	cbor_put_uint(&out, REPORT_TELL);
	cbor_put_uint(&out, rest);
	cbor_put_array(&out, count);
	buffer_append(&out, items);
	return blob_from_buffer(&out);
}

/* ---- decoding ---- */

static msec get_span(struct cbor *in)
{
	return (msec)cbor_uint_up_to(in, REPORT_SPAN_MAX);
}

static uint64_t get_figure(struct cbor *in)
{
	if (cbor_peek(in) != CBOR_NULL)
		return cbor_uint(in);
	cbor_null(in);
	return UINT64_MAX;
}

/* The text is printed without escaping, so it must be safe on a terminal. */
static struct bytes get_text(struct cbor *in)
{
	struct bytes text = cbor_text(in);

	if (!card_is_name(text))
		cbor_fail(in);
	return text;
}

static struct bytes get_optional_text(struct cbor *in)
{
	if (cbor_peek(in) != CBOR_NULL)
		return get_text(in);
	cbor_null(in);
	return bytes_of(NULL, 0);
}

static void get_node(struct cbor *in, size_t fields, struct report_item *item)
{
	item->span = get_span(in);
	item->neighbours = cbor_uint(in);
	item->peers = cbor_uint(in);
	item->sent = cbor_uint(in);
	item->received = cbor_uint(in);
	item->messages = cbor_uint(in);
	item->news = cbor_uint(in);
	item->refused = cbor_uint(in);
	if (fields > known_fields[REPORT_NODE] && cbor_peek(in) == CBOR_TEXT)
		item->version = get_text(in);
}

static void get_member(struct cbor *in, struct report_item *item)
{
	item->group = cbor_id(in);
	item->peer = cbor_id(in);
	item->is_voter = cbor_bool(in);
	item->is_leader = cbor_bool(in);
	item->condition = condition_of_number(cbor_uint(in));
	item->text = get_optional_text(in);
}

static void get_seed(struct cbor *in, struct report_item *item)
{
	struct bytes word;

	item->text = get_optional_text(in);
	item->is_missed = cbor_bool(in);
	word = get_optional_text(in);
	for (int error = OK + 1; error < ERROR_COUNT; error++)
		if (bytes_equal(word, bytes_of_text(error_name((enum error)error))))
			item->failure = (enum error)error;
}

static void get_keys(struct cbor *in, struct report_item *item)
{
	item->group = cbor_id(in);
	item->key_count = cbor_uint(in);
	item->key_digest = cbor_id(in);
}

static void get_group(struct cbor *in, size_t fields, struct report_item *item)
{
	uint64_t *figures[] = {&item->disk_used, &item->disk_free, &item->jobs_ready, &item->jobs_running, &item->jobs_failed,
		&item->locks_held};
	bool has_extras = fields >= known_fields[REPORT_GROUP] + (size_t)GROUP_EXTRAS;

	item->group = cbor_id(in);
	item->status = client_wire_get_status(in);
	item->members = cbor_uint(in);
	item->members_up = cbor_uint(in);
	item->entries = get_figure(in);
	if (has_extras)
		item->status.health = client_wire_get_health(in);
	for (size_t i = 0; i < sizeof figures / sizeof *figures; i++)
		*figures[i] = has_extras ? get_figure(in) : UINT64_MAX;
}

static void get_counts(struct cbor *in, struct report_item *item)
{
	for (size_t i = 0; i < COUNTS; i++)
		item->counted[i] = cbor_uint(in);
}

static void get_link(struct cbor *in, struct report_item *item)
{
	item->peer = cbor_id(in);
	item->way = (enum way)cbor_uint_up_to(in, WAY_PIPED);
	item->rtt_us = cbor_uint(in);
}

static void get_backlog(struct cbor *in, struct report_item *item)
{
	item->stream = cbor_id(in);
	item->group = cbor_id(in);
	item->text = get_optional_text(in);
	item->members = cbor_uint(in);
	item->offset = cbor_uint(in);
	item->records = cbor_uint(in);
	item->bytes = cbor_uint(in);
	item->in_flight = cbor_uint(in);
	item->failed = cbor_uint(in);
	item->span = get_span(in);
}

static void get_stream(struct cbor *in, struct report_item *item)
{
	item->stream = cbor_id(in);
	if (item->kind == REPORT_SUBSCRIBER || item->kind == REPORT_CHANNEL)
		item->peer = cbor_id(in);
	if (item->kind == REPORT_CHANNEL)
		item->state = (enum channel_state)cbor_uint_up_to(in, CHANNEL_WAITING);
	if (item->kind == REPORT_CONSUMER)
		return;
	item->records = cbor_uint(in);
	if (item->kind == REPORT_PRODUCER) {
		item->subscribers = cbor_uint(in);
		item->waiting = cbor_uint(in);
		return;
	}
	item->bytes = cbor_uint(in);
	if (item->kind == REPORT_SUBSCRIBER)
		item->queued = cbor_uint(in);
	item->missed = cbor_uint(in);
	item->span = get_span(in);
}

static struct bytes get_lines(struct cbor *in)
{
	struct bytes text = cbor_text(in);
	size_t start = 0;

	for (size_t i = 0; i < text.size; i++) {
		if (text.data[i] == '\n' && card_is_name(bytes_of(text.data + start, i - start)))
			start = i + 1;
	}
	if (start < text.size)
		cbor_fail(in);
	return text;
}

static void get_certificate(struct cbor *in, struct report_item *item)
{
	item->ca = cbor_id(in);
	item->key = cbor_id(in);
	item->serial = (uint32_t)cbor_uint_up_to(in, HOST_SERIAL_MAX);
	item->text = cbor_text(in);
	item->permissions = get_lines(in);
	if (!host_name_is_valid(item->text))
		cbor_fail(in);
}

static void get_policy(struct cbor *in, struct report_item *item)
{
	struct access_policy policy;

	item->policy = cbor_bytes(in);
	item->stored_version = cbor_uint_up_to(in, ACCESS_VERSION_MAX);
	if (access_policy_decode(item->policy, &policy) != OK || !id_equal(&policy.ca, &item->ca))
		cbor_fail(in);
}

static void get_sighting(struct cbor *in, struct report_item *item)
{
	struct bytes ip = cbor_bytes(in);

	if (ip.size == sizeof item->address.ip)
		memcpy(item->address.ip, ip.data, ip.size);
	else
		cbor_fail(in);
	item->is_client = cbor_bool(in);
	item->span = get_span(in);
}

static void get_access(struct cbor *in, struct report_item *item)
{
	if (item->kind == REPORT_ACCESS || item->kind == REPORT_CERTIFIED)
		get_certificate(in, item);
	if (item->kind == REPORT_ACCESS) {
		get_policy(in, item);
	} else if (item->kind == REPORT_REFUSALS) {
		item->sent = cbor_uint(in);
		item->received = cbor_uint(in);
	} else {
		if (item->kind == REPORT_CERTIFIED)
			item->peer = cbor_id(in);
		get_sighting(in, item);
	}
}

/* Returns whether the item is valid and of a known kind. */
static bool get_item(struct cbor *in, struct report_item *item)
{
	size_t fields = cbor_array(in, FIELDS_MAX), known;
	uint64_t kind = cbor_uint(in);
	bool is_known = kind > 0 && kind < REPORT_KINDS;

	known = is_known ? known_fields[kind] : 1;
	if (fields < known)
		cbor_fail(in);
	*item = (struct report_item){.kind = is_known ? (enum report_kind)kind : REPORT_KINDS};
	if (kind == REPORT_NODE)
		get_node(in, fields, item);
	else if (kind == REPORT_GROUP)
		get_group(in, fields, item);
	else if (kind == REPORT_TROUBLE)
		item->text = get_text(in);
	else if (kind == REPORT_COUNTS)
		get_counts(in, item);
	else if (kind == REPORT_LINK)
		get_link(in, item);
	else if (kind == REPORT_BACKLOG)
		get_backlog(in, item);
	else if (kind == REPORT_MEMBER)
		get_member(in, item);
	else if (kind == REPORT_SEED)
		get_seed(in, item);
	else if (kind == REPORT_KEYS)
		get_keys(in, item);
	else if (is_known && kind >= REPORT_ACCESS)
		get_access(in, item);
	else if (is_known)
		get_stream(in, item);
	for (size_t i = known + extra_fields(item); !in->failed && i < fields; i++)
		cbor_skip(in);
	return is_known && !in->failed;
}

enum error report_decode(struct bytes message, struct report_message *out)
{
	struct report_message read = {0};
	struct report_item item;
	struct cbor in;
	size_t fields;
	uint64_t kind;

	cbor_init(&in, message);
	fields = cbor_array(&in, FIELDS_MAX);
	kind = cbor_uint(&in);
	if (kind != REPORT_ASK && kind != REPORT_TELL)
		return ERROR_MALFORMED;
	read.kind = (enum report_message_kind)kind;
	if (fields < (kind == REPORT_ASK ? 2 : 3))
		return ERROR_MALFORMED;
	if (kind == REPORT_ASK) {
		read.parts = cbor_uint(&in);
	} else {
		read.rest = (enum report_rest)cbor_uint_up_to(&in, REPORT_TRUNCATED);
		read.count = cbor_array(&in, CBOR_ITEMS_MAX);
		read.items = in;
	}
	for (size_t i = 0; i < read.count; i++)
		(void)get_item(&in, &item);
	for (size_t i = kind == REPORT_ASK ? 2 : 3; !in.failed && i < fields; i++)
		cbor_skip(&in);
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

bool report_next_item(struct report_message *message, struct report_item *out)
{
	while (message->count > 0) {
		message->count--;
		if (get_item(&message->items, out))
			return true;
	}
	return false;
}

bool report_take_item(struct bytes *items, struct report_item *out)
{
	struct cbor in;

	cbor_init(&in, *items);
	if (items->size == 0 || !get_item(&in, out))
		return false;
	*items = bytes_of(items->data + in.at, items->size - in.at);
	return true;
}
