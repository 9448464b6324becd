/* consume_internal.h - what the parts of consume.h share. */
#ifndef CONSUME_CONSUME_INTERNAL_H
#define CONSUME_CONSUME_INTERNAL_H

#include "client/consume/consume.h"

constexpr msec CONSUME_RECONNECT_WITHIN = 10000; /* for which the exit waits for a producer whose path has failed */
constexpr msec CONSUME_ANSWER_WITHIN = 3000; /* for the sources to confirm that they have no record */

struct runner_record {
	uint64_t number; /* see consume_runner.started */
	link_id link;
	uint64_t offset;
	int reply; /* as in struct consume_start */
};

/* What the commands did since the last poll. */
struct runner_news {
	size_t failed, interrupted;
	int status; /* not 0: no further command can run, and this is the exit status */
};

static inline void consume_notify(const struct consume *consume, struct consume_notice notice)
{
	consume->options.driver->notify(consume->options.self, &notice);
}

static inline const struct consume_output_ops *consume_output(const struct consume *consume)
{
	return consume->options.driver->output;
}

static inline const struct consume_command_ops *consume_commands(const struct consume *consume)
{
	return consume->options.driver->commands;
}

static inline size_t consume_pending(const struct consume *consume)
{
	return consume_output(consume)->pending(consume->options.self);
}

static inline bool consume_has_input(const struct consume *consume)
{
	return consume->runner.input.message != NULL;
}

/* A group member with commands reports the result of each record. Every other consumer acknowledges a position. */
static inline bool consume_reports_each(const struct consume *consume)
{
	return consume_is_member(consume) && consume_has_commands(consume);
}

static inline size_t runner_slot_load(const struct runner_slot *slot)
{
	return slot->records.count - slot->records.first;
}

/* consume.c */
void consume_enter(struct consume *consume, enum consume_phase phase); /* ignores an earlier phase */
void consume_fail(struct consume *consume, int status, struct consume_notice notice); /* notifies and finishes */
void consume_abort(struct consume *consume, int status); /* also replaces the success of -c, --for or --idle */
void consume_leave(struct consume *consume, int status);

/* consume_intake.c */
/* Reads facts until the output or the commands are busy. Returns true if more can be read once the output is flushed. */
bool consume_pull(struct consume *consume);
/* Returns the prefetched records that must not start. Returns true if it has given the next one to the commands. */
bool consume_take_prefetched(struct consume *consume);
bool consume_wants_records(const struct consume *consume); /* a member can start or prefetch one */

/* consume_sources.c */
void consume_on_event(struct consume *consume, const struct streams_fact *fact); /* any but a batch; it is borrowed */
void consume_conclude(struct consume *consume); /* finishes with the status for the flaws and losses so far */

/* consume_leader.c */
/* Returns true if the fact needs no further handling. */
bool consume_leader_on_event(struct consume *consume, struct consume_source *source, const struct streams_fact *fact);
void consume_leader_turn(struct consume *consume);
msec consume_leader_deadline(const struct consume *consume);
void consume_leader_at_exit(const struct consume *consume);

/* consume_end.c */
void consume_restart_idle(struct consume *consume);
bool consume_has_work(const struct consume *consume); /* of a member or its ordered group; --idle starts again after it */
void consume_watch_groups(struct consume *consume);
void consume_check_limits(struct consume *consume, bool is_dry); /* is_dry: every fact was read */
void consume_check_end(struct consume *consume); /* of -e and --to */
msec consume_limits_deadline(const struct consume *consume, msec now);

/* consume_output.c */
void consume_write(struct consume *consume, const struct streams_fact *batch, uint64_t count); /* takes its message */
bool consume_flush(struct consume *consume); /* returns true if nothing is pending; may exit */
/* After a flush: returns whether the output is durable, as far as an acknowledgement waits for that. It may exit. */
bool consume_settle(struct consume *consume);
void consume_cut_output(struct consume *consume); /* completes the record that is being written, and starts no other */
void consume_acknowledge(struct consume *consume);
void consume_note_positions(struct consume *consume); /* for readings_part */
void consume_lose_reader(struct consume *consume);
bool consume_may_lose_reader(const struct consume *consume);
bool consume_awaits_reader(const struct consume *consume, msec now);

/* consume_commands.c */
bool consume_run_commands(struct consume *consume); /* returns true if it has used up a message, so that more may be read */
void consume_start_no_more(struct consume *consume); /* a member returns the records that have not started */
/* failed: only with TASK_FAILED. Releases the reply. */
void consume_report(struct consume *consume, const struct runner_record *record, enum task_outcome result,
	const struct member_failure *failed);
void consume_return(struct consume *consume, link_id link, struct range offsets); /* for another member */

/* consume_runner.c; without commands, the runner is always idle */
void consume_runner_init(struct consume *consume);
void consume_runner_fini(struct consume *consume);
void consume_runner_give(struct consume *consume, const struct streams_fact *batch, uint64_t count); /* takes its message */
void consume_runner_drop_input(struct consume *consume);
uint64_t consume_runner_return_queued(struct consume *consume); /* returns their number */
/* Both return 0, or the exit status if a command cannot run or the framing cannot hold a record. */
int consume_runner_start(struct consume *consume); /* with --batch, it only queues the records */
int consume_runner_start_batches(struct consume *consume);
struct runner_news consume_runner_poll(struct consume *consume);
void consume_runner_signal(struct consume *consume, int number);
bool consume_runner_is_idle(const struct consume *consume); /* it has no record */
uint64_t consume_runner_unfinished(const struct consume *consume); /* records from the first that has not succeeded on */
msec consume_runner_deadline(const struct consume *consume, msec now);

#endif
