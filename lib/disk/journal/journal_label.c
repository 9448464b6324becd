/* journal_label.c - see journal_label.h. */
#include "disk/journal/journal_label.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "disk/journal/journal_internal.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define PREFIX "stream."
#define PREFIX_LENGTH (sizeof PREFIX - 1)

/* Returns DIR/ID/name, or an empty path if that is too long. */
static const char *path_of(const struct journal_label *label, const char *name, char path[PATH_MAX])
{
	char journal[ID_TEXT_SIZE];

	id_format(&label->journal, journal);
	return snprintf(path, PATH_MAX, "%s/%s/%s", label->directory, journal, name) < PATH_MAX ? path : "";
}

void journal_label_write(const struct journal_label *label)
{
	char name[PREFIX_LENGTH + ID_TEXT_SIZE] = PREFIX, path[PATH_MAX];

	id_format(&label->stream, name + PREFIX_LENGTH);
	int fd = open(path_of(label, name, path), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd >= 0)
		close(fd);
}

struct spool_counter journal_label_read_counter(const struct journal_label *label, enum counter_file file)
{
	struct buffer content = {0};
	char path[PATH_MAX];
	int error = file_read_path(path_of(label, spool_counter_name(file), path), COUNTER_SIZE_MAX, &content);
	struct spool_counter counter = {.state = error == ENOENT ? COUNTER_MISSING : COUNTER_DAMAGED};

	if (error == 0)
		counter = spool_counter_decode(file, buffer_bytes(&content));
	buffer_fini(&content);
	return counter;
}

int journal_label_write_counter(const struct journal_label *label, enum counter_file file, struct spool_counter counter)
{
	const char *name = spool_counter_name(file);
	char temporary[NAME_MAX + 1], path[PATH_MAX];
	uint8_t encoded[COUNTER_SIZE_MAX];
	struct bytes content = spool_counter_encode(file, counter, encoded);
	int directory = open(path_of(label, "", path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (directory < 0)
		return errno;
	snprintf(temporary, sizeof temporary, "%s.new", name);
	int error = file_replace_at(directory, &(struct file_replacement){name, temporary, 0600, true, .content = content});
	/* A full disk must not erase a count of losses. The content fits into one sector, so this write is atomic too. */
	int fd = error == ENOSPC || error == EDQUOT ? openat(directory, name, O_WRONLY | O_DSYNC | O_CLOEXEC) : -1;

	if (fd >= 0) {
		error = file_write(fd, content);
		close(fd);
	}
	close(directory);
	return error;
}

void journal_label_remove_counter(const struct journal_label *label, enum counter_file file)
{
	char path[PATH_MAX];

	(void)unlink(path_of(label, spool_counter_name(file), path));
}

static struct spool_counter read_counter(void *label, enum counter_file file)
{
	return journal_label_read_counter(label, file);
}

static bool write_counter(void *label, enum counter_file file, struct spool_counter counter)
{
	return journal_label_write_counter(label, file, counter) == 0;
}

static void remove_counter(void *label, enum counter_file file)
{
	journal_label_remove_counter(label, file);
}

const struct spool_counter_ops journal_label_counter_ops = {read_counter, write_counter, remove_counter};

static enum journal_use use_of(DIR *journal)
{
	int fd = dirfd(journal);

	if (fd < 0 || faccessat(fd, JOURNAL_OFFSETS_NAME, F_OK, 0) != 0)
		return JOURNAL_USE_ENQUEUED;
	return faccessat(fd, JOURNAL_CLEAN_NAME, F_OK, 0) == 0 ? JOURNAL_USE_STOPPED : JOURNAL_USE_RUNNING;
}

static bool read_label(DIR *journal, struct id *stream)
{
	const struct dirent *entry;

	while ((entry = readdir(journal)) != NULL)
		if (strncmp(entry->d_name, PREFIX, PREFIX_LENGTH) == 0 &&
			id_from_hex(entry->d_name + PREFIX_LENGTH, stream) == OK)
			return true;
	return false;
}

static void add_use(const struct journal_label *label, const char *name, struct journal_uses *uses)
{
	char path[PATH_MAX];
	struct id id, stream;

	if (id_from_hex(name, &id) != OK || directory_join(label->directory, name, path) != 0)
		return;
	DIR *journal = opendir(path);
	if (journal == NULL)
		return;
	enum journal_use use = use_of(journal);
	if (id_equal(&id, &label->journal))
		uses->own = use;
	else if (!read_label(journal, &stream))
		uses->unlabelled = use > uses->unlabelled ? use : uses->unlabelled;
	else if (id_equal(&stream, &label->stream) && use > uses->other)
		uses->other = use;
	closedir(journal);
}

struct journal_uses journal_label_find_uses(const struct journal_label *label)
{
	struct journal_uses uses = {.own = JOURNAL_USE_NONE};
	DIR *directory = opendir(label->directory);
	const struct dirent *entry;

	if (directory == NULL)
		return uses;
	while ((entry = readdir(directory)) != NULL)
		add_use(label, entry->d_name, &uses);
	closedir(directory);
	return uses;
}
