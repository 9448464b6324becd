/*
 * readings.h - the position of a consumer in each of its subscriptions, which the producers learn at its exit.
 *
 * A position is an offset. For a group member it counts the records of a link, because their offsets are not consecutive.
 */
#ifndef CONSUME_READINGS_H
#define CONSUME_READINGS_H

#include "core/base/table.h"
#include "node/node.h"

/* Zero-initialised is valid. Each table maps links to positions. */
struct readings {
	struct number_table running;
	struct number_table lost; /* the newest ones, which may resume on another link */
	struct number_table ended; /* their end markers are not acknowledged yet */
	enum : uint8_t { READINGS_IDLE, READINGS_SYNCING, READINGS_SYNC_FAILED } sync;
	bool is_shared; /* the consumer is a group member */
	bool is_cut; /* see readings_cut */
};

void readings_fini(struct readings *readings);

void readings_begin(struct readings *readings, const struct streams_fact *subscribed);
/* Notes that the first `count` records of a batch go to the output. Returns the position after them. */
uint64_t readings_take(struct readings *readings, const struct streams_fact *batch, uint64_t count);
void readings_reach(struct readings *readings, struct node *node, link_id link, uint64_t next); /* acknowledges a position */
/* Raises the positions (`next` and `exposed`) that readings_part will send. */
void readings_note(struct readings *readings, link_id link, const struct parting *reached);
void readings_end(struct readings *readings, link_id link);
bool readings_lose(struct readings *readings, link_id link); /* false: it was not running */
/* Some accepted records will never be processed, so no end marker may be acknowledged any more. */
void readings_cut(struct readings *readings);

/* Call it when every accepted record is written, or its command has ended. It does nothing while a sync runs. */
void readings_start_sync(struct readings *readings);
void readings_finish_sync(struct readings *readings, struct node *node); /* acknowledges the end markers that it covers */
void readings_fail_sync(struct readings *readings); /* the records since the last sync may be lost */

/* Sends each position with `content` and `stopped` of `why`. node_part_all must follow. */
void readings_part(const struct readings *readings, struct node *node, const struct parting *why);
void readings_check(const struct readings *readings);

#endif
