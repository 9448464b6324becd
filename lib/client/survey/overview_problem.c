/*
 * overview_problem.c - adds a problem or a note to its list, with advice whose commands can be pasted into a shell.
 */
#include "client/survey/overview_internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"

/* Names come from the network, so the placeholder stays if a shell or an option parser could interpret them. */
static bool is_plain_word(const char *text)
{
	if (!text || text[0] == '\0' || text[0] == '-')
		return false;
	while (*text && strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:", *text))
		text++;
	return *text == '\0';
}

static struct bytes expand(const struct overview *overview, struct bytes word)
{
	static const char *const placeholders[] = {"NAME", "HOST", "ID", "STREAM", "STORE"};
	const char *name = bytes_equal(word, bytes_of_text("GROUP")) ? overview->group_operand : NULL;

	for (size_t i = 0; i < sizeof placeholders / sizeof placeholders[0]; i++)
		if (bytes_equal(word, bytes_of_text(placeholders[i])))
			name = overview->operand;
	return is_plain_word(name) ? bytes_of_text(name) : word;
}

static char *new_advice(const struct overview *overview, const char *pattern)
{
	struct buffer text = {0};

	for (const char *word = pattern, *at = pattern; at <= pattern + strlen(pattern); at++) {
		if (*at != ' ' && *at != '\'' && *at != '\0')
			continue;
		buffer_append(&text, expand(overview, bytes_of(word, (size_t)(at - word))));
		buffer_append(&text, bytes_of(at, 1));
		word = at + 1;
	}
	char *advice = memory_copy(text.data, text.size);

	buffer_fini(&text);
	return advice;
}

void overview_add_problem(struct overview *overview, const struct problem_kind *kind, const char *format, ...)
{
	size_t at = overview->problems;
	char text[OVERVIEW_TEXT_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	struct overview_problem problem = {kind->verdict, kind->word, memory_copy_text(text),
		.advice = new_advice(overview, kind->advice)};

	if (kind->verdict == OVERVIEW_HEALTHY) {
		overview->note = memory_grow(overview->note, &overview->note_capacity, overview->notes + 1, sizeof problem);
		overview->note[overview->notes++] = problem;
		return;
	}
	overview->problem = memory_grow(overview->problem, &overview->problem_capacity, ++overview->problems, sizeof problem);
	for (; at > 0 && overview->problem[at - 1].verdict < kind->verdict; at--)
		overview->problem[at] = overview->problem[at - 1];
	overview->problem[at] = problem;
	overview->verdict = overview->problem[0].verdict;
}
