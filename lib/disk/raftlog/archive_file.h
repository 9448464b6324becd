/*
 * archive_file.h - the archives (state/archive.h) in a data directory.
 *
 * An archive is named "archive-GROUP-HISTORY.snapshot", with the first 10 digits of each id. If that name is taken, "-2",
 * "-3", ... is appended to HISTORY. A file gets such a name only when it is complete and synced. All functions block.
 */
#ifndef STORE_ARCHIVE_FILE_H
#define STORE_ARCHIVE_FILE_H

#include "consensus/member/group.h"

#define ARCHIVE_NAME_SIZE 64

struct archive_name {
	char text[ARCHIVE_NAME_SIZE];
};

/* Writes the archive that GROUP_ARCHIVE requested. Returns 0 or errno. A failure leaves no file behind. */
int archive_file_write(const char *directory, const struct group *group, struct archive_name *out);
/* Stores the names of up to `most` archives of a group, in ascending order. Returns how many were stored. */
size_t archive_file_list(const char *directory, const struct id *group, struct archive_name *out, size_t most);
/* Appends the content of a file to *out. Returns 0, or errno. */
int archive_file_read(const char *path, struct buffer *out);

#endif
