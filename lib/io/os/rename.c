/*
 * rename.c - see rename.h.
 */
#include "io/os/rename.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/syscall.h>
#include <unistd.h>

int rename_exchange(int directory, const char *one, const char *other)
{
	return (int)syscall(SYS_renameat2, directory, one, directory, other, RENAME_EXCHANGE);
}

int rename_no_replace(const char *from, const char *to)
{
	return (int)syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE);
}
