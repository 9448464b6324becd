/*
 * configured_stores.c - see configured_stores.h.
 */
#include "program/host/configured_stores.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "program/options/words.h"
#include "io/os/file.h"

#define FILE_NAME ".configured"
#define FILE_SIZE_MAX (64 << 20) /* bytes; more than a configuration file and a command line can name */

static int open_list(const char *directory, int flags)
{
	char path[PATH_MAX];

	errno = ENAMETOOLONG;
	if (snprintf(path, sizeof path, "%s/" FILE_NAME, directory) >= (int)sizeof path)
		return -1;
	return open(path, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0666);
}

/* ---- the daemon ---- */

/* Without file locks, `drop` still reads the configuration file. */
static int lock_list(int fd)
{
	if (fd >= 0)
		(void)flock(fd, LOCK_SH); /* `drop` holds its lock for one system call */
	return fd;
}

int configured_stores_lock(const char *directory)
{
	return lock_list(open_list(directory, O_RDWR));
}

static void put_line(struct buffer *out, const char *start, const char *rest)
{
	buffer_append(out, bytes_of_text(start));
	buffer_append(out, bytes_of_text(rest));
	buffer_append(out, bytes_of_text("\n"));
}

static int rewrite(int fd, struct bytes text)
{
	struct buffer old = {0};
	bool is_current = lseek(fd, 0, SEEK_SET) == 0 && file_read(fd, FILE_SIZE_MAX, &old) == 0 &&
		bytes_equal(buffer_bytes(&old), text);

	buffer_fini(&old);
	if (is_current)
		return 0;
	int error = lseek(fd, 0, SEEK_SET) == 0 ? file_write(fd, text) : errno;
	return error == 0 && ftruncate(fd, (off_t)text.size) != 0 ? errno : error;
}

int configured_stores_write(const char *directory, int *fd, const char *config, const struct id_set *stores)
{
	char cwd[PATH_MAX], id[ID_TEXT_SIZE];
	struct buffer text = {0};
	struct stat about;

	if (*fd >= 0 && fstat(*fd, &about) == 0 && about.st_nlink == 0) { /* the directory was removed */
		close(*fd);
		*fd = -1;
	}
	if (*fd < 0)
		*fd = lock_list(open_list(directory, O_RDWR | O_CREAT));
	if (*fd < 0)
		return errno;
	if (config) { /* not realpath: a symbolic link may later point to another file */
		buffer_append(&text, bytes_of_text("config "));
		if (*config != '/' && getcwd(cwd, sizeof cwd))
			buffer_append(&text, bytes_of_text(cwd));
		put_line(&text, *config != '/' ? "/" : "", config);
	}
	for (size_t i = 0; i < stores->count; i++) {
		id_format(&stores->id[i], id);
		put_line(&text, "store ", id);
	}
	int error = rewrite(*fd, buffer_bytes(&text));
	buffer_fini(&text);
	return error;
}

/* ---- drop ---- */

/* Anything but a regular file counts as empty. Closes fd, which may be -1. */
static void read_lines(int fd, struct word_list *out)
{
	struct buffer text = {0};
	struct stat about;

	words_begin(out, "");
	out->skips_invalid = true;
	if (fd < 0)
		return;
	if (fstat(fd, &about) == 0 && S_ISREG(about.st_mode) && file_read(fd, FILE_SIZE_MAX, &text) == 0 && text.size > 0)
		(void)words_of_file(out, buffer_bytes(&text));
	close(fd);
	buffer_fini(&text);
}

static bool names_store(const char *line, const struct configured_store *store)
{
	struct word_list words;
	bool has_kind = false, has_name = false;

	words_begin(&words, "");
	(void)words_split(&words, line);
	for (int i = 1; i < words.count; i++) {
		has_name |= has_kind && strcmp(words.word[i], store->name) == 0;
		has_kind |= strcmp(words.word[i], store->kind) == 0;
	}
	words_fini(&words);
	return has_name;
}

bool configured_stores_has_line(const char *config, const struct configured_store *store)
{
	struct word_list lines;
	bool is_found = false;

	read_lines(open(config, O_RDONLY | O_CLOEXEC | O_NONBLOCK), &lines);
	for (int i = 1; i < lines.count && !is_found; i++) {
		const char *line = words_value(lines.word[i], "serve");

		is_found = line && names_store(line, store);
	}
	words_fini(&lines);
	return is_found;
}

enum configured_by configured_stores_find(const char *directory, const struct configured_store *store, char config[PATH_MAX])
{
	int fd = open_list(directory, O_RDONLY);
	char id[ID_TEXT_SIZE];
	struct word_list lines;
	bool is_listed = false;

	if (fd < 0)
		return CONFIGURED_UNKNOWN;
	bool is_running = flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
	(void)flock(fd, LOCK_UN);
	read_lines(fd, &lines);
	id_format(&store->group, id);
	config[0] = '\0';
	for (int i = 1; i < lines.count; i++) {
		const char *path = words_value(lines.word[i], "config"), *listed = words_value(lines.word[i], "store");

		if (path)
			snprintf(config, PATH_MAX, "%s", path);
		is_listed |= listed && strcmp(listed, id) == 0;
	}
	words_fini(&lines);
	if (is_listed && is_running)
		return CONFIGURED_BY_DAEMON;
	if (is_listed && config[0] && access(config, R_OK) != 0)
		return CONFIGURED_BY_LOST_FILE;
	/* A running daemon has read its lines, so one with the same name and another id means another store. */
	return !is_running && configured_stores_has_line(config, store) ? CONFIGURED_BY_FILE : CONFIGURED_NOT;
}
