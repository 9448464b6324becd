/*
 * collection_line.c - see collection_line.h.
 *
 * Words are C strings, as on a command line. A NUL would cut them off, so \0 is refused here. Binary values with a
 * NUL can be stored with `put -` or `load`.
 */
#include "cmd/collections/collection_line.h"

#include <string.h>

#include "cmd/options/options.h"

/* Appends one word of the line, unescaped and ended by NUL. Returns false for an invalid escape or a NUL. */
static bool add_word(struct buffer *text, struct bytes word)
{
	size_t start = text->size;
	bool is_valid = values_unescape(word, text);

	buffer_append(text, bytes_of("\0", 1));
	return is_valid && start + strlen((const char *)text->data + start) + 1 == text->size;
}

/* Appends the words, each ended by NUL. Between blanks there are no empty words; between TABs there are. */
static bool split(struct bytes record, struct buffer *text, size_t *count)
{
	bool by_tab = record.size > 0 && memchr(record.data, '\t', record.size);

	for (size_t at = 0; at <= record.size;) {
		const uint8_t *end = at < record.size ? memchr(record.data + at, by_tab ? '\t' : ' ', record.size - at) : NULL;
		size_t size = (end ? (size_t)(end - record.data) : record.size) - at;

		if (size > 0 || by_tab) {
			if (!add_word(text, bytes_of(record.data + at, size)))
				return false;
			++*count;
		}
		at += size + 1;
	}
	return true;
}

/* Takes one option off the words and moves *at to the next word. Returns false if the option lacks its value. */
static bool take_option(struct collection_line *line, char **word, size_t count, size_t *at)
{
	const struct {
		const char *name;
		const char **value;
		bool *flag;
	} known[] = {
		{"--from", &line->options.from, NULL}, {"--to", &line->options.to, NULL}, {"--prefix", &line->options.prefix, NULL},
		{"--max", NULL, &line->options.highest}, {"--desc", NULL, &line->options.descending},
		{"--absent", NULL, NULL}, {"--delete", NULL, NULL},
	};

	for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
		if (strcmp(word[*at], known[i].name) != 0)
			continue;
		++*at;
		if (known[i].flag)
			*known[i].flag = true;
		if (!known[i].value)
			return true;
		if (*at == count)
			return false;
		*known[i].value = word[(*at)++];
		return true;
	}
	line->operand[line->count++] = word[(*at)++];
	return true;
}

static bool sort_words(enum collection_kind kind, char **word, size_t count, struct collection_line *line,
	const char **problem)
{
	line->verb = verb_find(kind, word[0]);
	if (!line->verb && options_synonym(word[0]))
		line->verb = verb_find(kind, options_synonym(word[0]));
	if (!line->verb) {
		*problem = "unknown verb";
		return false;
	}
	for (size_t at = 1; at < count;) {
		if (!take_option(line, word, count, &at)) {
			*problem = "the last option needs a value";
			return false;
		}
	}
	if (!verb_takes(line->verb, line->count))
		*problem = "wrong number of operands for this verb";
	else if (strcmp(line->verb->name, "cas") == 0 && !line->options.from && !line->options.to)
		*problem = "cas needs --from V or --to V";
	return *problem == NULL;
}

bool collection_line_is_blank(struct bytes record)
{
	size_t at = 0;

	while (at < record.size && (record.data[at] == ' ' || record.data[at] == '\t'))
		at++;
	return at == record.size;
}

bool collection_words(struct bytes record, struct buffer *text, char *word[LINE_OPERANDS_MAX], size_t *count, const char **problem)
{
	size_t at = 0;

	*problem = NULL;
	*count = 0;
	if (!split(record, text, count))
		*problem = "the line contains a NUL byte or an invalid escape; the escapes are \\\\, \\t, \\n and \\r";
	else if (*count == 0 || *count > LINE_OPERANDS_MAX)
		*problem = "a line must have 1 to 64 words";
	for (size_t i = 0; !*problem && i < *count; i++) {
		word[i] = (char *)text->data + at;
		at += strlen(word[i]) + 1;
	}
	return *problem == NULL;
}

bool collection_line_read(enum collection_kind kind, struct bytes record, struct collection_line *line,
	const char **problem)
{
	char *word[LINE_OPERANDS_MAX];
	size_t count;

	*line = (struct collection_line){.count = 0};
	return collection_words(record, &line->text, word, &count, problem) && sort_words(kind, word, count, line, problem);
}

void collection_line_fini(struct collection_line *line)
{
	buffer_fini(&line->text);
}
