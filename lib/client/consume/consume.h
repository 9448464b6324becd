/*
 * consume.h - the decisions of a consumer: what it pulls, writes, runs and acknowledges, and its exit status.
 *
 * The machine takes the facts of its node, and reaches stdout and the commands through consume_driver.h. It pulls batches only
 * while little output is pending, or a command can start, and the producer gets its credit as they are pulled. So a reader that
 * stops also stops the producer. At every exit, each producer learns which records were processed and which may have been seen.
 *
 *      READING --> FINISHING --> DRAINING --> STOPPING --> PARTED --> CLOSED         any phase may be skipped, except PARTED
 *
 * tests/sim/consume_test.c checks these properties:
 *
 *      1. No record is acknowledged before it is written, or its command has succeeded.
 *      2. Status 0 means that no record was missed.
 *      3. At the end of --idle, status 0 or 1 means that no record waits.
 *      4. Without faults, the consumer ends.
 */
#ifndef CONSUME_CONSUME_H
#define CONSUME_CONSUME_H

#include "client/consume/acks.h"
#include "client/consume/batch_queue.h"
#include "client/consume/consume_driver.h"
#include "client/consume/prefetch.h"
#include "stores/jobs/send_ahead.h"

/* The exit statuses that the machine chooses, besides 128 plus a signal. They have the values of enum exit_status. */
enum consume_status : int {
	CONSUME_EXIT_YES = 0,
	CONSUME_EXIT_NO = 1,
	CONSUME_EXIT_USAGE = 64,
	CONSUME_EXIT_DATA = 65,
	CONSUME_EXIT_UNAVAILABLE = 69,
	CONSUME_EXIT_IO = 74,
	CONSUME_EXIT_TEMPORARY = 75,
	CONSUME_EXIT_PROTOCOL = 76,
	CONSUME_EXIT_REFUSED = 77,
	CONSUME_EXIT_DEADLINE = 124
};

/* The phase only advances. */
enum consume_phase : uint8_t {
	CONSUME_READING,
	CONSUME_FINISHING, /* it accepts no more records, and completes those that it has */
	CONSUME_DRAINING, /* after a signal, commands may run until `drain_until` */
	CONSUME_STOPPING, /* commands were signalled, or the output was cut after a record */
	CONSUME_PARTED, /* the status is final, and producers may still have to confirm the last acknowledgement */
	CONSUME_CLOSED
};

/* Why the output is incomplete or wrong. */
enum consume_flaw : uint8_t {
	CONSUME_FLAW_NONE,
	CONSUME_FLAW_MISSED,
	CONSUME_FLAW_AGED, /* records since the time of --from may have been deleted */
	CONSUME_FLAW_OVERSIZED,
	CONSUME_FLAW_DAMAGED, /* in an inbox */
	CONSUME_FLAW_HASH,
	CONSUME_FLAW_PAST_END, /* --from */
	CONSUME_FLAW_ROLLED_BACK, /* a replicated stream */
	CONSUME_FLAW_RESTORED /* a producer */
};

/* Spans are msec, and MSEC_NEVER means that there is no limit. Pointers are borrowed until consume_fini. */
struct consume_options {
	struct node *node;
	const struct consume_driver *driver;
	void *self;
	char *const *streams;
	size_t stream_count;
	struct consumer_options subscription; /* with `room`, the consumer is a member of a group */
	uint64_t count; /* -c; 0: no limit */
	uint64_t min_producers;
	msec idle, run_for;
	msec wait; /* -w; valid with has_wait */
	msec leader_wait; /* for which a replicated stream may lack a leader */
	msec deadline; /* the time at which -W expires */
	msec drain;
	size_t parallel; /* commands at a time; 0: records go to stdout */
	uint64_t prefetch;
	msec job_timeout; /* 0: none */
	struct batch_options batch;
	bool has_wait;
	bool has_group; /* --as. A member without it only replies */
	bool until_end; /* -e or --to */
	bool is_strict;
	bool is_persistent;
	bool skips_oversized;
	bool selects_producers; /* --producer */
};

/* UNKNOWN: the stream is not known to be replicated. OVERDUE: the leader is lost, and the user was warned. */
enum consume_leader : uint8_t { LEADER_UNKNOWN, LEADER_CONNECTED, LEADER_LOST, LEADER_OVERDUE };

/* One stream of the command line. */
struct consume_source {
	const char *name;
	struct consumer *consumer;
	bool has_producer; /* a producer has accepted a subscription */
	bool has_ended; /* no record has followed its last end marker */
	bool is_spool; /* a producer deletes the records that are acknowledged */
	bool is_on_hold; /* its consumer group was paused at the last turn */
	bool has_ignored; /* a producer beside a replicated stream was reported */
	enum consume_leader leader;
	msec leader_lost_at;
	struct id replicated; /* the source that is being read; zero: none */
	struct id group; /* its Raft group; zero: not known */
	struct group_standing standing; /* as of the last turn */
	struct id_table denying; /* the producers for which this host lacks a permission */
};

struct runner_slot {
	struct queue records; /* struct runner_record: the running one and those pipelined after it, or one batch */
	msec lease_until, timeout_at; /* by boot_time; MSEC_NEVER: none */
	struct send_ahead pace;
	size_t limit; /* records that it may have, as of the last poll */
};

/* The rest of a CONSUMER_BATCH whose commands are still to be started. */
struct runner_input {
	struct blob *message; /* NULL: there is none */
	struct batch_format format;
	struct bytes records, picked;
	link_id link;
	uint64_t first, again; /* offsets, as `sequence` and `again` of the fact */
	uint64_t index; /* of the next record, counting those that the filter excluded */
	uint64_t left; /* records */
	uint64_t batch_limit;
};

struct consume_runner {
	struct runner_slot *slot; /* [options.parallel] */
	struct runner_input input;
	struct batch_queue queued;
	struct lease_clock clock;
	struct buffer framed;
	uint64_t started; /* records, which are numbered from 1 */
	uint64_t undone; /* number of the first record that has ended without success; UINT64_MAX: none */
	size_t depth; /* the greatest limit of a slot */
	size_t room; /* records that can start, or be pipelined or queued */
	size_t running; /* records in all slots */
	size_t refused; /* records that could not be an argument, since the last poll */
};

struct consume_member {
	struct number_table returned; /* the links to which records were returned; they send no more without a request */
	struct solo solo;
	struct prefetch prefetch;
	struct breaker breaker; /* for the warning and the prefetch; each producer slows this member down by itself */
};

/* Times for the end of --idle, --for and -e. */
struct consume_timers {
	msec last_record_at;
	msec idle_ends_at; /* the extension of a deadline that was seen late */
	uint64_t idle_checked; /* `records` plus 1 when --idle last checked the leaders; 0: never */
	msec probed_at; /* when the sources were asked to confirm that they have no record; 0: not yet */
	msec answers_due; /* valid with probed_at */
	msec subscribed_at; /* of the newest subscription; only a later probe counts */
	msec lost_until; /* until then, a lost producer may only have lost its path */
	msec unread_due; /* with --to: for the producers that were not read; MSEC_NEVER: none is awaited */
	msec catalog_due; /* for the first catalog exchange before the exit; MSEC_NEVER: not set */
};

/* The driver may read every field. It must not be moved. */
struct consume {
	struct consume_options options;
	enum consume_phase phase;
	int status; /* from FINISHING on */
	int signal; /* of which the process must die; 0: none */
	msec now, started_at;
	msec deadline; /* that of the options, or an earlier one after a signal */
	msec drain_until;
	msec confirm_by; /* from PARTED on */
	struct consume_source *source; /* [options.stream_count] */
	uint64_t records, bytes, missed;
	unsigned ends; /* end markers received */
	enum consume_flaw flaw; /* the latest */
	struct id_table lost; /* peer -> struct consume_source *: it left without an end marker, and has not returned */
	struct id counted; /* the producer whose offsets --from and --to use; zero: none yet */
	struct readings readings;
	struct acks acks;
	struct consume_runner runner;
	struct consume_member member;
	struct consume_timers timers;
	bool is_blocked; /* the output awaits consume_on_writable */
	bool is_refused; /* the network refuses this host */
	bool wants_turn;
};

void consume_init(struct consume *consume, msec now, const struct consume_options *options);
/* Subscribes to every stream. Call it once after consume_init. */
void consume_subscribe(struct consume *consume, const struct consumer_options *options);
void consume_fini(struct consume *consume); /* does not use the node */

/* Call it after every event, and at consume_deadline, until the exit. Returns true if the next turn is due at once. */
bool consume_turn(struct consume *consume, msec now);
msec consume_deadline(const struct consume *consume, msec now);
void consume_on_writable(struct consume *consume);
/* A signal that asks for a stop, or SIGPIPE when the reader of stdout has gone. A turn must follow, unless it exits. */
void consume_on_signal(struct consume *consume, msec now, int number);
/* After the exit: returns true while the node must keep running, at most until `confirm_by`. is_urgent: do not wait. */
bool consume_confirm(struct consume *consume, msec now, bool is_urgent);

/* For `intercept`: */
void consume_finish(struct consume *consume, int status); /* accepts no more records; the first status is kept */
/* Replaces the subscription of the only stream, before any record. producer: the one that --from refers to; may be NULL. */
void consume_resubscribe(struct consume *consume, const struct consumer_options *options, const struct id *producer);

struct consume_source *consume_source_of(const struct consume *consume, const struct streams_fact *fact);
bool consume_awaits_leader(const struct consume *consume);
/* For CONSUMER_SUBSCRIBED: whether --from is past the end, so that the offsets that the user knows belong to other records. */
bool consume_starts_past_end(const struct consume *consume, const struct streams_fact *fact);
void consume_check(const struct consume *consume); /* asserts the invariants, between two calls */

static inline bool consume_is_reading(const struct consume *consume)
{
	return consume->phase == CONSUME_READING;
}

static inline bool consume_is_member(const struct consume *consume)
{
	return consume->options.subscription.room > 0;
}

static inline bool consume_has_commands(const struct consume *consume)
{
	return consume->options.parallel > 0;
}

#endif
