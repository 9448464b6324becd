/*
 * overview_problem.c - adds a problem or a note to its list, with advice whose commands can be pasted into a shell.
 */
#include "client/survey/overview_internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/base/text.h"
#include "core/wire/advice.h"

#define OPERANDS_MAX 4 /* in one command */

/* Returns NULL if the word is no placeholder, or its value is unknown. */
static const char *value_of(const struct overview *overview, struct bytes word)
{
	static const char *const placeholders[] = {"NAME", "HOST", "ID", "STREAM", "STORE"};
	const char *value = text_is(word, "GROUP") ? overview->group_operand : NULL;

	for (size_t i = 0; i < sizeof placeholders / sizeof placeholders[0]; i++)
		if (text_is(word, placeholders[i]))
			value = overview->operand;
	return value && value[0] ? value : NULL;
}

static void append_command(const struct overview *overview, struct bytes pattern, struct buffer *out)
{
	const char *operand[OPERANDS_MAX];
	char command[ADVICE_SIZE];
	struct buffer format = {0};

	for (size_t count = 0; pattern.size > 0;) {
		struct bytes word = text_take(&pattern, " ");
		const char *value = value_of(overview, word);

		if (value) {
			ASSERT(count < OPERANDS_MAX);
			operand[count++] = value;
		}
		buffer_append(&format, value ? bytes_of_text("%s") : word);
		buffer_append(&format, bytes_of(pattern.size > 0 ? " " : "", 1));
	}
	buffer_append(out, bytes_of_text(advice_command_of(command, (const char *)format.data, operand)));
	buffer_fini(&format);
}

static void expand(const struct overview *overview, const char *pattern, struct buffer *out)
{
	for (const char *start; overview->operand && (start = strstr(pattern, "'mosaik ")) != NULL;) {
		size_t size = strcspn(start + 1, "'");

		ASSERT(start[size + 1] == '\'');
		buffer_append(out, bytes_of(pattern, (size_t)(start - pattern)));
		append_command(overview, bytes_of(start + 1, size), out);
		pattern = start + size + 2;
	}
	buffer_append(out, bytes_of(pattern, strlen(pattern) + 1));
}

void overview_add_problem(struct overview *overview, const struct problem_kind *kind, const char *format, ...)
{
	char text[OVERVIEW_TEXT_SIZE];
	struct buffer advice = {0};
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	expand(overview, kind->advice, &advice);
	overview_add_finding(overview, &(struct problem_kind){kind->word, kind->verdict, (const char *)advice.data}, text);
	buffer_fini(&advice);
}

void overview_add_finding(struct overview *overview, const struct problem_kind *kind, const char *text)
{
	struct overview_problem problem = {kind->verdict, kind->word, memory_copy_text(text),
		.advice = memory_copy_text(kind->advice)};
	size_t at = overview->problems;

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
