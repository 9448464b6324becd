/* fuzz_logfile.c - the input as a gzip file, and as the text of a log. */
#include <sys/mman.h>
#include <unistd.h>

#include "client/logfiles/follower.h"
#include "disk/inotify/gzip_reader.h"
#include "tests/sim/sim_files.h"

#define PIECE 100 /* bytes */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_gzip(struct bytes file)
{
	int fd = memfd_create("archive", 0);
	struct gzip_reader *reader = NULL;
	atomic_bool is_cancelled = false;
	struct buffer piece = {0};
	ssize_t written = write(fd, file.data, file.size);

	ASSERT(written == (ssize_t)file.size);
	if (gzip_reader_open(fd, &is_cancelled, &reader) == 0) {
		uint64_t size = gzip_reader_size(reader);
		const uint64_t offset[] = {size - size / 100, 0, size / 2, 0, size};

		for (size_t i = 0; i < sizeof offset / sizeof offset[0]; i++) {
			int error = gzip_reader_read(reader, fd, offset[i], PIECE, &piece);

			ASSERT(error == 0 && piece.size == (size - offset[i] < PIECE ? size - offset[i] : PIECE));
		}
	}
	gzip_reader_free(reader);
	buffer_fini(&piece);
	close(fd);
}

static void ignore(void *listener, const struct follower_notice *notice)
{
	(void)listener;
	(void)notice;
}

static bool is_indented(void *listener, struct bytes line)
{
	(void)listener;
	return line.size > 0 && line.data[0] == ' ';
}

static void follow(struct bytes text, bool is_plain)
{
	struct sim_files files = {.clock = 0};
	const char *path = "/log";
	struct follower_options options = {&sim_files_ops, &files, ignore, NULL, &path, 1,
		.line_max = is_plain ? PIECE : FOLLOWER_NAMED_MIN, .on_long = FOLLOWER_LONG_CUT, .adds_names = !is_plain,
		.joins = is_plain ? NULL : is_indented};
	struct follower *follower = follower_new(&options, bytes_of(NULL, 0));
	struct follower_batch batch;

	sim_files_append(&files, sim_files_create(&files, path), text);
	follower_turn(follower, 0);
	while (follower_read(follower, FOLLOWER_QUIET, (struct follower_limit){PIECE, FOLLOWER_READ_MIN}, &batch) ==
		FOLLOWER_BUSY)
		blob_drop(batch.records);
	follower_on_write(follower, 0);
	ASSERT(follower_backlog(follower).lines == 0 || text.size > FOLLOWER_NAMED_MIN);
	follower_free(follower);
	sim_files_fini(&files);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size > 0)
		read_gzip(bytes_of(data, size));
	follow(bytes_of(data, size), true);
	follow(bytes_of(data, size), false);
	return 0;
}
