/*
 * framing_json.c - a record as one JSON object per line.
 *
 *     {"stream":"logs","from":"<64 digits>","seq":17,"ts":1700000000000,"data":"hello"}
 *
 * The member is "data" if the bytes are UTF-8, and "data_b64" otherwise, so that every record survives a trip through
 * text unchanged. What is written can be read back. The members that say where a record came from are then ignored: a
 * consumer learns that from the network, not from the data.
 */
#include "cmd/formats/framing_internal.h"

#include <stdio.h>
#include <string.h>

#include <jansson.h>

#include "base/check.h"
#include "cmd/formats/jsontext.h"
#include "node/node.h"
#include "os/stdio.h"

#define ESCAPE_SLICE (PEN_ROOM / JSONTEXT_ESCAPED_MAX)
#define BASE64_SLICE (PEN_ROOM / 4 * 3)   /* a multiple of 3, so that slices join without padding */
#define OTHER_MEMBERS_MAX 65536           /* bytes that a line may hold besides its record */
#define NUMBERS_MAX 96                    /* length of the text around "seq" and "ts" */

/* ---- reading ---- */

/* Decodes the member that holds the record into reader->decoded. */
static enum error decode_member(struct record_reader *reader, const json_t *object)
{
	const json_t *data = json_object_get(object, "data"), *base64 = json_object_get(object, "data_b64");
	const json_t *member = data ? data : base64;
	struct bytes text;

	if (!json_is_object(object))
		return framing_fail(reader, ERROR_MALFORMED, "not a JSON object");
	if (!member || (data && base64))
		return framing_fail(reader, ERROR_MALFORMED, "needs one of the members \"data\" and \"data_b64\"");
	if (!json_is_string(member))
		return framing_fail(reader, ERROR_MALFORMED, "\"%s\" is not a string", data ? "data" : "data_b64");
	text = bytes_of(json_string_value(member), json_string_length(member));
	buffer_clear(&reader->decoded);
	if (data)
		buffer_append(&reader->decoded, text);
	else if (!jsontext_from_base64(text, &reader->decoded))
		return framing_fail(reader, ERROR_MALFORMED, "\"data_b64\" is not base64");
	return OK;
}

/* What jansson cannot read. Its own words would repeat the input. */
static const char *fault_of(const json_error_t *problem)
{
	static const struct {
		enum json_error_code code;
		const char *text;
	} faults[] = {
		{json_error_stack_overflow, "it is nested too deeply"},
		{json_error_duplicate_key, "an object has a duplicate member"},
		{json_error_numeric_overflow, "a number is too large"},
		{json_error_null_byte_in_key, "the name of a member contains a NUL"},
		{json_error_invalid_utf8, "it is not UTF-8"},
	};

	for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++)
		if (faults[i].code == json_error_code(problem))
			return faults[i].text;
	return "not JSON";
}

/* Integers may have any number of digits: nobody looks at them. */
static enum error decode(struct record_reader *reader, struct bytes text)
{
	json_error_t problem;
	json_t *value = json_loadb((const char *)text.data, text.size,
		JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL, &problem);
	enum error error;

	if (!value)
		return framing_fail(reader, ERROR_MALFORMED, "%s (column %d)", fault_of(&problem), problem.position);
	error = decode_member(reader, value);
	json_decref(value);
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

static struct bytes numbers_of(const struct record_origin *origin, uint64_t at, char text[NUMBERS_MAX])
{
	int size = snprintf(text, NUMBERS_MAX, ",\"seq\":%llu,\"ts\":%lld%s", (unsigned long long)(origin->sequence + at),
		(long long)origin->wall, origin->sequence + at < origin->again ? ",\"again\":true" : "");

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
	return slices->is_utf8 ? jsontext_escape(at, slice) : jsontext_base64(at, slice);
}

/* Most that write_slice will write next. */
static size_t slice_room(const struct slices *slices)
{
	size_t most = slices->is_utf8 ? slices->rest.size * JSONTEXT_ESCAPED_MAX : jsontext_base64_size(slices->rest.size);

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
		write_bytes(&pen, numbers_of(origin, at, numbers));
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
	buffer_append(out, numbers_of(origin, 0, numbers));
	buffer_append(out, name_of(&slices));
	while (slices.rest.size > 0) {
		uint8_t *at = buffer_extend(out, slice_room(&slices));

		out->size = (size_t)(write_slice(at, &slices) - out->data);
	}
	buffer_append(out, bytes_of_text("\"}\n"));
}
