/*
 * values_read.c - reads entries from JSON; see values.h. values_columns.c reads them from columns.
 *
 * A line is first brought into the form of document.h. There, members can be found without a tree, and numbers are
 * still the texts that were given.
 */
#include <stdio.h>
#include <string.h>

#include "core/base/base64.h"
#include "core/base/text.h"
#include "program/values/values.h"
#include "program/values/values_line.h"
#include "program/values/values_members.h"
#include "stores/values/document.h"

/* ---- why not ---- */

void values_quote(struct bytes text, char shown[VALUES_SHOWN_SIZE])
{
	if (text_escape_into(text, ESCAPE_MESSAGE, shown, VALUES_SHOWN_SIZE - strlen("...")) < text.size)
		memcpy(shown + strlen(shown), "...", sizeof "...");
}

void values_explain(const char *what, enum type type, struct bytes text, char problem[VALUES_PROBLEM_SIZE])
{
	struct document_fault fault = {0};
	struct buffer out = {0};
	char shown[VALUES_SHOWN_SIZE];

	values_quote(text, shown);
	if (type == TYPE_STR)
		fault.what = "it is not valid UTF-8; convert it with iconv";
	else if (type == TYPE_JSON)
		(void)document_read(text, DOCUMENT_AS_GIVEN, &out, &fault);
	snprintf(problem, VALUES_PROBLEM_SIZE, "%s'%s' is not of type %s%s%s", what, shown, type_name(type),
		fault.what ? ": " : "", fault.what ? fault.what : "");
	buffer_fini(&out);
}

/* ---- JSON ---- */

/* `json`: as document_read writes it. */
static enum error read_value(enum part part, enum type type, struct bytes json, struct buffer *out)
{
	struct buffer text = {0};
	enum error status = ERROR_BAD_TEXT;

	if (type == TYPE_JSON)
		return values_parse_part(part, type, json, out);
	if (document_text(json, &text))
		status = type != TYPE_BOOL ? type_from_text(type, buffer_bytes(&text), out) : ERROR_BAD_TEXT;
	else if (type_size(type) > 0)
		status = type_from_text(type, json, out);
	buffer_fini(&text);
	return status;
}

enum error values_read_alone(const struct collection_shape *shape, enum part which, struct bytes json, struct buffer *out,
	char problem[VALUES_PROBLEM_SIZE])
{
	struct document_fault fault = {0};
	struct buffer stored = {0};
	enum error status = ERROR_MALFORMED;
	char shown[VALUES_SHOWN_SIZE];

	buffer_clear(out);
	values_quote(json, shown);
	if (!document_read(json, DOCUMENT_AS_GIVEN, &stored, &fault))
		snprintf(problem, VALUES_PROBLEM_SIZE, "'%s' is not valid JSON: %s", shown, fault.what);
	else if ((status = read_value(which, shape->type[which], buffer_bytes(&stored), out)) != OK)
		snprintf(problem, VALUES_PROBLEM_SIZE, "the %s %s is not of type %s", values_part_name((enum part)which), shown,
			type_name(shape->type[which]));
	buffer_fini(&stored);
	return status;
}

static enum error read_member(const struct entry_members *members, enum part part, enum type type, struct buffer *out,
	char problem[VALUES_PROBLEM_SIZE])
{
	const char *name = values_part_name(part);
	char shown[VALUES_SHOWN_SIZE];
	struct bytes value = members->value[MEMBER_PART + part], base64 = members->value[MEMBER_PART_B64 + part];
	struct buffer text = {0};
	bool has_value = value.size > 0, is_fine;

	if ((base64.size > 0) == has_value) {
		snprintf(problem, VALUES_PROBLEM_SIZE, "it has %s \"%s\"", has_value ? "two members for" : "no member", name);
		return ERROR_MALFORMED;
	}
	if (has_value)
		is_fine = read_value(part, type, value, out) == OK;
	else
		is_fine = type == TYPE_BYTES && document_text(base64, &text) && base64_decode(buffer_bytes(&text), out);
	buffer_fini(&text);
	if (is_fine)
		return OK;
	values_quote(has_value ? value : base64, shown);
	snprintf(problem, VALUES_PROBLEM_SIZE, "the %s %s is not of type %s%s", name, shown, type_name(type),
		has_value                    ? ""
			: type == TYPE_BYTES ? ", in base64"
					     : ", the only type that accepts base64");
	return ERROR_BAD_TEXT;
}

enum error values_read_object(const struct collection_shape *shape, struct bytes line, struct buffer part[PARTS],
	struct entry_object *object, char problem[VALUES_PROBLEM_SIZE])
{
	struct document_fault fault = {0};
	enum error status = OK;

	buffer_clear(&object->text);
	if (values_line_read(shape, line, part))
		return OK;
	if (!document_read_envelope(line, &object->text, &fault) || object->text.data[0] != '{') {
		snprintf(problem, VALUES_PROBLEM_SIZE, "it is not a JSON object%s%s", fault.what ? ": " : "",
			fault.what ? fault.what : "");
		return ERROR_MALFORMED;
	}
	entry_members_find(buffer_bytes(&object->text), &object->members);
	for (unsigned i = 0; i < PARTS && status == OK; i++) {
		buffer_clear(&part[i]);
		if (collection_has(shape->kind, (enum part)i))
			status = read_member(&object->members, (enum part)i, shape->type[i], &part[i], problem);
	}
	return status;
}

enum error values_read_entry(const struct collection_shape *shape, struct bytes line, struct buffer part[PARTS],
	char problem[VALUES_PROBLEM_SIZE])
{
	struct entry_object object = {0};
	enum error status = values_read_object(shape, line, part, &object, problem);

	buffer_fini(&object.text);
	return status;
}
