/*
 * store_judge_pool.c - see store_judge_pool.h.
 */
#include "disk/raftlog/store_judge_pool.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/check.h"
#include "disk/raftlog/store.h"
#include "disk/raftlog/store_judge_internal.h"

struct judge_request {
	struct id group, peer;
	char path[STORE_PATH_MAX];
};

struct pooled_judge {
	pid_t pid;
	int socket;
};

static struct {
	uv_once_t once;
	uv_mutex_t mutex;
	struct pooled_judge idle[STORE_JUDGE_POOL_MAX];
	size_t idle_count;
	size_t count; /* idle or busy */
	bool is_open;
} pool = {.once = UV_ONCE_INIT};

static void init_pool(void)
{
	uv_mutex_init(&pool.mutex);
}

static void lock_pool(void)
{
	uv_once(&pool.once, init_pool);
	uv_mutex_lock(&pool.mutex);
}

static bool is_sound(const struct judge_request *request, enum store_read *out)
{
	struct store_file file;
	int error = store_file_open(request->path, &file);

	if (error != 0)
		return false;
	error = store_file_read(&file, &request->group, &request->peer, NULL, out);
	store_file_close(&file);
	return error == 0 && (*out == STORE_READ_WHOLE || *out == STORE_READ_EMPTY);
}

/* The child must not keep the parent's sockets, pipes and locks open. */
static _Noreturn void serve(int socket)
{
	struct judge_request request;
	enum store_read read;

	if (dup2(socket, STDIN_FILENO) < 0)
		_exit(EXIT_FAILURE);
	closefrom(STDERR_FILENO + 1);
	while (recv(STDIN_FILENO, &request, sizeof request, 0) == sizeof request && is_sound(&request, &read))
		if (send(STDIN_FILENO, &read, sizeof read, MSG_NOSIGNAL) < 0)
			break;
	_exit(EXIT_SUCCESS);
}

/* The pool must be locked for this function and the next. */
static bool add_judge(void)
{
	int end[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, end) != 0)
		return false;
	pid = store_judge_fork();
	if (pid == 0)
		serve(end[1]);
	close(end[1]);
	if (pid < 0) {
		close(end[0]);
		return false;
	}
	pool.idle[pool.idle_count++] = (struct pooled_judge){pid, end[0]};
	pool.count++;
	return true;
}

static void end_judge(struct pooled_judge judge)
{
	close(judge.socket);
	kill(judge.pid, SIGKILL);
	(void)store_judge_wait(judge.pid, NULL);
	pool.count--;
}

void store_judge_pool_open(size_t size)
{
	ASSERT(size <= STORE_JUDGE_POOL_MAX);
	lock_pool();
	pool.is_open = true;
	while (pool.count < size && add_judge())
		;
	uv_mutex_unlock(&pool.mutex);
}

void store_judge_pool_close(void)
{
	lock_pool();
	pool.is_open = false;
	while (pool.idle_count > 0)
		end_judge(pool.idle[--pool.idle_count]);
	uv_mutex_unlock(&pool.mutex);
}

bool store_judge_pool_confirm(const char *path, const struct id *group, const struct id *peer, enum store_read *out)
{
	struct judge_request request = {.group = *group, .peer = *peer};
	struct pooled_judge judge = {0};
	bool is_confirmed;

	lock_pool();
	if (pool.idle_count > 0)
		judge = pool.idle[--pool.idle_count];
	uv_mutex_unlock(&pool.mutex);
	if (judge.pid == 0)
		return false;
	snprintf(request.path, sizeof request.path, "%s", path);
	is_confirmed = send(judge.socket, &request, sizeof request, MSG_NOSIGNAL) == sizeof request &&
		TEMP_FAILURE_RETRY(recv(judge.socket, out, sizeof *out, 0)) == sizeof *out;
	lock_pool();
	if (is_confirmed && pool.is_open)
		pool.idle[pool.idle_count++] = judge;
	else
		end_judge(judge);
	uv_mutex_unlock(&pool.mutex);
	return is_confirmed;
}
