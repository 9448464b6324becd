/*
 * tunnel_wire_test.c - tunnel frames, and the greeting that precedes them.
 */
#include "core/wire/tunnel_wire.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

static size_t put(uint8_t *out, const struct tunnel_frame *frame)
{
	tunnel_wire_put_head(frame, out);
	memcpy(out + TUNNEL_HEAD_SIZE, frame->data.data, frame->data.size);
	return TUNNEL_HEAD_SIZE + frame->data.size;
}

static void a_frame_is_decoded_once_it_is_complete(void **state)
{
	struct tunnel_frame first = {.kind = TUNNEL_PACKET + 2, .data = bytes_of_text("a packet")},
			    second = {.kind = TUNNEL_REFUSED}, got;
	uint8_t pipe[256];

	(void)state;
	assert_int_equal(address_parse("192.0.2.7:6677", &first.address), OK);
	assert_int_equal(address_parse("[2001:db8::7]:65535", &second.address), OK);
	second.data = bytes_of_text("");
	size_t size = put(pipe, &first), all = size + put(pipe + size, &second);
	for (size_t i = 0; i < size; i++)
		assert_int_equal(tunnel_wire_decode(bytes_of(pipe, i), &got), 0);
	assert_int_equal(tunnel_wire_decode(bytes_of(pipe, all), &got), size);
	assert_int_equal(got.kind, first.kind);
	assert_true(address_equal(&got.address, &first.address));
	assert_true(bytes_equal(got.data, first.data));
	assert_int_equal(tunnel_wire_decode(bytes_of(pipe + size, all - size), &got), all - size);
	assert_int_equal(got.kind, TUNNEL_REFUSED);
	assert_true(address_equal(&got.address, &second.address));
	assert_int_equal(got.data.size, 0);
}

static void an_undersized_frame_is_skipped(void **state)
{
	static const uint8_t pipe[] = {0, 3, 0, 0, 0, 0, 0};
	struct tunnel_frame got;

	(void)state;
	assert_int_equal(tunnel_wire_decode(bytes_of(pipe, sizeof pipe), &got), 5);
	assert_int_equal(got.kind, UINT8_MAX);
	assert_int_equal(tunnel_wire_decode(bytes_of(pipe + 5, 2), &got), 2);
}

static void the_greeting_is_found_after_shell_output(void **state)
{
	static const char output[] = "Welcome to mosaik-stdio\r\nYou have mail.\nmosaik-stdio/1 a b\n\0\3";
	size_t size, at = tunnel_wire_find_greeting(bytes_of(output, sizeof output), &size);

	(void)state;
	assert_int_equal(size, 3);
	assert_memory_equal(output + at, "a b\n", 4);
	assert_int_equal(tunnel_wire_find_greeting(bytes_of(output, at + 2), &size), 0);
	assert_int_equal(tunnel_wire_find_greeting(bytes_of(output, 20), &size), 0);
	assert_int_equal(tunnel_wire_find_greeting(bytes_of(output, 0), &size), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_frame_is_decoded_once_it_is_complete),
		cmocka_unit_test(an_undersized_frame_is_skipped),
		cmocka_unit_test(the_greeting_is_found_after_shell_output),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
