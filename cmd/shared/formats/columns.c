/*
 * columns.c - see columns.h.
 */
#include "cmd/shared/formats/columns.h"

#include <string.h>

#include "core/base/check.h"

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

bool columns_read(const char *text, const char *const *name, size_t count, struct columns *out, const char **unknown)
{
	ASSERT(count <= COLUMNS_MAX);
	for (const char *rest = text; rest; rest = *rest == ',' ? rest + 1 : NULL) {
		size_t size = strcspn(rest, ",");

		if (!add(rest, size, name, count, out)) {
			*unknown = rest;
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
