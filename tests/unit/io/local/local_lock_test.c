/*
 * local_lock_test.c - the kernel lock stays exclusive whatever happens to its files.
 */
#include "io/local/local_lock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/memory.h"

/* A fresh temporary directory. The code under test creates `base` inside it. */
struct fixture {
	char top[64];
	char base[80];
	struct id network, lock;
};

static int set_up(void **state)
{
	struct fixture *fixture = memory_new(sizeof *fixture);

	snprintf(fixture->top, sizeof fixture->top, "/tmp/mosaik-lock-test.XXXXXX");
	if (!mkdtemp(fixture->top))
		return -1;
	snprintf(fixture->base, sizeof fixture->base, "%s/base", fixture->top);
	setenv("MOSAIK_RUNTIME_DIR", fixture->base, 1);
	fixture->network = id_hash(bytes_of_text(fixture->top));
	fixture->lock = id_hash(bytes_of_text("lock"));
	*state = fixture;
	return 0;
}

static int remove_one(const char *path, const struct stat *about, int kind, struct FTW *fixture)
{
	(void)about;
	(void)kind;
	(void)fixture;
	return remove(path);
}

/* A waiter that has just started may create its file again meanwhile. */
static void clean(const char *path)
{
	int status = -1;

	for (int i = 0; i < 5 && status != 0; i++)
		status = nftw(path, remove_one, 8, FTW_DEPTH | FTW_PHYS);
	assert_int_equal(status, 0);
}

/* Returns whether the lock file of the current version exists. */
static bool has_file(const struct fixture *fixture)
{
	char directory[LOCAL_PATH_SIZE], path[LOCAL_PATH_SIZE + ID_TEXT_SIZE + 8], name[ID_TEXT_SIZE];

	local_path(&fixture->network, directory);
	id_format(&fixture->lock, name);
	snprintf(path, sizeof path, "%s/lock.%s", directory, name);
	return access(path, F_OK) == 0;
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;

	clean(fixture->top);
	memory_free(fixture);
	return 0;
}

static enum error try(const struct fixture *fixture, struct local_lock *out)
{
	return local_lock_acquire(&fixture->network, &fixture->lock, false, out);
}

/* Forks a process that waits for the lock and exits with status 0 once it has it. Returns just before the child starts to wait.
 * held: our lock, which the child must not inherit. */
static pid_t fork_waiter(const struct fixture *fixture, struct local_lock *held)
{
	int ready[2];
	char byte;
	pid_t pid;

	assert_int_equal(pipe2(ready, O_CLOEXEC), 0);
	pid = fork();
	if (pid == 0) {
		struct local_lock lock;

		alarm(20);
		local_lock_close(held);
		close(ready[0]);
		(void)!write(ready[1], "", 1);
		_exit(local_lock_acquire(&fixture->network, &fixture->lock, true, &lock) == OK ? 0 : 1);
	}
	close(ready[1]);
	assert_int_equal(read(ready[0], &byte, 1), 1);
	close(ready[0]);
	return pid;
}

static void assert_child_succeeds(pid_t pid)
{
	int status;

	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

static void lock_is_exclusive_until_released(void **state)
{
	const struct fixture *fixture = *state;
	struct id other = id_hash(bytes_of_text("other"));
	struct local_lock first, second, third;
	struct dial found;

	assert_int_equal(try(fixture, &first), OK);
	assert_true(has_file(fixture));
	assert_int_equal(try(fixture, &second), ERROR_BUSY);
	assert_int_equal(second.file, -1);
	assert_int_equal(local_lock_acquire(&fixture->network, &other, false, &third), OK);
	assert_int_equal(local_find(&fixture->network, NULL, &found, 1), 0); /* a lock is not listed as a node */
	local_lock_release(&first);
	assert_int_equal(try(fixture, &second), OK);
	local_lock_release(&second);
	local_lock_release(&third);
	local_lock_release(&third);
	assert_false(has_file(fixture)); /* nothing is left behind */
}

static void every_waiter_acquires_the_lock(void **state)
{
	const struct fixture *fixture = *state;
	struct local_lock lock;
	pid_t waiter[5];

	assert_int_equal(try(fixture, &lock), OK);
	for (size_t i = 0; i < 5; i++)
		waiter[i] = fork_waiter(fixture, &lock);
	assert_int_equal(waitpid(waiter[0], NULL, WNOHANG), 0);
	local_lock_release(&lock);
	for (size_t i = 0; i < 5; i++)
		assert_child_succeeds(waiter[i]);
	assert_int_equal(try(fixture, &lock), OK);
	local_lock_release(&lock);
}

/* /tmp cleaners delete files, and so does a logout in /run/user. */
static void lock_survives_deletion_of_its_files(void **state)
{
	const struct fixture *fixture = *state;
	struct local_lock lock, second;
	pid_t early, late;

	assert_int_equal(try(fixture, &lock), OK);
	early = fork_waiter(fixture, &lock);
	clean(fixture->base);
	assert_int_equal(try(fixture, &second), ERROR_BUSY);
	late = fork_waiter(fixture, &lock);
	assert_int_equal(waitpid(late, NULL, WNOHANG), 0);
	local_lock_release(&lock);
	assert_child_succeeds(early);
	assert_child_succeeds(late);
}

static unsigned directories_until_deletion;

/* Replaces the function of libc, to delete a directory just after the code under test has created it. */
int mkdir(const char *path, mode_t mode)
{
	int status = mkdirat(AT_FDCWD, path, mode);

	if (directories_until_deletion == 1)
		assert_int_equal(rmdir(path), 0);
	if (directories_until_deletion > 0)
		directories_until_deletion--;
	return status;
}

static void directory_deleted_during_an_operation_is_created_again(void **state)
{
	const struct fixture *fixture = *state;
	struct local_lock lock;
	uint64_t number;

	for (unsigned depth = 1; depth <= 2; depth++) {
		directories_until_deletion = depth;
		assert_int_equal(try(fixture, &lock), OK);
		assert_int_equal(directories_until_deletion, 0);
		assert_true(has_file(fixture));
		local_lock_release(&lock);
		clean(fixture->base);
		directories_until_deletion = depth;
		assert_int_equal(local_next_counter(&fixture->network, 1, &number), OK);
		clean(fixture->base);
	}
}

/* A command inherits the file, so it keeps the lock even if all its ancestors are killed. */
static void a_child_that_has_the_file_has_the_lock(void **state)
{
	const struct fixture *fixture = *state;
	struct local_lock lock, second;
	int hold[2];
	pid_t pid;

	assert_int_equal(pipe2(hold, O_CLOEXEC), 0);
	assert_int_equal(try(fixture, &lock), OK);
	pid = fork();
	if (pid == 0) {
		char byte;

		close(hold[1]);
		close(lock.name);
		(void)!read(hold[0], &byte, 1);
		_exit(0);
	}
	close(hold[0]);
	local_lock_close(&lock);
	assert_int_equal(try(fixture, &second), ERROR_BUSY);
	close(hold[1]);
	assert_child_succeeds(pid);
	assert_int_equal(try(fixture, &second), OK);
	local_lock_release(&second);
}

static void on_alarm(int number)
{
	(void)number;
}

static void a_signal_ends_the_wait(void **state)
{
	const struct fixture *fixture = *state;
	struct sigaction action = {.sa_handler = on_alarm}, before;
	struct local_lock lock;
	pid_t pid;
	int status;

	assert_int_equal(try(fixture, &lock), OK);
	sigaction(SIGALRM, &action, &before);
	pid = fork();
	if (pid == 0) {
		struct local_lock second;

		local_lock_close(&lock);
		ualarm(1000, 1000);
		_exit(local_lock_acquire(&fixture->network, &fixture->lock, true, &second) == ERROR_SYSTEM && errno == EINTR
				? 0
				: 1);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	sigaction(SIGALRM, &before, NULL);
	local_lock_release(&lock);
}

static void unusable_directory_is_an_error(void **state)
{
	const struct fixture *fixture = *state;
	struct local_lock lock;
	uint64_t number;

	setenv("MOSAIK_RUNTIME_DIR", "/dev/null/none", 1);
	assert_int_equal(try(fixture, &lock), ERROR_SYSTEM);
	assert_int_equal(errno, ENOTDIR);
	assert_int_equal(local_next_counter(&fixture->network, 1, &number), ERROR_SYSTEM);
	setenv("MOSAIK_RUNTIME_DIR", fixture->base, 1);
	assert_int_equal(mkdir(fixture->base, 0700), 0);
	assert_int_equal(chmod(fixture->base, 0777), 0);
	assert_int_equal(try(fixture, &lock), ERROR_NOT_ALLOWED);
}

static uint64_t next_counter(const struct fixture *fixture, uint64_t minimum)
{
	uint64_t number = 0;

	assert_int_equal(local_next_counter(&fixture->network, minimum, &number), OK);
	return number;
}

static void counter_is_monotonic(void **state)
{
	const struct fixture *fixture = *state;

	assert_int_equal(next_counter(fixture, 1000), 1000);
	assert_int_equal(next_counter(fixture, 5), 1001);
	assert_int_equal(next_counter(fixture, 1001), 1002);
	assert_int_equal(next_counter(fixture, 5000000000000), 5000000000000);
	assert_int_equal(next_counter(fixture, 7), 5000000000001);
}

enum squatter { SQUATTER_BINDS, SQUATTER_LISTENS, SQUATTER_IS_FULL, SQUATTERS };

/* Connects until the listener's backlog is full. A closed connection keeps its place. */
static void fill_backlog(const struct sockaddr_un *name, socklen_t size)
{
	int status = 0;

	for (int i = 0; i <= 2 * SOMAXCONN && status == 0; i++) {
		int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);

		assert_true(fd >= 0);
		status = fd < 0 ? -1 : connect(fd, (const struct sockaddr *)name, size);
		close(fd);
	}
	assert_int_not_equal(status, 0);
}

static socklen_t name_of(const struct local_lock *lock, struct sockaddr_un *out)
{
	socklen_t size = sizeof *out;

	assert_int_equal(getsockname(lock->name, (struct sockaddr *)out, &size), 0);
	return size;
}

/* Returns a socket that the user `nobody` has bound to the name. */
static int squat(const struct sockaddr_un *name, socklen_t size, enum squatter kind)
{
	int fd, status;

	assert_int_equal(seteuid(65534), 0);
	fd = socket(AF_UNIX, SOCK_STREAM, 0);
	status = fd < 0 ? -1 : bind(fd, (const struct sockaddr *)name, size);
	if (status == 0 && kind != SQUATTER_BINDS)
		status = listen(fd, 1);
	assert_int_equal(seteuid(0), 0);
	assert_int_equal(status, 0);
	if (kind == SQUATTER_IS_FULL)
		fill_backlog(name, size);
	return fd;
}

static void name_bound_by_another_user_is_ignored(void **state)
{
	const struct fixture *fixture = *state;
	struct local_lock lock, second;
	struct sockaddr_un name;
	socklen_t size;

	if (geteuid() != 0 || seteuid(65534) != 0 || seteuid(0) != 0)
		skip();
	assert_int_equal(try(fixture, &lock), OK);
	size = name_of(&lock, &name);
	local_lock_release(&lock);
	for (enum squatter kind = 0; kind < SQUATTERS; kind++) {
		int fd = squat(&name, size, kind);

		alarm(20);
		assert_int_equal(local_lock_acquire(&fixture->network, &fixture->lock, true, &lock), OK);
		assert_int_equal(try(fixture, &second), ERROR_BUSY);
		local_lock_release(&lock);
		assert_int_equal(try(fixture, &lock), OK);
		local_lock_release(&lock);
		alarm(0);
		close(fd);
	}
}

static void a_holder_with_a_full_backlog_still_holds_it(void **state)
{
	const struct fixture *fixture = *state;
	struct local_lock lock, second;
	struct sockaddr_un name;
	socklen_t size;
	pid_t waiter;

	assert_int_equal(try(fixture, &lock), OK);
	size = name_of(&lock, &name);
	fill_backlog(&name, size);
	clean(fixture->base);
	assert_int_equal(try(fixture, &second), ERROR_BUSY);
	waiter = fork_waiter(fixture, &lock);
	assert_int_equal(waitpid(waiter, NULL, WNOHANG), 0);
	local_lock_release(&lock);
	assert_child_succeeds(waiter);
}

#define LOCK_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		LOCK_TEST(lock_is_exclusive_until_released),
		LOCK_TEST(every_waiter_acquires_the_lock),
		LOCK_TEST(lock_survives_deletion_of_its_files),
		LOCK_TEST(directory_deleted_during_an_operation_is_created_again),
		LOCK_TEST(a_child_that_has_the_file_has_the_lock),
		LOCK_TEST(a_signal_ends_the_wait),
		LOCK_TEST(unusable_directory_is_an_error),
		LOCK_TEST(counter_is_monotonic),
		LOCK_TEST(name_bound_by_another_user_is_ignored),
		LOCK_TEST(a_holder_with_a_full_backlog_still_holds_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
