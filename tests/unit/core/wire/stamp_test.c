/* Stamps: ownership, comparison, and the encoding of an origin. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/wire/stamp.h"

static const struct id peer = {{1, 2, 3}};

static void an_origin_is_read_back(void **state)
{
	char longest[ENTRY_HOST_MAX + 1] = "";
	const char *hosts[] = {NULL, "web1", "b\xc3\xbcro", longest};

	(void)state;
	memset(longest, 'x', ENTRY_HOST_MAX);
	for (size_t i = 0; i < 4; i++) {
		struct blob *origin = stamp_origin_new(&peer, hosts[i]);
		char host[ENTRY_HOST_MAX + 1];
		struct id read;

		assert_true(stamp_origin_is_valid(blob_bytes(origin)));
		stamp_origin_read(origin, &read, host);
		assert_true(id_equal(&read, &peer));
		assert_string_equal(host, hosts[i] != NULL ? hosts[i] : "");
		blob_drop(origin);
	}
}

static void a_source_is_replaced_and_leaves_the_claim(void **state)
{
	struct blob *claim = stamp_origin_new(&peer, "db1"), *first = stamp_origin_with_source(claim, bytes_of_text("forged"));
	struct blob *second = stamp_origin_with_source(first, bytes_of_text("web1")),
		    *none = stamp_origin_with_source(first, bytes_of_text(""));
	struct bytes encoded = blob_bytes(second);

	(void)state;
	assert_true(bytes_equal(bytes_of(encoded.data + ID_SIZE, encoded.size - ID_SIZE), bytes_of("db1\0web1", 8)));
	assert_true(stamp_origin_is_valid(encoded));
	assert_false(stamp_origin_is_valid(bytes_of(encoded.data, ID_SIZE + 4)));
	assert_true(bytes_equal(stamp_origin_claim(encoded), blob_bytes(claim)));
	assert_true(bytes_equal(blob_bytes(none), blob_bytes(claim)));
	blob_drop(claim);
	blob_drop(first);
	blob_drop(second);
	blob_drop(none);
}

static void an_invalid_origin_is_rejected(void **state)
{
	static const char *const hosts[] = {"a\nb", "\x7f", "\xc2\x9b", "\xc2", "\xff"};
	uint8_t letters[STAMP_ORIGIN_MAX + 1];

	(void)state;
	memset(letters, 'x', sizeof letters);
	assert_true(stamp_origin_is_valid(bytes_of(letters, 0)));
	assert_false(stamp_origin_is_valid(bytes_of(letters, ID_SIZE - 1)));
	assert_false(stamp_origin_is_valid(bytes_of(letters, sizeof letters)));
	for (size_t i = 0; i < sizeof hosts / sizeof hosts[0]; i++) {
		struct blob *origin = stamp_origin_new(&peer, hosts[i]);

		assert_false(stamp_origin_is_valid(blob_bytes(origin)));
		blob_drop(origin);
	}
}

static void stamps_are_compared_by_value(void **state)
{
	struct stamp stamp = {.produced = 5, .origin = stamp_origin_new(&peer, "a")};
	struct stamp same = {.produced = 5, .origin = stamp_origin_new(&peer, "a")};
	struct stamp other = {.produced = 5, .origin = stamp_origin_new(&peer, "b")};

	(void)state;
	assert_true(stamp_equal(&stamp, &same));
	assert_false(stamp_equal(&stamp, &other));
	assert_false(stamp_equal(&stamp, &(struct stamp){.produced = 5}));
	assert_false(stamp_equal(&stamp, &(struct stamp){.produced = 6, .origin = stamp.origin}));
	assert_false(stamp_equal(&stamp, &(struct stamp){.produced = 5, .origin = stamp.origin, .again = true}));
	stamp_drop(&stamp);
	stamp_drop(&same);
	stamp_drop(&other);
}

static void a_copy_outlives_the_original(void **state)
{
	struct stamp stamp = {.produced = 5, .origin = stamp_origin_new(&peer, "a"), .again = true};
	struct stamp copy = stamp_keep(&stamp);

	(void)state;
	assert_int_equal(copy.origin->references, 2);
	stamp_drop(&stamp);
	assert_true(stamp_equal(&stamp, &(struct stamp){.origin = NULL}));
	assert_true(copy.produced == 5 && copy.again && copy.origin->references == 1);
	stamp_drop(&copy);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_origin_is_read_back),
		cmocka_unit_test(a_source_is_replaced_and_leaves_the_claim),
		cmocka_unit_test(an_invalid_origin_is_rejected),
		cmocka_unit_test(stamps_are_compared_by_value),
		cmocka_unit_test(a_copy_outlives_the_original),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
