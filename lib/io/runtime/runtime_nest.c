/*
 * runtime_nest.c - runs a second runtime inside the loop of the first.
 *
 * Each keeps its own libuv loop, so either can close, or block for a moment, without the other. The outer loop polls the
 * descriptor of the inner one. The inner runtime receives before the outer program's turn, and sends after it.
 */
#include "io/runtime/runtime_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/os/handle_owner.h"
#include "io/os/orphans.h"

struct inner_watcher {
	uv_poll_t poll;
	struct runtime *inner;
};

static void on_readable(uv_poll_t *poll, int, int)
{
	const struct inner_watcher *watcher = poll->data;

	uv_run(&watcher->inner->loop, UV_RUN_NOWAIT);
}

void runtime_nest(struct runtime *outer, struct runtime *inner)
{
	struct inner_watcher *watcher = memory_new(sizeof *watcher);

	ASSERT(inner->options.guest && !inner->nesting.is_inner && !outer->nesting.is_inner && !outer->nesting.inner);
	for (int i = 0; i < RUNTIME_SIGNALS; i++)
		uv_signal_stop(&inner->signal[i]);
	orphans_close(inner->orphans);
	inner->orphans = NULL;
	int error = uv_poll_init(&outer->loop, &watcher->poll, uv_backend_fd(&inner->loop));

	ASSERT(error == 0);
	watcher->poll.data = watcher;
	watcher->inner = inner;
	uv_poll_start(&watcher->poll, UV_READABLE, on_readable);
	inner->nesting = (struct runtime_nesting){.outer = outer, .is_inner = true};
	outer->nesting = (struct runtime_nesting){.inner = inner, .watcher = &watcher->poll};
}

void runtime_nest_run_due(struct runtime *outer, msec now)
{
	if (outer->nesting.inner && now >= outer->nesting.due)
		uv_run(&outer->nesting.inner->loop, UV_RUN_NOWAIT);
}

msec runtime_nest_flush(struct runtime *outer, msec now)
{
	struct runtime *inner = outer->nesting.inner;

	if (!inner)
		return MSEC_NEVER;
	uv_update_time(&inner->loop);
	runtime_take_turn(inner);
	int timeout = uv_backend_timeout(&inner->loop);

	outer->nesting.due = timeout < 0 ? MSEC_NEVER : now + timeout;
	return outer->nesting.due;
}

void runtime_nest_end(struct runtime *either)
{
	struct runtime *outer = either->nesting.outer ? either->nesting.outer : either;

	if (!outer->nesting.inner)
		return;
	uv_close((uv_handle_t *)outer->nesting.watcher, handle_owner_free);
	outer->nesting.inner->nesting.outer = NULL;
	outer->nesting = (struct runtime_nesting){};
}
