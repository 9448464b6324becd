/*
 * collector.h - --collect: the records come from all producers of another stream instead of stdin.
 *
 * The collector is a consumer group of one member. It acknowledges a record when the record is synced here, so a crash on
 * either side leaves at least one copy. Each record keeps its origin, its framing and its redelivery mark.
 */
#ifndef PRODUCE_COLLECTOR_H
#define PRODUCE_COLLECTOR_H

#include "cmd/mosaik-produce/spool.h"
#include "streams/records/form_relay.h"

struct collector {
	struct spool *spool;
	struct session *session;
	struct consumer *consumer; /* NULL: there is no --collect */
	struct id consumer_group;
	char label[ENTRY_NAME_MAX + 1];
	struct number_table links; /* link -> struct collector_link */
	struct queue arrived;      /* struct collector_batch: waiting for room in the journal */
	struct queue unsynced;     /* struct collector_batch, without records */
	uint64_t records, bytes;   /* written so far */
	const char *source;        /* the collected stream */
	struct id group;           /* of that stream, if it is replicated and has connected; otherwise zero */
	const char *target; /* the replicated stream, which outlives the spool; NULL: none, or the warning was printed */
	msec absent_at; /* when to warn that no producer has connected; MSEC_NEVER: not at all */
	const char *missing_source; /* `source` from that warning until a producer connects; otherwise NULL */
	struct form_relay relay;   /* of the batches that have arrived */
	uint64_t arrived_records;  /* in this run, as `records` */
	uint64_t input_end;        /* of these: the number with which the last whole raw input ends; 0: none, or it is noted */
	bool is_stopping;
};

void collector_open(struct collector *collector, struct spool *spool, struct session *session,
	const struct produce_settings *settings, const char *stream);
void collector_on_fact(struct collector *collector, const struct streams_fact *fact); /* CONSUMER_*; drops its message */
/* Writes what has arrived, and acknowledges the records before offset `synced` of the spool. */
void collector_turn(struct collector *collector, msec now, uint64_t synced);
/* If the source was destroyed, and all that arrived is written, prints an error. The owner then stops the collector. */
bool collector_report_destroyed(const struct collector *collector);
void collector_stop(struct collector *collector); /* writes nothing more */
/* Acknowledges the records before offset `synced`, and returns the others to their producers. A no-op without --collect. */
void collector_close(struct collector *collector, msec now, uint64_t synced);

#endif
