/*
 * outlet.h - the messages between a subscription and its link, where a batch may be replaced by its compressed form.
 *
 * A batch waits here, with all messages after it, only while the gauge wants it compressed and there is no result yet.
 * The subscription counts all messages in their plain size, so the outlet translates the link's acknowledgements.
 */
#ifndef RECORDS_OUTLET_H
#define RECORDS_OUTLET_H

#include "streams/records/compressor.h"
#include "streams/records/link_gauge.h"

/* Flow control counts only the bytes on the link. This limits the further plain bytes that a stalled consumer can hold. */
#define OUTLET_UNREAD_MAX ((size_t)12 * MIB)

/* The bytes that compression has saved in some messages. */
struct savings {
	struct queue messages; /* in order */
	size_t bytes;
};

/* Zero-initialised is empty and valid. */
struct outlet {
	struct link_gauge gauge;
	struct queue held; /* struct batch_message */
	struct savings in_flight; /* not acknowledged by the link */
	struct savings unread; /* not acknowledged by the consumer */
	uint64_t acknowledged; /* bytes on the link */
};

void outlet_fini(struct outlet *outlet);
void outlet_put(struct outlet *outlet, struct batch_message message); /* takes message.message */
/*
 * Returns the next message for the link, which the caller owns. NULL: there is none, or it awaits the compressor.
 * compressor: NULL sends every batch plain.
 */
struct blob *outlet_next(struct outlet *outlet, struct compressor *compressor);
size_t outlet_acknowledge(struct outlet *outlet, size_t bytes); /* returns the plain bytes for so many on the link */
void outlet_note_read(struct outlet *outlet, uint64_t offset); /* the consumer has acknowledged the records before it */

#endif
