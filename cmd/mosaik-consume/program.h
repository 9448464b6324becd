/*
 * program.h - the state of mosaik-consume, which drives the machine of client/consume/consume.h.
 *
 * main.c runs the loop, printer.c writes stdout, commands.c runs the commands, and notices.c prints the messages.
 */
#ifndef CONSUME_PROGRAM_H
#define CONSUME_PROGRAM_H

#include "client/consume/consume.h"
#include "cmd/mosaik-consume/refusals.h"
#include "cmd/mosaik-consume/settings.h"
#include "io/os/named_file.h"
#include "program/lease/command_slot.h"
#include "program/options/rules.h"
#include "program/session/session.h"
#include "program/stdio/stats.h"
#include "streams/records/raw_copy.h"

/* What the messages about one stream depend on. */
struct source_notes {
	/* Where printed records are used up, unless an option confirms that; see mismatch_check_drain. */
	enum { DRAINS_NOTHING, DRAINS_MEMORY, DRAINS_SPOOL, DRAINS_GROUP } drains;
	bool lacks_field; /* the warning about a field of --where was printed */
	enum form_verdict warned_of; /* the last warning about its framing */
	size_t producers_max; /* that were read at the same time */
};

/* The check of --from CURSOR; see resume.h. */
struct consume_resume {
	enum { RESUME_DONE, RESUME_CHECKING, RESUME_SUBSCRIBING } phase;
	struct consumer_options reader; /* of the consumer that follows the check */
	uint64_t run; /* in which the check was made */
};

struct consume_slot {
	struct command_slot command;
	struct guardian_end end; /* of the last run */
};

struct consume_program {
	struct consume_settings settings;
	struct session session;
	struct consume machine;
	struct source_notes *notes; /* one for each of machine.source */
	struct named_file output_file;
	struct output *output;
	bool has_reported_output; /* the error of a write or sync was printed */
	enum framing framing; /* of the last batch; see mismatch.h */
	struct raw_copy raw;
	struct slot_command command; /* without `argv`, records go to stdout */
	struct consume_slot *slot; /* [settings.parallel] */
	struct rule rule;
	struct buffer criteria;
	struct progress progress;
	struct consume_resume resume;
	struct refusals refusals;
};

static inline struct node *program_node(const struct consume_program *program)
{
	return runtime_node(program->session.runtime);
}

static inline struct source_notes *program_notes(const struct consume_program *program, const struct consume_source *source)
{
	return &program->notes[source - program->machine.source];
}

#endif
