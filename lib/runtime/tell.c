/*
 * tell.c - see tell.h.
 */
#include "runtime/tell.h"

#include <stdio.h>
#include <string.h>

#include "os/log_queue.h"
#include "runtime/runtime.h"

#define LINE_SIZE 1280   /* a program name, and a line of base/log.h */

/* Skips the time and the node, which nobody looks for in a warning. */
static struct bytes words_of(struct bytes line)
{
	for (int word = 0; word < 2; word++) {
		const uint8_t *space = memchr(line.data, ' ', line.size);

		if (!space)
			break;
		line = bytes_of(space + 1, line.size - (size_t)(space + 1 - line.data));
	}
	return line;
}

void tell_log(void *context, enum log_level level, const char *line, size_t size)
{
	const struct runtime_options *options = context;
	struct bytes words = words_of(bytes_of(line, size));
	char text[LINE_SIZE];

	if (level == LOG_WARN && options->warn) {
		options->warn("%.*s", (int)words.size, (const char *)words.data);
		return;
	}
	snprintf(text, sizeof text, "%s: %.*s\n", options->program_name, (int)size, line);
	log_queue_write(bytes_of_text(text), level == LOG_ERROR);
}
