/*
 * runner.h - runs a command for every record or --batch of records, with them on its stdin; several may run at a time.
 */
#ifndef CONSUME_RUNNER_H
#define CONSUME_RUNNER_H

#include "program/formats/framing.h"
#include "cmd/mosaik-consume/acks.h"
#include "cmd/mosaik-consume/settings.h"
#include "program/stdio/command.h"

struct runner;

/*
 * argv, settings: borrowed. At most `parallel` commands run side by side; they start in the order of the records, and each is one more
 * that the receipts are to tell of.
 */
struct runner *runner_new(struct runtime *runtime, char *const *argv, const struct consume_settings *settings, struct acks *receipts);
void runner_close(struct runner *runner);         /* ends persistent commands; the loop must run once more. Accepts NULL */
msec runner_deadline(const struct runner *runner);   /* of the next runner_reap */
void runner_free(struct runner *runner);          /* no command may be running; NULL is fine */

/* Records whose commands are still to be started. */
struct runner_job {
	/* Of the record on the command's stdin. LINES: a record that ends with a line feed, or has a NUL, gets none. */
	enum framing framing;
	link_id link;                /* for the receipts */
	struct provenance *provenance;   /* taken */
	struct blob *message;        /* taken */
	struct bytes records;        /* inside message */
	uint64_t most;               /* how many of them are run; not 0 */
	uint64_t batch_limit;        /* with --batch: as in struct batch_record */
};

/* A command has ended. */
struct runner_outcome {
	link_id link;                /* its record: */
	uint64_t sequence;
	enum task_outcome result;    /* TASK_INTERRUPTED: by a signal, or by the end of its lease */
	struct member_failure failed;   /* with TASK_FAILED */
	struct blob *error;          /* holds the text in `failed`, for the reader to drop; may be NULL */
	int output;                  /* what it printed: a file, for the reader to close; -1: that went to stdout */
};
bool runner_next_outcome(struct runner *runner, struct runner_outcome *outcome);   /* false: there is none */
size_t runner_room(const struct runner *runner);     /* how many more records can start, or be pipelined, now */

bool runner_has_job(const struct runner *runner);
void runner_give(struct runner *runner, const struct runner_job *job);   /* only if there is no job */

/* Collects the commands that have exited, and returns how many had a status other than 0. */
struct runner_ended {
	size_t failed;
	size_t interrupted;          /* after runner_interrupt */
	int status;                  /* not 0: no command can run; as from runner_start, or 141 for a closed pipe */
};
struct runner_ended runner_reap(struct runner *runner);
/*
 * Starts as many commands as there is room for, and returns 0. If the command cannot be run, or the framing cannot hold a
 * record, it returns the exit status for the program. In the first case the record stays in the job; in the second, it has failed.
 */
int runner_start(struct runner *runner);
/*
 * With --batch, runner_start only queues the records. This function starts the batches that are due, and returns as runner_start
 * does. is_last: no further records will arrive.
 */
int runner_start_batches(struct runner *runner, bool is_last);
bool runner_has_queued(const struct runner *runner);
uint64_t runner_return_queued(struct runner *runner);   /* gives them the result TASK_NOT_STARTED, and returns their number */
uint64_t runner_unfinished(const struct runner *runner);   /* commands from the oldest that runs, was interrupted or has failed on */
bool runner_is_idle(const struct runner *runner);   /* no job, and nothing runs or is queued */

/* The records of a job whose commands were not started. Their offsets are consecutive for a group member. */
struct runner_rest {
	link_id link;
	uint64_t sequence;
	uint64_t count;
};
struct runner_rest runner_drop_job(struct runner *runner);   /* commands that run go on */
/* Sends the signal to the running commands. From now on, a status other than 0 is an interruption and not a failure. */
void runner_interrupt(struct runner *runner, int signal_number);

#endif
