/*
 * job_command.c - see job_command.h.
 */
#include "cmd/mosaik-collections/job_command.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "program/verbs/change_text.h"
#include "program/lease/hook.h"
#include "core/base/minmax.h"
#include "io/os/stdio.h"
#include "stores/collections/pqueue_control.h"

static void set_number(const char *name, uint64_t number)
{
	char text[24];

	snprintf(text, sizeof text, "%" PRIu64, number);
	setenv(name, text, 1);
}

/* Appends the job's value. */
static void export_job(const struct collection_shape *shape, const struct job_slot *slot, struct buffer *value)
{
	change_text_entry_environment(shape,
		&(struct change){.has_key = true,
			.has_value = true,
			.has_priority = true,
			.key = buffer_bytes(&slot->part[PART_KEY]),
			.value = buffer_bytes(&slot->part[PART_VALUE]),
			.priority = buffer_bytes(&slot->part[PART_PRIORITY])},
		value);
}

/* Every lease of a batch holds at its start, so the newest token is also below the next token of each job. */
static void export_attempt(const struct job_slot *slot)
{
	uint64_t attempt = 0, token = 0;

	for (; slot != NULL; slot = slot->next) {
		attempt = u64_max(attempt, slot->attempt);
		token = u64_max(token, slot->version);
	}
	set_number("MOSAIK_TRY", attempt);
	set_number("MOSAIK_TOKEN", token);
}

/* Appends what the command receives. Returns NULL, or the reason why the framing cannot hold the value. */
static const char *frame_job(const struct command_style *style, enum framing framing, const struct collection_shape *shape,
	const struct job_slot *slot, struct buffer *out)
{
	const char *refusal = NULL;
	struct buffer value = {0};
	struct bytes part[PARTS];

	for (unsigned i = 0; i < PARTS; i++)
		part[i] = buffer_bytes(&slot->part[i]);
	if (framing == FRAMING_JSON) {
		verb_show_entry(&(struct verb_call){.shape = shape, .options = &(struct verb_options){.form = VERB_JSON}}, 0,
			part, out);
		out->size -= style->argument || style->protocol != WORKER_NONE;   /* the line feed */
		return NULL;
	}
	type_print(shape->type[PART_VALUE], part[PART_VALUE], &value);
	const struct bytes record = buffer_bytes(&value);

	if (style->batch.size > 0)
		refusal = command_style_frame_batched(style, framing, record, NULL, out);
	else if (record_frame(command_style_framing(style, framing, record), record, NULL, out) != OK)
		refusal = "-F null cannot pass a NUL byte";
	buffer_fini(&value);
	return refusal;
}

void job_command_start(struct lease_supervisor *command, const struct job_claim *claim, const struct worker_settings *worker,
	char *const *argv)
{
	const struct job_pool *pool = &claim->pool;
	struct buffer framed = {0}, value = {0};
	const char *refusal = frame_job(&worker->style, worker->framing, &pool->options.shape, pool->slot, &framed);
	const struct bytes input = buffer_bytes(&framed);

	export_job(&pool->options.shape, pool->slot, &value);
	export_attempt(pool->slot);
	if (refusal != NULL) {
		report("framing", NULL, "%s", refusal);
		*command = (struct lease_supervisor){.phase = LEASE_SUPERVISOR_ENDED, .end.status = EXIT_DATA};
	} else {
		lease_supervisor_start(command, runtime_loop(remote_runtime(claim->remote)),
			&(struct guardian_options){.argv = argv,
				.input = &input,
				.lease_until = job_pool_stop_at(pool, pool->slot),
				.grace = LEASE_CLIENT_GRACE,
				.has_strict_grace = true,
				.may_spare = true});
	}
	buffer_fini(&framed);
	buffer_fini(&value);
}

void job_command_work(struct command_slot *runner, const struct job_pool *pool, const struct job_slot *slot,
	enum framing framing, msec stop_at)
{
	const struct command_style *style = runner->command->style;
	struct buffer input = {0}, value = {0};
	const char *refusal = frame_job(style, framing, &pool->options.shape, slot, &input);

	for (const struct job_slot *job = slot->next; job != NULL && refusal == NULL; job = job->next)
		refusal = frame_job(style, framing, &pool->options.shape, job, &input);
	if (style->protocol == WORKER_NONE && style->batch.size == 0)
		export_job(&pool->options.shape, slot, &value);
	if (style->protocol == WORKER_NONE)
		export_attempt(slot);
	if (refusal != NULL)
		command_slot_refuse(runner, refusal);
	else /* a job has a lease, so its turn reports a failed start */
		(void)command_slot_start(runner,
			&(struct slot_job){.work = {slot->version, job_is_repeat(slot), buffer_bytes(&input)},
				.stop_at = stop_at,
				.may_spare = true});
	buffer_fini(&input);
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
