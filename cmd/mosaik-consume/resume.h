/* resume.h - checks the cursor of --from (node/cursor_check.h), and then starts the consumer that reads. */
#ifndef CONSUME_RESUME_H
#define CONSUME_RESUME_H

#include "cmd/mosaik-consume/program.h"

/* Returns the options for the first consumer of each stream. */
struct consumer_options resume_begin(struct consume_program *program, const struct consumer_options *reader);
/* For every fact of a consumer. Returns true if it has consumed the fact. */
bool resume_on_fact(struct consume_program *program, const struct streams_fact *fact);

#endif
