/* file_test.c - bounded reads, atomic replacement and new directories. */
#include "io/os/file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/os/directory.h"
#include "io/os/directory_move.h"

static void assert_holds(const char *path, size_t most, const char *text)
{
	struct buffer content = {0};

	assert_int_equal(file_read_path(path, most, &content), 0);
	assert_true(bytes_equal(buffer_bytes(&content), bytes_of_text(text)));
	buffer_fini(&content);
}

static int run_out_of_space(int fd, const void *context)
{
	assert_int_equal(file_write(fd, bytes_of_text(context)), 0);
	return ENOSPC;
}

static void a_file_is_replaced_completely_or_not_at_all(void **state)
{
	struct file_replacement file = {.name = "f", .temporary = "f.new", .mode = 0600, .is_synced = true};
	char top[] = "/tmp/file_test.XXXXXX";

	(void)state;
	assert_non_null(mkdtemp(top));
	assert_int_equal(chdir(top), 0);
	file.content = bytes_of_text("first");
	assert_int_equal(directory_make_all("a/b"), 0);
	assert_int_equal(file_replace("a/b", &file), 0);
	assert_int_equal(directory_make_all("a/b/f/c"), ENOTDIR);
	assert_holds("a/b/f", 5, "first");
	file.prepare = run_out_of_space;
	file.context = "partial";
	assert_int_equal(file_replace("a/b", &file), ENOSPC);
	assert_holds("a/b/f", SIZE_MAX, "first");
	assert_int_not_equal(access("a/b/f.new", F_OK), 0);
	assert_int_equal(chdir("/"), 0);
	directory_remove(top);
}

static void an_inode_is_found_by_path_and_by_descriptor(void **state)
{
	char path[] = "/tmp/file_test.XXXXXX";
	struct file_inode named, opened;
	int fd = mkstemp(path);

	(void)state;
	assert_int_equal(file_write(fd, bytes_of_text("five!")), 0);
	assert_int_equal(file_inode_at(AT_FDCWD, path, &named), 0);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(file_inode_at(fd, "", &opened), 0);
	assert_int_equal(named.number, opened.number);
	assert_int_equal(opened.size, 5);
	assert_int_equal(file_inode_at(AT_FDCWD, path, &named), ENOENT);
	close(fd);
}

static void a_file_is_read_whole_or_refused(void **state)
{
	struct buffer content = {0};
	int ends[2];

	(void)state;
	buffer_append(&content, bytes_of_text("earlier "));
	assert_int_equal(file_read_path("/dev/zero", 3 << 20, &content), EFBIG);
	assert_int_equal(pipe(ends), 0);
	assert_int_equal(file_write(ends[1], bytes_of_text("part12345")), 0);
	close(ends[1]);
	assert_int_equal(file_read_part(ends[0], 4, &content), 0);
	assert_int_equal(file_read(ends[0], 4, &content), EFBIG);
	assert_true(bytes_equal(buffer_bytes(&content), bytes_of_text("earlier part")));
	close(ends[0]);
	buffer_fini(&content);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_file_is_replaced_completely_or_not_at_all),
		cmocka_unit_test(a_file_is_read_whole_or_refused),
		cmocka_unit_test(an_inode_is_found_by_path_and_by_descriptor),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
