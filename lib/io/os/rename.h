/*
 * rename.h - the two uses of renameat2(2), for which musl has no function. Both return 0, or -1 with errno set. EINVAL means
 * that the file system does not support the operation.
 */
#ifndef OS_RENAME_H
#define OS_RENAME_H

/* Atomically exchanges two existing files. The names are relative to the open `directory`. */
int rename_exchange(int directory, const char *one, const char *other);
/* Fails with EEXIST if `to` exists. */
int rename_no_replace(const char *from, const char *to);

#endif
