/* mismatch.h - reports where -F, --from or --to does not fit the stream. */
#ifndef CONSUME_MISMATCH_H
#define CONSUME_MISMATCH_H

#include "cmd/mosaik-consume/consume.h"

/* Sets consume->framing for a CONSUMER_BATCH. Warns once for each stream if the output changes its bytes. */
void mismatch_check_framing(struct consume *consume, struct consume_source *source, const struct streams_fact *batch);
/* For CONSUMER_SUBSCRIBED. Warns if the subscription does not start where the user asked. */
void mismatch_check_start(const struct consume *consume, const struct consume_source *source, const struct streams_fact *fact);
/* --to, a filter and "| head" look like mere reads. A subscription has effects, so one that will be refused only peeks. */
void mismatch_spare_sources(struct consume *consume, struct consumer_options *options);
/* For CONSUMER_SUBSCRIBED. Refuses or warns if such a read would delete records. */
void mismatch_check_drain(struct consume *consume, struct consume_source *source, const struct streams_fact *fact);
void mismatch_check_stream(const char *name); /* a further STREAM that names a program is ambiguous */
void mismatch_check_exit(const struct consume *consume, int status); /* warns of a closed pipe, and of an unfinished raw copy */

#endif
