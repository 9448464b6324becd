/*
 * job_command.c - see job_command.h.
 */
#include "cmd/mosaik-collections/job_command.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cmd/shared/verbs/change_text.h"
#include "cmd/shared/stdio/hook.h"
#include "io/os/stdio.h"
#include "stores/collections/pqueue_control.h"

static void set_number(const char *name, uint64_t number)
{
	char text[24];

	snprintf(text, sizeof text, "%" PRIu64, number);
	setenv(name, text, 1);
}

void job_command_start(struct lease_supervisor *command, const struct job_claim *claim, const struct job_slot *slot,
	char *const *argv, const struct buffer *framed)
{
	struct buffer value = {0};
	struct bytes input;
	struct guardian_options options = {.argv = argv,
		.input = &input,
		.lease_until = job_pool_stop_at(&claim->pool, slot),
		.grace = LEASE_CLIENT_GRACE,
		.has_strict_grace = true,
		.may_spare = true};

	change_text_entry_environment(&claim->pool.options.shape,
		&(struct change){.has_key = true,
			.has_value = true,
			.has_priority = true,
			.key = buffer_bytes(&slot->part[PART_KEY]),
			.value = buffer_bytes(&slot->part[PART_VALUE]),
			.priority = buffer_bytes(&slot->part[PART_PRIORITY])},
		&value);
	set_number("MOSAIK_TRY", slot->attempt);
	set_number("MOSAIK_TOKEN", slot->version);
	input = buffer_bytes(framed ? framed : &value);
	lease_supervisor_start(command, runtime_loop(remote_runtime(claim->remote)), &options);
	buffer_fini(&value);
}

struct lease_take job_command_take(const struct collection_settings *settings)
{
	uint32_t tries = settings->retries < PQUEUE_UNLIMITED ? (uint32_t)settings->retries + 1 : PQUEUE_UNLIMITED;
	bool is_given = settings->retries != HOOK_RETRY_NEVER || settings->worker.attempts > 0;

	return (struct lease_take){.highest = settings->highest, .tries_max = is_given ? tries : 0};
}

enum job_exit job_command_exit(const struct job_pool *pool, const struct job_slot *slot, const struct guardian_end *end)
{
	if (end->lease_was_over && job_pool_has_timed_out(pool, guardian_clock(), slot))
		return JOB_EXIT_TIMEOUT;
	if (end->was_not_started)
		return JOB_EXIT_NOT_STARTED;
	if (end->status == 0)
		return JOB_EXIT_SUCCESS;
	return stdio_has_lost_reader() ? JOB_EXIT_NO_READER : JOB_EXIT_FAILURE;
}
