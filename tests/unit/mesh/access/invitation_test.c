/*
 * invitation_test.c - the text of an invitation, and who may use it.
 */
#include "mesh/access/invitation.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct invitation sample = {.secret = {{1}}, .inviter = {{2}}, .addresses = "10.0.0.1:7000,[fd00::1]:7000"};

static void every_mistyped_character_before_the_address_is_noticed(void **state)
{
	struct buffer text = {0};
	struct invitation read;

	(void)state;
	invitation_format(&sample, &text);
	for (size_t i = 0; i < text.size - strlen(sample.addresses) - 1; i++) {
		uint8_t right = text.data[i];

		text.data[i] = right == 'A' ? 'B' : 'A';
		assert_non_null(invitation_parse(buffer_bytes(&text), &read));
		text.data[i] = right;
		assert_non_null(invitation_parse(bytes_of(text.data, i), &read));
	}
	buffer_fini(&text);
}

static void wrapped_utf16_text_is_read(void **state)
{
	struct buffer text = {0}, saved = {0};
	struct invitation read;

	(void)state;
	invitation_format(&sample, &text);
	buffer_append(&saved, bytes_of_text("\xFF\xFE"));
	for (size_t i = 0; i < text.size; i++) {
		buffer_append(&saved, bytes_of((uint8_t[]){text.data[i], 0}, 2));
		if (i % 72 == 71)
			buffer_append(&saved, bytes_of("\r\0\n\0", 4));
	}
	assert_null(invitation_parse(buffer_bytes(&saved), &read));
	assert_true(id_equal(&read.secret, &sample.secret) && id_equal(&read.inviter, &sample.inviter));
	assert_string_equal(read.addresses, sample.addresses);
	buffer_fini(&text);
	buffer_fini(&saved);
}

static void a_command_is_no_peer(void **state)
{
	(void)state;
	assert_true(invitation_accepts_peer(bytes_of_text("a.example.org:6677")));
	assert_false(invitation_accepts_peer(bytes_of_text("exec:reboot")));
	assert_false(invitation_accepts_peer(bytes_of_text("a:1\nexec:reboot")));
	assert_false(invitation_accepts_peer(bytes_of_text("a:1,exec:reboot")));
}

static void only_the_first_key_gets_the_grant(void **state)
{
	const struct id first = {{1}}, second = {{2}};
	const struct invitation_message request = {.kind = INVITATION_REQUEST}, stored = {.kind = INVITATION_STORED};
	struct inviter inviter = {.network = {{7}}};

	(void)state;
	assert_int_equal(inviter_receive(&inviter, &first, &stored), INVITER_DISCONNECT);
	assert_int_equal(
		inviter_receive(&inviter, &second, &(struct invitation_message){.kind = INVITATION_REQUEST, .network = {{8}}}),
		INVITER_REFUSE_NETWORK);
	assert_int_equal(inviter_receive(&inviter, &first, &request), INVITER_ISSUE);
	assert_int_equal(inviter_receive(&inviter, &second, &request), INVITER_REFUSE_USED);
	assert_int_equal(inviter_receive(&inviter, &second, &stored), INVITER_DISCONNECT);
	assert_int_equal(
		inviter_receive(&inviter, &first, &(struct invitation_message){.kind = INVITATION_REQUEST, .network = {{7}}}),
		INVITER_REPEAT);
	assert_int_equal(inviter_receive(&inviter, &first, &stored), INVITER_FINISH);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_mistyped_character_before_the_address_is_noticed),
		cmocka_unit_test(wrapped_utf16_text_is_read),
		cmocka_unit_test(a_command_is_no_peer),
		cmocka_unit_test(only_the_first_key_gets_the_grant),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
