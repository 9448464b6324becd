/* mismatch.h - reports where -F, --from or --to does not fit the stream. */
#ifndef CONSUME_MISMATCH_H
#define CONSUME_MISMATCH_H

#include "cmd/mosaik-consume/consume.h"

/* Sets consume->framing for a CONSUMER_BATCH. Warns once for each stream if the output changes its bytes. */
void mismatch_check_framing(struct consume *consume, struct consume_source *source, const struct streams_fact *batch);
/* For CONSUMER_SUBSCRIBED. Warns if the subscription does not start where the user asked. Returns false if --from
 * is past the end, so that the offsets that the user knows belong to other records. */
bool mismatch_check_start(const struct consume *consume, const struct consume_source *source, const struct streams_fact *fact);
/* For CONSUMER_SUBSCRIBED. Sets source->drains, and refuses a spool as settings_spares_spool says. */
void mismatch_check_drain(struct consume *consume, struct consume_source *source, const struct streams_fact *fact);
/* Warns of a closed pipe, and of an unfinished raw copy. Returns 65 in place of 0 or 1 if a raw copy is wrong. */
int mismatch_check_exit(const struct consume *consume, int status);
void mismatch_report_drained(const struct consume *consume, uint64_t records); /* if stderr is a terminal */

#endif
