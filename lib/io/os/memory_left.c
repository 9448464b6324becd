/*
 * memory_left.c - see memory_left.h.
 */
#include "io/os/memory_left.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "core/base/minmax.h"
#include "core/base/text.h"

enum { STATM_SIZE, STATM_RESIDENT, STATM_SHARED, STATM_TEXT, STATM_LIBRARIES, STATM_DATA, STATM_FIELDS };

static bool read_statm(uint64_t bytes[STATM_FIELDS])
{
	char line[160];
	int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return false;
	ssize_t size = read(fd, line, sizeof line);
	struct bytes rest = bytes_of(line, size > 0 ? (size_t)size : 0);

	close(fd);
	for (size_t i = 0; i < STATM_FIELDS; i++) {
		if (!text_number(text_take(&rest, " "), UINT64_MAX, &bytes[i]))
			return false;
		bytes[i] *= (uint64_t)sysconf(_SC_PAGESIZE);
	}
	return true;
}

uint64_t memory_left(uint64_t resident_max)
{
	uint64_t used[STATM_FIELDS];
	struct rlimit limit;

	if (!read_statm(used))
		return UINT64_MAX;
	uint64_t left = u64_less(resident_max, u64_less(used[STATM_RESIDENT], used[STATM_SHARED]));

	if (getrlimit(RLIMIT_DATA, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
		left = u64_min(left, u64_less(limit.rlim_cur, used[STATM_DATA]));
	if (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
		left = u64_min(left, u64_less(limit.rlim_cur, used[STATM_SIZE]));
	return left;
}
