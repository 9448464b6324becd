/*
 * The origins of commands: what is known, what is not, and their encoding.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/state/log_origins.h"
#include "consensus/state/session.h"
#include "core/wire/cbor.h"

static const struct id peer = {{0xab, 0xcd, 0xef, 0x11}};

static void open_session(struct log_origins *origins, uint64_t session)
{
	struct buffer payload = {0};

	log_origins_encode_nonce(log_origins_nonce(&peer, session), &payload);
	assert_true(payload.size <= CBOR_HEAD_MAX);   /* the limit of a leader of version 0.2 */
	log_origins_note_session(origins, session, buffer_bytes(&payload));
	buffer_fini(&payload);
}

static void expect_origin(const struct log_origins *origins, uint64_t position, uint64_t session, bool has_proposer)
{
	struct log_origin origin = log_origins_find(origins, position);

	assert_int_equal(origin.session, session);
	assert_int_equal(origin.has_proposer, has_proposer);
	if (has_proposer)
		assert_memory_equal(origin.proposer, peer.byte, LOG_PROPOSER_SIZE);
}

static void only_a_marked_nonce_names_a_proposer(void **state)
{
	struct log_origins origins = {0};
	struct buffer old = {0};

	(void)state;
	assert_int_equal(log_origins_nonce(&peer, UINT64_MAX), UINT64_C(0xabcdefffffffffff));
	open_session(&origins, 20);
	cbor_put_uint(&old, UINT64_MAX);
	log_origins_note_session(&origins, 21, buffer_bytes(&old));
	log_origins_note_commands(&origins, 10, 3);
	log_origins_note_commands(&origins, 12, 20);
	log_origins_note_commands(&origins, 15, 21);
	expect_origin(&origins, 9, 0, false);
	expect_origin(&origins, 11, 3, false);
	expect_origin(&origins, 14, 20, true);
	expect_origin(&origins, 15, 21, false);
	log_origins_drop(&origins, 13);
	expect_origin(&origins, 11, 0, false);
	expect_origin(&origins, 14, 20, true);
	buffer_fini(&old);
	log_origins_fini(&origins);
}

static void old_sessions_are_forgotten(void **state)
{
	const uint64_t last = 2 * SESSIONS_MAX + 1;
	struct log_origins origins = {0};

	(void)state;
	for (uint64_t session = 1; session <= last; session++)
		open_session(&origins, session);
	log_origins_note_commands(&origins, 1, 1);
	log_origins_note_commands(&origins, 2, last - SESSIONS_MAX);
	expect_origin(&origins, 1, 1, false);
	expect_origin(&origins, 2, last - SESSIONS_MAX, true);
	log_origins_fini(&origins);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_marked_nonce_names_a_proposer),
		cmocka_unit_test(old_sessions_are_forgotten),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
