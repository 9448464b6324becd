/*
 * tunnel_wire_test.c - tunnel frames, and the greeting that precedes them.
 */
#include "wire/tunnel_wire.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

static size_t put(uint8_t *out, const struct piped *frame)
{
	piped_put_head(frame, out);
	memcpy(out + PIPED_HEAD_SIZE, frame->data.data, frame->data.size);
	return PIPED_HEAD_SIZE + frame->data.size;
}

static void what_is_put_is_taken_once_it_is_whole(void **state)
{
	struct piped first = {.kind = PIPED_PACKET + 2, .data = bytes_of_text("a packet")}, second = {.kind = PIPED_REFUSED},
		     got;
	uint8_t pipe[256];

	(void)state;
	assert_int_equal(address_parse("192.0.2.7:6677", &first.address), OK);
	assert_int_equal(address_parse("[2001:db8::7]:65535", &second.address), OK);
	second.data = bytes_of_text("");
	size_t size = put(pipe, &first), all = size + put(pipe + size, &second);
	for (size_t i = 0; i < size; i++)
		assert_int_equal(piped_take(bytes_of(pipe, i), &got), 0);
	assert_int_equal(piped_take(bytes_of(pipe, all), &got), size);
	assert_int_equal(got.kind, first.kind);
	assert_true(address_equal(&got.address, &first.address));
	assert_true(bytes_equal(got.data, first.data));
	assert_int_equal(piped_take(bytes_of(pipe + size, all - size), &got), all - size);
	assert_int_equal(got.kind, PIPED_REFUSED);
	assert_true(address_equal(&got.address, &second.address));
	assert_int_equal(got.data.size, 0);
}

static void a_frame_too_short_to_be_one_is_stepped_over(void **state)
{
	static const uint8_t pipe[] = {0, 3, 0, 0, 0, 0, 0};
	struct piped got;

	(void)state;
	assert_int_equal(piped_take(bytes_of(pipe, sizeof pipe), &got), 5);
	assert_int_equal(got.kind, UINT8_MAX);
	assert_int_equal(piped_take(bytes_of(pipe + 5, 2), &got), 2);
}

static void a_greeting_is_found_behind_what_a_shell_says(void **state)
{
	static const char said[] = "Welcome to mosaik-stdio\r\nYou have mail.\nmosaik-stdio/1 a b\n\0\3";
	size_t size, at = piped_find_greeting(bytes_of(said, sizeof said), &size);

	(void)state;
	assert_int_equal(size, 3);
	assert_memory_equal(said + at, "a b\n", 4);
	assert_int_equal(piped_find_greeting(bytes_of(said, at + 2), &size), 0);
	assert_int_equal(piped_find_greeting(bytes_of(said, 20), &size), 0);
	assert_int_equal(piped_find_greeting(bytes_of(said, 0), &size), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_put_is_taken_once_it_is_whole),
		cmocka_unit_test(a_frame_too_short_to_be_one_is_stepped_over),
		cmocka_unit_test(a_greeting_is_found_behind_what_a_shell_says),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
