# clock.bash - runs programs under another date.
# shellcheck disable=SC2034  # the caller uses `shifted`

# Builds shifted.so, and starts with the right date.
build_shifted() {
	${CC:-cc} -D_GNU_SOURCE -shared -fPIC -o shifted.so -xc - <<-'EOF'
		#include <fcntl.h>
		#include <stdlib.h>
		#include <sys/syscall.h>
		#include <time.h>
		#include <unistd.h>
		int clock_gettime(clockid_t clock, struct timespec *now)
		{
			int status = (int)syscall(SYS_clock_gettime, clock, now);
			char days[16] = "";

			if (clock == CLOCK_REALTIME && syscall(SYS_readlinkat, AT_FDCWD, "days", days, sizeof days - 1) > 0)
				now->tv_sec += atol(days) * 86400;
			return status;
		}
	EOF
	shifted=(env "LD_PRELOAD=$PWD/shifted.so" "ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0")
}

# Moves the date of every program that was started with "${shifted[@]}", also while it runs.
shift_days() { ln -s -- "$1" days.new && mv -T days.new days; }
