/*
 * output.c - see output.h.
 *
 * The file is created without a name (O_TMPFILE), so that not even SIGKILL leaves a part of it behind. On file systems without
 * that feature, such as NFS, it has a temporary name from the start.
 */
#include "cmd/mosaik-backup/output.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/backup/backup_save.h"
#include "cmd/mosaik-backup/mapping.h"
#include "core/base/memory.h"
#include "program/options/exit.h"
#include "program/options/printed.h"
#include "program/options/secret_output.h"
#include "io/os/file.h"

#define FILE_MODE 0600
#define NAME_TRIES 100
#define PARTIAL ".partial"

struct backup_output {
	const char *path;
	int fd;    /* of the new file; -1: stdout is used */
	int directory;
	char name[PATH_MAX + sizeof PARTIAL];     /* in `directory`, after symbolic links */
	char temporary[64];      /* its present name in `directory`; "": none */
	struct progress progress;
	uint64_t written; /* bytes */
};

static int report_failure(const struct backup_output *output)
{
	report("backup", NULL, "cannot write '%s': %s", output->path, strerror(errno));
	return EXIT_IO;
}

/* Creates the file under a temporary name or, if it is open, links it to one. */
static bool take_temporary_name(struct backup_output *output)
{
	char open_file[40];

	snprintf(open_file, sizeof open_file, "/proc/self/fd/%d", output->fd);
	for (int i = 0; i < NAME_TRIES; i++) {
		snprintf(output->temporary, sizeof output->temporary, ".mosaik-backup-%ld-%d", (long)getpid(), i);
		if (output->fd >= 0) {
			if (linkat(AT_FDCWD, open_file, output->directory, output->temporary, AT_SYMLINK_FOLLOW) == 0)
				return true;
		} else {
			output->fd = openat(output->directory, output->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
				FILE_MODE);
			if (output->fd >= 0)
				return true;
		}
		if (errno != EEXIST)
			break;
	}
	output->temporary[0] = '\0';
	return false;
}

static bool create_file(struct backup_output *output)
{
	char path[PATH_MAX];
	const char *slash;

	if (realpath(output->path, path) == NULL) {
		if (errno != ENOENT)
			return false;
		snprintf(path, sizeof path, "%s", output->path);
	}
	slash = strrchr(path, '/');
	snprintf(output->name, PATH_MAX, "%s", slash ? slash + 1 : path);
	if (output->name[0] == '\0')
		return false;
	output->directory = open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (output->directory < 0)
		return false;
	if (access("/proc/self/fd", X_OK) == 0)
		output->fd = openat(output->directory, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, FILE_MODE);
	return output->fd >= 0 || take_temporary_name(output);
}

/* Returns the exit status: EXIT_YES if the file at output->name is absent, empty or a backup. Sets *is_backup. */
static int check_replaceable(const struct backup_output *output, bool *is_backup)
{
	char start[sizeof BACKUP_MAGIC - 1];
	int fd = openat(output->directory, output->name, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	ssize_t size;
	int status;

	*is_backup = false;
	if (fd < 0)
		return errno == ENOENT ? EXIT_YES : report_failure(output);
	size = read(fd, start, sizeof start);
	status = size < 0 ? report_failure(output) : EXIT_YES;
	close(fd);
	*is_backup = size == (ssize_t)sizeof start && memcmp(start, BACKUP_MAGIC, sizeof start) == 0;
	if (size <= 0 || *is_backup)
		return status;
	report("exists", (const char *const[]){"name another file, or remove this one first", NULL},
		"'%s' exists and is not a backup, so it is not replaced", output->name);
	return EXIT_USAGE;
}

/* A device or a FIFO is written like stdout, and never replaced. */
static bool redirect_stdout(const char *path)
{
	int fd = open(path, O_WRONLY | O_NOCTTY | O_CLOEXEC);

	return fd >= 0 && (fd == STDOUT_FILENO || (dup2(fd, STDOUT_FILENO) >= 0 && close(fd) == 0));
}

struct backup_output *backup_output_open(const char *path, struct progress progress)
{
	struct backup_output *output = memory_new(sizeof *output);
	struct stat about;
	bool is_open = true, is_backup;
	int status;

	*output = (struct backup_output){.path = path, .fd = -1, .directory = -1, .progress = progress};
	signal(SIGXFSZ, SIG_IGN);
	if (strcmp(path, "-") != 0 && strcmp(path, "/dev/stdout") != 0)
		is_open = stat(path, &about) == 0 && !S_ISREG(about.st_mode) ? redirect_stdout(path) : create_file(output);
	if (!is_open)
		exit(report_failure(output));
	if (output->fd < 0 && isatty(STDOUT_FILENO))
		usage_error("a backup is binary data; redirect stdout, or name a file");
	if (output->fd < 0)
		secret_output_protect(SECRET_FILE);
	status = output->fd >= 0 ? check_replaceable(output, &is_backup) : EXIT_YES;
	if (status != EXIT_YES) {
		backup_output_free(output);
		exit(status);
	}
	return output;
}

int backup_output_write(struct backup_output *output, struct remote *remote, struct buffer *data)
{
	int status;

	if (output->fd >= 0) {
		errno = file_write(output->fd, buffer_bytes(data));
		status = errno == 0 ? EXIT_YES : report_failure(output);
	} else if (remote) {
		status = remote_print(remote, buffer_bytes(data));
	} else {
		status = printed_at_once(buffer_bytes(data)) ? EXIT_YES : printed_not(errno);
	}
	output->written += data->size;
	progress_show_bytes(&output->progress, progress_clock(), output->written);
	buffer_clear(data);
	return status;
}

bool backup_output_has_earlier(const struct backup_output *output)
{
	char partial[sizeof output->name + sizeof PARTIAL];

	snprintf(partial, sizeof partial, "%s" PARTIAL, output->name);
	return output->fd >= 0 &&
		(faccessat(output->directory, output->name, F_OK, 0) == 0 ||
			faccessat(output->directory, partial, F_OK, 0) == 0);
}

/* Returns whether `saved` can take the place of the mapped backup. */
static bool supersedes(const struct backup_output *output, const struct backup *saved, struct backup_pager *mapping)
{
	static const char *const reasons[] = {[BACKUP_LOSS_MISSING] = "is missing from the new backup",
		[BACKUP_LOSS_OTHER_HISTORY] = "now has another history, as after it was deployed again or recovered",
		[BACKUP_LOSS_ROLLED_BACK] = "was rolled back and has lost writes; 'mosaik status' shows how to resolve that",
		[BACKUP_LOSS_EARLIER_VERSION] = "is now at an earlier version"};
	struct backup earlier = {0};
	enum error error = backup_open(mapping->file, mapping, &earlier);
	bool is_safe = error != ERROR_NEWER_RELEASE;

	if (error == ERROR_NEWER_RELEASE)
		report("newer-format", NULL, "the backup '%s' was written by a newer version", output->path);
	else if (error == ERROR_BAD_SIGNATURE)
		warn("the earlier backup '%s' is truncated or damaged", output->path);
	for (size_t i = 0; i < earlier.count; i++) {
		const struct backup_store *store = &earlier.store[i];
		enum backup_loss loss = backup_save_loss(store, saved);

		if (loss != BACKUP_LOSS_NONE)
			report("would-lose", NULL, "%s '%s' is in '%s', but %s", backup_kind_name(store->shape.kind),
				store->name, output->path, reasons[loss]);
		is_safe &= loss == BACKUP_LOSS_NONE;
	}
	backup_fini(&earlier);
	return is_safe;
}

int backup_output_compare(const struct backup_output *output, const struct backup *saved)
{
	struct stat about;
	int fd, status = EXIT_YES;

	if (output->fd < 0)
		return EXIT_YES;
	fd = openat(output->directory, output->name, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? EXIT_YES : report_failure(output);
	if (fstat(fd, &about) != 0) {
		status = report_failure(output);
	} else if (about.st_size > 0) {
		struct backup_pager mapping;

		if (!mapping_open(fd, (size_t)about.st_size, &mapping)) {
			status = report_failure(output);
		} else {
			status = supersedes(output, saved, &mapping) ? EXIT_YES : EXIT_DATA;
			mapping_close(&mapping);
		}
	}
	close(fd);
	if (status == EXIT_DATA)
		report("not-replaced", NULL,
			"if data was lost, restore it from '%s'; if the change is intended, save once with --force",
			output->path);
	return status;
}

int backup_output_commit(struct backup_output *output, bool lacks_stores)
{
	bool is_backup, goes_beside;
	int status;

	if (output->fd < 0)
		return printed_whole(EXIT_YES);
	status = check_replaceable(output, &is_backup);
	goes_beside = lacks_stores && is_backup;
	if (goes_beside) {
		memcpy(output->name + strlen(output->name), PARTIAL, sizeof PARTIAL);
		status = check_replaceable(output, &is_backup);
	}
	if (status != EXIT_YES)
		return status;
	if (fsync(output->fd) != 0 || (output->temporary[0] == '\0' && !take_temporary_name(output)) ||
		renameat(output->directory, output->temporary, output->directory, output->name) != 0)
		return report_failure(output);
	output->temporary[0] = '\0';
	if (goes_beside)
		report("partial", NULL, "'%s' is unchanged; the stores that could be saved are in '%s', in the same directory",
			output->path, output->name);
	/* EINVAL: this file system cannot sync directories. */
	return fsync(output->directory) == 0 || errno == EINVAL ? EXIT_YES : report_failure(output);
}

static bool is_obsolete(struct backup_pager *mapping, const struct backup *saved)
{
	struct backup earlier = {0};
	bool obsolete = backup_open(mapping->file, mapping, &earlier) == OK;

	for (size_t i = 0; i < earlier.count; i++)
		obsolete &= backup_save_loss(&earlier.store[i], saved) == BACKUP_LOSS_NONE;
	backup_fini(&earlier);
	return obsolete;
}

void backup_output_remove_partial(const struct backup_output *output, const struct backup *saved)
{
	char name[sizeof output->name + sizeof PARTIAL];
	struct backup_pager mapping;
	struct stat about;
	int fd;

	snprintf(name, sizeof name, "%s" PARTIAL, output->name);
	fd = output->fd < 0 ? -1 : openat(output->directory, name, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return;
	bool is_mapped = fstat(fd, &about) == 0 && S_ISREG(about.st_mode) && mapping_open(fd, (size_t)about.st_size, &mapping);

	close(fd);
	if (!is_mapped)
		return;
	if (!is_obsolete(&mapping, saved))
		warn("the earlier '%s' is kept, because it has data that is not in the new backup", name);
	else if (unlinkat(output->directory, name, 0) != 0)
		warn("cannot remove the earlier '%s': %s", name, strerror(errno));
	mapping_close(&mapping);
}

void backup_output_free(struct backup_output *output)
{
	progress_end(&output->progress);
	if (output->temporary[0] != '\0')
		(void)unlinkat(output->directory, output->temporary, 0);
	if (output->fd >= 0) {
		close(output->fd);
		close(output->directory);
	}
	memory_free(output);
}
