/*
 * store_judge.c - see store_judge.h.
 */
#include "disk/raftlog/store_judge.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/os/core_dump.h"
#include "io/os/orphans.h"
#include "disk/raftlog/store.h"
#include "disk/raftlog/store_judge_internal.h"
#include "disk/raftlog/store_judge_pool.h"

#define MEMORY_LEFT ((size_t)1 << 20)   /* bytes; with less than this, what failed failed for want of memory */

/* In memory that both processes share. A child that ends by itself and has said nothing had no memory left. */
struct store_verdict {
	bool is_given;
	int error;                       /* errno, MDB_VERSION_MISMATCH, or 0: `read` is what the store is worth */
	enum store_read read;
	struct store_summary summary;    /* only for store_judge_summary */
};

static void say(struct store_verdict *verdict, int error, enum store_read read)
{
	if (store_file_is_damage(error))
		*verdict = (struct store_verdict){.read = STORE_READ_DAMAGED};
	else if (error == MDB_VERSION_MISMATCH)
		*verdict = (struct store_verdict){.read = STORE_READ_NEWER};
	else
		*verdict = (struct store_verdict){.error = error >= 0 ? error : EIO, .read = read};
	verdict->is_given = true;
}

/* LMDB aborts when it finds nonsense, and we do when memory ends, which says nothing about the store. */
static void on_abort(int number)
{
	if (mmap(NULL, MEMORY_LEFT, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED)
		_exit(EXIT_FAILURE);
	signal(number, SIG_DFL);   /* abort() then ends the process */
}

/*
 * Signals that a terminal or a service manager sends to all are for the parent. What handles them there would tell it of
 * them a second time from here, through a pipe that both share.
 */
static void leave_signals_to_parent(void)
{
	static const int ignored[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGPIPE, SIGXFSZ};
	static const int fatal[] = {SIGBUS, SIGSEGV};
	sigset_t none;

	for (size_t i = 0; i < sizeof ignored / sizeof ignored[0]; i++)
		signal(ignored[i], SIG_IGN);
	for (size_t i = 0; i < sizeof fatal / sizeof fatal[0]; i++)
		signal(fatal[i], SIG_DFL);
	signal(SIGABRT, on_abort);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

/* Without a peer, reads only the summary. */
static void judge(const char *path, const struct id *group, const struct id *peer, struct store_verdict *verdict)
{
	enum store_read read = STORE_READ_EMPTY;
	struct store_summary summary = {0};
	struct store_file file;
	int error;

	error = store_file_open(path, &file);
	if (error == 0) {
		error = peer ? store_file_read(&file, group, peer, NULL, &read) : store_file_summary(&file, &summary);
		store_file_close(&file);
	}
	say(verdict, error, read);
	verdict->summary = summary;
}

/* A page that cannot be read ends who touches it with SIGBUS, and so does one that is missing. Reading tells the two apart. */
static int read_error(const char *path)
{
	uint8_t part[1 << 14];
	char name[STORE_PATH_MAX + 16];
	ssize_t got;
	int fd, error;

	snprintf(name, sizeof name, "%s/data.mdb", path);
	fd = open(name, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return errno;
	do
		got = read(fd, part, sizeof part);
	while (got > 0);
	error = got < 0 ? errno : 0;
	close(fd);
	return error;
}

static int hear(const char *path, int status, const struct store_verdict *verdict, enum store_read *out)
{
	int number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;

	if (verdict->is_given) {
		*out = verdict->read;
		return verdict->error;
	}
	if (number == 0)
		return ENOMEM;
	if (number != SIGBUS && number != SIGSEGV && number != SIGABRT)
		return ECANCELED;
	*out = STORE_READ_DAMAGED;
	return number == SIGBUS ? read_error(path) : 0;
}

pid_t store_judge_fork(void)
{
	pid_t child, parent = getpid();
	sigset_t all, before;
	int error;

	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &before);
	child = orphans_fork();
	error = errno;
	if (child == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);   /* it shares our lock on the directory */
		leave_signals_to_parent();
		core_dump_disable();   /* that it may crash is expected */
		if (getppid() != parent)
			_exit(EXIT_SUCCESS);
		return 0;
	}
	sigprocmask(SIG_SETMASK, &before, NULL);
	errno = error;
	return child;
}

int store_judge_wait(pid_t child, int *status)
{
	int error;

	do
		error = waitpid(child, status, 0) < 0 ? errno : 0;
	while (error == EINTR);
	orphans_waited(child);
	return error;
}

static int judge_apart(const char *path, const struct id *group, const struct id *peer, struct store_verdict *verdict,
	int *status)
{
	pid_t child = store_judge_fork();

	if (child == 0) {
		judge(path, group, peer, verdict);
		_exit(EXIT_SUCCESS);
	}
	return child < 0 ? errno : store_judge_wait(child, status);
}

static bool is_absent_or_empty(const char *path, const char *file)
{
	char name[STORE_PATH_MAX + 16];
	struct stat about;

	snprintf(name, sizeof name, "%s/%s", path, file);
	return stat(name, &about) == 0 ? S_ISREG(about.st_mode) && about.st_size == 0 : errno == ENOENT;
}

/* LMDB would create its file again. The other files of a store are only created after LMDB's first transaction. */
static bool has_lost_data_file(const char *path)
{
	char label[STORE_PATH_MAX + 16];

	snprintf(label, sizeof label, "%s/" STORE_LABEL_FILE, path);   /* written atomically, so even an empty one counts */
	return is_absent_or_empty(path, "data.mdb") &&
		!(is_absent_or_empty(path, STORE_WAL_FILE) && is_absent_or_empty(path, STORE_WAL_LEGACY_FILE) &&
			access(label, F_OK) != 0);
}

static int examine(const char *path, const struct id *group, const struct id *peer, enum store_read *out, struct store_summary *summary)
{
	struct store_verdict *verdict;
	int status = 0, error;

	if (has_lost_data_file(path)) {
		*out = STORE_READ_DAMAGED;
		return 0;
	}
	if (is_absent_or_empty(path, "data.mdb")) { /* a new store needs no fork, whose cost grows with our memory */
		*out = STORE_READ_EMPTY;
		*summary = (struct store_summary){0};
		return 0;
	}
	if (peer && store_judge_pool_confirm(path, group, peer, out))
		return 0;
	verdict = mmap(NULL, sizeof *verdict, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (verdict == MAP_FAILED)
		return errno;
	error = judge_apart(path, group, peer, verdict, &status);
	if (error == 0)
		error = hear(path, status, verdict, out);
	*summary = verdict->summary;
	munmap(verdict, sizeof *verdict);
	return error;
}

int store_judge(const char *path, const struct id *group, const struct id *peer, enum store_read *out)
{
	struct store_summary unused;

	return examine(path, group, peer, out, &unused);
}

bool store_judge_summary(const char *path, struct store_summary *out)
{
	enum store_read read = STORE_READ_DAMAGED;

	return examine(path, NULL, NULL, &read, out) == 0 && read != STORE_READ_DAMAGED && read != STORE_READ_NEWER;
}
