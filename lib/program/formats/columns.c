/*
 * columns.c - see columns.h.
 */
#include "program/formats/columns.h"

#include <stdio.h>
#include <string.h>

#include "core/base/check.h"

#define UNKNOWN_SHOWN 64   /* bytes of a name that a message quotes */

static bool add(const char *text, size_t size, const char *const *name, size_t count, struct columns *out)
{
	for (size_t i = 0; i < count; i++) {
		if (!name[i] || strlen(name[i]) != size || memcmp(name[i], text, size) != 0)
			continue;
		columns_add(out, i);     /* a JSON object can have a member only once */
		return true;
	}
	return false;
}

static void describe(const char *unknown, size_t size, const char *const *name, size_t count, char out[COLUMNS_PROBLEM_SIZE])
{
	const char *separator = "; the columns are ";
	size_t at = (size_t)snprintf(out, COLUMNS_PROBLEM_SIZE, "there is no column '%.*s'",
		size < UNKNOWN_SHOWN ? (int)size : UNKNOWN_SHOWN, unknown);

	for (size_t i = 0; i < count && at < COLUMNS_PROBLEM_SIZE; i++) {
		if (!name[i])
			continue;
		at += (size_t)snprintf(out + at, COLUMNS_PROBLEM_SIZE - at, "%s%s", separator, name[i]);
		separator = ", ";
	}
}

bool columns_read(const char *text, const char *const *name, size_t count, struct columns *out,
	char problem[COLUMNS_PROBLEM_SIZE])
{
	ASSERT(count <= COLUMNS_MAX);
	for (const char *rest = text; rest; rest = *rest == ',' ? rest + 1 : NULL) {
		size_t size = strcspn(rest, ",");

		if (!add(rest, size, name, count, out)) {
			describe(rest, size, name, count, problem);
			return false;
		}
		rest += size;
	}
	return true;
}

bool columns_has(const struct columns *columns, size_t column)
{
	for (size_t i = 0; i < columns->count; i++)
		if (columns->one[i] == column)
			return true;
	return false;
}

void columns_add(struct columns *columns, size_t column)
{
	if (!columns_has(columns, column))
		columns->one[columns->count++] = column;
}
