/*
 * framing_json.c - a record as one JSON object per line.
 *
 *     {"stream":"logs","from":"<64 digits>","seq":17,"ts":1700000000000,"data":"hello"}
 *
 * The member is "data" if the bytes are UTF-8, and "data_b64" otherwise, so that every record survives a trip through
 * text unchanged. What is written can be read back. The members that say where a record came from are then ignored: a
 * consumer learns that from the network, not from the data. Any other member is refused, because it would be dropped.
 */
#include "program/formats/framing_internal.h"

#include <stdio.h>
#include <string.h>

#include "core/base/base64.h"
#include "core/base/check.h"
#include "core/base/text.h"
#include "core/wire/json_scan.h"
#include "program/formats/jsontext.h"
#include "node/node.h"
#include "io/os/stdio.h"
#include "streams/records/resume_cursor.h"
#include "stores/values/document.h"

#define ESCAPE_SLICE (PEN_ROOM / JSONTEXT_ESCAPED_MAX)
#define BASE64_SLICE (PEN_ROOM / 4 * 3)   /* a multiple of 3, so that slices join without padding */
#define OTHER_MEMBERS_MAX 65536           /* bytes that a line may hold besides its record */
#define SHOWN_NAME_MAX 48                 /* bytes of a member's name in a message */
#define NUMBERS_MAX 160                   /* length of the text around "cursor", "seq" and "ts" */

/* ---- reading ---- */

/* The objects with a record that mosaik prints: `consume -j`, `group log -j`, and the gateway's `read`. */
enum { FROM_CONSUME = 1, FROM_LOG = 2, FROM_GATEWAY = 4, FROM_ANY = 7 };

static const struct {
	const char *name;
	unsigned printed;      /* by these */
	unsigned always;       /* an object without it is not from these */
} printed_members[] = {
	{"from", FROM_CONSUME, FROM_CONSUME},
	{"seq", FROM_CONSUME | FROM_GATEWAY, FROM_CONSUME | FROM_GATEWAY},
	{"run", FROM_CONSUME | FROM_GATEWAY, FROM_GATEWAY},
	{"produced", FROM_CONSUME | FROM_GATEWAY, FROM_GATEWAY},
	{"ts", FROM_CONSUME, 0},
	{"host", FROM_CONSUME, 0},
	{"cursor", FROM_CONSUME | FROM_GATEWAY, 0},
	{"origin", FROM_CONSUME, 0},
	{"origin_host", FROM_CONSUME, 0},
	{"certified_host", FROM_CONSUME, 0},
	{"certified_source", FROM_CONSUME, 0},
	{"again", FROM_CONSUME, 0},
	{"status", FROM_CONSUME, 0},
	{"index", FROM_LOG, FROM_LOG},
	{"term", FROM_LOG, FROM_LOG},
	{"proposer", FROM_LOG, 0},
	{"session", FROM_LOG, 0},
};

#define PRINTED_MEMBERS (sizeof printed_members / sizeof printed_members[0])

struct record_members {
	struct bytes data, base64, stream;   /* JSON; empty: absent */
	struct bytes dropped;                /* the name of a member that may be the user's data; data is NULL if there is none */
	unsigned printers;                   /* that print all other members so far */
	unsigned present;                    /* a bit for each of printed_members */
};

/* Returns false if the object had this member before. */
static bool add_member(struct record_members *members, struct bytes name, struct bytes value)
{
	struct bytes *own = text_is(name, "data") ? &members->data : text_is(name, "data_b64") ? &members->base64 :
		text_is(name, "stream") ? &members->stream : NULL;
	unsigned before = members->present;
	size_t i = 0;

	if (own) {
		bool is_first = own->size == 0;

		*own = value;
		return is_first;
	}
	while (i < PRINTED_MEMBERS && !text_is(name, printed_members[i].name))
		i++;
	if (members->printers != 0)
		members->dropped = name;
	members->printers &= i < PRINTED_MEMBERS ? printed_members[i].printed : 0;
	members->present |= 1u << i;
	return members->present != before;
}

static void end_members(struct record_members *members)
{
	for (size_t i = 0; members->present != 0 && i < PRINTED_MEMBERS; i++)
		if (!(members->present & 1u << i))
			members->printers &= ~printed_members[i].always;
	if (members->printers != 0)
		members->dropped = bytes_of(NULL, 0);
}

/* object: in the stored form of document.h. */
static struct record_members find_members(struct bytes object)
{
	struct record_members members = {.printers = FROM_ANY};
	struct bytes name, value;

	while (document_next_member(&object, &name, &value))
		(void)add_member(&members, name, value);
	end_members(&members);
	return members;
}

/* Skips the rest of a string. Returns false if it has an escape or is invalid. */
static bool skip_plain_string(struct json_scan *scan)
{
	scan->at += json_plain_size(bytes_of(scan->at, (size_t)(scan->end - scan->at)));
	return json_take_here(scan, '"');
}

static bool take_simple_member(struct json_scan *scan, struct record_members *members, struct buffer *data)
{
	if (!json_take(scan, '"'))
		return false;
	struct bytes name = {scan->at, 0};

	if (!skip_plain_string(scan))
		return false;
	name.size = (size_t)(scan->at - name.data) - 1;
	if (!json_take(scan, ':'))
		return false;
	json_skip_space(scan);
	const uint8_t *value = scan->at;
	bool is_string = json_take_here(scan, '"'), is_valid;

	if (text_is(name, "data"))
		is_valid = is_string && json_string(scan, data) == NULL;
	else
		is_valid = is_string ? skip_plain_string(scan) : json_word(scan) || json_number(scan) == NULL;
	return is_valid && add_member(members, name, bytes_of(value, (size_t)(scan->at - value)));
}

/*
 * Reads the usual line in one pass: a valid record in "data", and otherwise only scalars without escapes. Returns false for
 * any other text, which document_read then checks.
 */
static bool read_simple_object(struct bytes text, struct record_members *members, struct buffer *data)
{
	struct json_scan scan = {text.data, text.data + text.size};

	*members = (struct record_members){.printers = FROM_ANY};
	buffer_clear(data);
	if (!json_take(&scan, '{'))
		return false;
	do {
		if (!take_simple_member(&scan, members, data))
			return false;
	} while (json_take(&scan, ','));
	if (!json_take(&scan, '}'))
		return false;
	json_skip_space(&scan);
	end_members(members);
	return scan.at == scan.end && members->data.size > 0 && members->base64.size == 0 && !members->dropped.data;
}

/* Decodes the member that holds the record into reader->decoded. */
static enum error decode_member(struct record_reader *reader, const struct record_members *members)
{
	struct bytes data = members->data, base64 = members->base64;
	bool is_text = data.size > 0;

	if (is_text == (base64.size > 0))
		return framing_fail(reader, ERROR_MALFORMED, "needs one of the members \"data\" and \"data_b64\"");
	if ((is_text ? data : base64).data[0] != '"')
		return framing_fail(reader, ERROR_MALFORMED, "\"%s\" is not a string", is_text ? "data" : "data_b64");
	buffer_clear(&reader->decoded);
	if (is_text)
		return document_text(data, &reader->decoded) ? OK : ERROR_MALFORMED;
	/* The stored form escapes no character of base64. */
	if (!base64_decode(bytes_of(base64.data + 1, base64.size - 2), &reader->decoded))
		return framing_fail(reader, ERROR_MALFORMED, "\"data_b64\" is not base64");
	return OK;
}

void record_reader_collect_streams(struct record_reader *reader, struct buffer *names)
{
	ASSERT(reader->framing == FRAMING_JSON);
	reader->streams = names;
}

static enum error decode_stream(struct record_reader *reader, struct bytes member)
{
	struct buffer *names = reader->streams;
	size_t start = names->size;

	if (member.size == 0)
		return framing_fail(reader, ERROR_MALFORMED, "needs the member \"stream\"");
	if (!document_text(member, names) || names->size == start || memchr(names->data + start, 0, names->size - start)) {
		names->size = start;
		return framing_fail(reader, ERROR_MALFORMED, "\"stream\" is not a name");
	}
	buffer_append(names, bytes_of("", 1));
	if (reader->decoded.size > reader->record_max && reader->on_long != LONG_CUT)
		names->size = start;   /* the record will not be returned */
	return OK;
}

/* Returns how many bytes at the start of the text are valid UTF-8. */
static size_t utf8_prefix(struct bytes text)
{
	size_t valid = 0;

	for (size_t end = 1; end <= text.size && end - valid <= 4; end++)
		if (bytes_are_utf8(bytes_of(text.data + valid, end - valid)))
			valid = end;
	return valid;
}

static enum error decode_object(struct record_reader *reader, struct bytes object)
{
	struct record_members members = find_members(object);
	struct bytes name = members.dropped;
	enum error error = decode_member(reader, &members);

	if (error != OK)
		return error;
	if (name.data)
		return framing_fail(reader, ERROR_MALFORMED,
			"the member \"%.*s\" would be dropped; %s, or select the record with jq -c '{%sdata}'",
			(int)utf8_prefix(bytes_of(name.data, name.size < SHOWN_NAME_MAX ? name.size : SHOWN_NAME_MAX)),
			(const char *)name.data,
			reader->streams ? "send whole objects with jq -c '{stream, data: tojson}'" : "omit -j to send whole lines",
			reader->streams ? "stream, " : "");
	return reader->streams ? decode_stream(reader, members.stream) : OK;
}

static enum error decode(struct record_reader *reader, struct bytes text)
{
	struct document_fault fault;
	struct record_members members;
	struct buffer stored = {0};
	enum error error;

	if (!bytes_are_utf8(text))
		error = framing_fail(reader, ERROR_MALFORMED, "it is not UTF-8 (column %zu)", utf8_prefix(text));
	else if (read_simple_object(text, &members, &reader->decoded))
		error = reader->streams ? decode_stream(reader, members.stream) : OK;
	else if (!document_read(text, DOCUMENT_AS_GIVEN, &stored, &fault))
		error = framing_fail(reader, ERROR_MALFORMED, "not JSON: %s (column %zu)", fault.what, fault.at);
	else if (stored.data[0] != '{')
		error = framing_fail(reader, ERROR_MALFORMED, "not a JSON object");
	else
		error = decode_object(reader, buffer_bytes(&stored));
	buffer_fini(&stored);
	return error;
}

size_t framing_json_line_max(size_t record_max)
{
	return record_max * JSONTEXT_ESCAPED_MAX + OTHER_MEMBERS_MAX;
}

static enum text_status next_text(struct record_reader *reader, struct bytes *text)
{
	struct bytes here = framing_here(reader);

	if (here.size > 0) {
		text_in_put(reader->text, here);
		reader->text_left = here.size;
		framing_skip(reader, here.size);
	}
	if (reader->ended && !reader->text_ended) {
		text_in_end(reader->text);
		reader->text_ended = true;
	}
	return text_in_next(reader->text, text);
}

/* The text is wrong, or too long to be decoded. Then there is nothing to cut, and it can only be left out. */
static enum error refuse_text(struct record_reader *reader, struct found *found)
{
	enum error error;

	if (!text_in_pass_long(reader->text))
		return framing_fail(reader, ERROR_MALFORMED, "%s", text_in_problem(reader->text));
	error = framing_fail(reader, ERROR_FRAME_TOO_LARGE, "the JSON text exceeds %zu bytes; the maximum record size is %zu",
		framing_json_line_max(reader->record_max), reader->record_max);
	found->is_whole = true;
	found->fate = LONG_SKIP;
	return reader->on_long == LONG_FAIL ? error : OK;
}

static enum error look(struct record_reader *reader, struct found *found)
{
	struct bytes text;
	enum error error;

	if (!reader->is_decoded) {
		enum text_status status = next_text(reader, &text);

		if (status == TEXT_BAD)
			return refuse_text(reader, found);
		if (status != TEXT_RECORD)
			return OK;
		reader->text_left -= text.size < reader->text_left ? text.size : reader->text_left;
		error = decode(reader, text);
		if (error != OK)
			return error;
		reader->is_decoded = true;
	}
	found->is_whole = true;
	found->record = buffer_bytes(&reader->decoded);
	return found->record.size <= reader->record_max ? OK : framing_long(reader, found->record.size, found);
}

/* The text that was looked at is gone. So what was found in it is kept until it is taken, and a mistake for ever. */
enum error framing_scan_json(struct record_reader *reader, struct found *found)
{
	if (reader->failed == OK)
		reader->failed = look(reader, found);
	return reader->failed;
}

/* ---- writing ---- */

static void put_stamp(struct buffer *out, const struct record_origin *origin)
{
	char peer[ID_TEXT_SIZE], produced[NUMBERS_MAX];

	if (origin->origin) {
		id_format(origin->origin, peer);
		buffer_append(out, bytes_of_text(",\"origin\":"));
		jsontext_quote(out, bytes_of_text(peer));
	}
	if (origin->origin_host) {
		buffer_append(out, bytes_of_text(",\"origin_host\":"));
		jsontext_quote(out, bytes_of_text(origin->origin_host));
	}
	if (origin->certified_host) {
		buffer_append(out, bytes_of_text(",\"certified_host\":"));
		jsontext_quote(out, bytes_of_text(origin->certified_host));
	}
	if (origin->certified_source) {
		buffer_append(out, bytes_of_text(",\"certified_source\":"));
		jsontext_quote(out, bytes_of_text(origin->certified_source));
	}
	if (origin->run > 0) {
		char run[32];

		snprintf(run, sizeof run, ",\"run\":%llu", (unsigned long long)origin->run);
		buffer_append(out, bytes_of_text(run));
	}
	if (origin->produced > 0) {
		snprintf(produced, sizeof produced, ",\"produced\":%lld", (long long)origin->produced);
		buffer_append(out, bytes_of_text(produced));
	}
}

/* How the line of a record begins; the same for all records of a batch. */
static void put_front(struct buffer *out, const struct record_origin *origin)
{
	char from[ID_TEXT_SIZE];

	id_format(&origin->from, from);
	buffer_append(out, bytes_of_text("{\"stream\":"));
	jsontext_quote(out, bytes_of_text(origin->stream));
	buffer_append(out, bytes_of_text(",\"from\":\""));
	buffer_append(out, bytes_of_text(from));
	buffer_append(out, bytes_of_text("\""));
	if (origin->host) {
		buffer_append(out, bytes_of_text(",\"host\":"));
		jsontext_quote(out, bytes_of_text(origin->host));
	}
	put_stamp(out, origin);
}

static struct bytes numbers_of(const struct record_origin *origin, uint64_t at, struct bytes record, char text[NUMBERS_MAX])
{
	uint64_t offset = origin->sequence + at;
	char cursor[RESUME_CURSOR_TEXT_SIZE];
	int size = 0;

	if (origin->has_cursor) {
		resume_cursor_format(resume_cursor_after(offset, (uint64_t)origin->produced, record), cursor);
		size = snprintf(text, NUMBERS_MAX, ",\"cursor\":\"%s\"", cursor);
	}
	size += snprintf(text + size, NUMBERS_MAX - (size_t)size, ",\"seq\":%llu,\"ts\":%lld%s", (unsigned long long)offset,
		(long long)origin->wall, offset < origin->again ? ",\"again\":true" : "");
	if (origin->status)
		size += snprintf(text + size, NUMBERS_MAX - (size_t)size, ",\"status\":%u", *origin->status);
	ASSERT(size > 0 && size < NUMBERS_MAX);
	return bytes_of(text, (size_t)size);
}

/* The record in slices, so that 16 MiB of control characters do not need 96 MiB of room at once. */
struct slices {
	struct bytes rest;
	bool is_utf8;
};

static struct slices slices_of(struct bytes record)
{
	return (struct slices){record, bytes_are_utf8(record)};
}

static struct bytes name_of(const struct slices *slices)
{
	return bytes_of_text(slices->is_utf8 ? ",\"data\":\"" : ",\"data_b64\":\"");
}

/* Writes the next slice, at most PEN_ROOM bytes, and returns the position after it. */
static uint8_t *write_slice(uint8_t *at, struct slices *slices)
{
	size_t most = slices->is_utf8 ? ESCAPE_SLICE : BASE64_SLICE;
	struct bytes slice = {slices->rest.data, slices->rest.size < most ? slices->rest.size : most};

	slices->rest = (struct bytes){slice.data + slice.size, slices->rest.size - slice.size};
	return slices->is_utf8 ? jsontext_escape(at, slice) : base64_encode(at, slice);
}

/* Most that write_slice will write next. */
static size_t slice_room(const struct slices *slices)
{
	size_t most = slices->is_utf8 ? slices->rest.size * JSONTEXT_ESCAPED_MAX : base64_size(slices->rest.size);

	return most < PEN_ROOM ? most : PEN_ROOM;
}

static void write_bytes(struct pen *pen, struct bytes data)
{
	memcpy(framing_pen_room(pen, data.size), data.data, data.size);
	pen->at += data.size;
}

static void write_data(struct pen *pen, struct bytes record)
{
	struct slices slices = slices_of(record);

	write_bytes(pen, name_of(&slices));
	while (slices.rest.size > 0)
		pen->at = write_slice(framing_pen_room(pen, slice_room(&slices)), &slices);
	write_bytes(pen, bytes_of_text("\"}\n"));
}

/* Returns the offset, from `at` on, of the next record that is in the batch. */
static uint64_t next_picked(struct bytes picked, uint64_t at)
{
	while (at / 8 < picked.size && !picking_bit(picked, at))
		at++;
	return at;
}

enum error framing_write_json(
	struct output *output, struct bytes records, const struct record_origin *origin, uint64_t most)
{
	struct pen pen = {.output = output};
	struct buffer front = {0};
	struct bytes record;

	ASSERT(origin);
	put_front(&front, origin);
	for (uint64_t i = 0, at = 0; i < most && records_next(&records, &record); i++, at++) {
		char numbers[NUMBERS_MAX];

		at = next_picked(origin->picked, at);
		write_bytes(&pen, buffer_bytes(&front));
		write_bytes(&pen, numbers_of(origin, at, record, numbers));
		write_data(&pen, record);
	}
	framing_pen_lift(&pen);
	buffer_fini(&front);
	return OK;
}

void framing_put_json(struct buffer *out, struct bytes record, const struct record_origin *origin)
{
	struct slices slices = slices_of(record);
	char numbers[NUMBERS_MAX];

	ASSERT(origin);
	put_front(out, origin);
	buffer_append(out, numbers_of(origin, 0, record, numbers));
	buffer_append(out, name_of(&slices));
	while (slices.rest.size > 0) {
		uint8_t *at = buffer_extend(out, slice_room(&slices));

		out->size = (size_t)(write_slice(at, &slices) - out->data);
	}
	buffer_append(out, bytes_of_text("\"}\n"));
}
