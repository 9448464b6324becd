/*
 * ca_log.c - see ca_log.h.
 */
#include "cmd/mosaik-access/ca_log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "program/options/exit.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define WORD_SIZE 32

static void put_word(struct buffer *line, const char *word)
{
	buffer_append(line, bytes_of_text(" "));
	buffer_append(line, bytes_of_text(word));
}

static void put_number(struct buffer *line, const char *prefix, uint64_t number)
{
	char word[WORD_SIZE];

	(void)snprintf(word, sizeof word, "%s%" PRIu64, prefix, number);
	put_word(line, word);
}

static void put_options(struct buffer *line, const char *option, const struct texts *values)
{
	for (size_t i = 0; values && i < values->count; i++) {
		put_word(line, option);
		put_word(line, values->text[i]);
	}
}

static void put_revoked(struct buffer *line, const struct ca_event *event)
{
	size_t count = 0;

	for (uint32_t serial = 1; serial <= HOST_SERIAL_MAX; serial++)
		if (access_policy_revokes(event->after, serial) && !access_policy_revokes(event->before, serial))
			put_number(line, count++ == 0 ? "serials " : "", serial);
	if (count == 0)
		put_word(line, "unchanged");
}

static void put_line(struct buffer *line, const struct ca_event *event)
{
	const struct passwd *user = getpwuid(getuid());
	time_t now = time(NULL);
	char date[WORD_SIZE];
	struct tm parts;

	buffer_append(line, bytes_of(date, strftime(date, sizeof date, "%FT%TZ", gmtime_r(&now, &parts))));
	if (user)
		put_word(line, user->pw_name);
	else
		put_number(line, "", getuid());
	put_word(line, event->action);
	if (event->name)
		put_word(line, event->name);
	if (event->serial != 0)
		put_number(line, "serial ", event->serial);
	if (event->policy != 0)
		put_number(line, "policy ", event->policy);
	if (event->after)
		put_revoked(line, event);
	put_options(line, "--allow", event->permissions);
	put_options(line, "--users", event->users);
	buffer_append(line, bytes_of_text("\n"));
}

static int append(const char *path, const struct ca_event *event)
{
	int fd = open(path, O_RDWR | O_APPEND | O_CREAT | O_NONBLOCK | O_CLOEXEC, 0600);
	struct buffer line = {0};
	char last;

	if (fd < 0)
		return errno;
	/* A full disk may have cut the previous line short. */
	off_t size = lseek(fd, 0, SEEK_END);
	if (size > 0 && pread(fd, &last, 1, size - 1) == 1 && last != '\n')
		buffer_append(&line, bytes_of_text("\n"));
	put_line(&line, event);
	int error = file_write(fd, buffer_bytes(&line));
	if (error == 0 && fsync(fd) != 0)
		error = errno;
	buffer_fini(&line);
	close(fd);
	return error;
}

void ca_log(const char *directory, const struct ca_event *event)
{
	char path[PATH_MAX];
	int error = directory_join(directory, "log", path);

	if (error == 0)
		error = append(path, event);
	if (error == 0)
		error = directory_sync(directory);
	if (error != 0 && event->permissions)
		fail(EXIT_IO, "storage", NULL, "cannot write '%s/log': %s; nothing was handed out", directory, strerror(error));
	if (error != 0)
		warn("cannot write '%s/log': %s; the change applies without its line", directory, strerror(error));
}
