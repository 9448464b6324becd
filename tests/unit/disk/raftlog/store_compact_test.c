/*
 * store_compact_test.c - what was deleted is given back to the disk, and whatever ends the process meanwhile, the store is
 * whole: the one that it had, or the shorter one.
 */
#include "store_bench.h"

#include <signal.h>
#include <stdatomic.h>
#include <sys/syscall.h>

#include "disk/raftlog/store_file.h"

#define ENTRIES 400
#define SOME (32 * 1024)      /* bytes of an entry: deleted, they are given back at the next start, */
#define MUCH (64 * 1024)      /* or at once */
#define STEPS_MAX 200
#define MIB ((size_t)1 << 20)

/* ---- the system: these take the place of those in libc, for LMDB too; some of LMDB's calls come from a thread ---- */

static struct {
	pid_t in;                /* the process that this concerns; 0: none */
	int at;                  /* the call, from 1 on, at which it is killed, */
	bool is_full;            /* or from which on the disk is full */
	atomic_int calls;
} fault;

/* Returns whether the call is refused. */
static bool step(void)
{
	int call;

	if (fault.in == 0 || getpid() != fault.in)
		return false;
	call = atomic_fetch_add(&fault.calls, 1) + 1;
	if (!fault.is_full && call == fault.at)
		raise(SIGKILL);
	errno = ENOSPC;
	return fault.is_full && call >= fault.at;
}

ssize_t write(int fd, const void *data, size_t size)
{
	return step() ? -1 : syscall(SYS_write, fd, data, size);
}

ssize_t pwrite(int fd, const void *data, size_t size, off_t at)
{
	return step() ? -1 : syscall(SYS_pwrite64, fd, data, size, at);
}

int fsync(int fd)
{
	return step() ? -1 : (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
	return step() ? -1 : (int)syscall(SYS_fdatasync, fd);
}

int rename(const char *from, const char *to)
{
	return step() ? -1 : (int)syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
}

int renameat(int from_directory, const char *from, int to_directory, const char *to)
{
	return step() ? -1 : (int)syscall(SYS_renameat2, from_directory, from, to_directory, to, 0);
}

int unlink(const char *path)
{
	(void)step();
	return (int)syscall(SYS_unlinkat, AT_FDCWD, path, 0);
}

int unlinkat(int directory, const char *path, int flags)
{
	(void)step();
	return (int)syscall(SYS_unlinkat, directory, path, flags);
}

/* ---- a store of which little is left ---- */

static off_t size_of(const struct bench *bench)
{
	char path[256];
	struct stat about;

	data_path(bench, path);
	assert_int_equal(stat(path, &about), 0);
	return about.st_size;
}

static void put_all(struct bench *bench, size_t size)
{
	static char text[MUCH];
	struct persist *persist = request(bench);

	memset(text, 'x', size - 1);
	text[size - 1] = 0;
	set_hard(persist, 1);
	for (uint64_t i = 1; i <= ENTRIES; i++)
		append(persist, i, 1, i > ENTRIES - 10 ? "little" : text);
	put(bench, persist);
}

static void fill(struct bench *bench)
{
	bench_init(bench);
	put_all(bench, SOME);
	put_snapshot(bench, ENTRIES - 10, 2, ENTRIES - 9);
	assert_true(size_of(bench) > (off_t)8 << 20);
}

static void is_whole(struct bench *bench)
{
	assert_int_equal(open_as(bench, "me"), STORE_NO_TROUBLE);
	assert_int_equal(bench->found.state, STORE_INTACT);
	assert_int_equal(bench->image.meta.index, ENTRIES - 10);
	assert_int_equal(bench->image.meta.chunks, 2);
	assert_int_equal(bench->image.count, 10);
	assert_int_equal(bench->image.entry[9].head.index, ENTRIES);
	bench_close(bench);
}

static void remove_tree(const char *path)
{
	char command[256];

	snprintf(command, sizeof command, "rm -rf %s", path);
	assert_int_equal(system(command), 0);
}

static void copy(const char *from, const char *to)
{
	char command[256];

	remove_tree(to);
	snprintf(command, sizeof command, "cp -r %s %s", from, to);
	assert_int_equal(system(command), 0);
}

/* Opens the store in another process, to which `step` does what it does at call `at`. Returns whether it came so far. */
static bool start_until(struct bench *bench, int at, bool is_full)
{
	int status;
	pid_t child = fork();

	if (child == 0) {
		struct bench other = *bench;

		fault.in = getpid();
		fault.at = at;
		fault.is_full = is_full;
		(void)open_as(&other, "me");
		_exit(atomic_load(&fault.calls) < at ? 1 : 0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	if (WIFSIGNALED(status))
		assert_int_equal(WTERMSIG(status), SIGKILL);
	return WIFSIGNALED(status) || WEXITSTATUS(status) == 0;
}

static void no_copy_is_left(const struct bench *bench)
{
	char path[256], left[300];

	data_path(bench, path);
	snprintf(left, sizeof left, "%s.compact", path);
	assert_int_equal(access(left, F_OK), -1);
}

static void at_every_step(bool is_full)
{
	struct bench bench;
	char before[80];
	int at = 1;

	if (getenv("TEST_EMULATED"))
		skip();   /* qemu-user 7.2 aborts when the fork of a threaded process starts a thread */
	if (getenv("SANITIZED") && strstr(getenv("SANITIZED"), "thread"))
		skip();   /* so does ThreadSanitizer */
	fill(&bench);
	bench_close(&bench);
	snprintf(before, sizeof before, "%s.before", bench.directory);
	copy(bench.directory, before);
	while (start_until(&bench, at, is_full)) {
		is_whole(&bench);
		assert_true(size_of(&bench) < (off_t)1 << 20);
		no_copy_is_left(&bench);
		copy(before, bench.directory);
		assert_true(++at < STEPS_MAX);
	}
	assert_true(at > 7);
	remove_tree(bench.directory);
	assert_int_equal(rename(before, bench.directory), 0);
	bench_fini(&bench);
}

static void a_kill_at_any_step_leaves_a_whole_store(void **state)
{
	(void)state;
	at_every_step(false);
}

static void a_disk_that_is_full_from_any_step_on_leaves_a_whole_store(void **state)
{
	(void)state;
	at_every_step(true);
}

static void a_snapshot_that_leaves_little_gives_disk_back_at_once(void **state)
{
	struct bench bench;

	(void)state;
	bench_init(&bench);
	put_all(&bench, MUCH);
	bench_close(&bench);
	assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
	for (uint64_t index = ENTRIES; index < ENTRIES + 3; index++)   /* the pages that this frees are free one transaction later */
		put_snapshot(&bench, index, 2, ENTRIES + 1);
	for (int i = 0; i < 1000 && size_of(&bench) > (off_t)1 << 20; i++)
		uv_run(&bench.loop, UV_RUN_NOWAIT);
	assert_true(size_of(&bench) <= (off_t)1 << 20);
	put_entries(&bench, ENTRIES + 3, ENTRIES + 5, 2);   /* it goes on in the new file */
	bench_again(&bench);
	assert_int_equal(bench.found.state, STORE_INTACT);
	assert_int_equal(bench.image.count, 3);
	bench_fini(&bench);
}

static void a_start_compacts_a_small_file_if_half_is_free(void **state)
{
	(void)state;
	assert_false(store_compacts_at_start(&(struct store_size){.used = MIB, .unused = 4 * MIB - 1}));
	assert_true(store_compacts_at_start(&(struct store_size){.used = MIB, .unused = 4 * MIB}));
	assert_false(store_compacts_at_start(&(struct store_size){.used = 64 * MIB, .unused = 64 * MIB - 1}));
	assert_true(store_compacts_at_start(&(struct store_size){.used = 64 * MIB, .unused = 64 * MIB}));
}

static void a_start_compacts_a_large_file_if_two_thirds_are_free(void **state)
{
	(void)state;
	assert_false(store_compacts_at_start(&(struct store_size){.used = 64 * MIB + 1, .unused = 100 * MIB}));
	assert_false(store_compacts_at_start(&(struct store_size){.used = 5000 * MIB, .unused = 10000 * MIB - 1}));
	assert_true(store_compacts_at_start(&(struct store_size){.used = 5000 * MIB, .unused = 10000 * MIB}));
}

static void a_running_store_compacts_only_if_the_copy_is_short(void **state)
{
	(void)state;
	assert_false(store_compacts_while_running(&(struct store_size){.used = MIB, .unused = 16 * MIB - 1}));
	assert_true(store_compacts_while_running(&(struct store_size){.used = MIB, .unused = 16 * MIB}));
	assert_false(store_compacts_while_running(&(struct store_size){.used = 64 * MIB, .unused = 256 * MIB - 1}));
	assert_true(store_compacts_while_running(&(struct store_size){.used = 64 * MIB, .unused = 256 * MIB}));
	assert_false(store_compacts_while_running(&(struct store_size){.used = 64 * MIB + 1, .unused = 5000 * MIB}));
}

static void a_copy_leaves_16_mib_or_half_of_the_free_space(void **state)
{
	(void)state;
	assert_true(store_copy_fits(MIB, 2 * MIB));
	assert_false(store_copy_fits(MIB, 2 * MIB - 1));
	assert_true(store_copy_fits(100 * MIB, 116 * MIB));
	assert_false(store_copy_fits(100 * MIB, 116 * MIB - 1));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_kill_at_any_step_leaves_a_whole_store),
		cmocka_unit_test(a_disk_that_is_full_from_any_step_on_leaves_a_whole_store),
		cmocka_unit_test(a_snapshot_that_leaves_little_gives_disk_back_at_once),
		cmocka_unit_test(a_start_compacts_a_small_file_if_half_is_free),
		cmocka_unit_test(a_start_compacts_a_large_file_if_two_thirds_are_free),
		cmocka_unit_test(a_running_store_compacts_only_if_the_copy_is_short),
		cmocka_unit_test(a_copy_leaves_16_mib_or_half_of_the_free_space),
	};

	return cmocka_run_group_tests_name("store compact", tests, NULL, NULL);
}
