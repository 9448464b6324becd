/*
 * duplicate_test.c - the files that record a duplicate identity.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <unistd.h>

#include "io/keys/duplicate.h"
#include "io/os/file.h"

static const struct id node = {{0xab, 0xcd, 1, 2, 3}}, other_node = {{7}};

static void a_file_counts_for_one_key_whatever_it_holds(void **state)
{
	static const struct {
		const char *content;
		uint16_t port;
	} samples[] = {{"10.0.0.4:6677\n", 6677}, {"\xef\xbb\xbf[::1]:7\r\n", 7}, {"", 0}, {"\n", 0}, {"damaged", 0}};
	char directory[] = "/tmp/duplicate.XXXXXX", path[PATH_MAX];
	struct address written = {.ip = {[15] = 1}, .port = 6677}, read;

	(void)state;
	assert_non_null(mkdtemp(directory));
	assert_int_equal(duplicate_write(directory, &node, DUPLICATE_REFUSED, &written), 0);
	assert_true(duplicate_read(directory, &node, DUPLICATE_REFUSED, &read) && address_equal(&read, &written));
	assert_false(duplicate_read(directory, &node, DUPLICATE_STAYED, &read));
	assert_false(duplicate_read(directory, &other_node, DUPLICATE_REFUSED, &read));
	for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
		const struct file_replacement file = {.name = "refused-abcd010203",
			.temporary = "new",
			.mode = 0600,
			.content = bytes_of_text(samples[i].content)};

		assert_int_equal(file_replace(directory, &file), 0);
		assert_true(duplicate_read(directory, &node, DUPLICATE_REFUSED, &read));
		assert_int_equal(read.port, samples[i].port);
	}
	assert_true(duplicate_path(directory, &node, DUPLICATE_REFUSED, path));
	assert_int_equal(unlink(path), 0);
	assert_int_equal(rmdir(directory), 0);
}

static void a_directory_is_shared_only_by_the_same_key(void **state)
{
	char directory[] = "/tmp/duplicate.XXXXXX";

	(void)state;
	assert_non_null(mkdtemp(directory));
	int first = duplicate_register(directory, &node), stranger = duplicate_register(directory, &other_node);
	assert_false(duplicate_is_shared(first, &node));
	int second = duplicate_register(directory, &node);
	assert_true(duplicate_is_shared(first, &node) && duplicate_is_shared(second, &node));
	close(second);
	assert_false(duplicate_is_shared(first, &node));
	close(first);
	close(stranger);
	assert_int_equal(rmdir(directory), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_file_counts_for_one_key_whatever_it_holds),
		cmocka_unit_test(a_directory_is_shared_only_by_the_same_key),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
