/*
 * validators.c - see validators.h. A validator's output stays in its pipe until it exits, which bounds the memory that it can
 * fill. One that writes more than the pipe holds blocks, and times out.
 */
#include "io/runtime/validators.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>
#include <uv.h>

#include "core/base/memory.h"
#include "io/os/child.h"
#include "mesh/tickets/validation.h"

#define OUTPUT_MAX 256
#define FAILURES_REPORTED 2 /* in a row; a single failure is retried after a second */
#define POLL_EVERY 10 /* msec */
#define NO_STATUS (-1)
#define VARIABLE_SIZE (32 + ID_TEXT_SIZE)

struct validator_program {
	uint64_t number;
	char *argv[VALIDATOR_WORDS_MAX + 1];
	char *name;
	unsigned failures;                /* since its last acceptance or rejection */
	struct validation_request failed; /* the last request that failed, if `failures` > 0; owns the ticket */
	msec retry_at;                    /* of `failed` */
	char failure[64];
};

struct validator_run {
	struct child *child; /* NULL: the slot is free */
	int output;
	struct validation_request request;
	msec deadline; /* MSEC_NEVER: it was killed, and its failure has been reported */
};

static const char *const inherited[] = {"PATH=", "HOME=", "TMPDIR=", "TZ=", "LANG=", "LC_ALL=", "LD_LIBRARY_PATH="};
#define INHERITED_COUNT (sizeof inherited / sizeof inherited[0])

static struct validation validation;
static struct number_table programs; /* number -> struct validator_program * */
static uint64_t last_number;
static bool has_fault_changed;
static struct validator_run runs[VALIDATORS_RUNNING_MAX];

static struct ticket_verdict judge(void *self, const struct id *peer, const struct card_ticket *ticket, msec wall)
{
	const struct validator_program *program = self;

	return validation_judge(&validation, &(struct validation_request){program->number, *peer, ticket->data}, wall);
}

static void forget_failures(struct validator_program *program)
{
	has_fault_changed |= program->failures >= FAILURES_REPORTED;
	if (program->failures > 0)
		blob_drop(program->failed.ticket);
	program->failures = 0;
}

static void remember_failure(const struct validators_turn *turn, struct validator_program *program,
	const struct validation_request *request, const char *failure)
{
	if (program->failures++ > 0)
		blob_drop(program->failed.ticket);
	program->failed = *request;
	program->retry_at = turn->now;
	(void)blob_keep(request->ticket);
	(void)snprintf(program->failure, sizeof program->failure, "%s", failure);
	has_fault_changed |= program->failures >= FAILURES_REPORTED;
}

/* The peer may have left, and without another run the fault would outlast the repair. The backoff applies. */
static void retry_failed(const struct validators_turn *turn)
{
	TABLE_EACH (struct validator_program, program, &programs) {
		struct ticket_verdict verdict;

		if (program->failures == 0 || turn->now < program->retry_at)
			continue;
		verdict = validation_judge(&validation, &program->failed, turn->wall);
		program->retry_at = turn->now +
			(verdict.until == MSEC_NEVER ? VALIDATION_RETRY_MAX : verdict.until - turn->wall);
	}
}

/* Each store has its own copy of a rule, so one fault covers all validators. */
static void report_failures(struct node *node)
{
	char text[2 * ENTRY_NAME_MAX] = "";

	TABLE_EACH (const struct validator_program, program, &programs)
		if (program->failures >= FAILURES_REPORTED)
			(void)snprintf(text, sizeof text,
				"the validator of rule '%.100s' keeps failing (%s), so new tickets are refused", program->name,
				program->failure);
	node_set_trouble(node, "validators", text[0] ? text : NULL);
	has_fault_changed = false;
}

static void release(void *self)
{
	struct validator_program *program = self;

	forget_failures(program);
	number_table_remove(&programs, program->number);
	if (programs.count == 0)
		number_table_fini(&programs);
	for (size_t i = 0; program->argv[i]; i++)
		memory_free(program->argv[i]);
	memory_free(program->name);
	memory_free(program);
}

/* `failure` describes a result that is neither an acceptance nor a rejection. */
static void finish(const struct validators_turn *turn, const struct validation_request *request, int status,
	struct bytes output, const char *failure)
{
	struct validator_program *program = number_table_get(&programs, request->rule);
	struct blob *ticket = blob_keep(request->ticket);
	enum validation_outcome outcome = validation_finish(&validation, turn->wall, request, status, output);
	char peer[ID_SHORT_SIZE];

	if (program && outcome == VALIDATION_FAILED)
		remember_failure(turn, program, request, failure);
	else if (program)
		forget_failures(program);
	blob_drop(ticket);
	if (!program)
		return;
	id_format_short(&request->peer, peer);
	while (output.size > 0 && output.data[output.size - 1] <= ' ')
		output.size--;
	if (outcome == VALIDATION_ACCEPTED)
		log_event(turn->log, LOG_INFO, turn->now, "ticket", "accepted rule=\"%s\" peer=%s", program->name, peer);
	else if (outcome == VALIDATION_REJECTED)
		log_event(turn->log, LOG_WARN, turn->now, "ticket", "rejected rule=\"%s\" peer=%s reason=\"%.*s\"",
			program->name, peer, (int)output.size, (const char *)output.data);
	else
		log_event(turn->log, LOG_WARN, turn->now, "ticket", "validator-failed rule=\"%s\" peer=%s reason=\"%s\"",
			program->name, peer, failure);
}

static void free_slot(struct validator_run *run)
{
	child_free(run->child);
	close(run->output);
	run->child = NULL;
}

static void finish_exited(const struct validators_turn *turn, const struct validator_run *run, int status)
{
	char output[OUTPUT_MAX], failure[64] = "it printed no Unix time in seconds";
	ssize_t size = read(run->output, output, sizeof output);

	if (status != 0)
		(void)snprintf(failure, sizeof failure, "exit status %d", status);
	else if (size == (ssize_t)sizeof output)
		size = 0;
	finish(turn, &run->request, status, bytes_of(output, size > 0 ? (size_t)size : 0), failure);
}

static bool collect(const struct validators_turn *turn, struct validator_run *run)
{
	bool is_awaited = run->deadline != MSEC_NEVER;
	int status;

	if (child_has_ended(run->child, &status)) {
		if (is_awaited)
			finish_exited(turn, run, status);
		free_slot(run);
		return is_awaited;
	}
	if (turn->now < run->deadline)
		return false;
	child_signal(run->child, SIGKILL);
	run->deadline = MSEC_NEVER;
	finish(turn, &run->request, NO_STATUS, bytes_of_text(""), "no result within 5 s");
	return true;
}

static char *variable(char out[VARIABLE_SIZE], const char *name, const struct id *value)
{
	char digits[ID_TEXT_SIZE];

	id_format(value, digits);
	(void)snprintf(out, VARIABLE_SIZE, "%s=%s", name, digits);
	return out;
}

/* Returns false with errno set. */
static bool start(const struct validators_turn *turn, const struct validator_program *program, struct validator_run *run)
{
	char peer[VARIABLE_SIZE], network[VARIABLE_SIZE];
	char *environment[2 + INHERITED_COUNT + 1] = {variable(peer, VALIDATOR_PEER_VARIABLE, &run->request.peer),
		variable(network, VALIDATOR_NETWORK_VARIABLE, &turn->network)};
	struct bytes ticket = blob_bytes(run->request.ticket);
	int pipes[2];
	struct child_options options = {.argv = program->argv, .input = &ticket, .pipes = pipes, .environment = environment};

	child_inherit(inherited, INHERITED_COUNT, environment + 2);
	if (child_start(turn->loop, &options, &run->child) != OK)
		return false;
	run->output = pipes[1];
	(void)fcntl(run->output, F_SETFL, O_NONBLOCK);
	run->deadline = turn->now + VALIDATOR_TIMEOUT;
	return true;
}

struct ticket_rule *validators_rule_new(const char *const *argv, const char *name)
{
	struct validator_program *program = memory_new(sizeof *program);
	struct ticket_rule *rule = ticket_rule_new_validator(&(struct ticket_validator){judge, program}, name);

	for (size_t i = 0; argv[i]; i++) {
		ASSERT(i < VALIDATOR_WORDS_MAX);
		program->argv[i] = memory_copy_text(argv[i]);
	}
	program->name = memory_copy_text(name);
	program->number = ++last_number;
	number_table_put(&programs, program->number, program);
	ticket_rule_on_free(rule, release, program);
	return rule;
}

bool validators_any(void)
{
	return last_number > 0;
}

bool validators_run(const struct validators_turn *turn)
{
	bool has_result = false;

	retry_failed(turn);
	for (struct validator_run *run = runs; run < runs + VALIDATORS_RUNNING_MAX; run++) {
		if (run->child)
			has_result |= collect(turn, run);
		if (!run->child && validation_take(&validation, &run->request)) {
			const struct validator_program *program = number_table_get(&programs, run->request.rule);

			if (program && start(turn, program, run))
				continue;
			finish(turn, &run->request, NO_STATUS, bytes_of_text(""), strerror(errno));
			has_result = true;
		}
	}
	if (has_fault_changed && turn->node)
		report_failures(turn->node);
	return has_result;
}

msec validators_deadline(msec now)
{
	msec due = MSEC_NEVER;

	TABLE_EACH (const struct validator_program, program, &programs)
		if (program->failures > 0)
			due = msec_min(due, program->retry_at);
	for (const struct validator_run *run = runs; run < runs + VALIDATORS_RUNNING_MAX; run++) {
		if (run->child)
			due = msec_min(due, run->deadline);
		else if (validation.queued > 0)
			return now;
	}
	return due;
}

static bool is_idle(void)
{
	for (const struct validator_run *run = runs; run < runs + VALIDATORS_RUNNING_MAX; run++)
		if (run->child)
			return false;
	return validation.queued == 0;
}

static void on_poll(uv_timer_t *timer)
{
	(void)timer; /* it only ends the loop's wait */
}

/* The wall clock stands still, so no failure is retried. */
void validators_run_queue(const struct id *network, msec wall)
{
	uv_loop_t loop;
	uv_timer_t timer;
	struct validators_turn turn = {.loop = &loop, .network = *network, .wall = wall};

	if (uv_loop_init(&loop) != 0)
		return;
	(void)uv_timer_init(&loop, &timer);
	(void)uv_timer_start(&timer, on_poll, POLL_EVERY, POLL_EVERY);
	while (!is_idle()) {
		(void)uv_run(&loop, UV_RUN_ONCE);
		turn.now = (msec)uv_now(&loop);
		(void)validators_run(&turn);
	}
	uv_close((uv_handle_t *)&timer, NULL);
	(void)uv_run(&loop, UV_RUN_NOWAIT);
	(void)uv_loop_close(&loop);
}

void validators_stop(void)
{
	for (struct validator_run *run = runs; run < runs + VALIDATORS_RUNNING_MAX; run++) {
		if (!run->child)
			continue;
		if (run->deadline != MSEC_NEVER)
			blob_drop(run->request.ticket);
		child_stop(run->child, 0);
		free_slot(run);
	}
	for (size_t i = 0; i < programs.count; i++)
		forget_failures(programs.slot[i].value);
	validation_fini(&validation);
}
