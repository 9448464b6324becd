/*
 * line_words.c - see line_words.h.
 */
#include "program/values/line_words.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "core/base/text.h"

#define QUOTES_ADVICE \
	"quotes would be part of the data. Remove them, and separate the words with TABs if one has spaces or quotes"

static struct bytes take_word(struct bytes *line)
{
	struct bytes word = text_take(line, " \t");

	text_span(line, " \t");
	return word;
}

static bool is_from_spreadsheet(const struct line_words *words)
{
	return words->has_tabs && words->is_foreign;
}

/* Tabs at the end count only directly after the verb, where they give it an empty operand. */
static bool has_separating_tab(struct bytes line)
{
	return text_has(line, '\t') && (!text_has(text_take(&line, "\t"), ' ') || !line_words_is_blank(line));
}

static bool check_grouping(struct line_words *words)
{
	for (size_t first = 0; first < words->count; first++) {
		const char *closing = field_is_quoted(words->word[first]) ? NULL : field_closing_quote(words->word[first]);

		for (size_t last = first + 1; closing && last < words->count; last++)
			if (text_ends_with(words->word[last], closing))
				return line_words_refuse(words, first, "begins several words in quotes: the " QUOTES_ADVICE);
	}
	return true;
}

bool line_words_is_blank(struct bytes line)
{
	return text_trim(line, " \t").size == 0;
}

bool line_words_split(struct line_words *words, struct bytes line)
{
	text_span(&line, " \t");
	words->has_tabs = line.size > 0 && has_separating_tab(line);
	words->doubts = field_doubts_of_line(line) & ~(unsigned)FIELD_ESCAPE;
	for (words->count = 0; line.size > 0 && words->count < LINE_WORDS_MAX; words->count++) {
		if (words->has_tabs && words->count > 0)
			line = bytes_of(line.data + 1, line.size - 1);
		words->word[words->count] = words->has_tabs
			? field_take(words->is_foreign ? VALUES_QUOTES_GO : VALUES_QUOTES_STAY, &line)
			: take_word(&line);
	}
	if (words->count == 0 || line.size > 0) {
		snprintf(words->problem, sizeof words->problem, "a line must have 1 to %d words", LINE_WORDS_MAX);
		return false;
	}
	if (memchr(words->word[0].data, ' ', words->word[0].size))
		return line_words_refuse(words, 0, "is one word, because the line has a TAB; use only spaces or only TABs");
	/* Only an export that quotes every field quotes the verb. */
	words->is_foreign |= words->has_tabs && words->word[0].data[0] == '"';
	return words->has_tabs || check_grouping(words);
}

bool line_words_is(const struct line_words *words, size_t n, const char *name)
{
	struct bytes word = words->word[n];

	if (is_from_spreadsheet(words) && field_is_quoted(word) && word.data[0] == '"')
		word = bytes_of(word.data + 1, word.size - 2);
	return bytes_equal(word, bytes_of_text(name));
}

void line_words_trim(struct line_words *words, size_t needed, bool repeats)
{
	while (words->count > needed && line_words_is(words, words->count - 1, "") && (!repeats || is_from_spreadsheet(words)))
		words->count--;
	for (size_t n = 1; repeats && words->count > needed && n < words->count; n++)
		words->doubts |= words->word[n].size == 0 ? FIELD_PADDING : 0;
}

/* Between spaces, such a word is refused as a key, and before another value. `del a # old` would delete three keys. */
static bool is_reserved(enum part part, struct bytes raw)
{
	if (text_is(raw, "#") || text_is(raw, "--") || (text_starts_with(raw, "--") && isalpha(raw.data[2])))
		return true;
	return part == PART_KEY && (text_starts_with(raw, "#") || text_is(raw, "//") || text_is(raw, ";"));
}

bool line_words_read(struct line_words *words, size_t n, enum part part, struct buffer *text)
{
	struct input_field field = {.raw = words->word[n], .type = part == PARTS ? TYPE_BYTES : words->shape->type[part]};
	size_t start = text->size;
	struct bytes read;
	unsigned doubts;

	/* Unlike in `load`, a field outside a spreadsheet's quotes has escapes in every file, and so has a JSON string. */
	if (is_from_spreadsheet(words) && field_is_quoted(field.raw) && field.raw.data[0] == '"' &&
		(field.type != TYPE_JSON || !memchr(field.raw.data, '\\', field.raw.size)))
		field.quotes = VALUES_QUOTES_GO;
	if (field_read(&field, text, words->problem) != OK)
		return false;
	*buffer_extend(text, 1) = '\0';
	read = bytes_of(text->data + start, text->size - start - 1);
	if (memchr(read.data, '\0', read.size))
		return line_words_refuse(words, n, "contains a NUL byte; store such data with load");
	doubts = field_doubts_of_text(part, field.type, read);
	if (text_starts_with(field.raw, "\"") && !memchr(field.raw.data + 1, '"', field.raw.size - 1))
		doubts |= FIELD_OPEN_QUOTE;
	if (field.quotes == VALUES_QUOTES_STAY && read.size != field.raw.size)
		doubts |= field_doubts_of_line(field.raw) & FIELD_ESCAPE;
	if ((doubts & FIELD_QUOTES) && part != PART_VALUE && !words->has_tabs)
		return line_words_refuse(words, n, "is in quotes: the " QUOTES_ADVICE);
	if (!words->has_tabs && is_reserved(part, field.raw) &&
		(part == PART_KEY || (part == PART_VALUE && n + 1 < words->count)))
		return line_words_refuse(words, n,
			"looks like an option or a comment: if it is data, separate the words with TABs");
	words->doubts |= doubts;
	return true;
}

bool line_words_refuse(struct line_words *words, size_t n, const char *reason)
{
	char shown[VALUES_SHOWN_SIZE];

	values_quote(words->word[n], shown);
	snprintf(words->problem, sizeof words->problem, "'%s' %s", shown, reason);
	return false;
}
