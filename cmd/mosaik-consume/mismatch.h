/* mismatch.h - reports where -F, --from or --to does not fit the stream. */
#ifndef CONSUME_MISMATCH_H
#define CONSUME_MISMATCH_H

#include "cmd/mosaik-consume/program.h"

/* Sets program->framing for a CONSUMER_BATCH. Warns once for each stream if the output changes its bytes. */
void mismatch_check_framing(struct consume_program *program, const struct consume_source *source,
	const struct streams_fact *batch);
void mismatch_check_key(const struct consume_program *program,
	const struct streams_fact *batch); /* warns of a misspelt --order-by */
/* For CONSUMER_SUBSCRIBED. Warns if the subscription does not start where the user asked. */
void mismatch_check_start(const struct consume_program *program, const struct consume_source *source,
	const struct streams_fact *fact);
/* For CONSUMER_SUBSCRIBED. Sets source_notes.drains, and prints hints to a terminal. */
void mismatch_check_drain(struct consume_program *program, const struct consume_source *source,
	const struct streams_fact *fact);
/* Warns of a closed pipe, and of an unfinished raw copy. Returns 65 in place of 0 or 1 if a raw copy is wrong. */
int mismatch_check_exit(const struct consume_program *program, int status);
void mismatch_report_drained(const struct consume_program *program, uint64_t records); /* if stderr is a terminal */

#endif
