/*
 * link_gauge.h - decides, from the measurements of one link, whether its next batch is worth compressing.
 *
 * It is, if the link is slow and has enough to send until the result is ready. When compression is the slower of the two, that
 * queue shrinks, and plain batches fill it again. So the link stays busy, and a batch for an idle link is sent at once.
 *
 * Compression does not pay for a receiver that reads slower than the link delivers, or for records that do not shrink.
 */
#ifndef RECORDS_LINK_GAUGE_H
#define RECORDS_LINK_GAUGE_H

#include "core/base/time.h"
#include "core/wire/link_load.h"

/* Bytes per msec: 1.2 Gbit/s. That is about the speed of the compressor, which would only take CPU time from a faster link. */
#define LINK_GAUGE_FAST 150000

struct link_sample {
	uint64_t bytes;
	msec time; /* in which the link had unacknowledged bytes */
};

/* Zero-initialised is valid. Sizes are bytes on the link. */
struct link_gauge {
	uint64_t sent, acknowledged;
	size_t waiting; /* from the last report, plus the messages since */
	uint64_t rate; /* bytes per msec: the recent maximum; 0: unknown */
	struct link_sample recent, sustained; /* for `rate`; for `fast_for` */
	msec fast_for; /* of further sending, in which the link counts as fast whatever its rate is */
	msec busy_at; /* of the last report, if bytes were unacknowledged after it; otherwise 0 */
	uint64_t paused_until; /* `acknowledged` at which the receiver counts as fast again */
	uint64_t results; /* compressed messages so far */
	uint64_t failures; /* consecutive results that saved too little */
	uint64_t skips; /* plain messages before the next attempt */
	enum {
		LINK_UNHELD, /* no batch has waited for compression since link_gauge_note_empty */
		LINK_AWAITS_BATCH,
		LINK_BETWEEN_BATCHES
	} phase;
};

enum link_message_form { LINK_PLAIN, LINK_COMPRESSED, LINK_INCOMPRESSIBLE };

void link_gauge_send(struct link_gauge *gauge, size_t size, enum link_message_form form);
void link_gauge_report(struct link_gauge *gauge, msec now, const struct link_load *load);
/* Whether the next batch should wait for its compressed form. Once it does, it waits until the link runs dry. */
bool link_gauge_awaits_compression(struct link_gauge *gauge);
void link_gauge_note_empty(struct link_gauge *gauge); /* the sender has no further message for now */

#endif
