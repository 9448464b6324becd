/*
 * collection_input.c - see collection_input.h.
 *
 *      first line -> FORM_COLUMNS, FORM_SHEET, FORM_CSV, FORM_JSON, or FORM_LIST?: the first 8 MiB show if [... is a list
 *
 * A blank line is no entry, except where it can be one: an empty value in a vec, and the empty key, which stands first
 * in a list that a store prints. An empty line after others comes from an editor.
 */
#include "program/values/collection_input.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/backup/backup_file.h"
#include "core/base/checksum.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "io/os/host.h"
#include "core/base/table.h"
#include "core/wire/json_scan.h"
#include "program/values/field.h"
#include "program/values/values_csv.h"
#include "program/values/values_members.h"
#include "program/values/values_state.h"
#include "program/formats/csv.h"
#include "program/options/options.h"
#include "program/stdio/text_feed.h"
#include "stores/entries/entry_line.h"
#include "stores/values/document.h"
#include "stores/collections/result.h"

#define LINE_MAX_BYTES (8u << 20)
#define KEYS_COMPARED 10000 /* the cost of an insertion grows with the table */
#define WHOLE_INPUT "'set STORE -' stores the whole input"

#define USE_FORMAT "use --format ls to keep quotes and read escapes, or --format csv --separator tab to read quoted fields"

enum form {
	FORM_OPEN,
	FORM_COLUMNS, /* tabs and escapes, as `ls` prints them */
	FORM_SHEET,   /* tabs and quotes */
	FORM_CSV,
	FORM_JSON,
	FORM_LIST,
	FORM_AMBIGUOUS /* `ls` could have printed the first line, which is also valid in another form */
};

/* What is taken as it stands, although it may be a mistake. Each is told once. */
enum input_doubt {
	DOUBT_SEPARATOR,
	DOUBT_EMPTY,
	DOUBT_NAMES,
	DOUBT_JSON,
	DOUBT_OPEN_QUOTE,
	DOUBT_REPEATED_KEY,
	DOUBTS
};

struct collection_input {
	struct collection_shape shape; /* of what is read: of a set, if only keys are */
	enum collection_kind kind;     /* of the store */
	bool has_keys;                 /* only they are read, and one may be any text */
	struct text_feed *text;        /* NULL: has_nul */
	struct feed *feed;
	struct input_format format;
	enum form form;
	struct values_csv csv; /* FORM_CSV; its separator is 0 until the first row is complete */
	struct csv_scan scan;  /* of the record that is being joined */
	bool has_rows;         /* the first row, which may be a header, is past */
	uint64_t line;
	uint64_t count;   /* of entries so far */
	uint64_t skipped; /* the first blank line that was no entry; 0: none */
	uint64_t comment; /* the line that decided the format, if it begins like a comment; 0: it does not */
	char first[VALUES_SHOWN_SIZE]; /* the first key, or the first value of a vec */
	bool has_summary;
	bool keeps_first; /* of two rows with one key */
	bool may_be_listed; /* see entry_line_may_be_listed; only FORM_LIST can rule it out */
	uint64_t repeats; /* of keys */
	struct number_table keys; /* checksums; see count_key */
	bool is_told[DOUBTS];
	unsigned warned;  /* see field_warn */
	struct entry_object object; /* of the last JSON entry */
	uint64_t held;    /* the line of the value of a cell or once, which waits for the end of the input; 0: none */
	struct entry_state state; /* of the last entry */
	struct buffer state_text;
};

struct collection_input *collection_input_open(const struct collection_input_options *options)
{
	struct collection_input *input = memory_new(sizeof *input);

	input->shape = *options->shape;
	input->kind = options->shape->kind;
	input->has_keys = options->has_keys;
	if (options->has_keys)
		input->shape.kind = COLLECTION_SET;
	input->format = options->format;
	input->may_be_listed = true;
	input->keeps_first = options->keeps_first;
	input->has_summary = isatty(STDERR_FILENO);
	input->csv = values_csv_new(&input->shape, options->format.separator);
	if (options->has_nul)
		input->feed = feed_open_null(options->loop, LINE_MAX_BYTES);
	else
		input->text = text_feed_open(options->loop, TEXT_LINE_STARTS, LINE_MAX_BYTES);
	return input;
}

void collection_input_close(struct collection_input *input)
{
	if (!input)
		return;
	feed_close(input->feed);
	text_feed_close(input->text);
	buffer_fini(&input->object.text);
	buffer_fini(&input->state_text);
	number_table_fini(&input->keys);
	memory_free(input);
}

struct entry_state collection_input_state(const struct collection_input *input)
{
	return input->state;
}

uint64_t collection_input_line(const struct collection_input *input)
{
	return input->line;
}

/* ---- the shape of an entry ---- */

static enum part first_part(const struct collection_input *input)
{
	unsigned first = 0;

	while (!collection_has(input->shape.kind, (enum part)first))
		first++;
	return (enum part)first;
}

static bool is_alone(const struct collection_input *input)
{
	return input->shape.kind != COLLECTION_MAP && input->shape.kind != COLLECTION_PQUEUE;
}

static bool holds_one_value(const struct collection_input *input)
{
	return input->kind == COLLECTION_CELL || input->kind == COLLECTION_ONCE;
}

/* ---- what is wrong ---- */

static enum feed_status refuse(const struct collection_input *input, const char *problem)
{
	struct collection_shape store = input->shape;
	struct buffer types = {0};

	store.kind = input->kind;
	collection_types_print(&store, &types);
	report("entry", NULL, "%s: line %" PRIu64 " is not a valid %s for a %s of types %.*s", problem, input->line,
		input->has_keys ? "key" : "entry", collection_kind_name(input->kind), (int)types.size,
		(const char *)types.data);
	if (input->comment > 0 && input->count <= 1)
		report("entry", NULL, "no format has comments: remove line %" PRIu64 " if it is one", input->comment);
	buffer_fini(&types);
	return FEED_BAD;
}

/* Any entry that a store accepts fits into a command of its own. */
static bool is_too_large(const struct collection_input *input, const struct buffer part[PARTS])
{
	size_t size = 0;

	for (unsigned i = 0; i < PARTS; i++)
		if (collection_has(input->shape.kind, (enum part)i))
			size += part[i].size;
	return size > COLLECTION_ENTRY_MAX;
}

static enum feed_status refuse_with_advice(const struct collection_input *input, const char *problem, const char *advice)
{
	char text[2 * VALUES_PROBLEM_SIZE];

	snprintf(text, sizeof text, "%s (%s)", problem, advice);
	return refuse(input, text);
}

/* ---- what may be wrong ---- */

static void tell(struct collection_input *input, enum input_doubt doubt, const char *what)
{
	if (!input->is_told[doubt])
		warn("line %" PRIu64 " %s", input->line, what);
	input->is_told[doubt] = true;
}

static bool is_text(const struct collection_input *input, enum part part)
{
	enum type type = input->shape.type[part];

	return collection_has(input->shape.kind, part) && type_size(type) == 0 && type != TYPE_JSON;
}

static bool is_table(const struct collection_input *input)
{
	return input->form == FORM_CSV || input->form == FORM_SHEET || input->format.has_header;
}

/* Export-Csv of Windows PowerShell begins with such a line. It has no separator, so it cannot be an entry. */
static bool names_type(const struct collection_input *input, struct bytes line)
{
	const char separators[] = {',', ';', '\t', input->format.separator, '\0'};
	size_t size = line.size;

	return input->line == 1 && input->format.kind != INPUT_LS && !is_alone(input) && text_starts_with(line, "#TYPE ") &&
		text_take(&line, separators).size == size;
}

static void count_key(struct collection_input *input, struct bytes key)
{
	bool warns = input->form != FORM_JSON && input->format.kind != INPUT_LS && !is_alone(input) &&
		(is_table(input) || input->kind == COLLECTION_PQUEUE);

	if (!warns && !input->has_summary)
		return;
	struct checksum sum = checksum_of(key);

	if (number_table_get(&input->keys, bytes_get_be64(sum.byte)))
		input->repeats++;
	else if (input->count < KEYS_COMPARED)
		number_table_put(&input->keys, bytes_get_be64(sum.byte), input);
	if (warns && input->repeats > 0)
		tell(input, DOUBT_REPEATED_KEY,
			input->keeps_first ? "repeats a key, so it is not stored: the earlier row stays"
					   : "repeats a key, so it replaces an earlier row");
}

static void doubt(struct collection_input *input, struct bytes line, const struct buffer part[PARTS])
{
	unsigned doubts = field_doubts_of_line(line);

	for (unsigned i = 0; i < PARTS; i++)
		if (collection_has(input->shape.kind, (enum part)i))
			doubts |= field_doubts_of_text((enum part)i, input->shape.type[i], buffer_bytes(&part[i]));
	if (input->form == FORM_CSV)
		doubts &= ~(unsigned)FIELD_QUOTES;
	if (is_alone(input) || input->form != FORM_COLUMNS)
		doubts &= ~(unsigned)FIELD_ESCAPE;
	if (is_alone(input) && input->form == FORM_COLUMNS)
		doubts |= field_doubts_of_whole(input->text, input->shape.type[first_part(input)], line) & FIELD_OPEN_QUOTE;
	if (input->has_keys)
		doubts |= field_doubts_of_whole(input->text, input->shape.type[PART_KEY], line) & FIELD_HEADER;
	if (input->form == FORM_CSV && is_text(input, PART_VALUE) && text_starts_with(buffer_bytes(&part[PART_VALUE]), " ") &&
		!memmem(line.data, line.size, (char[]){input->csv.separator, '"', ' '}, 3) && !is_alone(input))
		tell(input, DOUBT_SEPARATOR, "has a space after its separator: the space is part of the value");
	if (input->shape.kind == COLLECTION_VEC && is_text(input, PART_VALUE) && text_trim(line, " \t").size == 0)
		tell(input, DOUBT_EMPTY, "is blank: it is loaded as a value");
	field_warn(input->line, doubts, &input->warned);
}

/* ---- blank lines ---- */

/* Returns whether a line says nothing. */
static bool is_nothing(struct collection_input *input, struct bytes line)
{
	enum type type = input->shape.type[first_part(input)];

	if (text_trim(line, " \t").size > 0)
		return false;
	if (type_size(type) > 0 || type == TYPE_JSON)
		return true;
	if (is_alone(input))
		return input->shape.kind != COLLECTION_VEC && line.size == 0 && input->count > 0;
	/* `ls` prints an entry of spaces like this. */
	return !text_has(line, '\t') || (input->count > 0 && (input->form != FORM_COLUMNS || !text_has(line, ' ')));
}

/* Separators alone are a spreadsheet's empty row, but spaces could be a key or a value. */
static void doubt_skipped(struct collection_input *input, struct bytes row)
{
	if (row.size > 0 && memchr(row.data, ' ', row.size) && is_text(input, first_part(input)))
		tell(input, DOUBT_EMPTY, "has only whitespace and is skipped");
}

/* ---- the first line ---- */

/* Returns whether an element of an array could be an entry of a list. */
static bool is_listed(const struct collection_input *input, struct bytes element, struct buffer *scratch)
{
	enum part first = first_part(input);
	enum type type = input->shape.type[first];
	struct document_fault fault;
	struct entry_members members;

	buffer_clear(scratch);
	if (!document_read_envelope(element, scratch, &fault))
		return false;
	if (type_size(type) > 0 || (type != TYPE_JSON && element.data[0] == '"'))
		return true;
	entry_members_find(buffer_bytes(scratch), &members);
	return entry_members_have(&members, first);
}

/* Returns whether the input is one array that could be a list of entries, and nothing else. start: see text_in_peek. */
static bool is_list(const struct collection_input *input, struct bytes start)
{
	struct text_in *text = text_in_new(TEXT_JSON, LINE_MAX_BYTES);
	struct buffer scratch = {0};
	struct bytes element;
	enum text_status status;
	size_t count = 0;

	text_in_put(text, start);
	if (start.size <= LINE_MAX_BYTES)
		text_in_end(text);
	while ((status = text_in_next(text, &element)) == TEXT_RECORD && is_listed(input, element, &scratch))
		count++;
	buffer_fini(&scratch);
	text_in_free(text);
	return count > 0 && (status == TEXT_END || status == TEXT_WAIT);
}

/* All of the input is JSON, or its lines are keys or values that begin like it. */
static enum feed_status decide_list(struct collection_input *input)
{
	struct bytes start;
	enum feed_status status = text_feed_peek(input->text, &start);

	if (status != FEED_RECORD)
		return status;
	input->form = text_starts_with(text_trim(start, TEXT_SPACE), "{") || is_list(input, start) ? FORM_JSON : FORM_COLUMNS;
	input->may_be_listed = entry_line_may_be_listed(input->kind, start);
	if (input->form != FORM_JSON && is_text(input, first_part(input)))
		tell(input, DOUBT_JSON, "is read as text, because the input is not one JSON array of strings or entries");
	text_in_again(text_feed_text(input->text), input->form == FORM_JSON ? TEXT_JSON : TEXT_LINES);
	return FEED_RECORD;
}

/* Returns whether a line is the beginning of a JSON text. *is_whole: it is all of one. */
static bool begins_json(struct bytes line, bool *is_whole)
{
	struct document_fault fault;
	struct buffer value = {0};

	*is_whole = document_read_envelope(line, &value, &fault);
	buffer_fini(&value);
	return *is_whole || fault.at == line.size;
}

/* Excel reads a first line such as "sep=;" as the name of the separator. */
static bool names_separator(struct bytes line)
{
	return line.size == strlen("sep=;") && memcmp(line.data, "sep=", strlen("sep=")) == 0 && line.data[line.size - 1] != '"';
}

/* Returns whether `ls` could have printed the line. */
static bool is_plain_row(const struct collection_input *input, struct bytes line)
{
	struct buffer part[PARTS] = {{0}};
	char problem[VALUES_PROBLEM_SIZE];
	enum error error = values_read_columns(&input->shape, VALUES_QUOTES_STAY, line, part, problem);

	for (unsigned i = 0; i < PARTS; i++)
		buffer_fini(&part[i]);
	return error == OK;
}

/* A line without a TAB cannot be a line of columns. choose_tabs refines FORM_COLUMNS when the first row is complete. */
static enum form choose_table(const struct collection_input *input, struct bytes line)
{
	struct bytes rest = line, first = text_take(&rest, "\t");

	if (is_alone(input))
		return input->format.has_header && names_separator(line) && first.size == line.size ? FORM_CSV : FORM_COLUMNS;
	if (first.size < line.size)
		return line.data[0] != '"' && csv_is_open(&(struct csv_scan){0}, first, ",;") ? FORM_AMBIGUOUS : FORM_COLUMNS;
	bool is_csv = text_has(line, ',') || text_has(line, ';') || names_separator(line) || text_starts_with(line, "\"");

	return is_csv ? FORM_CSV : FORM_COLUMNS;
}

static enum form choose(const struct collection_input *input, struct bytes line, struct buffer part[PARTS])
{
	struct bytes json = text_trim(line, " \t");
	bool is_json = input->shape.type[first_part(input)] == TYPE_JSON, is_whole;
	char problem[VALUES_PROBLEM_SIZE];

	if (input->format.kind != INPUT_DETECT)
		return input->format.kind == INPUT_DUMP ? FORM_JSON : input->format.kind == INPUT_LS ? FORM_COLUMNS : FORM_CSV;
	if (json.size == 0 || (json.data[0] != '{' && json.data[0] != '[') || input->format.has_header)
		return choose_table(input, line);
	struct bytes first = json_take_value(&(struct json_scan){json.data, line.data + line.size});

	if (!is_alone(input) && is_plain_row(input, line))
		return text_has(first, '\t') && begins_json(first, &is_whole) ? FORM_AMBIGUOUS : FORM_COLUMNS;
	/* An entry has a comma between its parts, and a colon in each. A key such as {6F96} has neither. */
	if (!is_alone(input))
		return first.size < json.size && !text_has(first, ',') ? choose_table(input, line) : FORM_JSON;
	bool is_begun = begins_json(json, &is_whole);

	if (json.data[0] == '[')
		return is_begun && !(is_json && is_whole) ? FORM_LIST : FORM_COLUMNS;
	if (input->has_keys || (!text_has(first, ':') && text_ends_with(first, "}")))
		return FORM_COLUMNS;
	if (input->kind == COLLECTION_SET && is_begun && !is_whole)
		return FORM_LIST;
	/* A value of type json may be an object too, but then it lacks the member of an entry. */
	return is_json && is_whole && values_read_entry(&input->shape, json, part, problem) != OK ? FORM_COLUMNS : FORM_JSON;
}

/* The first line exceeds the limit. Only JSON can have several entries in a line; any other form refuses it. */
static enum form choose_for_long_line(const struct collection_input *input, struct bytes start)
{
	if (input->format.kind != INPUT_DETECT || input->format.has_header)
		return input->format.kind == INPUT_DUMP ? FORM_JSON : FORM_COLUMNS;
	if (start.data[0] == '{')
		return input->has_keys ? FORM_COLUMNS : FORM_JSON;
	if (start.data[0] != '[' || !is_alone(input))
		return start.data[0] == '[' ? FORM_JSON : FORM_COLUMNS;
	if (input->shape.type[first_part(input)] != TYPE_JSON)
		return FORM_LIST;
	report("entry", NULL, "line %" PRIu64 " is read as one JSON value; --format dump loads each element of an array", input->line);
	return FORM_COLUMNS;
}

static enum feed_status refuse_two_ways(const struct collection_input *input, const char *advice)
{
	report("entry", NULL, "line %" PRIu64 " can be read in two ways: %s", input->line, advice);
	return FEED_BAD;
}

/* Sets the form, in which the line is then read again. Returns false after an error message. */
static bool begin_entries(struct collection_input *input, struct bytes line, struct buffer part[PARTS])
{
	input->form = line.size > LINE_MAX_BYTES ? choose_for_long_line(input, line) : choose(input, line, part);
	input->comment = text_starts_with(line, "#") || text_starts_with(line, "//") ? input->line : 0;
	text_in_again(text_feed_text(input->text), input->form == FORM_JSON ? TEXT_JSON : TEXT_LINES);
	if (input->form == FORM_AMBIGUOUS)
		(void)refuse_two_ways(input, "use --format ls to split it at its TAB, or else --format dump or --format csv");
	return input->form != FORM_AMBIGUOUS;
}

/* ---- entries ---- */

static enum error read_columns(const struct collection_input *input, struct bytes row, struct buffer part[PARTS],
	char problem[VALUES_PROBLEM_SIZE])
{
	enum values_quotes quotes = input->form == FORM_SHEET ? VALUES_QUOTES_GO : VALUES_QUOTES_STAY;
	enum error error = values_read_columns(&input->shape, quotes, row, part, problem);
	char other[VALUES_PROBLEM_SIZE];

	if (input->form == FORM_SHEET || input->format.kind == INPUT_LS)
		return error;
	/* A line that is valid only without its quotes has one meaning. */
	if (error != OK && !text_has(row, '\n') && values_read_columns(&input->shape, VALUES_QUOTES_GO, row, part, other) == OK)
		return OK;
	if (is_alone(input))
		return error;
	if (text_has(row, '\n') || field_has_quoted_text(&input->shape, row))
		snprintf(problem, VALUES_PROBLEM_SIZE, "it has a text in quotes (" USE_FORMAT ")");
	else if (text_trim(row, " \t").size == 0 && text_has(row, ' '))
		snprintf(problem, VALUES_PROBLEM_SIZE, "it has only whitespace (remove it, or use --format ls to load it)");
	else
		return error;
	return ERROR_MALFORMED;
}

/* Returns whether `ls` could have printed the JSON record as one key or value. */
static bool may_be_ls(const struct collection_input *input)
{
	return input->format.kind == INPUT_DETECT && values_state_is_required(&input->shape);
}

/* For the first JSON record, which is valid. Refuses it if `ls` could have printed the input. */
static enum feed_status check_first_json(struct collection_input *input, struct bytes record)
{
	if (input->shape.type[first_part(input)] == TYPE_JSON && !text_in_has_json_lines(text_feed_text(input->text)))
		return FEED_RECORD;
	if (!input->may_be_listed)
		return FEED_RECORD;
	if (!entry_line_is_dumped(input->kind, record) || (text_has(record, '\n') && input->kind == COLLECTION_SET))
		return refuse_two_ways(input,
			input->has_keys ? "print the keys of a JSON array with jq -r '.[]', "
					  "or end each key with a NUL and use -0"
					: "use --format ls to load each line whole, as ls prints it, "
					  "or --format dump to load the entries in its JSON");
	if (text_has(record, '\n') && input->kind == COLLECTION_VEC)
		tell(input, DOUBT_JSON,
			"begins a dump, whose entries are loaded: --format dump confirms, and --format ls loads its lines");
	return FEED_RECORD;
}

static bool read_object(struct collection_input *input, struct bytes record, struct buffer part[PARTS],
	char problem[VALUES_PROBLEM_SIZE])
{
	const struct entry_members *members = &input->object.members;

	if (values_read_object(&input->shape, record, part, &input->object, problem) != OK)
		return false;
	if (input->object.text.size == 0)
		return true;
	if (!values_members_check(input->kind, members, problem))
		return false;
	return input->has_keys ||
		(values_state_read(input->kind, members->value[MEMBER_STATE], &input->state, &input->state_text, problem) == OK &&
			(members->value[MEMBER_READY_AT].size == 0 ||
				values_state_delay(members->value[MEMBER_READY_AT], host_wall(), &input->state, problem) == OK));
}

static enum feed_status read_json(struct collection_input *input, struct bytes record, struct buffer part[PARTS])
{
	char problem[VALUES_PROBLEM_SIZE] = "it is a bare value, but earlier lines were read as lines of dump";
	enum part first = first_part(input);
	bool is_valid = false;

	input->state = (struct entry_state){0};
	if (!is_alone(input) || record.size == 0 || record.data[0] == '{')
		is_valid = read_object(input, record, part, problem);
	else if (!may_be_ls(input) || input->count == 0 || !text_in_has_json_lines(text_feed_text(input->text)))
		is_valid = values_read_alone(&input->shape, first, record, &part[first], problem) == OK;
	if (is_valid)
		return input->count == 0 && may_be_ls(input) ? check_first_json(input, record) : FEED_RECORD;
	return may_be_ls(input) && !input->has_keys
		? refuse_with_advice(input, problem, "to load each line whole, as ls prints it, use --format ls")
		: refuse(input, problem);
}

/* Returns false after an error message. */
static bool check_line(const struct collection_input *input, struct bytes line)
{
	struct collection_shape store = input->shape;
	enum line_content entry = input->format.kind == INPUT_DETECT ? LINE_OF_ENTRY : LINE_OF_DECLARED_ENTRY;

	store.kind = input->kind;
	enum line_flaw flaw = entry_line_check(&store, input->has_keys ? LINE_OF_KEY : entry, line);

	if (flaw == LINE_HAS_NUL)
		(void)refuse_with_advice(input, "it has a NUL byte",
			input->has_keys ? "if NUL ends each key, add -0"
					: "load reads the output of dump, but not that of -0; UTF-16 needs a byte-order mark");
	if (flaw == LINE_IS_ENTRY && !input->has_keys)
		(void)refuse_with_advice(input, "it is a line of dump, but the input is not read as one",
			"load it separately and without --header, or use --format ls");
	if (flaw == LINE_IS_ENTRY && input->has_keys)
		(void)refuse_with_advice(input, "it has the form of a whole entry",
			"list only the keys, with 'ls -o key' and no -j; for a key of this form, use -0 in both commands");
	return flaw == LINE_IS_CLEAR;
}

static enum feed_status read_row(struct collection_input *input, struct bytes record, struct buffer part[PARTS])
{
	bool may_be_header = input->count == 0 && !input->has_rows && !input->has_keys;
	char problem[VALUES_PROBLEM_SIZE];
	enum error error = input->form == FORM_CSV ? values_csv_read(&input->csv, record, part, problem)
						   : read_columns(input, record, part, problem);

	input->has_rows = true;
	if (error == ERROR_BAD_TEXT && may_be_header)
		return refuse_with_advice(input, problem, "if the line is a header, use --header");
	if (error == ERROR_MALFORMED && input->format.kind == INPUT_DETECT && input->form != FORM_CSV &&
		!text_has(record, '\t') && input->count <= (input->comment > 0))
		return refuse(input, "it has no TAB, and CSV or JSON must begin in the first line");
	if (error != OK)
		return refuse(input, problem);
	if (may_be_header && input->format.kind == INPUT_DETECT && is_table(input) && !holds_one_value(input))
		tell(input, DOUBT_NAMES,
			input->form == FORM_CSV
				? "is read as CSV and loaded as an entry: use --header to skip it, or --format csv to confirm"
				: "is loaded as an entry: use --header to skip it, or --separator tab to confirm");
	if (input->format.kind != INPUT_LS)
		doubt(input, record, part);
	return FEED_RECORD;
}

static void note_first(struct collection_input *input, const struct buffer part[PARTS])
{
	enum part shown = input->kind == COLLECTION_VEC ? PART_VALUE : PART_KEY;
	struct buffer text = {0}, room = {0};
	enum type type = input->shape.type[shown];

	if (collection_has(input->shape.kind, shown))
		values_field(type, values_shown(shown, type, buffer_bytes(&part[shown]), &room), &text);
	values_quote(buffer_bytes(&text), input->first);
	buffer_fini(&text);
	buffer_fini(&room);
}

static enum feed_status take(struct collection_input *input, struct bytes record, struct buffer part[PARTS])
{
	enum feed_status status = input->form == FORM_JSON ? read_json(input, record, part) : read_row(input, record, part);
	char limit[VALUES_LIMIT_SIZE];

	if (status != FEED_RECORD)
		return status;
	if (is_too_large(input, part)) {
		values_limit(input->kind, limit);
		report("entry", NULL, "line %" PRIu64 ": %s", input->line, limit);
		return FEED_BAD;
	}
	if (input->count > 0 && holds_one_value(input)) {
		report("entry", NULL, "line %" PRIu64 " is a second value, but a %s holds one value; " WHOLE_INPUT, input->line,
			collection_kind_name(input->kind));
		return FEED_BAD;
	}
	if (collection_has(input->shape.kind, PART_KEY))
		count_key(input, buffer_bytes(&part[PART_KEY]));
	if (input->count++ == 0)
		note_first(input, part);
	return FEED_RECORD;
}

/* ---- rows of tables ---- */

enum row_step { ROW_TAKE, ROW_SKIP, ROW_BAD };

/* Only the end of the first row shows whether a spreadsheet wrote it, because a line break in a cell is LF alone. */
static bool may_span_lines(const struct collection_input *input, struct bytes record)
{
	if (input->form != FORM_COLUMNS)
		return true;
	if (input->has_rows)
		return false;
	return text_in_is_foreign(text_feed_text(input->text)) || input->format.has_header ||
		(!is_alone(input) && field_has_quoted_text(&input->shape, record));
}

/* Joins the next line to a record that ends inside quotes, as a cell of a spreadsheet may. ROW_SKIP: it did. */
static enum row_step join_lines(struct collection_input *input, struct bytes record)
{
	struct text_in *text = text_feed_text(input->text);
	const char known[] = {input->form == FORM_CSV ? input->csv.separator : '\t', '\0'};
	const char *separators = known[0] ? known : input->format.kind == INPUT_DETECT ? ",;\t" : ",;";
	bool is_joined = input->scan.scanned > 0, was_broken = input->scan.is_broken;
	bool is_open = csv_is_open(&input->scan, record, separators);

	if (is_joined && input->scan.is_broken && !was_broken) {
		(void)refuse(input, "a quote opens a field, and the next quote, in a later line, does not end it");
		return ROW_BAD;
	}
	if (is_open && (is_joined || may_span_lines(input, record))) {
		text_in_join(text);
		return ROW_SKIP;
	}
	if (is_joined && input->format.kind == INPUT_DETECT && (input->has_rows || !input->format.has_header))
		tell(input, DOUBT_OPEN_QUOTE, "has a quoted field that spans several lines: they are read as one field");
	input->scan = (struct csv_scan){0};
	return ROW_TAKE;
}

static bool find_separator(struct collection_input *input, struct bytes row)
{
	char problem[VALUES_PROBLEM_SIZE];
	const char pair[] = {is_alone(input) ? ',' : values_csv_detect(&input->shape, row, problem), ' '};

	input->csv.separator = pair[0];
	if (pair[0] == '\0') {
		(void)refuse(input, problem);
		return false;
	}
	if (text_has(row, '"'))
		return true;
	if (text_has(row, '\t') || (pair[0] == ',' && text_has(row, ';')))
		tell(input, DOUBT_SEPARATOR,
			"has a TAB or semicolon that is read as text; to split there, use --separator tab or ';'");
	/* In "alice Hello, world" the comma is punctuation. Spreadsheets write no blank after a separator. */
	if (input->format.kind == INPUT_CSV || !memmem(row.data, row.size, pair, 2))
		return true;
	(void)refuse(input, "it has no TAB, and a space follows its comma or semicolon (if it is CSV, use --format csv)");
	return false;
}

/* Chooses the dialect of a file with tabs from its complete first row. Returns false after an error message. */
static bool choose_tabs(struct collection_input *input, struct bytes row)
{
	struct values_csv plain = values_csv_new(&input->shape, '\t'), named = plain;
	bool is_foreign = text_in_is_foreign(text_feed_text(input->text));
	struct bytes rest = row, line = text_take(&rest, "\n");
	bool is_listing = !is_foreign && !input->format.has_header && is_plain_row(input, line);
	bool has_names = !is_alone(input) && values_csv_use_header(&named, row);

	if (has_names && !is_listing) {
		input->form = FORM_CSV;
		input->csv.separator = '\t';
	} else if (has_names && values_csv_has_misplaced_name(&plain, row)) {
		(void)refuse_two_ways(input, "use --header if it names the columns, or --format ls if it is an entry");
		return false;
	} else if (has_names) {
		tell(input, DOUBT_NAMES,
			"has the names of the columns, but is loaded as an entry: --header skips it, and --format ls confirms");
	} else if (is_foreign || (!is_listing && (text_starts_with(row, "\"") || memmem(row.data, row.size, "\t\"", 2)))) {
		input->form = FORM_SHEET;
	}
	return true;
}

/* Returns false, after an error message, if the row has text in a column that the header does not select. */
static bool check_columns(const struct collection_input *input, struct bytes row)
{
	char unused[VALUES_SHOWN_SIZE], problem[VALUES_PROBLEM_SIZE];

	if (!values_csv_find_unused(&input->csv, row, unused))
		return true;
	snprintf(problem, sizeof problem, "it has columns that would be dropped: %s", unused);
	(void)refuse_with_advice(input, problem, "remove them, for example with cut(1)");
	return false;
}

/* The same for a header that does not select the columns. */
static bool check_header(const struct collection_input *input, struct bytes row)
{
	struct values_csv plain = values_csv_new(&input->shape, input->form == FORM_CSV ? input->csv.separator : '\t');

	if (text_has(row, '\r') && !text_has(row, '\n'))
		report("entry", NULL, "line %" PRIu64 " is the header, but has rows after a CR; save the file with LF or CR LF",
			input->line);
	else if (values_csv_has_misplaced_name(&plain, row))
		report("entry", NULL, "line %" PRIu64 " is a header with names in another order than the store's; name every column "
			"as dump does, or read by position with 'tail -n +2' in place of --header", input->line);
	else
		return true;
	return false;
}

static void doubt_header(struct collection_input *input, struct bytes row)
{
	struct csv_fields fields = {.rest = row, .separator = input->form == FORM_CSV ? input->csv.separator : '\t'};
	struct buffer text = {0};
	size_t names = 0;

	while (csv_next_field(&fields, &text))
		names += text.size > 0;
	buffer_fini(&text);
	if (names < input->csv.columns)
		tell(input, DOUBT_NAMES,
			"is skipped as the header but lacks a column name: if it is a title, the header is loaded as an entry");
	else if (is_alone(input) && input->form != FORM_CSV && (names > 1 || text_has(row, ',') || text_has(row, ';')))
		tell(input, DOUBT_NAMES,
			"is a header with separators, but each line is loaded whole; --format csv reads cells");
}

/* Skips what is no entry: the name of the separator, empty rows and the header. */
static enum row_step sort_row(struct collection_input *input, struct bytes row)
{
	bool is_header = input->format.has_header && !input->has_rows;

	/* A line break in the first cell has hidden the TAB from choose_table. */
	if (input->format.kind == INPUT_DETECT && !input->csv.separator && !input->has_rows &&
		memmem(row.data, row.size, "\"\t", 2))
		input->form = FORM_COLUMNS;
	if (input->form == FORM_COLUMNS && !input->has_rows && input->format.kind == INPUT_DETECT && !choose_tabs(input, row))
		return ROW_BAD;
	if (input->form == FORM_CSV) {
		if (!input->has_rows && names_separator(row)) {
			input->csv.separator = input->format.separator ? input->format.separator : (char)row.data[row.size - 1];
			return ROW_SKIP;
		}
		if (!input->csv.separator && !find_separator(input, row))
			return ROW_BAD;
		if (values_csv_is_empty(&input->csv, row) && !is_alone(input)) {
			doubt_skipped(input, row);
			return ROW_SKIP;
		}
		if (!input->has_rows && (is_header || !is_alone(input)))
			is_header |= values_csv_use_header(&input->csv, row);
	}
	if (input->csv.has_names ? !check_columns(input, row) : is_header && !check_header(input, row))
		return ROW_BAD;
	if (is_header && !input->csv.has_names)
		doubt_header(input, row);
	input->has_rows |= is_header;
	return is_header ? ROW_SKIP : ROW_TAKE;
}

static enum row_step prepare_row(struct collection_input *input, struct bytes record)
{
	enum row_step step = input->format.kind == INPUT_LS ? ROW_TAKE : join_lines(input, record);

	if (step != ROW_TAKE)
		return step;
	return check_line(input, record) ? sort_row(input, record) : ROW_BAD;
}

/* With NUL between them, keys are taken byte for byte. */
static enum feed_status next_key(struct collection_input *input, struct buffer part[PARTS])
{
	enum type type = input->shape.type[PART_KEY];
	char problem[VALUES_PROBLEM_SIZE];
	struct bytes record;
	enum feed_status status = feed_next(input->feed, &record);

	if (status != FEED_RECORD)
		return status;
	input->line++;
	buffer_clear(&part[PART_KEY]);
	if (values_parse_part(PART_KEY, type, record, &part[PART_KEY]) == OK)
		return FEED_RECORD;
	values_explain("the key ", type, record, problem);
	return refuse(input, problem);
}

static enum feed_status next_entry(struct collection_input *input, struct buffer part[PARTS])
{
	struct bytes record;

	for (;;) {
		enum feed_status status = input->form == FORM_LIST ? decide_list(input) : FEED_RECORD;
		enum row_step step;

		if (status == FEED_RECORD)
			status = text_feed_next(input->text, &record);
		if (status != FEED_RECORD)
			return status;
		input->line = text_in_line(text_feed_text(input->text));
		if (record.size > LINE_MAX_BYTES) {
			(void)begin_entries(input, record, part);
			continue;
		}
		if (input->form == FORM_OPEN && input->format.kind != INPUT_LS && text_has(record, '\r') &&
			text_in_again_with_cr(text_feed_text(input->text)))
			continue;
		if (input->line == 1 && input->format.kind != INPUT_LS && backup_is_first_line(record)) {
			report("entry", NULL, "the input is a backup file, not a list of entries; use 'mosaik backup restore'");
			return FEED_BAD;
		}
		if (names_type(input, record))
			continue;
		if (input->form != FORM_JSON && is_nothing(input, record)) {
			input->skipped = input->skipped > 0 ? input->skipped : input->line;
			if (text_has(record, '\t'))
				doubt_skipped(input, record);
			continue;
		}
		if (input->form == FORM_OPEN) {
			if (!begin_entries(input, record, part))
				return FEED_BAD;
			continue;
		}
		step = input->form == FORM_JSON ? ROW_TAKE : prepare_row(input, record);
		if (step == ROW_BAD)
			return FEED_BAD;
		if (step == ROW_SKIP)
			continue;
		if (input->skipped > 0 && is_text(input, PART_KEY) && input->shape.kind == COLLECTION_SET) {
			input->line = input->skipped;
			tell(input, DOUBT_EMPTY, "is blank and is skipped");
			input->line = text_in_line(text_feed_text(input->text));
		}
		return take(input, record, part);
	}
}

/* The value is returned only when no second one can follow, so that a refused input changes nothing. */
static enum feed_status next_sole_entry(struct collection_input *input, struct buffer part[PARTS])
{
	enum feed_status status;

	while ((status = next_entry(input, part)) == FEED_RECORD)
		input->held = input->line;
	if (status != FEED_END || input->held == 0)
		return status;
	input->line = input->held;
	input->held = 0;
	return FEED_RECORD;
}

enum feed_status collection_input_next(struct collection_input *input, struct buffer part[PARTS])
{
	if (input->feed)
		return next_key(input, part);
	return holds_one_value(input) ? next_sole_entry(input, part) : next_entry(input, part);
}

void collection_input_summarize(const struct collection_input *input)
{
	const char *format = input->form == FORM_JSON ? "dump" : input->form == FORM_CSV ? "csv" : "ls";

	if (!input->has_summary || input->count == 0)
		return;
	if (input->kind == COLLECTION_VEC)
		inform("rows: %" PRIu64 ", format: %s, first value: '%s'", input->count, format, input->first);
	else if (collection_has(input->shape.kind, PART_KEY))
		inform("rows: %" PRIu64 ", format: %s, first key: '%s', repeated keys: %" PRIu64 "%s", input->count, format,
			input->first, input->repeats, input->count > KEYS_COMPARED ? " of the first 10,000" : "");
}
