/*
 * bare_loop.c - see bare_loop.h.
 */
#include "io/os/bare_loop.h"

#include <signal.h>

#include <uv.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/os/needs.h"

#define SIGNALS 4

struct bare_loop {
	uv_loop_t loop;
	uv_signal_t signal[SIGNALS];
	void (*callback)(void *self, int signal_number);
	void *self;
};

static void on_signal(uv_signal_t *handle, int number)
{
	struct bare_loop *loop = handle->data;

	loop->callback(loop->self, number);
}

struct bare_loop *bare_loop_open(void (*callback)(void *self, int signal_number), void *self)
{
	static const int number[SIGNALS] = {SIGINT, SIGTERM, SIGHUP, SIGUSR1};
	struct bare_loop *loop = memory_new(sizeof *loop);

	loop->callback = callback;
	loop->self = self;
	needs_loop(&loop->loop);
	for (int i = 0; i < SIGNALS; i++) {
		struct sigaction action;

		uv_signal_init(&loop->loop, &loop->signal[i]);
		loop->signal[i].data = loop;
		if (sigaction(number[i], NULL, &action) != 0 || action.sa_handler != SIG_IGN)
			uv_signal_start(&loop->signal[i], on_signal, number[i]);
	}
	return loop;
}

struct uv_loop_s *bare_loop_of(struct bare_loop *loop)
{
	return &loop->loop;
}

void bare_loop_wait(struct bare_loop *loop)
{
	uv_run(&loop->loop, UV_RUN_ONCE);
}

void bare_loop_close(struct bare_loop *loop)
{
	int left;

	for (int i = 0; i < SIGNALS; i++)
		uv_close((uv_handle_t *)&loop->signal[i], NULL);
	uv_run(&loop->loop, UV_RUN_DEFAULT);
	left = uv_loop_close(&loop->loop);
	ASSERT(left == 0);
	memory_free(loop);
}
