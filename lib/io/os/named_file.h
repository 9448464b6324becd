/*
 * named_file.h - keeps an inherited descriptor on the file that has its original name, across log rotation.
 *
 * A rotated file may be compressed at any moment, and anything that is appended after that is lost.
 */
#ifndef OS_NAMED_FILE_H
#define OS_NAMED_FILE_H

#include "io/os/stdio.h"

struct named_file {
	int fd; /* borrowed */
	char *path; /* NULL: not a regular file with a name */
	uint64_t inode;
	bool may_reopen;
	bool is_reported;
};

enum named_file_status {
	NAMED_FILE_OK,
	NAMED_FILE_RENAMED, /* the descriptor stays on the renamed file; returned once */
	NAMED_FILE_BUSY, /* write nothing, and call again after the running sync */
	NAMED_FILE_FAILED /* errno has the reason */
};

void named_file_init(struct named_file *file, int fd, bool may_reopen);
void named_file_fini(struct named_file *file);
/*
 * Call it before a write that starts a record. It replaces the descriptor if it has a rotated name, or if it appends and
 * another file has the name. That may block for 200 msec, and with OUTPUT_SYNC_OFF for a sync of the old file.
 */
enum named_file_status named_file_follow(struct named_file *file, enum output_sync sync);
/* Whether the descriptor appends to a readable file whose last byte is not `terminator`, as after a crash of its writer. */
bool named_file_is_torn(const struct named_file *file, uint8_t terminator);

#endif
