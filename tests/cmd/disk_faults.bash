# shellcheck shell=bash
# Libraries for LD_PRELOAD that make a disk fail or hang.

# Builds fail.so for LD_PRELOAD. Syncs then fail while the file "broken" exists.
build_fail_library() {
	"${CC:-cc}" -shared -fPIC -o fail.so -xc - <<-'END'
		#include <errno.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		static int sync_unless_broken(long call, int fd)
		{
			if (access("broken", F_OK) != 0)
				return syscall(call, fd);
			errno = EIO;
			return -1;
		}
		int fsync(int fd) { return sync_unless_broken(SYS_fsync, fd); }
		int fdatasync(int fd) { return sync_unless_broken(SYS_fdatasync, fd); }
	END
}

# Builds hang.so. While the file "hold" is locked, syncs, appends, renames and deletions hang in every thread.
# With HANG_ONLY, only the syncs of files whose path contains that text hang.
build_hang_library() {
	"${CC:-cc}" -shared -fPIC -o hang.so -xc - <<-'END'
		#include <stdio.h>
		#include <stdlib.h>
		#include <string.h>
		#include <sys/file.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		static long held(long call, int fd)
		{
			char link[32], path[4096] = "";

			snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
			if (getenv("HANG_ONLY") && (readlink(link, path, 4095) < 0 || !strstr(path, getenv("HANG_ONLY"))))
				return call;
			int hold = open("hold", O_RDONLY);

			flock(hold, LOCK_SH);
			close(hold);
			return call;
		}
		static long appending(long call, int fd) { return fd > 2 && fcntl(fd, F_GETFL) & O_APPEND ? held(call, -1) : call; }
		ssize_t write(int fd, const void *data, size_t size) { return syscall(appending(SYS_write, fd), fd, data, size); }
		ssize_t writev(int fd, const void *parts, int count) { return syscall(appending(SYS_writev, fd), fd, parts, count); }
		int fsync(int fd) { return syscall(held(SYS_fsync, fd), fd); }
		int fdatasync(int fd) { return syscall(held(SYS_fdatasync, fd), fd); }
		int unlinkat(int at, const char *name, int flags) { return syscall(held(SYS_unlinkat, -1), at, name, flags); }
		int renameat(int a, const char *from, int b, const char *to) { return syscall(held(SYS_renameat2, -1), a, from, b, to, 0); }
	END
}
