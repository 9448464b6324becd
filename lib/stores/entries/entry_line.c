/* entry_line.c - see entry_line.h. */
#include "stores/entries/entry_line.h"

#include <string.h>

#include "core/base/encoding.h"
#include "core/base/text.h"
#include "stores/entries/entry_members.h"
#include "stores/values/document.h"

#define STATE_NAME "\"mosaik\""

static bool is_text(enum type type)
{
	return type == TYPE_BYTES || type == TYPE_STR;
}

/* Finds the members of an object, or of the first element of an array. They point into *stored. */
static struct entry_members members_of(struct bytes json, struct buffer *stored)
{
	struct entry_members members = {0};
	struct document_fault fault;

	if (!document_read_envelope(json, stored, &fault))
		return members;
	struct bytes rest = buffer_bytes(stored), object = rest;

	if (text_starts_with(rest, "[") && !document_element(&rest, &object))
		return members;
	if (text_starts_with(object, "{"))
		entry_members_find(object, &members);
	return members;
}

/* An object with other data counts as an entry only if it has a member "key", and keys are not of type json. */
static bool is_entry(const struct collection_shape *store, struct bytes line)
{
	struct buffer stored = {0};

	if (collection_has(store->kind, PART_VALUE) && text_has(line, '\t'))
		return true;
	if (!text_starts_with(line, "{"))
		return false;
	const struct entry_members members = members_of(line, &stored);
	bool has_key = entry_members_have(&members, PART_KEY);
	bool has_form = (has_key && store->type[PART_KEY] != TYPE_JSON) ||
		(!members.foreign.data && (has_key || entry_members_have(&members, PART_VALUE)));

	buffer_fini(&stored);
	return has_form;
}

/* The search spares most texts the parser. */
static bool mentions_state(struct bytes text)
{
	return (text_starts_with(text, "{") || text_starts_with(text, "[")) &&
		memmem(text.data, text.size, STATE_NAME, strlen(STATE_NAME));
}

/* `dump` marks its lines with the state, wherever an entry has only one part. Invalid JSON may start with such a line. */
static bool is_marked(struct bytes text)
{
	struct buffer stored = {0};

	if (!mentions_state(text))
		return false;
	const struct entry_members members = members_of(text, &stored);
	bool has_mark = stored.size == 0 ||
		(text_starts_with(members.value[MEMBER_STATE], "{") && !members.foreign.data &&
			(entry_members_have(&members, PART_KEY) || entry_members_have(&members, PART_VALUE)));

	buffer_fini(&stored);
	return has_mark;
}

enum line_flaw entry_line_check(const struct collection_shape *store, enum line_content content, struct bytes line)
{
	bool is_alone = collection_has(store->kind, PART_KEY) != collection_has(store->kind, PART_VALUE);

	if (text_has(line, '\0'))
		return LINE_HAS_NUL;
	if (content == LINE_OF_KEY && is_entry(store, line))
		return LINE_IS_ENTRY;
	bool may_be_dump = content == LINE_OF_KEY || (content == LINE_OF_ENTRY && is_alone);

	return may_be_dump && text_starts_with(line, "{") && is_marked(line) ? LINE_IS_ENTRY : LINE_IS_CLEAR;
}

bool entry_line_has_json_column(struct bytes line)
{
	struct document_fault fault;
	struct buffer stored = {0};
	bool has_column = text_has(line, '\t') && document_read_envelope(text_take(&line, "\t"), &stored, &fault);

	buffer_fini(&stored);
	return has_column;
}

bool entry_line_is_ambiguous(enum type type, struct bytes json, bool is_whole_line)
{
	return (is_text(type) || (type == TYPE_JSON && is_whole_line)) && !(text_starts_with(json, "{") && is_marked(json));
}

enum line_flaw entry_line_check_listed(enum type type, struct bytes stored, char end)
{
	if (end == '\0')
		return is_text(type) && text_has(stored, '\0') ? LINE_HAS_NUL : LINE_IS_CLEAR;
	if (is_text(type) && (text_has(stored, '\n') || text_ends_with(stored, "\r")))
		return LINE_HAS_BREAK;
	if (is_text(type) && encoding_has_mark(stored))
		return LINE_HAS_MARK;
	bool may_be_dump = is_text(type) || (type == TYPE_JSON && text_starts_with(stored, "{"));

	return may_be_dump && is_marked(stored) ? LINE_IS_ENTRY : LINE_IS_CLEAR;
}
