/*
 * collection_line.c - see collection_line.h.
 *
 * Words are C strings, as on a command line. A NUL would cut them off, so \0 is refused here. Binary values with a
 * NUL can be stored with `put -` or `load`.
 */
#include "program/verbs/collection_line.h"

#include <string.h>

#include "program/options/options.h"

enum line_option {
	LINE_FROM, LINE_TO, LINE_PREFIX, LINE_MAX_FIRST, LINE_DESC, LINE_ABSENT, LINE_DELETE, LINE_IF_ABSENT, LINE_NO_EVICT,
	LINE_EVICT, LINE_REPLACE, LINE_OPERAND
};

static const struct {
	const char *name;
	enum part value;   /* PARTS: it has none */
} line_options[LINE_OPERAND] = {
	[LINE_FROM] = {"--from", PART_VALUE},
	[LINE_TO] = {"--to", PART_VALUE},
	[LINE_PREFIX] = {"--prefix", PART_KEY},
	[LINE_MAX_FIRST] = {"--max", PARTS},
	[LINE_DESC] = {"--desc", PARTS},
	[LINE_ABSENT] = {"--absent", PARTS},
	[LINE_DELETE] = {"--delete", PARTS},
	[LINE_IF_ABSENT] = {"--if-absent", PARTS},
	[LINE_NO_EVICT] = {"--no-evict", PARTS},
	[LINE_EVICT] = {"--evict", PARTS},
	[LINE_REPLACE] = {"--replace", PARTS},
};

static enum line_option option_at(const struct line_words *words, size_t n)
{
	enum line_option option = 0;

	while (option < LINE_OPERAND && !line_words_is(words, n, line_options[option].name))
		option++;
	return option;
}

static enum part next_part(const struct collection_line *line)
{
	size_t at = line->verb->repeats ? 0 : line->count;
	int letter = at < strlen(line->verb->spec) ? line->verb->spec[at] : 0;

	return letter == 'k' ? PART_KEY : letter == 'v' ? PART_VALUE : letter == 'p' ? PART_PRIORITY : PARTS;
}

static bool read_verb(struct line_words *words, struct collection_line *line)
{
	const char *name;
	size_t needed;

	if (!line_words_read(words, 0, PARTS, &line->text))
		return false;
	name = (const char *)line->text.data;
	line->verb = verb_find(words->shape->kind, name);
	if (!line->verb && options_synonym(name))
		line->verb = verb_find(words->shape->kind, options_synonym(name));
	if (!line->verb)
		return line_words_refuse(words, 0, "is an unknown verb");
	needed = 1 + strlen(line->verb->spec);
	for (size_t n = 1; words->has_tabs && n < words->count; n++) {
		enum line_option option = option_at(words, n);

		if (option != LINE_OPERAND)
			needed += line_options[option].value == PARTS ? 1 : 2;
	}
	line_words_trim(words, needed, line->verb->repeats);
	return true;
}

/* The text moves while it grows, so the results are offsets into it. An option that is not given keeps the offset 0. */
static bool read_rest(struct line_words *words, struct collection_line *line, size_t given[LINE_OPERAND], size_t *operand)
{
	for (size_t n = 1; n < words->count; n++) {
		enum line_option option = option_at(words, n);
		enum part part = option == LINE_OPERAND ? next_part(line) : line_options[option].value;

		if (option == LINE_OPERAND) {
			operand[line->count++] = line->text.size;
		} else {
			if (!verb_has_option(line->verb, line_options[option].name + strlen("--")))
				return line_words_refuse(words, n, "is not an option of this verb in batch input");
			if (part != PARTS && given[option] != 0)
				return line_words_refuse(words, n, "is given twice, but takes one value");
			given[option] = line->text.size;
			if (part == PARTS)
				continue;
			if (++n == words->count)
				return line_words_refuse(words, n - 1, "needs a value");
		}
		if (!line_words_read(words, n, part, &line->text))
			return false;
	}
	return true;
}

static char *text_at(const struct collection_line *line, size_t offset)
{
	return offset > 0 ? (char *)line->text.data + offset : NULL;
}

bool collection_line_read(struct line_words *words, struct bytes record, struct collection_line *line)
{
	size_t given[LINE_OPERAND] = {0}, operand[LINE_WORDS_MAX] = {0};

	*line = (struct collection_line){.count = 0};
	if (!line_words_split(words, record) || !read_verb(words, line) || !read_rest(words, line, given, operand))
		return false;
	if (!verb_takes(line->verb, line->count))
		return line_words_refuse(words, 0, "has the wrong number of operands; if one has spaces, separate the words with TABs");
	if (verb_is_swap(line->verb) && !given[LINE_FROM] && !given[LINE_TO])
		return line_words_refuse(words, 0, "needs --from V or --to V");
	if ((given[LINE_FROM] && given[LINE_ABSENT]) || (given[LINE_TO] && given[LINE_DELETE]))
		return line_words_refuse(words, 0, "takes either --from or --absent, and either --to or --delete");
	for (size_t i = 0; i < line->count; i++)
		line->operand[i] = text_at(line, operand[i]);
	line->options = (struct verb_options){.from = text_at(line, given[LINE_FROM]), .to = text_at(line, given[LINE_TO]),
		.prefix = text_at(line, given[LINE_PREFIX]), .highest = given[LINE_MAX_FIRST] > 0, .descending = given[LINE_DESC] > 0,
		.push = {.if_absent = given[LINE_IF_ABSENT] > 0, .replace = given[LINE_REPLACE] > 0, .evict = given[LINE_EVICT] > 0,
			.no_evict = given[LINE_NO_EVICT] > 0}};
	if (verb_push_conflict(&line->options.push))
		return line_words_refuse(words, 0, "takes either --replace or --if-absent, and either --evict or --no-evict");
	return true;
}

void collection_line_fini(struct collection_line *line)
{
	buffer_fini(&line->text);
}
