/* sync_set_test.c - the bound on descriptors, and failures. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "io/os/sync_set.h"

static void a_set_holds_each_file_once_and_stays_bounded(void **state)
{
	struct sync_set set = {0}, other = {0};
	int fd = memfd_create("log", 0);

	(void)state;
	sync_set_add(&set, (struct sync_file){fd, 1, 1});
	sync_set_add(&other, (struct sync_file){fd, 1, 1});
	sync_set_add(&other, (struct sync_file){fd, 2, 1});
	sync_set_move(&set, &other);
	assert_int_equal(set.entries.count, 2);
	for (uint64_t inode = 0; inode < 1000; inode++)
		sync_set_add(&set, (struct sync_file){fd, 1 + inode % 2, inode});
	assert_in_range(set.entries.count, 3, SYNC_SET_MAX + 2);
	close(fd);
	assert_int_equal(sync_set_run(&set), 0);
}

static void only_a_file_that_supports_syncs_can_fail(void **state)
{
	struct sync_set set = {0};
	int device = open("/dev/null", O_RDONLY | O_CLOEXEC), path = open("/", O_PATH | O_CLOEXEC);

	(void)state;
	sync_set_add(&set, (struct sync_file){path, 1, 1});
	assert_int_equal(sync_set_run(&set), EBADF);
	sync_set_add(&set, (struct sync_file){device, 1, 1});
	assert_int_equal(sync_set_run(&set), 0);
	close(device);
	close(path);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_set_holds_each_file_once_and_stays_bounded),
		cmocka_unit_test(only_a_file_that_supports_syncs_can_fail),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
