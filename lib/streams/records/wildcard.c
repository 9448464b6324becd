/* wildcard.c - see wildcard.h. */
#include "streams/records/wildcard.h"

#include "core/base/text.h"

#define CHARACTER_SIZE_MAX 4

/* Returns the bytes of the next character as a big-endian number, which sorts like its code point. rest: not empty. */
static uint32_t take_character(struct bytes *rest)
{
	uint32_t character = rest->data[0];
	size_t size = 1;

	while (rest->data[0] >= 0xc0 && size < rest->size && size < CHARACTER_SIZE_MAX && (rest->data[size] & 0xc0) == 0x80)
		character = character << 8 | rest->data[size++];
	*rest = bytes_of(rest->data + size, rest->size - size);
	return character;
}

static uint32_t take_escaped(struct bytes *pattern)
{
	if (pattern->size > 1)
		text_skip(pattern, "\\");
	return take_character(pattern);
}

/* Returns false, and leaves the pattern unchanged, unless it starts with a complete set. */
static bool take_set(struct bytes *pattern, uint32_t character, bool *matches)
{
	struct bytes rest = *pattern;
	bool is_listed = false;

	if (!text_skip(&rest, "["))
		return false;
	bool is_negated = text_skip(&rest, "!") || text_skip(&rest, "^");

	do {
		if (rest.size == 0)
			return false;
		uint32_t low = take_escaped(&rest), high = low;

		if (rest.size > 1 && rest.data[1] != ']' && text_skip(&rest, "-"))
			high = take_escaped(&rest);
		is_listed |= low <= character && character <= high;
	} while (!text_skip(&rest, "]"));
	*pattern = rest;
	*matches = is_listed != is_negated;
	return true;
}

/* Takes one element of the pattern, which is not a star, and returns whether it matches. */
static bool take_element(struct bytes *pattern, uint32_t character)
{
	bool matches = true;

	if (pattern->size == 0)
		return false;
	if (pattern->data[0] == '[' && take_set(pattern, character, &matches))
		return matches;
	return pattern->data[0] == '?' ? text_skip(pattern, "?") : take_escaped(pattern) == character;
}

/* After a mismatch, only the last star needs to take one more character. */
bool wildcard_match(struct bytes pattern, struct bytes text)
{
	struct bytes retry_pattern = {0}, retry_text = {0};

	while (text.size > 0) {
		if (pattern.size > 0 && pattern.data[0] == '*') {
			text_skip(&pattern, "*");
			if (pattern.size == 0)
				return true;
			retry_pattern = pattern;
			retry_text = text;
		} else if (!take_element(&pattern, take_character(&text))) {
			if (retry_text.size == 0)
				return false;
			take_character(&retry_text);
			pattern = retry_pattern;
			text = retry_text;
		}
	}
	text_span(&pattern, "*");
	return pattern.size == 0;
}
