/*
 * verbs_answer.c - what the answer to a verb means for stdout and the exit status; see verbs.h.
 */
#include "program/verbs/verbs_internal.h"

#include <stdio.h>
#include <string.h>

#include "program/formats/json_put.h"
#include "program/verbs/job_text.h"
#include "program/values/values.h"
#include "program/options/exit.h"
#include "program/verbs/collection_value.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/pqueue_stamp.h"
#include "core/base/encoding.h"
#include "stores/entries/entry_line.h"
#include "stores/collections/sequence.h"

#define MASK(part) (1u << (part))

/* Some parts of one entry; in a vec, an index instead of a key. */
struct shown {
	unsigned mask;
	struct bytes part[PARTS];
	uint64_t index;
	uint64_t revision;   /* 0: none */
};

/* ---- columns ---- */

static const char *const column_names[VERB_COLUMNS] = {
	[COLUMN_OF_PRIORITY] = "priority", [COLUMN_OF_KEY] = "key", [COLUMN_OF_VALUE] = "value", [COLUMN_OF_INDEX] = "index",
	[COLUMN_OF_REVISION] = "revision"};

bool verb_columns_read(enum collection_kind kind, const char *text, struct columns *out,
	char problem[COLUMNS_PROBLEM_SIZE])
{
	const char *name[VERB_COLUMNS];

	for (unsigned i = 0; i < VERB_COLUMNS; i++) {
		bool is_there = i < PARTS ? collection_has(kind, (enum part)i)
			: kind == (i == COLUMN_OF_INDEX ? COLLECTION_VEC : COLLECTION_MAP);

		name[i] = is_there ? column_names[i] : NULL;
	}
	return columns_read(text, name, VERB_COLUMNS, out, problem);
}

/* Without -o: the parts that are shown. In JSON, the index of a vec comes first. */
static struct columns default_columns(const struct verb_call *call, unsigned mask)
{
	struct columns columns = {0};

	if (call->shape->kind == COLLECTION_VEC && call->options->form == VERB_JSON)
		columns.one[columns.count++] = COLUMN_OF_INDEX;
	for (unsigned i = 0; i < PARTS; i++)
		if (mask & MASK(i))
			columns.one[columns.count++] = i;
	return columns;
}

static void put_json(const struct columns *columns, const struct row_field *field, struct buffer *out)
{
	const char *before = "{";

	for (size_t i = 0; i < columns->count; i++) {
		const struct row_field *one = &field[columns->one[i]];

		if (!one->is_there)
			continue;
		buffer_append(out, bytes_of_text(before));
		values_member(one->name, one->type, one->stored, out);
		before = ",";
	}
	if (*before == '{')
		buffer_append(out, bytes_of_text("{"));
}

/* A single column is written unescaped, as `keys` prints it. */
void verb_put_row(enum verb_form form, const struct columns *columns, const struct row_field *field, struct buffer *out)
{
	bool raw = columns->count == 1 || form == VERB_NUL;

	if (form == VERB_JSON || form == VERB_JSON_OPEN) {
		put_json(columns, field, out);
		if (form == VERB_JSON)
			json_put_close(out, "}\n");
		return;
	}
	for (size_t i = 0; i < columns->count; i++) {
		const struct row_field *one = &field[columns->one[i]];

		if (one->is_there)
			(raw ? type_print : values_field)(one->type, one->stored, out);
		buffer_append(out, bytes_of(form == VERB_NUL ? "\0" : i + 1 < columns->count ? "\t" : "\n", 1));
	}
}

static struct columns shown_columns(const struct verb_call *call, unsigned mask)
{
	return call->options->columns.count > 0 ? call->options->columns : default_columns(call, mask);
}

static void show(const struct verb_call *call, const struct shown *shown, struct buffer *out)
{
	struct buffer room[PARTS] = {{0}};
	struct columns columns = shown_columns(call, shown->mask);
	struct row_field field[VERB_COLUMNS] = {{0}};
	uint8_t index[TYPE_NUMBER_SIZE], revision[TYPE_NUMBER_SIZE];

	if (shown->revision != 0) {
		columns_add(&columns, COLUMN_OF_REVISION);
		type_put_u64(shown->revision, revision);
		field[COLUMN_OF_REVISION] = (struct row_field){true, TYPE_U64, bytes_of(revision, sizeof revision),
			column_names[COLUMN_OF_REVISION]};
	}
	type_put_u64(shown->index, index);
	field[COLUMN_OF_INDEX] = (struct row_field){true, TYPE_U64, bytes_of(index, sizeof index), column_names[COLUMN_OF_INDEX]};
	for (unsigned i = 0; i < PARTS; i++)
		if (shown->mask & MASK(i))
			field[i] = (struct row_field){true, call->shape->type[i],
				values_shown((enum part)i, call->shape->type[i], shown->part[i], &room[i]), column_names[i]};
	verb_put_row(call->options->form, &columns, field, out);
	for (unsigned i = 0; i < PARTS; i++)
		buffer_fini(&room[i]);
}

static void show_value(const struct verb_call *call, struct bytes value, uint64_t index, struct buffer *out)
{
	struct shown shown = {.mask = MASK(PART_VALUE), .part = {[PART_VALUE] = value}, .index = index, .revision = call->revision};
	bool with_key = call->options->form == VERB_JSON || call->options->columns.count > 0;

	if (with_key && collection_has(call->shape->kind, PART_KEY)) {
		shown.mask |= MASK(PART_KEY);
		shown.part[PART_KEY] = buffer_bytes(&call->part[PART_KEY]);
	}
	show(call, &shown, out);
}

static unsigned stored_mask(enum collection_kind kind)
{
	unsigned mask = 0;

	for (unsigned i = 0; i < PARTS; i++)
		mask |= collection_has(kind, (enum part)i) ? MASK(i) : 0;
	return mask;
}

/*
 * A list with one column, or with -0, has no escapes, so `load`, `add -` and `del -` would misread some entries.
 * They also take a byte-order mark at the start of any list for its encoding.
 */
static const char *why_unlisted(const struct verb_call *call, unsigned mask, uint64_t index, const struct bytes part[PARTS])
{
	static const char *const reasons[] = {
		[LINE_HAS_NUL] = "an entry contains a NUL, so the list is incomplete; print it with -j",
		[LINE_HAS_BREAK] = "an entry contains a line break, so the list is incomplete; print it with -0 or -j",
		[LINE_HAS_MARK] = "an entry starts with a byte-order mark, so the list is incomplete; print it with -0 or -j",
		[LINE_IS_ENTRY] = "an entry is also a valid line of dump, so the list is incomplete; print it with -0 or -j"};
	struct columns columns = shown_columns(call, mask);
	enum verb_form form = call->options->form;
	enum line_flaw flaw = LINE_IS_CLEAR;
	bool has_escapes = form == VERB_TEXT && columns.count > 1;

	if ((form != VERB_NUL && form != VERB_TEXT) || (has_escapes && index > 0))
		return NULL;
	for (size_t i = 0; i < (has_escapes ? 1 : columns.count) && flaw == LINE_IS_CLEAR; i++) {
		size_t column = columns.one[i];

		if (column >= PARTS || (mask & MASK(column)) == 0)
			continue;
		if (!has_escapes)
			flaw = entry_line_check_listed(call->shape->kind, call->shape->type[column], part[column],
				form == VERB_NUL ? '\0' : '\n');
		else if (type_size(call->shape->type[column]) == 0 && encoding_has_mark(part[column]))
			flaw = LINE_HAS_MARK;
	}
	return reasons[flaw];
}

const char *verb_why_unlisted(const struct verb_call *call, uint64_t index, const struct bytes part[PARTS])
{
	return why_unlisted(call, stored_mask(call->shape->kind), index, part);
}

void verb_show_entry(const struct verb_call *call, uint64_t index, const struct bytes part[PARTS], struct buffer *output)
{
	struct shown shown = {.mask = stored_mask(call->shape->kind), .index = index};

	memcpy(shown.part, part, sizeof shown.part);
	show(call, &shown, output);
}

void verb_show_new_key(const struct verb_call *call, uint64_t serial, struct buffer *output)
{
	struct buffer key = {0};

	pqueue_serial_key(call->shape->type[PART_KEY], serial, &key);
	show(call, &(struct shown){.mask = MASK(PART_KEY), .part = {[PART_KEY] = buffer_bytes(&key)}}, output);
	buffer_fini(&key);
}

/* name: of the member in JSON. number: NULL if there is none. */
static void show_number(enum verb_form form, const char *name, const uint64_t *number, struct buffer *out)
{
	bool is_json = form == VERB_JSON;
	char text[24];

	if (number)
		snprintf(text, sizeof text, "%llu", (unsigned long long)*number);
	if (is_json) {
		buffer_append(out, bytes_of_text("{"));
		json_put_raw(out, name, bytes_of_text(number ? text : "null"));
		json_put_close(out, "}\n");
	} else {
		buffer_append(out, bytes_of_text(number ? text : "none"));
		buffer_append(out, bytes_of(form == VERB_NUL ? "\0" : "\n", 1));
	}
}

void verb_show_count(const struct verb_call *call, uint64_t count, struct buffer *output)
{
	show_number(call->options->form, "count", &count, output);
}

void verb_show_revision(enum verb_form form, uint64_t revision, struct buffer *output)
{
	show_number(form, column_names[COLUMN_OF_REVISION], &revision, output);
}

/* left: msec; 0: the key has no TTL. Text has whole seconds, rounded up. */
static void show_ttl(const struct verb_call *call, uint64_t left, struct buffer *out)
{
	uint64_t shown = call->options->form == VERB_JSON ? left : left / 1000 + (left % 1000 > 0);

	show_number(call->options->form, "ttl_ms", left > 0 ? &shown : NULL, out);
}

/* ---- entries ---- */

struct page_printer {
	struct verb_call *call;
	unsigned mask;
	struct buffer *out;
};

static void show_listed(void *self, uint64_t index, const struct bytes part[PARTS])
{
	const struct page_printer *printer = self;
	struct shown shown = {.mask = printer->mask, .index = index, .revision = printer->call->pages.revision};
	const char *refusal = why_unlisted(printer->call, printer->mask, index, part);

	memcpy(shown.part, part, sizeof shown.part);
	if (refusal)
		snprintf(printer->call->problem, sizeof printer->call->problem, "%s", refusal);
	else
		show(printer->call, &shown, printer->out);
}

/* Returns false if the answer is malformed. `values` also receives the keys, to resume after the last one. */
static bool show_page(struct verb_call *call, struct bytes answer, struct buffer *out)
{
	struct page_printer printer = {call, call->pages.only_keys ? MASK(PART_KEY) : stored_mask(call->shape->kind), out};
	enum error error;

	if (strcmp(call->verb->row.name, "values") == 0)
		printer.mask = MASK(PART_VALUE);
	call->pages.entry = show_listed;
	call->pages.self = &printer;
	error = pages_answer(&call->pages, 0, answer);
	call->pages.self = NULL;
	return error == OK;
}

static bool show_job(struct verb_call *call, const struct result *result, struct buffer *out)
{
	struct job_view job;

	if (!job_view_read(call->shape, result, &job))
		return false;
	if (call->options->columns.count > 0)
		job_text_put_row(&job, call->options->form, &call->options->columns, out);
	else
		job_text_put_json(&job, out);
	return true;
}

static bool show_entry(struct verb_call *call, const struct result *result, struct buffer *out)
{
	if (verb_shows_state(call))
		return show_job(call, result, out);
	if (result->values != PARTS)
		return false;
	for (unsigned i = 0; i < PARTS; i++)
		if (collection_has(call->shape->kind, (enum part)i) && !type_holds(call->shape->type[i], result->value[i]))
			return false;
	verb_show_entry(call, 0, result->value, out);
	return true;
}

static void show_added(const struct verb_call *call, bool is_added, struct buffer *out)
{
	enum verb_form form = call->options->form;

	if (call->verb->other != verb_encode_push || (form != VERB_JSON && form != VERB_JSON_OPEN))
		return;
	json_put_open(out, NULL, '{');
	json_put_raw(out, "added", bytes_of_text(is_added ? "true" : "false"));
	if (form == VERB_JSON)
		json_put_close(out, "}\n");
}

/* ---- outcomes ---- */

static int refuse(struct verb_call *call, const struct result *result)
{
	static const char *const texts[OUTCOMES] = {
		[OUTCOME_TYPE] = "does not match the types of the store",
		[OUTCOME_LARGE] = "has a result that is too large for one response",
		[OUTCOME_MALFORMED] = "was rejected as malformed by the replica",
	};

	if (result->outcome == OUTCOME_RANGE)
		snprintf(call->problem, sizeof call->problem, "the index is out of range: the length is %llu",
			(unsigned long long)result->count);
	else if (result->outcome == OUTCOME_LARGE && call->verb->writes && call->count > 0)
		values_limit(call->shape->kind, call->problem);
	else
		snprintf(call->problem, sizeof call->problem, "the request %s", texts[result->outcome]);
	return result->outcome == OUTCOME_MALFORMED ? EXIT_PROTOCOL : EXIT_DATA;
}

static int nonsense(struct verb_call *call)
{
	snprintf(call->problem, sizeof call->problem, "the replica sent a malformed response");
	call->ended = true;
	return EXIT_PROTOCOL;
}

/* Returns whether a cas that has failed continues with another request. */
static bool respell(struct verb_call *call, const struct result *result)
{
	enum type type = call->shape->type[PART_VALUE];

	if (type == TYPE_JSON && result->left_out) {
		call->respelling = RESPELLING_READS;
	} else if (result_respells(result, type, buffer_bytes(&call->from))) {
		buffer_assign(&call->from, result->value[0]);
		call->respelling = RESPELLING_REPEATS;
	}
	return call->respelling != RESPELLING_NONE;
}

static int answer_reread(struct verb_call *call, struct bytes answer)
{
	struct result found = {.outcome = OUTCOME_MISMATCH, .values = 1};
	bool is_there;

	call->respelling = RESPELLING_NONE;
	if (value_read(call->shape, answer, &is_there, &found.value[0]) != OK)
		return nonsense(call);
	return is_there && respell(call, &found) ? EXIT_YES : EXIT_NO;
}

/* After a compare-and-swap or a once that did nothing, shows the value that is there. */
static int answer_no(struct verb_call *call, const struct result *result, struct buffer *out)
{
	call->pages.resumes = false;
	if (result->outcome == OUTCOME_NOTHING)
		return call->verb->minds ? EXIT_NO : EXIT_YES;
	if (result->outcome != OUTCOME_MISMATCH)
		return result->outcome == OUTCOME_FULL ? EXIT_NO : refuse(call, result);
	if (verb_is_push(call->verb))
		return EXIT_NO;
	if (verb_is_increment(call->verb)) {
		verb_explain_increment(call, result);
		return EXIT_DATA;
	}
	if (call->options->from && respell(call, result))
		return EXIT_YES;
	if (result->left_out && result->revision != 0)
		verb_show_revision(call->options->form, result->revision, out);
	if (result->values == 0)
		return EXIT_NO;
	bool lacks_key = collection_has(call->shape->kind, PART_KEY) &&
		!type_holds(call->shape->type[PART_KEY], buffer_bytes(&call->part[PART_KEY]));

	if (lacks_key || !type_holds(call->shape->type[PART_VALUE], result->value[0]))
		return nonsense(call);
	show_value(call, result->value[0], 0, out);
	return EXIT_NO;
}

static int answer_one(struct verb_call *call, struct bytes answer, struct buffer *output)
{
	struct result result;
	struct pqueue_report added;
	bool is_value, is_list, is_shown = true;

	call->problem[0] = '\0';
	if (call->respelling == RESPELLING_READS)
		return answer_reread(call, answer);
	if (result_decode(answer, &result) != OK)
		return nonsense(call);
	call->outcome = result.outcome;
	call->revision = call->shape->kind == COLLECTION_PQUEUE ? 0 : result.revision;
	if (result.outcome == OUTCOME_DONE || result.outcome == OUTCOME_NOTHING)
		show_added(call, result.outcome == OUTCOME_DONE, output);
	if (result.outcome != OUTCOME_DONE)
		return answer_no(call, &result, output);
	is_list = result.values == 1;
	is_value = is_list && type_holds(call->shape->type[PART_VALUE], result.value[0]);
	switch (call->verb->shown) {
	case SHOWN_NOTHING:
		if (call->options->revision.is_shown)
			verb_show_revision(call->options->form, result.revision, output);
		return EXIT_YES;
	case SHOWN_COUNT:
		verb_show_count(call, result.count, output);
		break;
	case SHOWN_TTL:
		show_ttl(call, result.count, output);
		break;
	case SHOWN_NEW_KEY:
		is_shown = pqueue_report_read(&result, &added);
		if (is_shown)
			verb_show_new_key(call, added.first_serial, output);
		break;
	case SHOWN_VALUE:
		is_shown = is_value;
		if (is_value)
			show_value(call, result.value[0], strcmp(call->verb->row.name, "pop-front") == 0 ? 0 : result.count, output);
		break;
	case SHOWN_STANDING:
		show_value(call, buffer_bytes(&call->part[PART_VALUE]), 0, output);
		break;
	case SHOWN_ENTRIES:
		is_shown = is_list ? show_page(call, answer, output) : show_entry(call, &result, output);
		break;
	}
	if (!is_shown || result.left_out)
		return nonsense(call);
	return call->problem[0] != '\0' ? EXIT_DATA : EXIT_YES;
}

static int answer_lookups(struct verb_call *call, struct bytes answer, struct buffer *output)
{
	struct result all;
	struct bytes one;
	int status = EXIT_YES;

	if (result_decode(answer, &all) != OK || all.outcome != OUTCOME_DONE || all.values != 1)
		return nonsense(call);
	do {
		if (call->asked == call->count || !sequence_next(&all.value[0], &one) || !verb_read_operands(call))
			return nonsense(call);
		call->asked++;
		int last = answer_one(call, one, output);

		if (last != EXIT_YES && last != EXIT_NO)
			return last;
		status = last == EXIT_NO ? last : status;
	} while (all.value[0].size > 0);
	call->outcome = status == EXIT_NO ? OUTCOME_NOTHING : OUTCOME_DONE;
	return status;
}

int verb_answer(struct verb_call *call, struct bytes answer, struct buffer *output)
{
	return call->batches ? answer_lookups(call, answer, output) : answer_one(call, answer, output);
}

const char *verb_problem_word(const struct verb_call *call)
{
	return verb_is_increment(call->verb) && call->outcome == OUTCOME_MISMATCH ? "value" : "refused";
}
