/*
 * store_trouble_test.c - what is no damage: limits, signals, newer releases, full disks. The store is left as it is, or
 * waits, and has everything afterwards.
 */
#include "store_bench.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include "core/base/bytes.h"
#include "disk/raftlog/store_judge_pool.h"

/* ---- the system, as far as it can fail here: these take the place of those in libc, for LMDB too ---- */

static struct {
	bool no_process;
	int kill_child;          /* the signal that a new process sends to itself; 0: none */
	off_t full_below;        /* of a file: pages before this one cannot be written */
	int refused;             /* how many were not */
} fault;

pid_t fork(void)
{
	pid_t child;

	if (fault.no_process) {
		errno = EAGAIN;
		return -1;
	}
	child = _Fork();
	if (child == 0 && fault.kill_child != 0) {
		raise(fault.kill_child);
		if (fault.kill_child != SIGINT) {
			sigset_t none;

			signal(fault.kill_child, SIG_DFL);
			sigemptyset(&none);
			sigprocmask(SIG_SETMASK, &none, NULL);
		}
	}
	return child;
}

ssize_t pwrite(int fd, const void *data, size_t size, off_t at)
{
	if (at < fault.full_below) {
		fault.refused++;
		errno = ENOSPC;
		return -1;
	}
	return syscall(SYS_pwrite64, fd, data, size, at);
}

/* ---- judging ---- */

static void still_has(struct bench *bench, size_t entries)
{
	fault.kill_child = 0;
	fault.no_process = false;
	assert_int_equal(open_as(bench, "me"), STORE_NO_TROUBLE);
	assert_int_equal(bench->found.state, STORE_INTACT);
	assert_string_equal(bench->found.aside, "");
	assert_int_equal(bench->image.count, entries);
	bench_fini(bench);
}

static void begin(struct bench *bench)
{
	fault.full_below = 0;
	bench_init(bench);
	put_entries(bench, 1, 10, 1);
	bench_close(bench);
}

static void no_process_is_not_another_process(void **state)
{
	struct bench bench;

	(void)state;
	begin(&bench);
	fault.no_process = true;
	assert_int_equal(open_as(&bench, "me"), STORE_FAILED);
	assert_int_equal(errno, EAGAIN);
	still_has(&bench, 10);
}

static void a_judge_that_is_killed_has_found_nothing(void **state)
{
	static const int number[] = {SIGKILL, SIGXCPU, SIGALRM};

	(void)state;
	for (size_t i = 0; i < sizeof number / sizeof number[0]; i++) {
		struct bench bench;

		begin(&bench);
		fault.kill_child = number[i];
		assert_int_equal(open_as(&bench, "me"), STORE_KILLED);
		still_has(&bench, 10);
	}
}

static void a_judge_that_crashes_has_found_damage(void **state)
{
	static const int number[] = {SIGSEGV, SIGBUS, SIGABRT};

	(void)state;
	for (size_t i = 0; i < sizeof number / sizeof number[0]; i++) {
		struct bench bench;

		begin(&bench);
		fault.kill_child = number[i];
		assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
		assert_int_equal(bench.found.state, STORE_SET_ASIDE);
		fault.kill_child = 0;
		bench_fini(&bench);
	}
}

static void a_pooled_judge_checks_many_stores_without_a_fork(void **state)
{
	struct bench bench;

	(void)state;
	begin(&bench);
	store_judge_pool_open(1);
	fault.no_process = true;
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
		bench_close(&bench);
	}
	store_judge_pool_close();
	assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
	assert_int_equal(open_as(&bench, "me"), STORE_FAILED);
	still_has(&bench, 10);
}

static void only_a_new_judge_rejects_a_store(void **state)
{
	struct bench bench;

	(void)state;
	begin(&bench);
	store_judge_pool_open(1);
	assert_int_equal(open_as(&bench, "other"), STORE_FOREIGN);
	assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
	fault.kill_child = SIGSEGV;
	store_judge_pool_open(1);
	still_has(&bench, 10);
	store_judge_pool_close();
}

static void count(uv_signal_t *handle, int number)
{
	(void)number;
	++*(int *)handle->data;
}

/* A terminal sends Ctrl-C to both processes, and both have the pipe through which the loop hears of signals. */
static void a_signal_to_the_judge_is_not_heard_here(void **state)
{
	struct bench bench;
	uv_signal_t handle;
	int heard = 0;

	(void)state;
	begin(&bench);
	uv_signal_init(&bench.loop, &handle);
	handle.data = &heard;
	uv_signal_start(&handle, count, SIGINT);
	fault.kill_child = SIGINT;
	assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
	assert_int_equal(bench.found.state, STORE_INTACT);
	uv_run(&bench.loop, UV_RUN_NOWAIT);
	assert_int_equal(heard, 0);
	raise(SIGINT);
	uv_run(&bench.loop, UV_RUN_ONCE);
	assert_int_equal(heard, 1);
	uv_close((uv_handle_t *)&handle, NULL);
	bench_close(&bench);
	still_has(&bench, 10);
}

/* Opens the store in a process that has so little of something, and returns errno, or 0. */
static int open_under(struct bench *bench, int what, rlim_t most)
{
	int status;
	pid_t child = fork();

	if (child == 0) {
		struct bench other = *bench;

		setrlimit((unsigned)what, &(struct rlimit){most, most});
		_exit(open_as(&other, "me") == STORE_FAILED ? errno : 0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static void limits_are_no_damage(void **state)
{
	struct bench bench;

	(void)state;
	if (getenv("TEST_EMULATED"))
		skip();   /* qemu-user ignores RLIMIT_AS */
	begin(&bench);
	if (!getenv("SANITIZED") || !*getenv("SANITIZED"))   /* a sanitizer has mapped more than this before */
		assert_int_equal(open_under(&bench, RLIMIT_AS, (rlim_t)800 << 20), ENOMEM);
	for (rlim_t most = 3; most < 12; most++) {
		int reason = open_under(&bench, RLIMIT_NOFILE, most);

		assert_true(reason == EMFILE || reason == 0);
	}
	still_has(&bench, 10);
}

/* ---- what others wrote ---- */

static void records_of_a_newer_release_are_no_damage(void **state)
{
	struct bench bench;
	struct persist *persist;

	(void)state;
	begin(&bench);
	assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
	persist = request(&bench);
	append(persist, 11, 1, "something new");
	persist->entry[0].head.kind = ENTRY_KINDS + 1;
	put(&bench, persist);
	bench_close(&bench);
	assert_int_equal(open_as(&bench, "me"), STORE_NEWER);
	assert_int_equal(open_as(&bench, "me"), STORE_NEWER);
	bench_fini(&bench);
}

static void write_at(const struct bench *bench, off_t at, uint8_t byte)
{
	char path[256];
	int fd;

	data_path(bench, path);
	fd = open(path, O_WRONLY);
	assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	close(fd);
}

static void a_newer_format_of_lmdb_is_no_damage_unless_only_one_page_says_so(void **state)
{
	const off_t format = 16 + 4;     /* in a meta page, behind the page's head and the magic number */
	struct bench bench;

	(void)state;
	begin(&bench);
	write_at(&bench, format, 2);
	write_at(&bench, 4096 + format, 2);
	assert_int_equal(open_as(&bench, "me"), STORE_NEWER);
	write_at(&bench, format, 1);
	assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
	assert_int_equal(bench.found.state, STORE_SET_ASIDE);
	bench_fini(&bench);
}

static void what_was_put_aside_is_told_until_it_is_gone(void **state)
{
	struct bench bench;
	char path[256], aside[STORE_PATH_MAX], moved[STORE_PATH_MAX + 8];

	(void)state;
	begin(&bench);
	data_path(&bench, path);
	assert_int_equal(truncate(path, 3 * 4096), 0);
	assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
	assert_int_equal(bench.found.state, STORE_SET_ASIDE);
	snprintf(aside, sizeof aside, "%s", bench.found.aside);
	put_entries(&bench, 1, 3, 1);
	for (int start = 0; start < 2; start++) {
		bench_again(&bench);
		assert_int_equal(bench.found.state, STORE_INTACT);
		assert_string_equal(bench.found.aside, aside);
	}
	snprintf(moved, sizeof moved, "%s.seen", aside);
	assert_int_equal(rename(aside, moved), 0);
	bench_again(&bench);
	assert_string_equal(bench.found.aside, "");
	bench_fini(&bench);
}

/* ---- no room ---- */

static void run_until_full(struct bench *bench)
{
	for (int i = 0; i < 1000 && !store_is_full(bench->store); i++)
		uv_run(&bench->loop, UV_RUN_ONCE);
	assert_true(store_is_full(bench->store));
}

/* On a file system that copies on write even a page that is there cannot be written again, and LMDB gives up for good. */
static void a_meta_page_that_cannot_be_written_is_waited_for(void **state)
{
	struct bench bench;
	struct persist *persist;

	(void)state;
	begin(&bench);
	assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
	persist = request(&bench);
	append(persist, 11, 1, "one more");
	fault.full_below = 2 * 4096;
	fault.refused = 0;
	store_put(bench.store, persist);
	run_until_full(&bench);
	assert_true(fault.refused > 0);
	assert_true(bench.answered < bench.token);
	fault.full_below = 0;
	for (int i = 0; i < 1000 && bench.answered < bench.token; i++)
		uv_run(&bench.loop, UV_RUN_ONCE);
	assert_int_equal(bench.answered, bench.token);
	assert_int_equal(bench.status, OK);
	put_entries(&bench, 12, 20, 1);
	bench_close(&bench);
	still_has(&bench, 20);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_process_is_not_another_process),
		cmocka_unit_test(a_judge_that_is_killed_has_found_nothing),
		cmocka_unit_test(a_judge_that_crashes_has_found_damage),
		cmocka_unit_test(a_pooled_judge_checks_many_stores_without_a_fork),
		cmocka_unit_test(only_a_new_judge_rejects_a_store),
		cmocka_unit_test(a_signal_to_the_judge_is_not_heard_here),
		cmocka_unit_test(limits_are_no_damage),
		cmocka_unit_test(records_of_a_newer_release_are_no_damage),
		cmocka_unit_test(a_newer_format_of_lmdb_is_no_damage_unless_only_one_page_says_so),
		cmocka_unit_test(what_was_put_aside_is_told_until_it_is_gone),
		cmocka_unit_test(a_meta_page_that_cannot_be_written_is_waited_for),
	};

	return cmocka_run_group_tests_name("store trouble", tests, NULL, NULL);
}
