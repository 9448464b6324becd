/* command_slot.c - see command_slot.h. */
#include "program/lease/command_slot.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "program/lease/command_output.h"
#include "program/lease/record_argument.h"
#include "program/options/exit.h"
#include "program/stdio/command.h"
#include "core/base/memory.h"
#include "program/options/options.h"

static constexpr size_t RESULT_KEPT = (size_t)1 << 20; /* bytes; more than any result may have */
static const char result_refusal[] = "its result exceeds 64 KiB, or 1 MiB together with the job";

void command_slot_init(struct command_slot *slot, const struct slot_command *command)
{
	struct uv_loop_s *loop = runtime_loop(command->runtime);

	*slot = (struct command_slot){.command = command, .output = -1};
	if (command->style->keeps_stderr && (slot->errors = error_tail_open(loop)) == NULL)
		fail(EXIT_WRAPPER, "command", NULL, "cannot create a pipe for --keep-stderr: %s", strerror(errno));
	if (command->style->protocol == WORKER_NONE)
		return;
	slot->persistent = persistent_command_new(loop, command->argv, command->style->protocol, command->grace);
	persistent_command_capture(slot->persistent, error_tail_descriptor(slot->errors),
		command->style->has_result ? &slot->result : NULL);
}

void command_slot_reuse_guardian(struct command_slot *slot)
{
	slot->reuses_guardian = true;
}

static void close_file(int *file)
{
	if (*file >= 0)
		close(*file);
	*file = -1;
}

/* Returns false if the output could not be stored. */
static bool end_capture(struct command_slot *slot)
{
	bool is_copied = command_output_close(slot->capture);

	slot->capture = NULL;
	return is_copied;
}

void command_slot_stop(struct command_slot *slot)
{
	lease_supervisor_stop(&slot->leased);
	persistent_command_close(slot->persistent);
}

void command_slot_fini(struct command_slot *slot)
{
	if (slot->child != NULL && !command_output_is_complete(slot->capture))
		child_signal_group(slot->child, SIGKILL);
	if (slot->child != NULL)
		child_stop(slot->child, 0);
	child_free(slot->child);
	slot->child = NULL;
	lease_supervisor_close(&slot->leased);
	persistent_command_free(slot->persistent);
	slot->persistent = NULL;
	error_tail_close(slot->errors);
	slot->errors = NULL;
	(void)end_capture(slot);
	close_file(&slot->output);
	buffer_fini(&slot->result);
}

/* pipes: NULL, or pipes[1] gets the read end of the command's stdout. */
static int start_guarded(struct command_slot *slot, const struct slot_job *job, char *const *argv, struct bytes input,
	int *pipes)
{
	int ends[2];

	if (pipes != NULL && pipe2(ends, O_CLOEXEC) != 0)
		return command_failed(argv[0]);
	lease_supervisor_start(&slot->leased, runtime_loop(slot->command->runtime),
		&(struct guardian_options){.argv = argv,
			.input = &input,
			.output = pipes != NULL ? ends : NULL,
			.errors = error_tail_descriptor(slot->errors),
			.lease_until = job->stop_at,
			.grace = slot->command->grace,
			.has_strict_grace = true,
			.may_spare = job->may_spare,
			.is_reusable = slot->reuses_guardian});
	if (pipes != NULL) {
		close(ends[1]);
		pipes[1] = ends[0];
	}
	return 0;
}

static int spawn(struct command_slot *slot, const struct slot_job *job, char *const *argv, struct bytes input, int *pipes)
{
	struct runtime *runtime = slot->command->runtime;
	int status = 0;

	if (job->stop_at != MSEC_NEVER || slot->errors != NULL)
		return start_guarded(slot, job, argv, input, pipes);
	slot->child = pipes != NULL ? command_start_answering(runtime, argv, &input, pipes, &status)
				    : command_start(runtime, argv, &input, &status);
	return slot->child != NULL ? 0 : status;
}

static int start_process(struct command_slot *slot, const struct slot_job *job, char *const *argv, struct bytes input)
{
	bool has_result = slot->command->style->has_result;
	int pipes[2] = {-1, -1};

	close_file(&slot->output);
	if (!has_result && job->output == NULL)
		return spawn(slot, job, argv, input, NULL);
	int file = memfd_create("output", MFD_CLOEXEC), copy = file >= 0 ? fcntl(file, F_DUPFD_CLOEXEC, 0) : -1;
	int status = copy >= 0 ? spawn(slot, job, argv, input, pipes) : command_failed(argv[0]);

	if (status != 0) {
		close_file(&file);
		close_file(&copy);
		return status;
	}
	*(has_result ? &slot->output : job->output) = file;
	slot->capture = command_output_open(slot->command->runtime, pipes[1], copy, has_result ? RESULT_KEPT : job->output_max);
	return 0;
}

int command_slot_start(struct command_slot *slot, const struct slot_job *job)
{
	slot->refusal = NULL;
	error_tail_cut(slot->errors);
	if (slot->persistent != NULL) {
		persistent_command_start(slot->persistent, &job->work, job->stop_at);
		return 0;
	}
	if (!slot->command->style->argument)
		return start_process(slot, job, slot->command->argv, job->work.data);
	char **argv = record_argument_append(slot->command->argv, job->work.data, &slot->refusal);
	int status = argv != NULL ? start_process(slot, job, argv, bytes_of_text("")) : 0;

	memory_free(argv);
	return status;
}

void command_slot_refuse(struct command_slot *slot, const char *reason)
{
	slot->refusal = reason;
}

void command_slot_append(struct command_slot *slot, const struct worker_job *job)
{
	persistent_command_append(slot->persistent, job);
}

static bool reap_child(struct command_slot *slot, struct guardian_end *end)
{
	*end = (struct guardian_end){.status = 0};
	if (!child_has_ended(slot->child, &end->status))
		return false;
	if (end->status == 0 && slot->stop_signal != 0) /* as under a guardian */
		end->status = 128 + slot->stop_signal;
	if (end->status == 0 && !command_output_is_complete(slot->capture))
		return false;
	slot->stop_signal = 0;
	end->reading = child_reading_of(slot->child);
	child_free(slot->child);
	slot->child = NULL;
	return true;
}

static bool has_ended(struct command_slot *slot, msec stop_at, struct guardian_end *end)
{
	if (slot->refusal != NULL) {
		*end = (struct guardian_end){.status = EXIT_DATA};
		return true;
	}
	if (slot->persistent != NULL) {
		persistent_command_renew(slot->persistent, stop_at);
		return persistent_command_turn(slot->persistent, end);
	}
	if (slot->child != NULL)
		return reap_child(slot, end);
	lease_supervisor_renew(&slot->leased, stop_at);
	if (!lease_supervisor_turn(&slot->leased))
		return false;
	*end = slot->leased.end;
	return true;
}

/* A job with a result does more than print, so it is not interrupted. */
static void capture_output(struct command_slot *slot)
{
	bool had_room = !command_output_has_overflowed(slot->capture);

	command_output_turn(slot->capture);
	if (had_room && command_output_has_overflowed(slot->capture) && !slot->command->style->has_result)
		command_slot_signal(slot, SIGKILL);
}

/* Status 0 would also acknowledge the jobs that the command has not read. */
bool command_slot_turn(struct command_slot *slot, msec stop_at, struct guardian_end *end)
{
	bool is_sweeping = slot->leased.phase == LEASE_SUPERVISOR_ENDED;

	error_tail_turn(slot->errors);
	capture_output(slot);
	if (!has_ended(slot, stop_at, end))
		return false;
	if (!end_capture(slot) && end->status == 0)
		end->status = slot->leased.end.status = EXIT_WRAPPER;
	if (!is_sweeping) /* a second cut would discard the job's text */
		error_tail_cut(slot->errors);
	if (slot->command->style->batch.size > 0 && end->status == 0 && !end->lease_was_over &&
		end->reading != CHILD_READ_ALL) {
		slot->refusal = "the command did not read its whole batch";
		end->status = EXIT_DATA;
	}
	return true;
}

bool command_slot_sweep(struct command_slot *slot, bool spares)
{
	if (slot->leased.phase != LEASE_SUPERVISOR_IDLE && !lease_supervisor_dismiss(&slot->leased, spares))
		return false;
	lease_supervisor_release(&slot->leased);
	return true;
}

void command_slot_renew(struct command_slot *slot, msec stop_at)
{
	error_tail_turn(slot->errors);
	if (slot->persistent != NULL)
		persistent_command_renew(slot->persistent, stop_at);
}

void command_slot_idle_turn(struct command_slot *slot)
{
	struct guardian_end end;

	error_tail_turn(slot->errors);
	if (slot->persistent != NULL)
		(void)persistent_command_turn(slot->persistent, &end);
}

void command_slot_signal(struct command_slot *slot, int signal_number)
{
	int status;

	if (slot->persistent != NULL) {
		persistent_command_signal(slot->persistent, signal_number);
	} else if (slot->child == NULL) {
		slot->leased.signal = signal_number;
	} else if (!child_has_ended(slot->child, &status) || !command_output_is_complete(slot->capture)) {
		child_signal_group(slot->child, signal_number);
		slot->stop_signal = signal_number;
	}
}

msec command_slot_deadline(const struct command_slot *slot)
{
	return msec_min(msec_min(error_tail_deadline(slot->errors), command_output_deadline(slot->capture)),
		slot->persistent != NULL ? persistent_command_deadline(slot->persistent) : MSEC_NEVER);
}

struct bytes command_slot_result(struct command_slot *slot, size_t size_max, struct guardian_end *end)
{
	if (slot->output >= 0) {
		buffer_clear(&slot->result);
		ssize_t size = pread(slot->output, buffer_extend(&slot->result, size_max + 1), size_max + 1, 0);

		slot->result.size = size > 0 ? (size_t)size : 0;
		end->status = size < 0 ? EXIT_WRAPPER : end->status;
		close_file(&slot->output);
	}
	if (slot->result.size <= size_max)
		return buffer_bytes(&slot->result);
	slot->refusal = result_refusal;
	end->status = EXIT_DATA;
	return bytes_of(NULL, 0);
}

const char *command_slot_cause(const struct command_slot *slot)
{
	return slot->refusal == NULL && slot->persistent != NULL ? persistent_command_failure(slot->persistent) : slot->refusal;
}

/* A record that a batch refuses is rejected: each further attempt would end the same way. */
struct work_failure command_slot_failure(const struct command_slot *slot, int status)
{
	struct work_failure failure = WORK_FAILURE(status);

	if (slot->refusal != NULL) {
		failure.error = bytes_of_text(slot->refusal);
		failure.is_rejected = slot->command->style->batch.size > 0 || slot->refusal == result_refusal;
	} else if (slot->persistent != NULL) {
		failure = worker_failure_of(persistent_command_reply(slot->persistent), status);
	}
	if (failure.error.size == 0)
		failure.error = error_tail_text(slot->errors);
	failure.is_rejected |= failure.status == status && command_style_rejects(slot->command->style, status);
	return failure;
}
