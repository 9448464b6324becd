/*
 * wildcard_test.c - compares the automaton with fnmatch(3), and checks what that function cannot.
 */
#include "streams/records/wildcard.h"

#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static bool matches(struct bytes pattern, struct bytes text)
{
	struct wildcard *wildcard = wildcard_new(pattern);
	bool is_match = wildcard_match(wildcard, text);

	wildcard_free(wildcard);
	return is_match;
}

/* Long patterns need several words of states. Each text is built to match, and then sometimes changed. */
static void random_patterns_agree_with_fnmatch(void **state)
{
	static const char *const parts[][2] = {{"a", "a"}, {"b", "b"}, {"c", "c"}, {"?", "d"}, {"a", "a"}, {"[a-c]", "b"},
		{"[!ab]", "e"}, {"\\*", "*"}, {"*", ""}, {"*", "ab"}};
	unsigned seed = 1;
	size_t matched = 0;

	(void)state;
	for (size_t round = 0; round < 5000; round++) {
		struct buffer pattern = {0}, text = {0};
		size_t size = (size_t)rand_r(&seed) % (round % 8 == 0 ? WILDCARD_SIZE_MAX - 5 : 12);

		while (pattern.size < size) {
			size_t part = (size_t)rand_r(&seed) %
				(size > 12 && rand_r(&seed) % 32 ? 5 : sizeof parts / sizeof *parts);

			buffer_append(&pattern, bytes_of_text(parts[part][0]));
			buffer_append(&text, bytes_of_text(parts[part][1]));
		}
		if (text.size > 0 && rand_r(&seed) % 2)
			text.data[(size_t)rand_r(&seed) % text.size] = (uint8_t)('a' + rand_r(&seed) % 5);
		if (rand_r(&seed) % 4 == 0)
			buffer_append(&text, bytes_of_text("a"));
		bool is_match = matches(buffer_bytes(&pattern), buffer_bytes(&text));

		buffer_append(&pattern, bytes_of("", 1));
		buffer_append(&text, bytes_of("", 1));
		if (is_match != (fnmatch((const char *)pattern.data, (const char *)text.data, 0) == 0))
			fail_msg("%s on %s", (const char *)pattern.data, (const char *)text.data);
		matched += is_match;
		buffer_fini(&pattern);
		buffer_fini(&text);
	}
	assert_in_range(matched, 1000, 4000);
}

static void characters_are_utf8_and_may_be_nul(void **state)
{
	char longest[WILDCARD_SIZE_MAX];

	(void)state;
	assert_true(matches(bytes_of_text("?[ä-ü][!ä-ö]€"), bytes_of_text("€öü€")));
	assert_false(matches(bytes_of_text("[ä-ö]"), bytes_of_text("ü")));
	assert_false(matches(bytes_of_text("??"), bytes_of_text("ü")));
	assert_true(matches(bytes_of("a\0*[\\", 5), bytes_of("a\0\0[\\", 5)));
	memset(longest, '?', sizeof longest);
	assert_true(matches(bytes_of(longest, sizeof longest), bytes_of(longest, sizeof longest)));
	assert_false(matches(bytes_of(longest, sizeof longest), bytes_of(longest, sizeof longest - 1)));
}

/* Exact allocations let a sanitizer see a read beyond the text. */
static void a_literal_is_found_at_every_position(void **state)
{
	(void)state;
	for (size_t size = 5; size < 60; size++) {
		char *text = malloc(size);

		for (size_t at = 0; at + 5 <= size; at++) {
			memset(text, 'a', size);
			text[at + 1] = 'b';
			assert_true(matches(bytes_of_text("*abaaa*"), bytes_of(text, size)));
			assert_false(matches(bytes_of_text("*ababa*"), bytes_of(text, size)));
		}
		free(text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(random_patterns_agree_with_fnmatch),
		cmocka_unit_test(a_literal_is_found_at_every_position),
		cmocka_unit_test(characters_are_utf8_and_may_be_nul),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
