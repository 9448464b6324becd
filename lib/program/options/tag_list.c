/*
 * tag_list.c - see tag_list.h.
 */
#include "program/options/tag_list.h"

#include <stdio.h>
#include <string.h>

#include "core/base/encoding.h"
#include "core/base/text.h"
#include "node/node.h"

#define NO_BREAK_SPACE "\xC2\xA0"

static_assert(ENTRY_NAME_MAX == 256 && NODE_LISTED_MAX == 1024, "the messages name these limits");

/* Returns the size of the blank at the front, or 0. */
static size_t blank_size(struct bytes text)
{
	if (text_starts_with(text, NO_BREAK_SPACE))
		return strlen(NO_BREAK_SPACE);
	return text_starts_with(text, " ") || text_starts_with(text, "\t");
}

/* Returns the line without its comment and the surrounding blanks. */
static struct bytes tag_of(struct bytes line)
{
	struct bytes tag = bytes_of(line.data, 0);
	bool follows_blank = true;

	while (line.size > 0 && !(follows_blank && line.data[0] == '#')) {
		size_t blank = blank_size(line), size = blank > 0 ? blank : 1;

		follows_blank = blank > 0;
		line = bytes_of(line.data + size, line.size - size);
		if (!follows_blank)
			tag.size = (size_t)(line.data - tag.data);
		else if (tag.size == 0)
			tag.data = line.data;
	}
	return tag;
}

/* Returns the problem, or NULL. */
static const char *add_line(struct bytes line, struct word_list *tags)
{
	struct id id;

	(void)text_skip(&line, TEXT_BOM); /* concatenated files have several */
	line = tag_of(line);
	if (line.size == 0)
		return NULL;
	if (!text_is_printable(line))
		return "a tag must be UTF-8 without tabs or other control characters";
	if (line.size > ENTRY_NAME_MAX)
		return "a tag has at most 256 bytes";
	if ((size_t)tags->count + 1 >= NODE_LISTED_MAX)
		return "a node can have at most 1023 tags";
	words_add(tags, line);
	if (id_from_text(tags->word[tags->count - 1], &id) != OK)
		return "60 to 68 hex digits are a damaged id; an id has 64";
	return NULL;
}

bool tag_list_parse(struct bytes text, struct word_list *tags, char problem[TAG_LIST_PROBLEM_SIZE])
{
	struct buffer decoded = {0};
	const char *reason;
	unsigned number = 0;

	if (encoding_decode(text, &decoded, &reason) != OK) {
		snprintf(problem, TAG_LIST_PROBLEM_SIZE, "%s", reason);
		buffer_fini(&decoded);
		return false;
	}
	struct bytes rest = buffer_bytes(&decoded);

	while (rest.size > 0 && !reason) {
		struct bytes line = text_take(&rest, "\r\n");

		if (rest.size > 0 && line.data[line.size] == '\r')
			(void)text_skip(&rest, "\n");
		number++;
		reason = add_line(line, tags);
	}
	if (reason)
		snprintf(problem, TAG_LIST_PROBLEM_SIZE, "line %u: %s", number, reason);
	buffer_fini(&decoded);
	return !reason;
}
