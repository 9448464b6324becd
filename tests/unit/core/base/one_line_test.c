/* One line, however it was saved. */
#include "core/base/one_line.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define TEXT(words) {words, sizeof(words) - 1}

struct text {
	const char *data;
	size_t size;
};

static void expect(struct text given, struct text wanted)
{
	uint8_t copy[64];
	struct bytes line;

	memcpy(copy, given.data, given.size);
	line = one_line(copy, given.size);
	assert_int_equal(line.size, wanted.size);
	if (wanted.size > 0)
		assert_memory_equal(line.data, wanted.data, wanted.size);
}

static void whoever_saved_it_it_says_the_same(void **state)
{
	static const struct text forms[] = {TEXT("a b"), TEXT("a b\n"), TEXT("a b\r\n"), TEXT("\n a b\t\r\n\r\n"), TEXT("\xEF\xBB\xBF" "a b\r\n"),
		TEXT("\xFF\xFE" "a\0 \0b\0\r\0\n\0"), TEXT("\xFE\xFF" "\0a\0 \0b\0\n")};

	(void)state;
	for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++)
		expect(forms[i], (struct text)TEXT("a b"));
}

static void nothing_is_lost_that_says_something(void **state)
{
	/* Other letters in UTF-16, half a letter, a NUL inside, a mark alone, marks in the wrong place. */
	static const struct text kept[] = {TEXT("\xFF\xFE" "a\0\x01\x30"), TEXT("\xFF\xFE" "a\0b"), TEXT("\xFF\xFE" "a\0\0\0"), TEXT("a\0b"),
		TEXT("\xFF\xFE\0\0" "a\0\0\0"), TEXT("\xFF\xFE" "\xE4\0"), TEXT("\xFF\xFE" "\xE4\0" "a"),
		TEXT("\xFF\xFE"), TEXT("a\xEF\xBB\xBF"), TEXT("a\nb")};
	static const struct text empty[] = {TEXT(""), TEXT(" \r\n"), TEXT("\xEF\xBB\xBF"), TEXT("\xFF\xFE" "\n\0")};

	(void)state;
	for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++)
		expect(kept[i], kept[i]);
	for (size_t i = 0; i < sizeof empty / sizeof empty[0]; i++)
		expect(empty[i], (struct text)TEXT(""));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(whoever_saved_it_it_says_the_same),
		cmocka_unit_test(nothing_is_lost_that_says_something),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
