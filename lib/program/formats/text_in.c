/*
 * text_in.c - see text_in.h.
 *
 *      put -> decode -> data  [ done | last record | next ... | partly here ]
 *                                    ^ last.start  ^ start
 *
 * What cannot be decoded ends the input where it stands: the records before it still come.
 */
#include "program/formats/text_in.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/encoding.h"
#include "core/base/memory.h"
#include "core/wire/json_scan.h"

enum layout {
	LAYOUT_OPEN,    /* the first value decides */
	LAYOUT_LINES,   /* one value a line */
	LAYOUT_VALUES,  /* values that take several lines, or share one */
	LAYOUT_FIRST,   /* in an array: a value or ] comes */
	LAYOUT_ELEMENT, /* a value comes */
	LAYOUT_BETWEEN, /* a comma or ] comes */
	LAYOUT_OVER     /* nothing may come any more */
};

/* How far a value was looked through that is not whole yet. */
struct scan {
	size_t at; /* from the value's start on */
	struct json_skip skip;
};

struct text_in {
	enum text_form form;
	size_t record_max;
	struct encoding_reader decoder; /* its problem lies behind `data` */
	struct buffer data;
	bool ended;
	bool is_foreign;
	size_t start;       /* of the next record */
	uint64_t line;      /* on which it begins */
	size_t searched;    /* bytes after start that hold no end of a line */
	uint64_t joined;    /* ends of lines inside the next record */
	size_t joined_size; /* what was read of it before; it must be more now */
	bool has_lf;        /* an LF was found */
	bool is_old_mac;    /* CR ends a line */
	enum layout layout;
	struct scan scan;
	struct {
		size_t start;
		uint64_t line;
	} last; /* the record that was returned, or the one that is looked for */
	const char *problem;
	bool is_passing; /* the next record is too long, and dropped as it comes */
};

struct text_in *text_in_new(enum text_form form, size_t record_max)
{
	struct text_in *text = memory_new(sizeof *text);

	text->form = form;
	text->record_max = record_max;
	text->line = text->last.line = 1;
	return text;
}

void text_in_free(struct text_in *text)
{
	if (!text)
		return;
	encoding_reader_fini(&text->decoder);
	buffer_fini(&text->data);
	memory_free(text);
}

/* ---- decoding ---- */

static void decode(struct text_in *text, struct bytes input)
{
	(void)encoding_reader_put(&text->decoder, input, text->ended, &text->data);
	text->is_foreign |= encoding_reader_has_mark(&text->decoder);
}

void text_in_put(struct text_in *text, struct bytes input)
{
	ASSERT(!text->ended);
	buffer_drop_front(&text->data, text->start);
	text->start = text->last.start = 0;
	decode(text, input);
}

void text_in_end(struct text_in *text)
{
	text->ended = true;
	decode(text, bytes_of(NULL, 0));
}

/* ---- what both forms need ---- */

static enum text_status fail(struct text_in *text, const char *problem)
{
	text->problem = problem;
	return TEXT_BAD;
}

static const char too_long[] = "the record that begins here is longer than the maximum";
static const char open_string[] = "a JSON string is not closed on its line";
static const char open_quote[] = "a quote opens a field and is never closed";

static size_t left(const struct text_in *text)
{
	return text->data.size - text->start;
}

/* There is no whole record. */
static enum text_status wait_or_end(struct text_in *text)
{
	if (left(text) > text->record_max)
		return fail(text, text->joined > 0 ? open_quote : too_long);
	if (text->decoder.problem)
		return fail(text, text->decoder.problem);
	return text->ended ? TEXT_END : TEXT_WAIT;
}

/* ---- lines ---- */

/* *end: the position of what ends the next line. */
static bool find_end(struct text_in *text, size_t *end)
{
	size_t from = text->start + text->searched;
	const uint8_t *at = NULL;

	if (from < text->data.size)
		at = memchr(text->data.data + from, text->is_old_mac ? '\r' : '\n', text->data.size - from);
	if (at)
		*end = (size_t)(at - text->data.data);
	else
		text->searched = left(text);
	return at != NULL;
}

static bool is_from_old_mac(const struct text_in *text)
{
	return text->ended && !text->decoder.problem && !text->has_lf && !text->is_old_mac && left(text) > 0 &&
	       text->data.data[text->data.size - 1] == '\r';
}

static enum text_status next_line(struct text_in *text, struct bytes *record)
{
	size_t end = text->data.size, size;
	bool has_end = find_end(text, &end);

	if (!has_end && is_from_old_mac(text)) {
		text->is_old_mac = text->is_foreign = true;
		text->searched = 0;
		has_end = find_end(text, &end);
	}
	if (text->form == TEXT_LINE_STARTS && end - text->start > text->record_max) {
		*record = bytes_of(text->data.data + text->start, text->record_max + 1);
		return TEXT_RECORD;
	}
	if (!has_end && (!text->ended || text->decoder.problem || left(text) == 0))
		return wait_or_end(text);
	if (!has_end && text->joined > 0 && left(text) == text->joined_size)
		return fail(text, open_quote);
	size = end - text->start;
	text->has_lf = text->has_lf || (has_end && !text->is_old_mac);
	if (size > 0 && text->data.data[end - 1] == '\r' && (has_end || text->is_foreign)) {
		text->is_foreign |= text->line == 1;
		size--;
	}
	if (size > text->record_max)
		return fail(text, text->joined > 0 ? open_quote : too_long);
	*record = bytes_of(text->data.data + text->start, size);
	text->start = end + has_end;
	text->searched = 0;
	text->line += 1 + text->joined;
	text->joined = 0;
	return TEXT_RECORD;
}

/* ---- JSON ---- */

static bool is_one_of(uint8_t byte, const char *set)
{
	return byte != '\0' && strchr(set, byte);
}

static bool is_blank(uint8_t byte)
{
	return byte <= ' ' && is_one_of(byte, " \t\r\n");
}

/* Moves on by `size` bytes and counts their lines. */
static void pass(struct text_in *text, size_t size)
{
	for (size_t i = 0; i < size; i++)
		text->line += text->data.data[text->start + i] == '\n';
	text->start += size;
	text->searched = 0;
	text->scan = (struct scan){0};
}

static void pass_blanks(struct text_in *text)
{
	size_t size = 0;

	while (size < left(text) && is_blank(text->data.data[text->start + size]))
		size++;
	if (size > 0)
		pass(text, size);
	text->last.start = text->start;
	text->last.line = text->line;
}

/* Finds the end of the value at `start`: TEXT_RECORD, and scan.at is its size. */
static enum text_status scan_value(struct text_in *text)
{
	const uint8_t *value = text->data.data + text->start;
	struct scan *scan = &text->scan;
	struct json_scan rest = {value + scan->at, value + left(text)};
	enum json_stop stop;

	do
		stop = json_skip(&rest, &scan->skip);
	while (stop == JSON_STOP_BAD_ESCAPE);   /* the reader of the record reports it */
	scan->at = (size_t)(rest.at - value);
	if (stop == JSON_STOP_LINE_FEED) /* with shorter reads, the size would have failed first */
		return fail(text, scan->at - 1 > text->record_max && !text->is_passing ? too_long : open_string);
	if (stop == JSON_STOP_END) {
		scan->at += scan->at == 0 && !text->is_passing;   /* a stray delimiter is a record of its own */
		return TEXT_RECORD;
	}
	if (scan->skip.place == JSON_IN_WORD && text->ended && !text->decoder.problem)
		return TEXT_RECORD;
	if (text->ended && !text->decoder.problem)
		return fail(text, "the JSON value that begins here is incomplete");
	return wait_or_end(text);
}

static enum text_status take_value(struct text_in *text, struct bytes *record)
{
	enum text_status status = scan_value(text);
	size_t size = text->scan.at;

	if (status != TEXT_RECORD)
		return status;
	if (size > text->record_max)
		return fail(text, too_long);
	*record = bytes_of(text->data.data + text->start, size);
	pass(text, size);
	return TEXT_RECORD;
}

/* Looks at the first value: is it alone on its line? */
static enum text_status choose_layout(struct text_in *text)
{
	const uint8_t *value = text->data.data + text->start;
	enum text_status status;
	size_t at;

	if (value[0] == '[') {
		text->layout = LAYOUT_FIRST;
		pass(text, 1);
		return TEXT_RECORD;
	}
	if (value[0] != '{') {
		text->layout = LAYOUT_LINES;
		return TEXT_RECORD;
	}
	status = scan_value(text);
	if (status != TEXT_RECORD)
		return status;
	for (at = text->scan.at; at < left(text) && is_blank(value[at]) && value[at] != '\n'; at++)
		;
	if (at == left(text) && !text->ended) {
		text->scan = (struct scan){0};
		return wait_or_end(text);
	}
	text->layout = memchr(value, '\n', text->scan.at) || (at < left(text) && value[at] == '{') ? LAYOUT_VALUES
												   : LAYOUT_LINES;
	text->scan = (struct scan){0};
	return TEXT_RECORD;
}

/* Takes what stands between the elements of an array. */
static enum text_status step_in_array(struct text_in *text)
{
	uint8_t byte = text->data.data[text->start];

	if (text->layout == LAYOUT_OVER)
		return fail(text, "unexpected text follows the JSON array");
	if (byte == ']' && text->layout != LAYOUT_ELEMENT)
		text->layout = LAYOUT_OVER;
	else if (byte == ',' && text->layout == LAYOUT_BETWEEN)
		text->layout = LAYOUT_ELEMENT;
	else
		return fail(text, text->layout == LAYOUT_BETWEEN
					  ? "there is no comma between two elements of the JSON array"
					  : "there is an extra comma in the JSON array");
	pass(text, 1);
	return TEXT_RECORD;
}

static enum text_status next_value(struct text_in *text, struct bytes *record)
{
	enum text_status status = TEXT_RECORD;

	while (status == TEXT_RECORD) {
		pass_blanks(text);
		if (left(text) == 0) {
			bool is_open = text->layout >= LAYOUT_FIRST && text->layout != LAYOUT_OVER;

			return is_open && text->ended && !text->decoder.problem ? fail(text, "the JSON array is not closed")
								      : wait_or_end(text);
		}
		if (text->layout == LAYOUT_OPEN) {
			status = choose_layout(text);
		} else if (text->layout == LAYOUT_LINES) {
			return next_line(text, record);
		} else if (text->layout == LAYOUT_VALUES) {
			return take_value(text, record);
		} else if (text->layout >= LAYOUT_BETWEEN || is_one_of(text->data.data[text->start], ",]")) {
			status = step_in_array(text);
		} else {
			status = take_value(text, record);
			if (status == TEXT_RECORD)
				text->layout = LAYOUT_BETWEEN;
			return status;
		}
	}
	return status;
}

/* ---- records that are too long ---- */

/* Drops what was looked through; more of the record comes. */
static enum text_status drop(struct text_in *text, size_t size)
{
	struct json_skip skip = text->scan.skip;

	pass(text, size);
	text->scan.skip = skip;
	return wait_or_end(text);
}

static enum text_status pass_line(struct text_in *text)
{
	size_t end;

	if (!find_end(text, &end)) {
		text->is_passing = !text->ended;
		return drop(text, left(text));
	}
	pass(text, end + 1 - text->start);
	return TEXT_RECORD;
}

static enum text_status pass_value(struct text_in *text)
{
	enum text_status status;

	if (left(text) == 0)
		return wait_or_end(text);
	status = scan_value(text);
	if (status == TEXT_BAD && text->problem == too_long)
		text->problem = NULL;   /* as we know */
	else if (status == TEXT_BAD)
		return status;
	if (status != TEXT_RECORD)
		return drop(text, text->scan.at);
	pass(text, text->scan.at);
	text->layout = text->layout == LAYOUT_VALUES ? LAYOUT_VALUES : LAYOUT_BETWEEN;
	return TEXT_RECORD;
}

/* Returns TEXT_RECORD once the record is passed. */
static enum text_status go_on_passing(struct text_in *text)
{
	bool is_line = text->form != TEXT_JSON || text->layout <= LAYOUT_LINES;
	enum text_status status = is_line ? pass_line(text) : pass_value(text);

	text->is_passing = text->is_passing && status != TEXT_RECORD;
	return status;
}

bool text_in_pass_long(struct text_in *text)
{
	if (text->problem != too_long)
		return false;
	text->problem = NULL;
	text->is_passing = true;
	text->scan = (struct scan){0};
	if (text->layout == LAYOUT_OPEN && memchr(text->data.data + text->start, '\n', left(text)))
		text->layout = LAYOUT_VALUES;   /* it takes several lines */
	return true;
}

bool text_in_is_empty(const struct text_in *text)
{
	return left(text) == 0 && text->decoder.held_size == 0;
}

/* ---- the records ---- */

enum text_status text_in_next(struct text_in *text, struct bytes *record)
{
	if (text->problem)
		return TEXT_BAD;
	if (text->is_passing) {
		enum text_status status = go_on_passing(text);

		if (status != TEXT_RECORD)
			return status;
	}
	text->last.start = text->start;
	text->last.line = text->line;
	return text->form != TEXT_JSON ? next_line(text, record) : next_value(text, record);
}

uint64_t text_in_line(const struct text_in *text)
{
	return text->last.line;
}

const char *text_in_problem(const struct text_in *text)
{
	return text->problem;
}

bool text_in_is_foreign(const struct text_in *text)
{
	return text->is_foreign;
}

bool text_in_has_json_lines(const struct text_in *text)
{
	return text->form == TEXT_JSON && text->layout == LAYOUT_LINES;
}

void text_in_again(struct text_in *text, enum text_form form)
{
	text->form = form;
	text->start = text->last.start;
	text->line = text->last.line;
	text->searched = 0;
	text->joined = 0;
	text->layout = LAYOUT_OPEN;
	text->scan = (struct scan){0};
}

bool text_in_again_with_cr(struct text_in *text)
{
	if (text->has_lf || text->is_old_mac)
		return false;
	text->is_old_mac = text->is_foreign = true;
	text_in_again(text, text->form);
	return true;
}

void text_in_join(struct text_in *text)
{
	text->joined = text->line - text->last.line;
	text->searched = text->joined_size = text->start - text->last.start;
	text->start = text->last.start;
	text->line = text->last.line;
}

enum text_status text_in_peek(struct text_in *text, struct bytes *rest)
{
	bool is_cut = left(text) > text->record_max;

	if (text->problem)
		return TEXT_BAD;
	if (!is_cut && (!text->ended || text->decoder.problem))
		return wait_or_end(text);
	*rest = bytes_of(text->data.data + text->start, is_cut ? text->record_max + 1 : left(text));
	return TEXT_RECORD;
}
