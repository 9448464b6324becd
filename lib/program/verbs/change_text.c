/*
 * change_text.c - see change_text.h.
 */
#include "program/verbs/change_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/base64.h"
#include "program/values/values.h"

#define VARIABLE_SIZE_MAX (128u * 1024)      /* bytes of NAME=TEXT with the final NUL */

/* Fills in the columns that have a type: from CHANGE_KEY to CHANGE_PRIORITY. */
static void fields_of(const struct collection_shape *shape, const struct change *change, struct row_field field[CHANGE_COLUMNS])
{
	bool is_vec = shape->kind == COLLECTION_VEC;

	field[CHANGE_KEY] = (struct row_field){change->has_key, is_vec ? TYPE_U64 : shape->type[PART_KEY], change->key,
		!is_vec ? "key" : change->op == CHANGE_TRUNCATE ? "length" : "index"};
	field[CHANGE_VALUE] = (struct row_field){change->has_value, change->op == CHANGE_SWAP ? TYPE_U64 : shape->type[PART_VALUE],
		change->value, change->op == CHANGE_SWAP ? "other" : "value"};
	field[CHANGE_PRIORITY] = (struct row_field){change->has_priority, shape->type[PART_PRIORITY], change->priority, "priority"};
}

/* Brings keys and priorities into the form in which they are printed. */
static void show_fields(struct row_field field[CHANGE_COLUMNS], struct buffer *key, struct buffer *priority)
{
	struct row_field *of_key = &field[CHANGE_KEY], *of_priority = &field[CHANGE_PRIORITY];

	if (of_key->is_there)
		of_key->stored = values_shown(PART_KEY, of_key->type, of_key->stored, key);
	if (of_priority->is_there)
		of_priority->stored = values_shown(PART_PRIORITY, of_priority->type, of_priority->stored, priority);
}

bool change_text_is_sound(const struct collection_shape *shape, const struct change *change)
{
	struct row_field field[CHANGE_COLUMNS];

	fields_of(shape, change, field);
	for (size_t i = CHANGE_KEY; i <= CHANGE_PRIORITY; i++)
		if (field[i].is_there && !type_holds(field[i].type, field[i].stored))
			return false;
	return true;
}

struct change change_of_entry(enum collection_kind kind, uint64_t index, const struct bytes part[PARTS],
	uint8_t stored[TYPE_NUMBER_SIZE])
{
	struct change change = {.op = kind == COLLECTION_VEC ? CHANGE_INSERT : CHANGE_PUT,
		.has_key = kind == COLLECTION_VEC || collection_has(kind, PART_KEY),
		.key = part[PART_KEY],
		.has_value = collection_has(kind, PART_VALUE),
		.value = part[PART_VALUE],
		.has_priority = collection_has(kind, PART_PRIORITY),
		.priority = part[PART_PRIORITY]};

	if (kind == COLLECTION_VEC) {
		type_put_u64(index, stored);
		change.key = bytes_of(stored, TYPE_NUMBER_SIZE);
	}
	return change;
}

static const char *op_of(const struct change_told *told)
{
	return told->change ? change_name(told->change->op) : "reset";
}

/* ---- columns ---- */

/* A cell has no key, but its lines have an empty column for one. */
static void names_of(enum collection_kind kind, const char *name[CHANGE_COLUMNS])
{
	name[CHANGE_VERSION] = "version";
	name[CHANGE_OP] = "op";
	name[CHANGE_KEY] = kind == COLLECTION_VEC ? "index" : "key";
	name[CHANGE_VALUE] = "value";
	name[CHANGE_PRIORITY] = kind == COLLECTION_PQUEUE ? "priority" : NULL;
	name[CHANGE_REVISION] = kind == COLLECTION_MAP ? "revision" : NULL;
	name[CHANGE_LAST] = "last";
	name[CHANGE_CURSOR] = "cursor";
}

bool change_columns_read(enum collection_kind kind, const char *text, struct columns *out,
	char problem[COLUMNS_PROBLEM_SIZE])
{
	const char *name[CHANGE_COLUMNS];

	names_of(kind, name);
	return columns_read(text, name, CHANGE_COLUMNS, out, problem);
}

static struct columns all_columns(enum collection_kind kind)
{
	struct columns all = {.count = 0};
	const char *name[CHANGE_COLUMNS];

	names_of(kind, name);
	for (size_t i = 0; i <= CHANGE_PRIORITY; i++)
		if (name[i])
			all.one[all.count++] = i;
	return all;
}

/* ---- lines ---- */

void change_text_put(const struct collection_shape *shape, const struct change_form *form, const struct change_told *told,
	struct buffer *out)
{
	static const struct change nothing;
	struct columns columns = form->columns.count > 0 ? form->columns : all_columns(shape->kind);
	const struct change *change = told->change ? told->change : &nothing;
	uint8_t version[TYPE_NUMBER_SIZE], revision[TYPE_NUMBER_SIZE], is_last = told->is_last;
	struct row_field field[CHANGE_COLUMNS];
	struct buffer key = {0}, priority = {0};

	fields_of(shape, change, field);
	show_fields(field, &key, &priority);
	type_put_u64(told->version, version);
	field[CHANGE_VERSION] = (struct row_field){true, TYPE_U64, bytes_of(version, sizeof version), "version"};
	field[CHANGE_OP] = (struct row_field){true, TYPE_STR, bytes_of_text(op_of(told)), "op"};
	type_put_u64(change->revision, revision);
	field[CHANGE_REVISION] = (struct row_field){change->revision != 0, TYPE_U64, bytes_of(revision, sizeof revision), "revision"};
	field[CHANGE_LAST] = (struct row_field){true, TYPE_BOOL, bytes_of(&is_last, 1), "last"};
	field[CHANGE_CURSOR] = (struct row_field){told->cursor != NULL, TYPE_STR, bytes_of_text(told->cursor ? told->cursor : ""), "cursor"};
	if (form->shows_revision)
		columns_add(&columns, CHANGE_REVISION);
	verb_put_row(form->form, &columns, field, out);
	buffer_fini(&key);
	buffer_fini(&priority);
}

/* ---- for a command ---- */

/* Leaves out a variable that exceeds MAX_ARG_STRLEN (execve(2)): with it, CMD could not be run at all. */
static void set_variable(const char *name, const struct buffer *text)
{
	if (strlen(name) + 1 + text->size <= VARIABLE_SIZE_MAX)
		setenv(name, (const char *)text->data, 1);
}

static void set_field(const char *name, const char *name_base64, const struct row_field *field)
{
	struct buffer text = {0};

	unsetenv(name);
	unsetenv(name_base64);
	if (!field->is_there)
		return;
	type_print(field->type, field->stored, &text);
	if (text.size > 0 && memchr(text.data, '\0', text.size)) {
		struct buffer base64 = {0};

		base64_encode(buffer_extend(&base64, base64_size(text.size)), buffer_bytes(&text));
		buffer_append(&base64, bytes_of("", 1));
		set_variable(name_base64, &base64);
		buffer_fini(&base64);
	} else {
		buffer_append(&text, bytes_of("", 1));
		set_variable(name, &text);
	}
	buffer_fini(&text);
}

void change_text_environment(const struct collection_shape *shape, const struct change_told *told, struct buffer *value)
{
	static const struct change nothing;
	char version[24];

	snprintf(version, sizeof version, "%" PRIu64, told->version);
	setenv("MOSAIK_VERSION", version, 1);
	setenv("MOSAIK_OP", op_of(told), 1);
	if (told->cursor)
		setenv("MOSAIK_CURSOR", told->cursor, 1);
	else
		unsetenv("MOSAIK_CURSOR");
	change_text_entry_environment(shape, told->change ? told->change : &nothing, value);
}

void change_text_entry_environment(const struct collection_shape *shape, const struct change *change, struct buffer *value)
{
	struct row_field field[CHANGE_COLUMNS];
	struct buffer key = {0}, priority = {0};

	fields_of(shape, change, field);
	show_fields(field, &key, &priority);
	set_field("MOSAIK_KEY", "MOSAIK_KEY_B64", &field[CHANGE_KEY]);
	set_field("MOSAIK_PRIORITY", "MOSAIK_PRIORITY_B64", &field[CHANGE_PRIORITY]);
	if (field[CHANGE_VALUE].is_there)
		type_print(field[CHANGE_VALUE].type, field[CHANGE_VALUE].stored, value);
	buffer_fini(&key);
	buffer_fini(&priority);
}
