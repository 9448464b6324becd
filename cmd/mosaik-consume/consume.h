/*
 * consume.h - the state of mosaik-consume. intake.c handles what producers send; main.c runs the loop and stops it.
 */
#ifndef CONSUME_CONSUME_H
#define CONSUME_CONSUME_H

#include "core/base/table.h"
#include "cmd/mosaik-consume/refusals.h"
#include "cmd/mosaik-consume/runner.h"
#include "cmd/mosaik-consume/settings.h"
#include "cmd/mosaik-consume/worker.h"
#include "program/options/rules.h"
#include "program/session/session.h"
#include "program/stdio/stats.h"
#include "io/os/named_file.h"
#include "streams/records/raw_copy.h"

#define RECONNECT_WITHIN 10000 /* msec for which the exit waits for a producer whose path has failed */

/* One STREAM of the command line. */
struct consume_source {
	const char *name;
	struct consumer *consumer;
	bool has_producer;         /* a producer has accepted a subscription */
	/* Where printed records are used up, unless an option confirms that; see mismatch_check_drain. */
	enum { DRAINS_NOTHING, DRAINS_MEMORY, DRAINS_SPOOL, DRAINS_GROUP } drains;
	bool is_spool;             /* a producer deletes the records that are acknowledged */
	bool lacks_field;          /* the warning about a field of --where was printed */
	bool is_on_hold;           /* its consumer group was paused at the last turn */
	bool has_ignored;          /* the warning about a producer beside a replicated stream was printed */
	/* UNKNOWN: the stream is not known to be replicated. OVERDUE: it is lost, and the warning was printed. */
	enum { LEADER_UNKNOWN, LEADER_CONNECTED, LEADER_LOST, LEADER_OVERDUE } leader;
	enum form_verdict warned_of; /* the last warning about its framing */
	msec leader_lost_at;
	struct id replicated; /* the source that is being read; zero: none */
	struct id group; /* its Raft group; zero: not known */
	struct group_standing standing; /* see ordered.h */
	size_t producers_max; /* that were read at the same time */
	struct id_table denying;   /* its keys: producers that say that this host lacks a permission */
};

/* The check of --from CURSOR; see resume.h. */
struct consume_resume {
	enum { RESUME_DONE, RESUME_CHECKING, RESUME_SUBSCRIBING } phase;
	struct consumer_options reader; /* of the consumer that follows the check */
	uint64_t run;                   /* in which the check was made */
};

struct consume {
	struct consume_settings settings;
	struct session session;
	struct consume_source *source;
	size_t source_count;
	struct named_file output_file;
	struct output *output;
	enum framing framing; /* of the last batch; see mismatch.h */
	struct raw_copy raw;
	struct runner *runner;    /* NULL: records go to stdout */
	struct rule rule;
	struct buffer criteria;
	struct progress progress;
	struct readings readings;
	struct acks acks;
	bool writable;            /* false while output_flush must wait for ready() */
	bool output_failed;       /* a write failed, and the error was reported */
	uint64_t records;
	uint64_t bytes;
	uint64_t gaps;            /* records missed */
	unsigned ends;            /* end markers received */
	struct id_table lost;     /* peer -> struct consume_source *: left without an end marker, and has not reconnected */
	msec awaits_lost_until;   /* until then, a lost producer may only have lost its path */
	struct id counted;        /* the producer whose offsets --from and --to use */
	struct consume_resume resume;
	struct refusals refusals;
	struct worker worker;
	const char *data_error;   /* why the output is incomplete or wrong; NULL: it is not */
	bool is_refused;          /* the network refuses this host, and the program is stopping */
	bool done;                /* accept no more records: finish what is pending, then exit with `status` */
	int status;
	msec drain_until; /* after a signal: the end of --drain; MSEC_NEVER: not pending */
	msec last_record_at;
	uint64_t idle_checked; /* `records` plus 1 when --idle last checked the leaders; 0: never */
	msec idle_ends_at; /* see has_been_idle */
	msec probed_at; /* when --idle or --for asked the sources to confirm that they have no record; 0: not yet */
	msec confirm_by;  /* at the exit: deadline for producers to confirm that they have the last acknowledgement */
	msec unread_due;  /* with --to: deadline for the producers that were not read; MSEC_NEVER: none is awaited */
	msec catalog_due; /* deadline for the first catalog exchange before the exit; MSEC_NEVER: not set yet */
};

static inline struct node *consume_node(const struct consume *consume)
{
	return runtime_node(consume->session.runtime);
}

/* Accepts no more records. The first status is kept. */
static inline void consume_finish(struct consume *consume, int status)
{
	if (consume->done)
		return;
	consume->done = true;
	consume->status = status;
}

#endif
