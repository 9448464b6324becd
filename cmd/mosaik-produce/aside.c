/*
 * aside.c - see aside.h.
 */
#include "cmd/mosaik-produce/aside.h"

#include <unistd.h>

#define PENDING_MAX (512 * 1024)

static void on_ready(void *self)
{
	struct aside *aside = self;

	aside->is_blocked = false;
}

void aside_open(struct aside *aside, struct uv_loop_s *loop)
{
	aside->output = output_open(loop, STDOUT_FILENO, on_ready, aside);
	output_require_name(aside->output);
}

void aside_close(struct aside *aside)
{
	output_close(aside->output);
	aside->output = NULL;
}

bool aside_is_full(const struct aside *aside)
{
	return aside->output && output_pending(aside->output) >= PENDING_MAX;
}

bool aside_is_empty(const struct aside *aside)
{
	return !aside->output || (output_pending(aside->output) == 0 && output_settle(aside->output) == STDIO_OK);
}

enum stdio_status aside_flush(struct aside *aside)
{
	enum stdio_status status;

	if (aside->is_blocked || !aside->output)
		return STDIO_OK;
	status = output_flush(aside->output);
	if (status != STDIO_AGAIN)
		return status;
	aside->is_blocked = true;
	return STDIO_OK;
}
