# sync_gate.bash - delays or fails the syncs of one file. They fail while "syncs.fail" exists.

# with_sync_gate FILE COMMAND...
with_sync_gate() {
	"${CC:-cc}" -shared -fPIC -DINODE="$(stat -c %i "$1")u" -o sync_gate.so -xc - <<-'END'
		#include <errno.h>
		#include <sys/file.h>
		#include <sys/stat.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		int fsync(int fd)
		{
			struct stat about;

			if (fstat(fd, &about) != 0 || about.st_ino != INODE)
				return syscall(SYS_fsync, fd);
			int gate = open("syncs.gate", O_RDONLY);
			if (gate >= 0) {
				close(creat("syncs.held", 0600));
				flock(gate, LOCK_SH);
				close(gate);
			}
			if (access("syncs.fail", F_OK) != 0)
				return syscall(SYS_fsync, fd);
			errno = EIO;
			return -1;
		}
	END
	ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}verify_asan_link_order=0 LD_PRELOAD=$PWD/sync_gate.so "${@:2}"
}

hold_syncs() { exec 8>syncs.gate && flock 8; }
is_sync_held() { [ -e syncs.held ]; }
release_syncs() { flock -u 8; }
