/*
 * key.c - creating, loading and saving keys.
 *
 * Whoever can read a key file can be the node. So a file that others can read, or that somebody else owns, is refused
 * rather than repaired: a person has to decide. A new file is written completely under another name and then gets its
 * own, which fails if that exists. So no key is ever half written or overwritten.
 */
#include "io/keys/key.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/one_line.h"
#include "core/base/text.h"
#include "io/os/directory.h"
#include "io/os/file.h"
#include "io/os/rename.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEY_FILE_SIZE (2 * SEED_SIZE + 1)   /* hex digits and a newline */
#define FILE_MAX 65536                      /* of a key, however it was saved */

void key_entropy(void *out, size_t size)
{
	ssize_t got = getrandom(out, size, 0);
	ASSERT(got == (ssize_t)size);   /* without random numbers there can be no key */
}

void key_random(struct keypair *out)
{
	key_entropy(out->seed, sizeof out->seed);
	crypto_ed25519.derive(out);
}

static void from_id(struct id *seed, struct keypair *out)
{
	memcpy(out->seed, seed->byte, sizeof out->seed);
	memory_wipe(seed, sizeof *seed);
	crypto_ed25519.derive(out);
}

void key_from_seed_text(const char *text, struct keypair *out)
{
	struct id seed;

	if (id_from_hex(text, &seed) != OK)
		seed = id_hash(bytes_of_text(text));
	from_id(&seed, out);
}

/* Checks that this is a regular file that we own and that nobody else may access. */
static enum error check_file(int fd)
{
	struct stat stat;

	if (fstat(fd, &stat) != 0)
		return ERROR_SYSTEM;
	if (!S_ISREG(stat.st_mode))
		return ERROR_BAD_TEXT;
	if (stat.st_uid != geteuid() || (stat.st_mode & (S_IRWXG | S_IRWXO)) != 0)
		return ERROR_NOT_ALLOWED;
	return OK;
}

enum error key_read_file(const char *path, bool only_ours, size_t most, struct buffer *out)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), saved;   /* a pipe in its place must not block us */
	enum error error = OK;

	if (fd < 0)
		return ERROR_SYSTEM;
	if (only_ours)
		error = check_file(fd);
	if (error == OK) {
		errno = file_read(fd, most, out);
		error = errno == EFBIG ? ERROR_FULL : errno != 0 ? ERROR_SYSTEM : OK;
	}
	saved = errno;
	close(fd);
	errno = saved;
	return error;
}

enum error key_load(const char *path, struct keypair *out)
{
	struct buffer text = {0};
	enum error error = key_read_file(path, true, FILE_MAX, &text);

	if (error == OK) {
		struct bytes line = one_line(text.data, text.size);
		char digits[ID_TEXT_SIZE] = "";
		struct id seed;

		if (line.size == ID_TEXT_SIZE - 1)
			memcpy(digits, line.data, line.size);
		error = id_from_hex(digits, &seed);
		if (error == OK)
			from_id(&seed, out);
		memory_wipe(digits, sizeof digits);
	}
	buffer_fini_secret(&text);
	return error == ERROR_FULL ? ERROR_BAD_TEXT : error;
}

enum error key_load_public(const char *path, struct public_key *out)
{
	struct buffer pem = {0};
	enum error error = key_read_file(path, false, FILE_MAX, &pem);

	if (error == OK)
		error = public_key_parse(one_line(pem.data, pem.size), out);
	buffer_fini(&pem);
	return error == ERROR_FULL ? ERROR_BAD_TEXT : error;
}

/* Turns ASCII in UTF-16, as PowerShell and Notepad write it, into what it says. */
static enum error narrow(struct buffer *secret)
{
	struct bytes line = one_line(secret->data, secret->size);

	if (!line.data)
		return ERROR_SYSTEM;
	if (line.size > 0 && line.data[0] <= 0x7F) {
		buffer_drop_front(secret, (size_t)(line.data - secret->data));
		secret->size = line.size;
	}
	return OK;
}

/* Drops what people do not see of a line of text: its end, blank lines behind it, a byte-order mark. Other data stays as it is. */
static void drop_unseen(struct buffer *secret)
{
	size_t front = text_starts_with(buffer_bytes(secret), TEXT_BOM) ? strlen(TEXT_BOM) : 0;
	size_t size = secret->size;

	while (size > front && (secret->data[size - 1] == '\n' || secret->data[size - 1] == '\r'))
		size--;
	for (size_t i = front; i < size; i++)
		if (secret->data[i] < 0x20 || secret->data[i] > 0x7E)
			return;
	secret->size = size;
	buffer_drop_front(secret, front);
}

enum error key_load_secret(const char *path, size_t most, struct buffer *out)
{
	enum error error = key_read_file(path, true, most, out);

	if (error == OK && is_utf16(buffer_bytes(out)))
		return narrow(out);
	if (error == OK)
		drop_unseen(out);
	return error;
}

static bool write_new(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0)
		return false;
	/* fchmod, because a strict umask may have removed our own permissions. It never adds any. */
	bool done = fchmod(fd, 0600) == 0 && file_write(fd, bytes_of(text, KEY_FILE_SIZE)) == 0 && fsync(fd) == 0;
	int saved = errno;
	if (close(fd) != 0 && done) {
		done = false;
		saved = errno;
	}
	errno = saved;
	return done;
}

/* Renames a file unless the other name exists. FAT has no hard links, and some file systems have nothing else that does it. */
static bool name_new(const char *from, const char *to)
{
	int reason;

	if (link(from, to) == 0)
		return true;
	reason = errno;
	if (reason == EEXIST || rename_no_replace(from, to) == 0)
		return reason != EEXIST;
	if (errno == EINVAL || errno == ENOSYS)
		errno = reason;
	return false;
}

enum error key_save(const char *path, const struct keypair *pair)
{
	char text[ID_TEXT_SIZE + 1], temporary[PATH_MAX];
	struct id seed;
	int size = snprintf(temporary, sizeof temporary, "%s.%ld.new", path, (long)getpid());

	if (size < 0 || (size_t)size >= sizeof temporary) {
		errno = ENAMETOOLONG;
		return ERROR_SYSTEM;
	}
	memcpy(seed.byte, pair->seed, sizeof seed.byte);
	id_format(&seed, text);
	text[KEY_FILE_SIZE - 1] = '\n';
	char *copy = memory_copy_text(path), *directory = dirname(copy);
	int error = directory_make_all(directory);
	if (error == 0 && !(write_new(temporary, text) && name_new(temporary, path)))
		error = errno;
	unlink(temporary);
	memory_wipe(text, sizeof text);
	memory_wipe(&seed, sizeof seed);
	if (error == 0)
		error = directory_sync(directory);
	memory_free(copy);
	errno = error;
	return error == 0 ? OK : ERROR_SYSTEM;
}
