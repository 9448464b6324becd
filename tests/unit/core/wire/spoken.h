/*
 * spoken.h - compares what is said with what a version of the protocols is known to say, byte for byte.
 *
 * The tests say everything in the order of a table. Called with --write, they print the table instead.
 */
#ifndef TESTS_UNIT_WIRE_SPOKEN_H
#define TESTS_UNIT_WIRE_SPOKEN_H

#include "core/base/bytes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define SPOKEN_SIZE_MAX 1024
#define SPOKEN_LINE 120          /* digits */

struct spoken {
	const char *what;        /* a protocol, a collection, or the outcome that a member tells its client */
	unsigned kind;           /* of message */
	const char *hex;
};

struct speech {
	const struct spoken *spoken;
	size_t count;
	size_t said;
	bool writes;
};

static inline void speech_write(const char *what, unsigned kind, const char *hex)
{
	printf("\t{\"%s\", %u,", what, kind);
	for (size_t at = 0; at < strlen(hex); at += SPOKEN_LINE)
		printf("\n\t\t\"%.*s\"", SPOKEN_LINE, hex + at);
	puts("},");
}

static inline void speech_say(struct speech *speech, const char *what, unsigned kind, struct bytes message)
{
	const struct spoken *spoken = &speech->spoken[speech->said++];
	char hex[2 * SPOKEN_SIZE_MAX + 1];

	assert_in_range(message.size, 1, SPOKEN_SIZE_MAX);
	for (size_t i = 0; i < message.size; i++)
		snprintf(hex + 2 * i, 3, "%02x", message.data[i]);
	if (speech->writes) {
		speech_write(what, kind, hex);
		return;
	}
	assert_in_range(speech->said, 1, speech->count);
	assert_string_equal(spoken->what, what);
	assert_int_equal(spoken->kind, kind);
	assert_string_equal(spoken->hex, hex);
}

static inline void speech_end(const struct speech *speech)
{
	if (!speech->writes)
		assert_int_equal(speech->said, speech->count);
}

#endif
