/*
 * asan_fork.c - keeps the child that checks a store from hanging in builds with ASan.
 *
 * ASan holds most of its locks across fork, but not that of its quarantine. A child can inherit it from another thread, and
 * then spins in free. So a child of any thread but the main one frees nothing. The parent runs the same code with all checks.
 */
#include <pthread.h>
#include <unistd.h>

/* NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the runtime chooses the name */
int __sanitizer_ignore_free_hook(const volatile void *block);

static thread_local bool is_worker;
static bool ignores_free;

int __sanitizer_ignore_free_hook(const volatile void *block)
{
	(void)block;
	return ignores_free;
}

static void before_fork(void)
{
	is_worker = gettid() != getpid();
}

static void in_child(void)
{
	ignores_free = is_worker;
}

[[gnu::constructor]] static void install_handlers(void)
{
	(void)pthread_atfork(before_fork, nullptr, in_child);
}
