/*
 * job_command.c - see job_command.h.
 */
#include "cmd/collections/job_command.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/collections/change_text.h"
#include "cmd/io/hook.h"
#include "collections/lease_client.h"

static void set_number(const char *name, uint64_t number)
{
	char text[24];

	snprintf(text, sizeof text, "%" PRIu64, number);
	setenv(name, text, 1);
}

struct guardian *job_command_start(struct remote *remote, const struct job_command *job)
{
	struct guardian *guardian = NULL;
	struct buffer value = {0};
	struct bytes input;
	struct guardian_options options = {.argv = job->argv,
		.input = &input,
		.lease_until = job->stop_at,
		.grace = LEASE_CLIENT_GRACE,
		.has_strict_grace = true,
		.may_spare = true};

	change_text_entry_environment(job->shape,
		&(struct change){.has_key = true,
			.has_value = true,
			.has_priority = true,
			.key = job->entry.key,
			.value = job->entry.value,
			.priority = job->entry.priority},
		&value);
	set_number("MOSAIK_TRY", job->attempt);
	set_number("MOSAIK_TOKEN", job->token);
	input = buffer_bytes(&value);
	if (guardian_start(runtime_loop(remote_runtime(remote)), &options, &guardian) != OK)
		report("command", NULL, "cannot run '%s': %s", options.argv[0], strerror(errno));
	buffer_fini(&value);
	return guardian;
}

bool job_command_has_lost_reader(void)
{
	struct pollfd output[] = {{.fd = STDOUT_FILENO}, {.fd = STDERR_FILENO}};

	return poll(output, 2, 0) > 0 && ((output[0].revents | output[1].revents) & (POLLERR | POLLHUP)) != 0;
}

uint32_t job_command_attempts(uint64_t retries)
{
	if (retries == HOOK_RETRY_NEVER)
		return 0;
	return retries < UINT32_MAX ? (uint32_t)retries + 1 : UINT32_MAX;
}
