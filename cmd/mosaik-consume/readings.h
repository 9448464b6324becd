/*
 * readings.h - the subscriptions that run, or have ended but are not acknowledged, and how far each was read. When
 * the program leaves, it tells this to the producers, so that they know which records nobody has.
 */
#ifndef CONSUME_READINGS_H
#define CONSUME_READINGS_H

#include "core/base/table.h"
#include "node/node.h"
#include "io/os/stdio.h"

struct readings {
	struct number_table running;     /* link -> struct reading */
	struct number_table lost;        /* the same; the newest that were lost and may go on on another link */
	struct number_table ended;       /* link -> struct reading: verified, not yet acknowledged */
	bool has_commands;               /* with is_shared, each record is then acknowledged by itself */
	bool is_shared;                  /* --as: records are counted as they come, as their numbers do not follow each other */
	bool is_cut;                     /* some records that were taken will not be used */
	bool is_settling;                /* a file is being synced */
	bool sync_failed;                /* what was written since the last sync may be lost */
};

void readings_free(struct readings *readings);

void readings_begin(struct readings *readings, const struct streams_fact *subscribed);
/* Notes that the first `most` records of a batch, or all if there are fewer, were taken. */
uint64_t readings_take(struct readings *readings, const struct streams_fact *batch, uint64_t most);   /* the first not taken */
/* Tells the producer that everything before `next` is written, or its command has run. */
void readings_reach(struct readings *readings, struct node *node, link_id link, uint64_t next);
/* Raises the positions (`next` and `exposed`) that readings_part will send. */
void readings_note(struct readings *readings, link_id link, const struct parting *reached);
void readings_end(struct readings *readings, link_id link);
bool readings_lose(struct readings *readings, link_id link);     /* false: it was not running */

/*
 * To be called when everything that was taken is written, or its command has run, and again after STDIO_AGAIN, whatever was
 * taken since. Acknowledges the subscriptions that have ended, as soon as the output has settled: a file is synced when one
 * of them waits for that, and for the last time when `is_last`. Returns what output_settle does.
 */
MUST_CHECK enum stdio_status readings_settle(struct readings *readings, struct node *node, struct output *output, bool is_last);
/* Some records taken since the last readings_settle will never be used, so no end may be acknowledged any more. */
void readings_cut(struct readings *readings);

/* Returns `content` and `stopped` for this exit status. signal_number: the signal that ends the program; 0: none. */
struct parting readings_why(int status, int signal_number);
/* Tells the producers that we leave, why, and what was used (`next` of why is not read). node_part_all must follow. */
void readings_part(struct readings *readings, struct node *node, const struct parting *why);

#endif
