/* entry_line.c - see entry_line.h. */
#include "stores/entries/entry_line.h"

#include "core/base/encoding.h"
#include "core/base/text.h"
#include "stores/entries/entry_members.h"
#include "stores/values/document.h"

static bool is_text(enum type type)
{
	return type == TYPE_BYTES || type == TYPE_STR;
}

static bool has_one_part(enum collection_kind kind)
{
	return collection_has(kind, PART_KEY) != collection_has(kind, PART_VALUE);
}

/*
 * Returns whether the text starts with a JSON entry as this kind of store prints it. Only further JSON may follow.
 * Other objects fail at their first unknown member, before the parser runs.
 */
static bool starts_with_entry(enum collection_kind kind, struct bytes text, struct entry_members *out)
{
	struct bytes rest = text, name, value;
	struct document_fault fault;
	struct buffer stored = {0};

	if (text.size == 0 || text.data[0] != '{')
		return false;
	while (document_next_member(&rest, &name, &value))
		if (!entry_members_is_known(name))
			return false;
	text_span(&rest, TEXT_SPACE);
	if (!text_skip(&rest, "}"))
		return false;
	struct bytes object = bytes_of(text.data, text.size - rest.size);

	text_span(&rest, TEXT_SPACE);
	entry_members_find(object, out);
	bool is_entry = (rest.size == 0 || text_span(&rest, "{,]").size > 0) && !entry_members_dropped(kind, out).data &&
		(entry_members_have(out, PART_KEY) || entry_members_have(out, PART_VALUE)) &&
		document_read_envelope(object, &stored, &fault);

	buffer_fini(&stored);
	return is_entry;
}

bool entry_line_is_dumped(enum collection_kind kind, struct bytes text)
{
	__attribute__((uninitialized)) struct entry_members members;

	return has_one_part(kind) && starts_with_entry(kind, text, &members) &&
		text_starts_with(members.value[MEMBER_STATE], "{");
}

enum line_flaw entry_line_check(const struct collection_shape *store, enum line_content content, struct bytes line)
{
	__attribute__((uninitialized)) struct entry_members members;

	if (text_has(line, '\0'))
		return LINE_HAS_NUL;
	if (content == LINE_OF_KEY &&
		((collection_has(store->kind, PART_VALUE) && text_has(line, '\t')) ||
			starts_with_entry(store->kind, line, &members)))
		return LINE_IS_ENTRY;
	return content == LINE_OF_ENTRY && entry_line_is_dumped(store->kind, line) ? LINE_IS_ENTRY : LINE_IS_CLEAR;
}

bool entry_line_may_be_listed(enum collection_kind kind, struct bytes text)
{
	struct bytes previous = text_take(&text, "\n");

	while (kind == COLLECTION_SET && text.size > 0) {
		struct bytes line = text_take(&text, "\n");

		if (bytes_compare(previous, line) >= 0)
			return false;
		previous = line;
	}
	return true;
}

enum line_flaw entry_line_check_listed(enum collection_kind kind, enum type type, struct bytes stored, char end)
{
	if (!is_text(type))
		return type == TYPE_JSON && end != '\0' && entry_line_is_dumped(kind, stored) ? LINE_IS_ENTRY : LINE_IS_CLEAR;
	if (end == '\0')
		return text_has(stored, '\0') ? LINE_HAS_NUL : LINE_IS_CLEAR;
	if (text_has(stored, '\n') || (stored.size > 0 && stored.data[stored.size - 1] == '\r'))
		return LINE_HAS_BREAK;
	if (encoding_has_mark(stored))
		return LINE_HAS_MARK;
	/* `load` also finds an entry that is indented, or is the first element of an array. */
	text_span(&stored, TEXT_SPACE "[");
	return entry_line_is_dumped(kind, stored) ? LINE_IS_ENTRY : LINE_IS_CLEAR;
}
