/*
 * memory_limit.c - see memory_limit.h.
 */
#include "io/os/memory_limit.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "io/os/file.h"

#define TEXT_MAX (1 << 20) /* bytes of a file; the status of a process lists up to 65,536 groups */

/* Returns a string for memory_free, which is empty if the file cannot be read. */
static char *read_text(const char *directory, const char *name)
{
	struct buffer text = {0};
	char path[PATH_MAX];

	if (snprintf(path, sizeof path, "%s/%s", directory, name) >= PATH_MAX || file_read_path(path, TEXT_MAX, &text) != 0)
		buffer_clear(&text);
	buffer_append(&text, bytes_of("", 1));
	return (char *)text.data;
}

/* Returns the number after the first `label` in the text, or 0. */
static uint64_t number_after(const char *text, const char *label)
{
	const char *field = strstr(text, label);

	return field ? strtoull(field + strlen(label), NULL, 10) : 0;
}

static uint64_t read_limit(const char *directory, const char *name, const char *label)
{
	char *text = read_text(directory, name);
	uint64_t limit = number_after(text, label);

	memory_free(text);
	return limit > 0 ? limit : UINT64_MAX;
}

/* In a container, the mount may begin at our own cgroup. The deeper paths are then missing, and the last one has the limit. */
static uint64_t least_on_path(const char *root, const char *mount, const char *cgroup, const char *name, const char *label)
{
	uint64_t least = UINT64_MAX;
	char directory[PATH_MAX];

	if (snprintf(directory, sizeof directory, "%s%s%s/", root, mount, cgroup) >= PATH_MAX)
		return least;
	for (char *slash; (slash = strrchr(directory + strlen(root) + strlen(mount), '/')) != NULL;) {
		*slash = '\0';
		least = u64_min(least, read_limit(directory, name, label));
	}
	return least;
}

uint64_t memory_limit_of_list(const char *root, struct bytes list)
{
	struct buffer text = {0};
	uint64_t least = UINT64_MAX;

	buffer_append(&text, list);
	buffer_append(&text, bytes_of("", 1));
	char *rest = (char *)text.data;

	/* Each line is NUMBER:CONTROLLERS:PATH, without controllers in version 2. */
	for (char *path; (path = strsep(&rest, "\n")) != NULL;) {
		(void)strsep(&path, ":");
		const char *controllers = strsep(&path, ":");

		if (path && controllers[0] == '\0') {
			least = u64_min(least, least_on_path(root, "/sys/fs/cgroup", path, "memory.max", ""));
			least = u64_min(least, least_on_path(root, "/sys/fs/cgroup", path, "memory.high", ""));
		} else if (path && strstr(controllers, "memory")) {
			least = u64_min(least, least_on_path(root, "/sys/fs/cgroup/memory", path, "memory.limit_in_bytes", ""));
			/* This includes the ancestors that a container cannot see. */
			least = u64_min(least,
				least_on_path(root, "/sys/fs/cgroup/memory", path, "memory.stat",
					"hierarchical_memory_limit "));
		}
	}
	buffer_fini(&text);
	return least;
}

uint64_t memory_limit_of_cgroup(const char *root)
{
	char *text = read_text(root, "proc/self/cgroup");
	uint64_t least = memory_limit_of_list(root, bytes_of_text(text));

	memory_free(text);
	return least;
}

uint64_t memory_limit_of_host(const char *root)
{
	char *text = read_text(root, "proc/meminfo");
	uint64_t total = number_after(text, "MemTotal:") * 1024;
	long pages = sysconf(_SC_PHYS_PAGES);

	memory_free(text);
	if (total > 0)
		return total;
	return pages > 0 ? (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE) : UINT64_MAX;
}

/* Libraries and the files of stores take address space too. */
static uint64_t address_space_for_data(uint64_t limit)
{
	char *status = read_text("/proc/self", "status");
	uint64_t mapped = (number_after(status, "VmSize:") - number_after(status, "VmData:")) * 1024;

	memory_free(status);
	return limit - u64_min(limit, mapped);
}

uint64_t memory_limit_of_resources(void)
{
	uint64_t least = UINT64_MAX;
	struct rlimit limit;

	if (getrlimit(RLIMIT_DATA, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
		least = u64_min(least, limit.rlim_cur);
	if (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
		least = u64_min(least, address_space_for_data(limit.rlim_cur));
	return least;
}

uint64_t memory_limit_find(void)
{
	uint64_t least = u64_min(memory_limit_of_cgroup(""), memory_limit_of_resources());

	return u64_max(u64_min(least, memory_limit_of_host("")), 1);
}
