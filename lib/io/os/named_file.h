/*
 * named_file.h - keeps an inherited descriptor on the file that has its original name, across log rotation.
 *
 * A rotated file may be compressed at any moment, and anything that is appended after that is lost.
 */
#ifndef OS_NAMED_FILE_H
#define OS_NAMED_FILE_H

#include <stdbool.h>
#include <stdint.h>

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
	NAMED_FILE_FAILED /* errno has the reason */
};

void named_file_init(struct named_file *file, int fd, bool may_reopen);
void named_file_fini(struct named_file *file);
/*
 * Call it before a write that starts a record. It syncs the old file and replaces the descriptor if it has a rotated name, or
 * if the descriptor appends and another file has the name. It may then block for the sync and another 200 msec.
 */
enum named_file_status named_file_follow(struct named_file *file);

#endif
