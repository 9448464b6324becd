/*
 * report_wire.c - see report_wire.h. One table lists the fields of each kind, for both the encoder and the decoder.
 */
#include "node/report_wire.h"

#include <string.h>

#include "mesh/access/access_policy.h"
#include "core/base/check.h"
#include "mesh/discovery/card.h"
#include "consensus/service/client_wire.h"
#include "core/wire/limits.h"

#define FIELDS_MAX 64          /* per item, including fields that later versions add */
#define LAYOUT_MAX 30 /* fields that this version knows, without the kind */
#define OMISSIONS_MAX 7
#define IP_SIZE sizeof((struct address){0}.ip)

enum report_encoding {
	AS_NUMBER = 1,
	AS_FIGURE, /* null for UINT64_MAX */
	AS_SERIAL,
	AS_SPAN,
	AS_BOOL,
	AS_ID,
	AS_BYTES,
	AS_TEXT,
	AS_HOST_NAME,
	AS_LINES,
	AS_OPTIONAL_TEXT, /* null if it is empty */
	AS_IP,
	AS_STATUS,
	AS_HEALTH,
	AS_STATE,
	AS_WAY,
	AS_CONDITION,
	AS_ERROR, /* its word; null for OK */
};

/* FIELD selects the encoding by the member's type. */
#define FIELD_AS(encoding, member) {encoding, offsetof(struct report_item, member), sizeof(((struct report_item *)0)->member)}
#define FIELD(member) \
	FIELD_AS(_Generic(((struct report_item *)NULL)->member, \
			uint64_t: AS_NUMBER, \
			uint32_t: AS_SERIAL, \
			msec: AS_SPAN, \
			bool: AS_BOOL, \
			struct id: AS_ID, \
			struct bytes: AS_TEXT, \
			struct address: AS_IP, \
			struct group_status: AS_STATUS, \
			struct health: AS_HEALTH), \
		member)

#define BACKLOG_FIELDS \
	FIELD(backlog.stream), FIELD(backlog.group), FIELD_AS(AS_OPTIONAL_TEXT, backlog.label), FIELD(backlog.members), \
		FIELD(backlog.offset), FIELD(backlog.records), FIELD(backlog.bytes), FIELD(backlog.in_flight), \
		FIELD(backlog.failed), FIELD(backlog.oldest_age), FIELD(backlog.is_archive), FIELD(backlog.lost), \
		FIELD(backlog.blocked), FIELD(backlog.stall)

static const struct report_field {
	enum report_encoding encoding; /* 0: no more fields */
	size_t offset, size;
} layouts[REPORT_KINDS][LAYOUT_MAX] = {
	[REPORT_NODE] = {FIELD(node.uptime), FIELD(node.neighbours), FIELD(node.peers), FIELD(node.sent), FIELD(node.received),
		FIELD(node.messages), FIELD(node.news), FIELD(node.refused), FIELD(node.version)},
	[REPORT_GROUP] = {FIELD(group.id), FIELD(group.status), FIELD(group.members), FIELD(group.members_up),
		FIELD_AS(AS_FIGURE, group.entries), FIELD(group.status.health), FIELD_AS(AS_FIGURE, group.disk_used),
		FIELD_AS(AS_FIGURE, group.disk_free), FIELD_AS(AS_FIGURE, group.jobs_ready),
		FIELD_AS(AS_FIGURE, group.jobs_running), FIELD_AS(AS_FIGURE, group.jobs_failed),
		FIELD_AS(AS_FIGURE, group.locks_held), FIELD(group.has_job_history), FIELD_AS(AS_FIGURE, group.jobs_lost),
		FIELD_AS(AS_FIGURE, group.jobs_age), FIELD_AS(AS_FIGURE, group.jobs_retrying), FIELD(group.is_on_hold),
		FIELD(group.jobs_finished), FIELD(group.jobs_delayed), FIELD(group.schedules_failed)},
	[REPORT_PRODUCER] = {FIELD(producer.stream), FIELD(producer.records), FIELD(producer.subscribers),
		FIELD(producer.waiting)},
	[REPORT_SUBSCRIBER] = {FIELD(subscriber.stream), FIELD(subscriber.peer), FIELD(subscriber.records),
		FIELD(subscriber.bytes), FIELD(subscriber.queued), FIELD(subscriber.dropped), FIELD(subscriber.age)},
	[REPORT_CONSUMER] = {FIELD(consumed_stream)},
	[REPORT_CHANNEL] = {FIELD(channel.stream), FIELD(channel.peer), FIELD_AS(AS_STATE, channel.state),
		FIELD(channel.records), FIELD(channel.bytes), FIELD(channel.missed), FIELD(channel.age)},
	[REPORT_TROUBLE] = {FIELD(trouble), FIELD(fault_code), FIELD_AS(AS_OPTIONAL_TEXT, fault_kind),
		FIELD_AS(AS_OPTIONAL_TEXT, fault_name)},
	[REPORT_COUNTS] = {FIELD(counted[0]), FIELD(counted[1]), FIELD(counted[2]), FIELD(counted[3]), FIELD(counted[4]),
		FIELD(counted[5]), FIELD(counted[6]), FIELD(counted[7]), FIELD(counted[8]), FIELD(counted[9]),
		FIELD(counted[10]), FIELD(counted[11]), FIELD(counted[12]), FIELD(counted[13])},
	[REPORT_LINK] = {FIELD(link.peer), FIELD_AS(AS_WAY, link.way), FIELD(link.rtt_us)},
	[REPORT_BACKLOG] = {BACKLOG_FIELDS, FIELD(backlog.delay.kind), FIELD(backlog.delay.offset), FIELD(backlog.delay.amount),
		FIELD(backlog.kept), FIELD(backlog.awaited), FIELD(backlog.is_on_hold), FIELD(backlog.finished),
		FIELD(backlog.delayed), FIELD_AS(AS_OPTIONAL_TEXT, backlog.detail)},
	[REPORT_MEMBER] = {FIELD(member.group), FIELD(member.peer), FIELD(member.is_voter), FIELD(member.is_leader),
		FIELD_AS(AS_CONDITION, member.condition), FIELD_AS(AS_OPTIONAL_TEXT, member.host)},
	[REPORT_SEED] = {FIELD_AS(AS_OPTIONAL_TEXT, seed.address), FIELD(seed.is_missed), FIELD_AS(AS_ERROR, seed.failure)},
	[REPORT_EXPECT] = {FIELD(expect.group), FIELD(expect.count)},
	[REPORT_GATE] = {FIELD(gate.group), FIELD(gate.state), FIELD(gate.level), FIELD(gate.open_level)},
	[REPORT_MEMORY] = {FIELD(memory.limit), FIELD(memory.budget), FIELD(memory.used)},
	[REPORT_SIZE] = {FIELD(size.group), FIELD(size.bytes), FIELD(size.quota)},
	[REPORT_ACCOUNT] = {FIELD(account.pool), FIELD(account.part[0]), FIELD(account.part[1]), FIELD(account.part[2]),
		FIELD(account.part[3]), FIELD(account.part[4]), FIELD(account.part[5]), FIELD(account.part[6]),
		FIELD(account.part[7])},
	[REPORT_CLIENT] = {FIELD(client.role), FIELD(client.peer), FIELD_AS(AS_OPTIONAL_TEXT, client.host),
		FIELD(client.version), FIELD(client.age), FIELD(client.store), FIELD_AS(AS_OPTIONAL_TEXT, client.group),
		FIELD_AS(AS_OPTIONAL_TEXT, client.token), FIELD_AS(AS_OPTIONAL_TEXT, client.address)},
	[REPORT_STORING] = {FIELD(storing_group)},
	[REPORT_KEYS] = {FIELD(keys.group), FIELD(keys.count), FIELD(keys.digest)},
	[REPORT_ACCESS] = {FIELD(access.certificate.ca), FIELD(access.certificate.key), FIELD(access.certificate.serial),
		FIELD_AS(AS_HOST_NAME, access.certificate.name), FIELD_AS(AS_LINES, access.certificate.permissions),
		FIELD_AS(AS_BYTES, access.policy), FIELD(access.stored_version)},
	[REPORT_CERTIFIED] = {FIELD(sighting.certificate.ca), FIELD(sighting.certificate.key),
		FIELD(sighting.certificate.serial), FIELD_AS(AS_HOST_NAME, sighting.certificate.name),
		FIELD_AS(AS_LINES, sighting.certificate.permissions), FIELD(sighting.peer), FIELD(sighting.address),
		FIELD(sighting.is_client), FIELD(sighting.age)},
	[REPORT_UNCERTIFIED] = {FIELD(sighting.address), FIELD(sighting.is_client), FIELD(sighting.age)},
	[REPORT_REFUSALS] = {FIELD(refusals.sent), FIELD(refusals.received)},
	[REPORT_KNOWN_STORE] = {FIELD(known.group), FIELD(known.listed), FIELD(known.age)},
	[REPORT_HOLDER] = {BACKLOG_FIELDS, FIELD(backlog.kind), FIELD(backlog.fate), FIELD(backlog.age),
		FIELD_AS(AS_OPTIONAL_TEXT, backlog.name), FIELD_AS(AS_OPTIONAL_TEXT, backlog.detail), FIELD(backlog.version),
		FIELD(backlog.epoch), FIELD(backlog.dismissed.lost), FIELD(backlog.dismissed.failed), FIELD(backlog.is_copy),
		FIELD(backlog.groups.lost), FIELD(backlog.groups.failed), FIELD(backlog.groups.blocked),
		FIELD(backlog.damaged_files), FIELD(backlog.sync_time), FIELD(backlog.kept)},
	[REPORT_RECEIPT] = {FIELD(receipt.refused_backlogs), FIELD(receipt.refused_absences), FIELD(receipt.retried),
		FIELD(receipt.is_stored)},
	[REPORT_ABSENT] = {FIELD(absent.id), FIELD(absent.kind), FIELD(absent.name), FIELD_AS(AS_OPTIONAL_TEXT, absent.host),
		FIELD(absent.peer), FIELD(absent.fate), FIELD(absent.is_durable), FIELD(absent.seen), FIELD(absent.age),
		FIELD(absent.cause), FIELD(absent.is_placed)},
	[REPORT_REPLICA] = {FIELD(replica.group), FIELD(replica.run), FIELD(replica.phase), FIELD(replica.sole.history),
		FIELD(replica.sole.since), FIELD(replica.sole.first), FIELD(replica.sole.reached)},
};
static_assert(COUNTS == 14, "the layout of REPORT_COUNTS lists every counter");
static_assert(MEMORY_PARTS == 8, "the layout of REPORT_ACCOUNT lists every part");

/*
 * An item may omit this many fields at its end, if they are all zero. Each row is in ascending order. The previous release
 * reads no other lengths, and the file of holders.h has all of these.
 */
static const uint8_t omissions[REPORT_KINDS][OMISSIONS_MAX] = {[REPORT_GROUP] = {2, 4, 8},
	[REPORT_TROUBLE] = {3},
	[REPORT_COUNTS] = {5},
	[REPORT_BACKLOG] = {1, 2, 4, 6, 9, 12, 13},
	[REPORT_HOLDER] = {1, 3, 6},
	[REPORT_ABSENT] = {1, 2},
	[REPORT_GATE] = {2}};

static size_t layout_size(enum report_kind kind)
{
	size_t count = 0;

	ASSERT(kind > 0 && kind < REPORT_KINDS);
	while (count < LAYOUT_MAX && layouts[kind][count].encoding != 0)
		count++;
	return count;
}

/* ---- encoding ---- */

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

static void put_field(struct buffer *out, const struct report_field *field, const struct report_item *item)
{
	const void *value = (const char *)item + field->offset;

	switch (field->encoding) {
	case AS_NUMBER:
		cbor_put_uint(out, *(const uint64_t *)value);
		break;
	case AS_FIGURE:
		put_figure(out, *(const uint64_t *)value);
		break;
	case AS_SERIAL:
		cbor_put_uint(out, *(const uint32_t *)value);
		break;
	case AS_SPAN:
		ASSERT(*(const msec *)value >= 0);
		cbor_put_uint(out, (uint64_t)*(const msec *)value);
		break;
	case AS_BOOL:
		cbor_put_bool(out, *(const bool *)value);
		break;
	case AS_ID:
		cbor_put_id(out, value);
		break;
	case AS_BYTES:
		cbor_put_bytes(out, *(const struct bytes *)value);
		break;
	case AS_TEXT:
	case AS_HOST_NAME:
	case AS_LINES:
		cbor_put_text(out, *(const struct bytes *)value);
		break;
	case AS_OPTIONAL_TEXT:
		put_optional_text(out, *(const struct bytes *)value);
		break;
	case AS_IP:
		cbor_put_bytes(out, bytes_of(((const struct address *)value)->ip, IP_SIZE));
		break;
	case AS_STATUS:
		client_wire_put_status(out, value);
		break;
	case AS_HEALTH:
		client_wire_put_health(out, value);
		break;
	case AS_STATE:
		cbor_put_uint(out, *(const enum channel_state *)value);
		break;
	case AS_WAY:
		cbor_put_uint(out, *(const enum way *)value);
		break;
	case AS_CONDITION:
		cbor_put_uint(out, *(const enum member_condition *)value);
		break;
	case AS_ERROR:
		put_optional_text(out,
			bytes_of_text(*(const enum error *)value == OK ? "" : error_name(*(const enum error *)value)));
		break;
	}
}

static bool is_zero(const struct report_field *field, const struct report_item *item)
{
	const uint8_t *value = (const uint8_t *)item + field->offset;

	for (size_t i = 0; i < field->size; i++)
		if (value[i] != 0)
			return false;
	return true;
}

static size_t fields_to_put(const struct report_item *item)
{
	const uint8_t *omission = omissions[item->kind];
	size_t all = layout_size(item->kind), zeros = 0, omitted = 0;

	while (zeros < all && is_zero(&layouts[item->kind][all - 1 - zeros], item))
		zeros++;
	for (size_t i = 0; i < OMISSIONS_MAX && omission[i] > 0 && omission[i] <= zeros; i++)
		omitted = omission[i];
	return all - omitted;
}

void report_put_item(struct buffer *out, const struct report_item *item)
{
	size_t count = fields_to_put(item);

	cbor_put_array(out, 1 + count);
	cbor_put_uint(out, item->kind);
	for (size_t i = 0; i < count; i++)
		put_field(out, &layouts[item->kind][i], item);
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

struct blob *report_encode_post(size_t count, struct bytes items)
{
	struct buffer out = {0};

	cbor_put_array(&out, 2);
	cbor_put_uint(&out, REPORT_POST);
	cbor_put_array(&out, count);
	buffer_append(&out, items);
	return blob_from_buffer(&out);
}

struct blob *report_encode_dismiss(const struct report_dismissal *dismissal)
{
	struct buffer out = {0};

	cbor_put_array(&out, 8);
	cbor_put_uint(&out, REPORT_DISMISS);
	cbor_put_id(&out, &dismissal->subject);
	cbor_put_id(&out, &dismissal->group);
	cbor_put_uint(&out, dismissal->lost);
	cbor_put_uint(&out, dismissal->failed);
	cbor_put_uint(&out, dismissal->seen);
	cbor_put_uint(&out, dismissal->epoch);
	cbor_put_bool(&out, dismissal->retries);
	return blob_from_buffer(&out);
}

/* ---- decoding ---- */

static uint64_t get_figure(struct cbor *in)
{
	if (cbor_peek(in) != CBOR_NULL)
		return cbor_uint(in);
	cbor_null(in);
	return UINT64_MAX;
}

/* The text is printed without escaping, so it must be safe on a terminal. */
static struct bytes get_text(struct cbor *in, bool (*is_valid)(struct bytes))
{
	struct bytes text = cbor_text(in);

	if (!is_valid(text))
		cbor_fail(in);
	return text;
}

static struct bytes get_optional_text(struct cbor *in)
{
	if (cbor_peek(in) != CBOR_NULL)
		return get_text(in, card_is_name);
	cbor_null(in);
	return bytes_of(NULL, 0);
}

static bool are_lines(struct bytes text)
{
	size_t start = 0;

	for (size_t i = 0; i < text.size; i++)
		if (text.data[i] == '\n' && card_is_name(bytes_of(text.data + start, i - start)))
			start = i + 1;
	return start == text.size;
}

static enum error get_error(struct cbor *in)
{
	struct bytes word = get_optional_text(in);

	for (int error = ERROR_COUNT - 1; error > OK; error--)
		if (bytes_equal(word, bytes_of_text(error_name((enum error)error))))
			return (enum error)error;
	return OK;
}

static struct address get_ip(struct cbor *in)
{
	struct bytes ip = cbor_bytes(in);
	struct address address = {0};

	if (ip.size == IP_SIZE)
		memcpy(address.ip, ip.data, ip.size);
	else
		cbor_fail(in);
	return address;
}

static void get_field(struct cbor *in, const struct report_field *field, struct report_item *item)
{
	void *value = (char *)item + field->offset;

	switch (field->encoding) {
	case AS_NUMBER:
		*(uint64_t *)value = cbor_uint(in);
		break;
	case AS_FIGURE:
		*(uint64_t *)value = get_figure(in);
		break;
	case AS_SERIAL:
		*(uint32_t *)value = (uint32_t)cbor_uint_up_to(in, HOST_SERIAL_MAX);
		break;
	case AS_SPAN:
		*(msec *)value = (msec)cbor_uint_up_to(in, REPORT_SPAN_MAX);
		break;
	case AS_BOOL:
		*(bool *)value = cbor_bool(in);
		break;
	case AS_ID:
		*(struct id *)value = cbor_id(in);
		break;
	case AS_BYTES:
		*(struct bytes *)value = cbor_bytes(in);
		break;
	case AS_TEXT:
		*(struct bytes *)value = get_text(in, card_is_name);
		break;
	case AS_HOST_NAME:
		*(struct bytes *)value = get_text(in, host_name_is_valid);
		break;
	case AS_LINES:
		*(struct bytes *)value = get_text(in, are_lines);
		break;
	case AS_OPTIONAL_TEXT:
		*(struct bytes *)value = get_optional_text(in);
		break;
	case AS_IP:
		*(struct address *)value = get_ip(in);
		break;
	case AS_STATUS:
		*(struct group_status *)value = client_wire_get_status(in);
		break;
	case AS_HEALTH:
		*(struct health *)value = client_wire_get_health(in);
		break;
	case AS_STATE:
		*(enum channel_state *)value = (enum channel_state)cbor_uint_up_to(in, CHANNEL_WAITING);
		break;
	case AS_WAY:
		*(enum way *)value = (enum way)cbor_uint_up_to(in, WAY_PIPED);
		break;
	case AS_CONDITION:
		*(enum member_condition *)value = condition_of_number(cbor_uint(in));
		break;
	case AS_ERROR:
		*(enum error *)value = get_error(in);
		break;
	}
}

/* sent: the fields after the kind. Returns how many were read. */
static size_t get_fields(struct cbor *in, size_t sent, struct report_item *item)
{
	size_t all = layout_size(item->kind), count = all;

	for (size_t i = 0; i < OMISSIONS_MAX && count > sent; i++)
		count = all - omissions[item->kind][i];
	if (count > sent)
		cbor_fail(in);
	for (size_t i = 0; i < count; i++)
		get_field(in, &layouts[item->kind][i], item);
	return count;
}

static bool has_valid_policy(const struct report_access *access)
{
	struct access_policy policy;

	return access->stored_version <= ACCESS_VERSION_MAX && access_policy_decode(access->policy, &policy) == OK &&
		id_equal(&policy.ca, &access->certificate.ca);
}

/* Returns whether the item is valid and of a known kind. */
static bool get_item(struct cbor *in, struct report_item *item)
{
	size_t fields = cbor_array(in, FIELDS_MAX), read = 1;
	uint64_t kind = cbor_uint(in);
	bool is_known = kind > 0 && kind < REPORT_KINDS;

	memset(item, 0, sizeof *item);
	item->kind = is_known ? (enum report_kind)kind : REPORT_KINDS;
	if (fields == 0)
		cbor_fail(in);
	else if (is_known)
		read += get_fields(in, fields - 1, item);
	if (kind == REPORT_ACCESS && !has_valid_policy(&item->access))
		cbor_fail(in);
	for (; !in->failed && read < fields; read++)
		cbor_skip(in);
	return is_known && !in->failed;
}

enum error report_decode(struct bytes message, struct report_message *out)
{
	static const size_t known_fields[] = {[REPORT_ASK] = 2, [REPORT_TELL] = 3, [REPORT_POST] = 2, [REPORT_DISMISS] = 8};
	struct report_message read = {0};
	struct report_item item;
	struct cbor in;
	size_t fields;
	uint64_t kind;

	fields = cbor_init_list(&in, message, FIELDS_MAX);
	kind = cbor_uint(&in);
	if (kind < REPORT_ASK || kind > REPORT_DISMISS || fields < known_fields[kind])
		return ERROR_MALFORMED;
	read.kind = (enum report_message_kind)kind;
	if (kind == REPORT_ASK) {
		read.parts = cbor_uint(&in);
	} else if (kind == REPORT_DISMISS) {
		read.dismissal.subject = cbor_id(&in);
		read.dismissal.group = cbor_id(&in);
		read.dismissal.lost = cbor_uint(&in);
		read.dismissal.failed = cbor_uint(&in);
		read.dismissal.seen = cbor_uint(&in);
		read.dismissal.epoch = cbor_uint(&in);
		read.dismissal.retries = cbor_bool(&in);
	} else {
		if (kind == REPORT_TELL)
			read.rest = (enum report_rest)cbor_uint_up_to(&in, REPORT_TRUNCATED);
		read.count = cbor_array(&in, CBOR_ITEMS_MAX);
		read.items = in;
	}
	for (size_t i = 0; i < read.count; i++)
		(void)get_item(&in, &item);
	for (size_t i = known_fields[kind]; !in.failed && i < fields; i++)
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
