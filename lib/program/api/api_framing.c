/*
 * api_framing.c - see api_framing.h.
 */
#include "program/api/api_framing.h"

#include <string.h>
#include <strings.h>

#include "core/base/text.h"

static const struct {
	const char *start, *end, *empty;
} frames[] = {
	[API_AS_OBJECT] = {"", "\n", "{}\n"},
	[API_AS_ARRAY] = {"[", "]\n", "[]\n"},
	[API_AS_FOUND] = {"{\"found\":[", "]}\n", "{\"found\":[]}\n"},
};

struct bytes api_framing_stem(const char *path)
{
	const char *dot = strrchr(path, '.');

	return bytes_of(path, dot && strcmp(dot, API_JSON_SUFFIX) == 0 ? (size_t)(dot - path) : strlen(path));
}

bool api_framing_wants_json(const char *path, const char *accept)
{
	const size_t size = strlen(API_JSON_TYPE);

	return path[api_framing_stem(path).size] != '\0' ||
		(accept && strncasecmp(accept, API_JSON_TYPE, size) == 0 && strcspn(accept, "; \t") == size &&
			!strchr(accept, ','));
}

const char *api_framing_type(enum api_framing framing)
{
	return framing == API_AS_LINES ? API_LINES_TYPE API_CHARSET : API_JSON_TYPE;
}

void api_framing_convert(struct api_framer *framer, struct buffer *lines)
{
	struct buffer out = {0};

	if (framer->framing == API_AS_LINES)
		return;
	for (struct bytes rest = buffer_bytes(lines); rest.size > 0;) {
		buffer_append(&out, bytes_of_text(framer->lines++ == 0 ? frames[framer->framing].start : ",\n"));
		buffer_append(&out, text_take(&rest, "\n"));
	}
	buffer_fini(lines);
	*lines = out;
}

void api_framing_end(const struct api_framer *framer, struct buffer *out)
{
	if (framer->framing != API_AS_LINES)
		buffer_append(out,
			bytes_of_text(framer->lines > 0 ? frames[framer->framing].end : frames[framer->framing].empty));
}
