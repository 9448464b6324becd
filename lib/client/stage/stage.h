/*
 * stage.h - the decisions of a stage, which appends a command's output for the records of one replicated stream to another,
 * exactly once and in order. Without a command, it copies the records.
 *
 *                  subscription              command              STREAM_APPEND_STAGED
 *      source -------------------> input --------------> batches -----------------------> target
 *         ^                                                                                 |
 *         +----------------------- report (ledger/stage_wire.h) <---------- mark -----------+
 *
 * Each append replaces the mark that the append before it sets, so the target stores a batch only directly after its
 * predecessor, whichever process sends it. Everything else can be dropped at any time: the stage then reads the mark, reports
 * it, and starts at the offset in the answer.
 *
 * Before the stage starts, its mark must name a run of the source, so that a later restore is detected. It therefore copies the
 * mark of an earlier name of the source (stage_marks.h), and *binds* an operator's mark to the run in which it was accepted.
 *
 * A rollback of all the source's hosts keeps its run. So each subscription starts with the last record that the stage knows,
 * and compares its checksum. The mark has that of the record before it. It covers the time at which the source stored the
 * record, because a merge can copy the same record to the same offset again, after other records than before.
 *
 * A batch whose command fails, or whose output exceeds one append, is halved. Only a record that fails alone is reported.
 * After a full batch has succeeded, the size doubles again, as far as its output would still fit.
 */
#ifndef STAGE_STAGE_H
#define STAGE_STAGE_H

#include "client/stage/stage_driver.h"
#include "client/stage/stage_input.h"
#include "core/base/rng.h"

/* The exit statuses that the machine chooses, besides 128 plus a signal. They have the values of enum exit_status. */
enum stage_status : int {
	STAGE_EXIT_YES = 0,
	STAGE_EXIT_NO = 1,
	STAGE_EXIT_USAGE = 64,
	STAGE_EXIT_DATA = 65,
	STAGE_EXIT_UNAVAILABLE = 69,
	STAGE_EXIT_TEMPORARY = 75,
	STAGE_EXIT_PROTOCOL = 76,
	STAGE_EXIT_REFUSED = 77,
	STAGE_EXIT_DEADLINE = 124
};

/* Spans are msec, and 0 or MSEC_NEVER means what the comment says. Pointers and bytes are borrowed until stage_fini. */
struct stage_options {
	const struct stage_driver *driver;
	void *self;
	uint64_t seed; /* differs for each process */
	struct stream_claim claim; /* as in struct stage_report; the stage chooses the holder */
	struct bytes target; /* the stream's name */
	uint64_t network; /* of the target, as in struct stage_report */
	struct bytes mark_name;
	struct bytes origin; /* of the command's output; see wire/stamp.h */
	size_t parallel; /* commands at a time; 0: the stage is a copy */
	uint64_t batch_records; /* at most so many for one command; 0: no limit */
	msec batch_wait; /* for a batch to fill */
	msec job_timeout; /* 0: none */
	msec drain; /* from a signal until the commands are stopped */
	uint64_t count; /* source records that match the filter, after which it exits; 0: no limit */
	msec idle, run_for; /* MSEC_NEVER: no limit */
	msec leader_wait; /* for either stream; MSEC_NEVER: no limit */
	msec deadline; /* the time at which -W expires; MSEC_NEVER: none */
	bool is_strict; /* a record that fails ends the stage */
};

/* The phase only advances. */
enum stage_phase : uint8_t {
	STAGE_WORKING,
	STAGE_FINISHING, /* it completes the batches that it has */
	STAGE_LEAVING, /* it reports its last mark, and ends its lease */
	STAGE_ENDED /* the driver exits with `status` */
};

enum stage_flow : uint8_t {
	STAGE_HALTED, /* there is no subscription, input or batch */
	STAGE_FLOWING,
	STAGE_SETTLING /* the group is paused; the stage halts after the batches that it has */
};

/* The requests to one stream. */
struct stage_link {
	size_t in_flight;
	bool is_draining; /* a request has failed, and others are in flight */
	msec retry_at, heard_at, moved_at;
	msec waits_since; /* for progress; MSEC_NEVER: it needs none */
	msec quiet_until; /* for warnings */
};

struct stage_slot {
	enum : uint8_t { STAGE_SLOT_FREE, STAGE_SLOT_RUNNING, STAGE_SLOT_SIGNALLED, STAGE_SLOT_KILLED } state;
	struct stage_batch *batch; /* NULL: the output is not wanted */
	msec signal_at; /* of the next signal; MSEC_NEVER: none */
};

/* A record that has failed alone, until that is reported. */
struct stage_failure {
	bool is_pending;
	uint64_t offset;
	struct work_failure cause; /* its error is in `text` */
	struct buffer text;
};

/* The conversation with the source's leader. */
struct stage_reporter {
	uint64_t ticket; /* 0: no report is in flight */
	enum stage_activity activity; /* of the last report */
	msec sent_at, due_at;
	uint64_t reports, answers;
	uint64_t revision, tenure;
	uint64_t run, first_run; /* of the source, in the last answer; 0: there was none */
	enum stage_verdict verdict; /* the last one that describes the group */
	bool is_accepted; /* the last answer has accepted a mark, of which `mark` is a successor by our own appends */
	uint64_t first; /* the source's oldest offset when the flow started */
	uint64_t idle_end; /* the source's next offset when `idle` had passed; UINT64_MAX: it has not */
};

/* The conversation with the target. */
struct stage_appender {
	struct list *unsent; /* the next batch to send; &batches: none */
	bool needs_mark; /* no batch is sent until it has been read */
	bool needs_runs; /* they are read with the next mark */
	bool needs_all_marks; /* the own one may not be the latest */
	bool is_refused; /* the last append was not stored, so only the first batch is sent */
	uint64_t mark_ticket, runs_ticket, copy_ticket, declare_ticket; /* 0: none is in flight */
	uint64_t asked_after, read_after; /* `answers` when that query, and the last successful one, were sent */
	uint64_t copied; /* the number of the mark that is being copied; 0: none is */
	uint64_t declared_end; /* the last end of a raw input that the target has learnt */
	uint64_t incompressible; /* batches since the last one that was compressed */
	struct buffer compressed;
	struct buffer runs; /* of the target, as in struct stage_report */
};

/* The driver may read every field. It must not be moved. */
struct stage {
	struct stage_options options;
	enum stage_phase phase;
	enum stage_flow flow;
	int status; /* from FINISHING on */
	int signal; /* of which the process must die; 0: none */
	msec now, started_at;
	msec active_at; /* when it last had a record */
	msec drain_until, exit_by; /* MSEC_NEVER: not set */
	uint64_t records, bytes; /* of the source: those that match the filter, and whose output this process has stored */
	uint64_t appended; /* records of that output */
	uint64_t counted_end; /* the offset after them. Records below it are repeated for a target that has lost them */

	struct stage_mark mark; /* the target's, as far as the stage knows */
	uint64_t mark_checksum; /* of the source's record before it; 0: unknown */
	uint64_t mark_first_run; /* as in struct stream_mark */
	bool is_mark_unchecked; /* no subscription has compared that record, or a later one, in reporter.tenure */
	uint64_t position; /* the offset of the first batch; at least that of the mark */
	uint64_t run, first_run; /* of the source from which the input is read */
	uint64_t damaged_at; /* the offset of a record that no replica has; UINT64_MAX: none */
	msec starved_since; /* the source has had records that the subscription does not deliver; MSEC_NEVER: it has not */
	struct criteria *criteria; /* NULL: none */
	struct form_span forms; /* of the source */
	struct stage_input input;
	uint64_t overlap; /* 1: the subscription has yet to repeat the last record of the input; otherwise 0 */

	struct list batches; /* struct stage_batch: unconfirmed, with consecutive offsets */
	size_t cost; /* bytes of those that have their output */
	uint64_t batched; /* source records in all of them */
	size_t batch_bytes; /* the present limit of a command's input */
	struct stage_slot *slot; /* [options.parallel] */
	struct stage_failure failure;

	struct stage_link link[STAGE_SIDES];
	struct stage_reporter reporter;
	struct stage_appender appender;
	struct rng rng;
	struct buffer scratch;
};

void stage_init(struct stage *stage, msec now, const struct stage_options *options);
void stage_fini(struct stage *stage); /* has no effects: the driver ends the subscription and the commands */

/* For the facts that group_client_on_fact returns, which are borrowed. */
void stage_on_fact(struct stage *stage, msec now, enum stage_side side, const struct client_fact *fact);
void stage_on_stream(struct stage *stage, msec now, const struct streams_fact *fact); /* takes its message */
void stage_on_signal(struct stage *stage, msec now, int number); /* one that asks for a stop */

/* Call it after every event, and at stage_deadline, until the phase is STAGE_ENDED. */
void stage_turn(struct stage *stage, msec now);
msec stage_deadline(const struct stage *stage); /* valid after a turn, and later than it */
void stage_check(const struct stage *stage); /* asserts the invariants, between two calls */

#endif
