/* gzip_reader_test.c - damaged archives, and reads at distant offsets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>
#include <zlib.h>

#include "disk/inotify/gzip_reader.h"

#define LINE 64 /* bytes */
#define BLOCK ((off_t)4096)

static const atomic_bool running = false, cancelled = true;

static void format_line(uint64_t number, char out[LINE + 1])
{
	snprintf(out, LINE + 1, "%063llu\n", (unsigned long long)number);
}

static int pack(uint64_t lines)
{
	int fd = memfd_create("archive", 0);
	gzFile file = gzdopen(dup(fd), "w1");
	char line[LINE + 1];

	for (uint64_t i = 0; i < lines; i++) {
		format_line(i, line);
		assert_int_equal(gzwrite(file, line, LINE), LINE);
	}
	assert_int_equal(gzclose(file), Z_OK);
	return fd;
}

static void expect_line(struct gzip_reader *reader, int fd, uint64_t number)
{
	struct buffer found = {0};
	char line[LINE + 1];

	format_line(number, line);
	assert_int_equal(gzip_reader_read(reader, fd, number * LINE, LINE, &found), 0);
	assert_true(bytes_equal(buffer_bytes(&found), bytes_of_text(line)));
	buffer_fini(&found);
}

/* Returns the number of lines, all of which must be right. */
static uint64_t read_resized(int fd, off_t size, bool is_damaged)
{
	struct gzip_reader *reader;

	assert_int_equal(ftruncate(fd, size), 0);
	assert_int_equal(gzip_reader_open(fd, &running, &reader), 0);
	assert_int_equal(gzip_reader_is_damaged(reader), is_damaged);
	assert_int_equal(gzip_reader_size(reader) % LINE, 0);
	uint64_t lines = gzip_reader_size(reader) / LINE;
	for (uint64_t i = 0; i < lines; i++)
		expect_line(reader, fd, i);
	gzip_reader_free(reader);
	return lines;
}

static void a_cut_or_blank_end_leaves_only_whole_and_real_lines(void **state)
{
	int fd = pack(10000);
	off_t size = lseek(fd, 0, SEEK_END);

	(void)state;
	assert_int_equal(read_resized(fd, size + 2 * BLOCK, false), 10000);
	assert_int_equal(read_resized(fd, size - 1, true), 10000);
	for (off_t kept = 3 * BLOCK; kept > 0; kept -= BLOCK) {
		uint64_t lines = read_resized(fd, kept, true);

		assert_in_range(lines, 500, 9999);
		assert_int_equal(read_resized(fd, size, true), lines);
	}
	assert_int_equal(read_resized(fd, 5, true), 0);
	close(fd);
}

static void a_distant_read_does_not_unpack_the_start_again(void **state)
{
	int fd = pack(170000);
	struct gzip_reader *reader;

	(void)state;
	assert_int_equal(gzip_reader_open(fd, &cancelled, &reader), ECANCELED);
	assert_int_equal(gzip_reader_open(fd, &running, &reader), 0);
	expect_line(reader, fd, 0);
	assert_int_equal(pwrite(fd, "no", 2, 0), 2);
	expect_line(reader, fd, 169999);
	expect_line(reader, fd, 90000);
	gzip_reader_free(reader);
	close(fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_cut_or_blank_end_leaves_only_whole_and_real_lines),
		cmocka_unit_test(a_distant_read_does_not_unpack_the_start_again),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
