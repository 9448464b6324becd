/*
 * copy_stamp.h - detects that a directory was restored from a copy.
 *
 * The stamp is a file that contains its own inode number and creation time, so a copy does not match its content. Renaming the
 * directory or taking a file system snapshot keeps the stamp valid. All functions block.
 */
#ifndef OS_COPY_STAMP_H
#define OS_COPY_STAMP_H

#include <stdint.h>

/* Replaces the directory's stamp with a new file. Returns 0 or errno. */
int copy_stamp_write(const char *directory);
/* Returns false if the stamp is the original, is missing or cannot be read. */
bool copy_stamp_is_copy(const char *directory);
uint64_t copy_stamp_of(int fd); /* the same evidence as a number, for any open file or directory; never 0 */

#endif
