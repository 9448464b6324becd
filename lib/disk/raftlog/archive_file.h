/*
 * archive_file.h - the archives (state/archive.h) in a data directory.
 *
 * An archive is named "archive-GROUP-HISTORY.snapshot", with the first 10 digits of each id. If that name is taken, "-2",
 * "-3", ... is appended to HISTORY. A file gets such a name only when it is complete and synced.
 */
#ifndef STORE_ARCHIVE_FILE_H
#define STORE_ARCHIVE_FILE_H

#include "consensus/member/group.h"

#define ARCHIVE_NAME_SIZE 64

struct archive_name {
	char text[ARCHIVE_NAME_SIZE];
};

struct archive_job;
struct store;
struct uv_loop_s;

struct archive_job_options {
	struct uv_loop_s *loop;
	const char *directory; /* copied */
	struct store *store; /* of the group; it stays locked until the job has ended */
	void (*done)(void *self, int error, const struct archive_name *name); /* error: 0 or errno. The job is freed */
	void *self;
};

/* Writes the archive that GROUP_ARCHIVE requested, in a thread. A failure leaves no file behind. */
struct archive_job *archive_file_start(const struct archive_job_options *options, const struct group *group);
void archive_file_abandon(struct archive_job *job); /* the write continues, but `done` is not called; accepts NULL */

/* These two block. */
/* Stores the names of up to `most` archives of a group, in ascending order. Returns how many were stored. */
size_t archive_file_list(const char *directory, const struct id *group, struct archive_name *out, size_t most);
/* Reads a file into *out, which is empty; only its start if archive_open rejects that as malformed. Returns 0, or errno. */
int archive_file_read(const char *path, struct buffer *out);

#endif
