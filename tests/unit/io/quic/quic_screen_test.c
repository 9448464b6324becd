/*
 * quic_screen_test.c - what a stranger may say before it has proven anything.
 */
#include "io/quic/quic_screen.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define INITIAL 0xc0
#define EARLY_DATA 0xd0
#define HANDSHAKE 0xe0
#define SHORT 0x40
#define KEY_PHASE 0x04

struct frame {
	const char *data;
	size_t size;
};
#define FRAME(TEXT) {TEXT, sizeof TEXT - 1}

static bool passes(struct quic_screen *screen, uint8_t first, uint32_t number, struct frame frames)
{
	uint8_t header[] = {first | 3, 'i', 'd', 0, 0, 0, 0};

	bytes_put_be32(header + 3, number);
	return quic_screen_passes(screen, bytes_of(header, sizeof header), bytes_of(frames.data, frames.size));
}

static const struct frame ping = FRAME("\x01");

static void packets_come_in_order_or_not_at_all(void **state)
{
	struct quic_screen screen = {0};

	(void)state;
	assert_true(passes(&screen, INITIAL, 0, ping));
	assert_true(passes(&screen, INITIAL, 2, ping));
	assert_false(passes(&screen, INITIAL, 2, ping));
	assert_false(passes(&screen, INITIAL, 1, ping));
	assert_true(passes(&screen, HANDSHAKE, 0, ping));   /* each kind of packets has its own numbers */
	assert_true(passes(&screen, SHORT, 0, ping));
	assert_true(passes(&screen, SHORT, UINT32_MAX, ping));
	assert_false(passes(&screen, SHORT, 1, ping));
	assert_true(passes(&screen, INITIAL, 3, ping));
}

/* 1 encoded in one byte would be 257 now. */
static void a_number_is_never_completed(void **state)
{
	struct quic_screen screen = {0};
	static const uint8_t short_header[] = {SHORT, 1};

	(void)state;
	assert_true(passes(&screen, SHORT, 256, ping));
	assert_false(quic_screen_passes(&screen, bytes_of(short_header, 2), bytes_of(ping.data, 1)));
	assert_true(passes(&screen, SHORT, 257, ping));
}

static void only_packets_of_a_handshake_pass(void **state)
{
	struct quic_screen screen = {0};

	(void)state;
	assert_false(passes(&screen, EARLY_DATA, 0, ping));
	assert_false(passes(&screen, SHORT | KEY_PHASE, 0, ping));
	assert_false(quic_screen_passes(&screen, bytes_of(NULL, 0), bytes_of(ping.data, 1)));
	assert_false(quic_screen_passes(&screen, bytes_of("\x43\0\0\0", 4), bytes_of(ping.data, 1)));
}

#define TOKEN "0123456789abcdef"

static void what_an_honest_peer_needs_passes(void **state)
{
	static const struct frame frame[] = {
		FRAME("\x00\x00\x00"),
		FRAME("\x02\x40\x05\x00\x01\x00\x00\x01"),                 /* ACK of 5, and of 2 and 3 */
		FRAME("\x03\x05\x00\x00\x00\x01\x02\x03"),
		FRAME("\x04\x00\x01\x02"),
		FRAME("\x05\x00\x01"),
		FRAME("\x06\x00\x02hi"),
		FRAME("\x0a\x00\x02hi"),
		FRAME("\x0f\x00\x07\x02hi"),
		FRAME("\x10\x80\x01\x00\x00"),
		FRAME("\x11\x00\xc0\x00\x00\x00\x00\x01\x00\x00"),
		FRAME("\x12\x40\x40"),
		FRAME("\x14\x01"),
		FRAME("\x15\x00\x01"),
		FRAME("\x17\x00"),
		FRAME("\x18\x01\x00\x02id" TOKEN),
		FRAME("\x1c\x0a\x00\x03why"),
		FRAME("\x1d\x0a\x03why"),
		FRAME("\x1e"),
	};
	struct quic_screen screen = {0};
	char all[512];
	size_t size = 0;

	(void)state;
	for (size_t i = 0; i < sizeof frame / sizeof frame[0]; i++) {
		assert_true(passes(&screen, SHORT, (uint32_t)i, frame[i]));
		for (size_t cut = 1; cut < frame[i].size && frame[i].data[0]; cut++)
			assert_false(passes(&screen, HANDSHAKE, 0, (struct frame){frame[i].data, cut}));
		memcpy(all + size, frame[i].data, frame[i].size);
		size += frame[i].size;
	}
	assert_true(passes(&screen, HANDSHAKE, 0, (struct frame){all, size}));
	assert_true(passes(&screen, SHORT, 100, (struct frame)FRAME("\x0c\x00\x07to the end")));
}

static void the_rest_does_not(void **state)
{
	static const struct frame frame[] = {
		FRAME("\x07\x01t"),                          /* NEW_TOKEN */
		FRAME("\x18\x05\x05\x02id" TOKEN),           /* a new id that retires others */
		FRAME("\x19\x00"),                           /* RETIRE_CONNECTION_ID */
		FRAME("\x1a" "12345678"),                    /* PATH_CHALLENGE */
		FRAME("\x1b" "12345678"),
		FRAME("\x30" "datagram"),
		FRAME("\x1f"),
		FRAME("\x40\x01"),                           /* PING in two bytes */
		FRAME("\x02\x05\x00\xff\xff\xff\xff\xff\xff\xff\xff\x00"),   /* more ranges than bytes */
	};
	struct quic_screen screen = {0};

	(void)state;
	for (size_t i = 0; i < sizeof frame / sizeof frame[0]; i++) {
		char behind[64] = "\x01";
		assert_false(passes(&screen, SHORT, 0, frame[i]));
		memcpy(behind + 1, frame[i].data, frame[i].size);
		assert_false(passes(&screen, SHORT, 0, (struct frame){behind, 1 + frame[i].size}));
	}
	assert_true(passes(&screen, SHORT, 0, ping));   /* what was dropped took no number */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(packets_come_in_order_or_not_at_all),
		cmocka_unit_test(a_number_is_never_completed),
		cmocka_unit_test(only_packets_of_a_handshake_pass),
		cmocka_unit_test(what_an_honest_peer_needs_passes),
		cmocka_unit_test(the_rest_does_not),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
