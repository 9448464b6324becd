/*
 * asan_fork.c - makes malloc usable in the child of a threaded process, in builds with GCC's static ASan runtime.
 *
 * glibc holds its allocator's locks across fork. Older ASan runtimes do not, so a child can inherit a lock that another
 * thread held, and hang. The child that checks a store allocates memory. The symbols are weak, because they are internal:
 * with a runtime that lacks one of them, this file does nothing.
 */
#include <pthread.h>

__attribute__((weak)) void lock_allocator(void) __asm__("_ZN6__lsan13LockAllocatorEv");
__attribute__((weak)) void unlock_allocator(void) __asm__("_ZN6__lsan15UnlockAllocatorEv");
__attribute__((weak)) void lock_stack_depot(void) __asm__("_ZN11__sanitizer17StackDepotLockAllEv");
__attribute__((weak)) void unlock_stack_depot(void) __asm__("_ZN11__sanitizer19StackDepotUnlockAllEv");

static void before_fork(void)
{
	lock_allocator();
	lock_stack_depot();
}

static void after_fork(void)
{
	unlock_stack_depot();
	unlock_allocator();
}

__attribute__((constructor)) static void install_handlers(void)
{
	if (lock_allocator && unlock_allocator && lock_stack_depot && unlock_stack_depot)
		pthread_atfork(before_fork, after_fork, after_fork);
}
