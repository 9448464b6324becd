/*
 * memory_limit_test.c - the limits in sample files of both versions of cgroups.
 */
#include "io/os/memory_limit.h"

#include <ftw.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

static char root[256];

static void put(const char *name, const char *text)
{
	char path[PATH_MAX];

	snprintf(path, sizeof path, "%s/%s", root, name);
	for (char *slash = path + strlen(root); (slash = strchr(slash + 1, '/')) != NULL; *slash = '/') {
		*slash = '\0';
		(void)mkdir(path, 0700);
	}
	FILE *file = fopen(path, "w");

	assert_true(file && fputs(text, file) >= 0);
	assert_true(file && fclose(file) == 0);
}

static int make_root(void **unused)
{
	const char *directory = getenv("TMPDIR");

	(void)unused;
	snprintf(root, sizeof root, "%s/cgroup.XXXXXX", directory ? directory : "/tmp");
	return mkdtemp(root) ? 0 : -1;
}

static int remove_one(const char *path, const struct stat *about, int type, struct FTW *place)
{
	(void)about;
	(void)type;
	(void)place;
	return remove(path);
}

static int remove_root(void **unused)
{
	(void)unused;
	return nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

static void a_service_has_the_least_limit_of_its_ancestors(void **unused)
{
	(void)unused;
	put("proc/self/cgroup", "0::/system.slice/a:b.service\n");
	put("sys/fs/cgroup/system.slice/a:b.service/memory.max", "max\n");
	put("sys/fs/cgroup/system.slice/other.service/memory.max", "4096\n");
	assert_int_equal(memory_limit_of_cgroup(root), UINT64_MAX);
	put("sys/fs/cgroup/system.slice/a:b.service/memory.max", "536870912\n");
	assert_int_equal(memory_limit_of_cgroup(root), 512 << 20);
	put("sys/fs/cgroup/system.slice/memory.max", "268435456\n");
	assert_int_equal(memory_limit_of_cgroup(root), 256 << 20);
	put("sys/fs/cgroup/system.slice/a:b.service/memory.high", "134217728\n");
	assert_int_equal(memory_limit_of_cgroup(root), 128 << 20);
}

static void a_container_has_its_limit_at_the_top_of_the_mount(void **unused)
{
	(void)unused;
	put("proc/self/cgroup", "5:cpu,cpuacct:/docker/1f\n4:memory:/docker/1f\n0::/\n");
	put("sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912\n");
	assert_int_equal(memory_limit_of_cgroup(root), 512 << 20);
	put("proc/self/cgroup", "0::/\n");
	put("sys/fs/cgroup/memory.max", "1073741824\n");
	assert_int_equal(memory_limit_of_cgroup(root), 1024 << 20);
}

static void a_container_finds_the_limit_of_a_hidden_ancestor(void **unused)
{
	(void)unused;
	put("proc/self/cgroup", "4:memory:/task/1f\n");
	put("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
	put("sys/fs/cgroup/memory/memory.stat", "cache 4096\nhierarchical_memory_limit 268435456\ntotal_cache 4096\n");
	assert_int_equal(memory_limit_of_cgroup(root), 256 << 20);
	assert_in_range(memory_limit_of_host(root), 1, UINT64_MAX - 1);
	put("proc/meminfo", "MemTotal:         524288 kB\nMemFree:            1024 kB\n");
	assert_int_equal(memory_limit_of_host(root), 512 << 20);
}

static void missing_and_invalid_files_mean_no_limit(void **unused)
{
	(void)unused;
	assert_int_equal(memory_limit_of_cgroup(root), UINT64_MAX);
	put("proc/self/cgroup", "\n:\nmemory\n0::\n1:memory:x");
	put("sys/fs/cgroup/memory.max", "");
	assert_int_equal(memory_limit_of_cgroup(root), UINT64_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_service_has_the_least_limit_of_its_ancestors, make_root, remove_root),
		cmocka_unit_test_setup_teardown(a_container_has_its_limit_at_the_top_of_the_mount, make_root, remove_root),
		cmocka_unit_test_setup_teardown(a_container_finds_the_limit_of_a_hidden_ancestor, make_root, remove_root),
		cmocka_unit_test_setup_teardown(missing_and_invalid_files_mean_no_limit, make_root, remove_root),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
