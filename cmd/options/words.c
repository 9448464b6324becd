/*
 * words.c - see words.h.
 */
#include "cmd/options/words.h"

#include <string.h>

#include "base/memory.h"

#define BLANKS " \t\r\n"

void words_add(struct word_list *words, struct bytes word)
{
	char *copy = memory_new(word.size + 1);

	if (word.size > 0)
		memcpy(copy, word.data, word.size);
	words->owned = memory_grow(words->owned, &words->owned_capacity, (size_t)words->count + 1, sizeof *words->owned);
	words->owned[words->count] = copy;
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
	memory_free(words->word);
	*words = (struct word_list){0};
}

bool words_split(struct word_list *words, const char *line)
{
	struct buffer word = {0};
	char quote = '\0';
	bool in_word = false;            /* inside a word, which may be empty */

	for (; *line; line++) {
		if (quote == '\0' && strchr(BLANKS, *line)) {
			if (in_word)
				words_add(words, buffer_bytes(&word));
			buffer_clear(&word);
			in_word = false;
			continue;
		}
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

static struct bytes trimmed(struct bytes text)
{
	while (text.size > 0 && strchr(BLANKS, text.data[0]))
		text = bytes_of(text.data + 1, text.size - 1);
	while (text.size > 0 && strchr(BLANKS, text.data[text.size - 1]))
		text.size--;
	return text;
}

/* Converts the line "name value" to the word "--name=value". */
static bool add_option(struct word_list *words, struct bytes line)
{
	struct buffer option = {0};
	struct bytes name, value;
	size_t size = 0;

	if (line.size > 2 && memcmp(line.data, "--", 2) == 0)
		line = bytes_of(line.data + 2, line.size - 2);
	while (size < line.size && !strchr(BLANKS "=", line.data[size]))
		size++;
	name = bytes_of(line.data, size);
	value = trimmed(bytes_of(line.data + size, line.size - size));
	if (value.size > 0 && value.data[0] == '=')
		value = trimmed(bytes_of(value.data + 1, value.size - 1));
	if (!is_name(name) || memchr(value.data ? value.data : line.data, '\0', value.size))
		return false;
	buffer_append(&option, bytes_of_text("--"));
	buffer_append(&option, name);
	if (size < line.size) {
		buffer_append(&option, bytes_of_text("="));
		buffer_append(&option, value);
	}
	words_add(words, buffer_bytes(&option));
	buffer_fini(&option);
	return true;
}

unsigned words_of_file(struct word_list *words, struct bytes text)
{
	static const char mark[] = "\xEF\xBB\xBF";
	unsigned number = 0;

	if (text.size >= 3 && memcmp(text.data, mark, 3) == 0)
		text = bytes_of(text.data + 3, text.size - 3);
	while (text.size > 0) {
		const uint8_t *end = memchr(text.data, '\n', text.size);
		size_t size = end ? (size_t)(end - text.data) : text.size;
		struct bytes line = trimmed(bytes_of(text.data, size));

		number++;
		if (line.size > 0 && line.data[0] != '#' && !add_option(words, line))
			return number;
		text = bytes_of(text.data + size + (end != NULL), text.size - size - (end != NULL));
	}
	return 0;
}
