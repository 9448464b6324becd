/*
 * lock_record_test.c - the stored record of a lock server.
 */
#include "stores/locks/lock_record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/locks/lock_state.h"
#include "core/wire/cbor.h"

static void encode_example(struct buffer *out)
{
	struct lock_record record = {.peer = {{1}}, .lineage = {{2}}, .is_named = true, .owed.token = 77};

	lock_carryover_add(&record.owed, bytes_of_text("short"), 3000);
	lock_carryover_add(&record.owed, bytes_of_text("endless"), LOCK_ENDLESS);
	lock_carryover_add(&record.owed, bytes_of_text("endless"), UINT64_MAX);
	lock_record_encode(&record, out);
	lock_record_fini(&record);
}

static void a_record_is_read_as_it_was_written(void **unused)
{
	struct buffer encoded = {0};
	struct lock_record read;
	struct bytes rest, name;

	(void)unused;
	encode_example(&encoded);
	assert_int_equal(lock_record_decode(buffer_bytes(&encoded), &read), OK);
	assert_true(read.peer.byte[0] == 1 && read.lineage.byte[0] == 2);
	assert_true(read.is_named && !read.is_founder && !read.has_left && read.owed.has_holder);
	assert_int_equal(read.owed.token, 77);
	assert_int_equal(read.owed.grace, 3000);
	rest = buffer_bytes(&read.owed.endless);
	assert_true(cbor_bytes_next(&rest, &name) && bytes_equal(name, bytes_of_text("endless")));
	assert_false(cbor_bytes_next(&rest, &name));
	lock_record_fini(&read);
	buffer_fini(&encoded);
}

static void a_shortened_or_changed_record_is_refused(void **unused)
{
	struct buffer encoded = {0};
	struct lock_record read;

	(void)unused;
	encode_example(&encoded);
	for (size_t i = 0; i < encoded.size; i++) {
		assert_int_equal(lock_record_decode(bytes_of(encoded.data, i), &read), ERROR_MALFORMED);
		encoded.data[i] ^= 1;
		assert_int_equal(lock_record_decode(buffer_bytes(&encoded), &read), ERROR_MALFORMED);
		encoded.data[i] ^= 1;
	}
	buffer_fini(&encoded);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_is_read_as_it_was_written),
		cmocka_unit_test(a_shortened_or_changed_record_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
