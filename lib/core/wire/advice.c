/* advice.c - see advice.h. */
#include "core/wire/advice.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/text.h"

#define FORMAT_MAX 120
#define SPECIAL " !\"#$&'()*;<>?[\\]^`{|}~"
#define PLACEHOLDER "NAME"

/* Backslashes, because the command is shown in single quotes, and an interactive shell expands ! in double quotes. */
static void append_word(struct buffer *out, const char *word, size_t room)
{
	size_t start = out->size;

	if (word[0] == '\0')
		buffer_append(out, bytes_of_text("\"\""));
	for (const char *at = word; *at; at++) {
		if (strchr(SPECIAL, *at))
			buffer_append(out, bytes_of_text("\\"));
		buffer_append(out, bytes_of(at, 1));
	}
	if (out->size - start > room || !text_is_printable(bytes_of_text(word))) {
		out->size = start;
		buffer_append(out, bytes_of_text(PLACEHOLDER));
	}
}

/* Whether the conversion at `at` is a whole word that does not follow an option. */
static bool is_operand(const char *format, const char *at)
{
	if (at == format || at[-1] != ' ' || (at[2] != ' ' && at[2] != '\0'))
		return false;
	for (at--; at > format && at[-1] != ' ';)
		at--;
	return *at != '-';
}

const char *advice_command(char out[ADVICE_SIZE], const char *format, ...)
{
	const char *word[FORMAT_MAX / 2] = {NULL};
	size_t count = 0;
	va_list arguments;

	ASSERT(strlen(format) <= FORMAT_MAX);
	va_start(arguments, format);
	for (const char *at = format; (at = strstr(at, "%s")) != NULL; at++)
		word[count++] = va_arg(arguments, const char *);
	va_end(arguments);
	return advice_command_of(out, format, word);
}

const char *advice_command_of(char out[ADVICE_SIZE], const char *format, const char *const *words)
{
	struct buffer line = {0}, operands = {0}; /* the latter follow "--" */
	struct buffer *to = &line;
	const size_t limit = ADVICE_SIZE - 2 * FORMAT_MAX; /* leaves room for the rest, with placeholders */

	ASSERT(format[0] != '\0' && strlen(format) <= FORMAT_MAX);
	for (const char *at = format; *at; at++) {
		if (at[0] == ' ' && at[1] == '-')
			to = &line;
		if (*at != '%') {
			buffer_append(to, bytes_of(at, 1));
			continue;
		}
		ASSERT(at[1] == 's' && *words);
		const char *word = *words++;
		size_t used = line.size + operands.size;

		/* The later operands move too, so that their order stays. */
		if (to == &line && word[0] == '-' && is_operand(format, at)) {
			line.size--;
			to = &operands;
			buffer_append(to, bytes_of_text(" "));
		}
		append_word(to, word, used < limit ? limit - used : 0);
		at++;
	}
	if (operands.size > 0) {
		buffer_append(&line, bytes_of_text(" --"));
		buffer_append(&line, buffer_bytes(&operands));
	}
	snprintf(out, ADVICE_SIZE, "'%.*s'", (int)line.size, (const char *)line.data);
	buffer_fini(&line);
	buffer_fini(&operands);
	return out;
}
