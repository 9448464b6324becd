/*
 * stream_batch.h - the encoding of a replicated stream's records in commands, between replicas and in backups.
 *
 *      batch   bytes of records [4], records [4], first offset [8], written [8], produced [8], again [1], origin size [1],
 *              origin (wire/stamp.h), records (records/records.h)
 *      page    one or more batches with consecutive offsets, none of them empty
 *
 * Numbers are big-endian, and times are msec since 1970.
 */
#ifndef REPLICATED_STREAM_BATCH_H
#define REPLICATED_STREAM_BATCH_H

#include "streams/ledger/ranges.h"
#include "core/wire/stamp.h"

#define STREAM_RECORD_MAX (1023u * KIB) /* bytes */
#define STREAM_BATCH_MAX (STREAM_RECORD_MAX + 5) /* bytes of encoded records; with these, a batch fits in any command */
#define STREAM_NUMBER_MAX ((uint64_t)1 << 60) /* for offsets, record numbers, sizes and times */
#define STREAM_BATCH_HEAD 34 /* bytes before the origin */

/* The bytes are borrowed. */
struct stream_batch {
	uint64_t first, count;
	msec written; /* when a replica accepted the batch, by the voters' clocks */
	msec produced;
	bool again;
	struct bytes origin, records;
};

void stream_batch_encode(const struct stream_batch *batch, struct buffer *out); /* appends */
struct blob *stream_batch_to_page(const struct stream_batch *batch);
/* Removes the next batch from *rest. false: there is no valid header. The records are not checked. */
bool stream_batch_next(struct bytes *rest, struct stream_batch *out);
bool stream_batch_has_valid_records(const struct stream_batch *batch);
/* Drops the records outside the range from a valid batch. Returns whether any remain. */
bool stream_batch_clip(struct stream_batch *batch, struct range range);
struct stamp stream_batch_stamp(const struct stream_batch *batch); /* the caller drops it */

bool stream_page_is_valid(struct bytes page);
/* The next two need a valid page. */
struct range stream_page_range(struct bytes page);
void stream_page_clip(struct bytes page, struct range range, struct buffer *out); /* appends the records in the range */

#endif
