/*
 * words.c - see words.h.
 */
#include "program/options/words.h"

#include <string.h>

#include "core/base/memory.h"
#include "core/base/text.h"
#include "program/formats/text_in.h"

void words_add(struct word_list *words, struct bytes word)
{
	char *copy = memory_new(word.size + 1);

	if (word.size > 0)
		memcpy(copy, word.data, word.size);
	words->owned = memory_grow(words->owned, &words->owned_capacity, (size_t)words->count + 1, sizeof *words->owned);
	words->owned[words->count] = copy;
	words->line = memory_grow(words->line, &words->line_capacity, (size_t)words->count + 1, sizeof *words->line);
	words->line[words->count] = 0;
	words->word = memory_grow(words->word, &words->capacity, (size_t)words->count + 2, sizeof *words->word);
	words->word[words->count++] = copy;
	words->word[words->count] = NULL;
}

void words_begin(struct word_list *words, const char *program)
{
	*words = (struct word_list){0};
	words_add(words, bytes_of_text(program));
}

void words_fini(struct word_list *words)
{
	for (int i = 0; i < words->count; i++)
		memory_free(words->owned[i]);
	memory_free(words->owned);
	memory_free(words->line);
	memory_free(words->word);
	*words = (struct word_list){0};
}

bool words_split(struct word_list *words, const char *line)
{
	struct buffer word = {0};
	char quote = '\0';
	bool in_word = false;            /* inside a word, which may be empty */

	for (; *line; line++) {
		if (quote == '\0' && strchr(TEXT_SPACE, *line)) {
			if (in_word)
				words_add(words, buffer_bytes(&word));
			buffer_clear(&word);
			in_word = false;
			continue;
		}
		if (!in_word && *line == '#' && (line[1] == '\0' || strchr(TEXT_SPACE, line[1])))
			break;
		in_word = true;
		if (quote == '\0' && (*line == '\'' || *line == '"')) {
			quote = *line;
		} else if (quote != '\0' && *line == quote) {
			quote = '\0';
		} else {
			line += *line == '\\' && quote != '\'' && line[1] != '\0';
			buffer_append(&word, bytes_of(line, 1));
		}
	}
	if (in_word)
		words_add(words, buffer_bytes(&word));
	buffer_fini(&word);
	return quote == '\0';
}

static bool is_name(struct bytes name)
{
	for (size_t i = 0; i < name.size; i++)
		if ((name.data[i] < 'a' || name.data[i] > 'z') && (name.data[i] != '-' || i == 0))
			return false;
	return name.size > 1;
}

/* Converts the line "name value" to the word "--name=value". */
static bool add_option(struct word_list *words, struct bytes line)
{
	struct buffer option = {0};

	text_skip(&line, "--");
	struct bytes value = line, name = text_take(&value, TEXT_SPACE "=");
	value = text_trim(bytes_of(line.data + name.size, line.size - name.size), TEXT_SPACE);
	if (text_skip(&value, "="))
		text_span(&value, TEXT_SPACE);
	if (!is_name(name))
		return false;
	buffer_append(&option, bytes_of_text("--"));
	buffer_append(&option, name);
	if (name.size < line.size) {
		buffer_append(&option, bytes_of_text("="));
		buffer_append(&option, value);
	}
	words_add(words, buffer_bytes(&option));
	buffer_fini(&option);
	return true;
}

static bool add_line(struct word_list *words, struct bytes line, unsigned number)
{
	if (text_has(line, '\0')) {
		words->problem = "the line contains a NUL byte; save the file as UTF-8";
		return false;
	}
	/* Files that were concatenated have a byte-order mark in the middle. */
	text_skip(&line, TEXT_BOM);
	line = text_trim(line, TEXT_SPACE);
	words->has_text |= line.size > 0;
	if (line.size == 0 || line.data[0] == '#')
		return true;
	if (!add_option(words, line)) {
		words->problem = memmem(line.data, line.size, "\xC2\xA0", 2)
			? "the line contains a no-break space"
			: "invalid option; write NAME VALUE, with the long name in lower case and without --";
		return false;
	}
	words->line[words->count - 1] = number;
	return true;
}

/* Any CR ends a line. Otherwise a comment or a value would swallow the lines after it. */
static bool add_lines(struct word_list *words, struct bytes text, unsigned *number, unsigned *first_bad)
{
	do {
		if (!add_line(words, text_take(&text, "\r"), ++*number) && *first_bad == 0)
			*first_bad = *number;
		if (*first_bad > 0 && !words->skips_invalid)
			return false;
	} while (text.size > 0);
	return true;
}

unsigned words_of_file(struct word_list *words, struct bytes text)
{
	struct text_in *input = text_in_new(TEXT_LINES, 2 * text.size + 1);
	enum text_status status;
	struct bytes line;
	unsigned number = 0, first_bad = 0;

	text_in_put(input, text);
	text_in_end(input);
	while ((status = text_in_next(input, &line)) == TEXT_RECORD && add_lines(words, line, &number, &first_bad))
		continue;
	if (status == TEXT_BAD && first_bad == 0) {
		words->problem = text_in_problem(input);
		first_bad = number + 1;
	}
	text_in_free(input);
	return first_bad;
}

const char *words_value(const char *word, const char *name)
{
	size_t size = strlen(name);

	return strncmp(word + 2, name, size) == 0 && word[2 + size] == '=' ? word + 3 + size : NULL;
}
