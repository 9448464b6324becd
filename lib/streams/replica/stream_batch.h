/*
 * stream_batch.h - the encoding of a replicated stream's records in commands, between replicas and in backups.
 *
 *      batch   bytes of records [4], records [4], first offset [8], written [8], produced [8], again [1], origin size [1],
 *              origin (wire/stamp.h), records (records/records.h, or compressed as in records/compression.h)
 *      page    one or more batches with consecutive offsets, none of them empty
 *
 * Numbers are big-endian, and times are msec since 1970.
 *
 * A compressed batch is valid if its sizes are. The replica that admits it also checks its frame, but another version of
 * libzstd may still reject that. So decompression can fail everywhere, and the records then count as unreadable.
 */
#ifndef REPLICATED_STREAM_BATCH_H
#define REPLICATED_STREAM_BATCH_H

#include "streams/ledger/ranges.h"
#include "core/wire/stamp.h"
#include "streams/records/compression.h"

#define STREAM_RECORD_MAX (1023u * KIB) /* bytes */
#define STREAM_BATCH_MAX (STREAM_RECORD_MAX + 5) /* bytes of encoded records; with these, a batch fits in any command */
#define STREAM_BATCH_HEAD 34 /* bytes before the origin */
#define STREAM_RESTORE_MAX (STREAM_BATCH_HEAD + STAMP_ORIGIN_MAX + STREAM_BATCH_MAX) /* plain bytes in a command of a restore */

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
/* Drops the records outside the range from a valid batch. Returns whether any remain. It cannot divide a compressed batch. */
bool stream_batch_clip(struct stream_batch *batch, struct range range);
bool stream_batch_is_divided(const struct stream_batch *batch, struct range range); /* some records are in it, and some not */
/* These two replace the batch's records by the other form, in `room`. On failure, the batch is unchanged. */
bool stream_batch_compress(struct stream_batch *batch, struct buffer *room); /* false: that would save little */
MUST_CHECK bool stream_batch_decompress(struct stream_batch *batch, struct buffer *room); /* accepts a plain one */
/* Whether two valid batches have the same records in the range. false also if either has none, or is unreadable. */
bool stream_batch_equal(struct stream_batch a, struct stream_batch b, struct range range);
struct stamp stream_batch_stamp(const struct stream_batch *batch); /* the caller drops it */

bool stream_page_is_valid(struct bytes page);
bool stream_page_has_compressed(struct bytes page); /* among the batches before any invalid header */
bool stream_page_is_plain(struct bytes page); /* it is valid, and has no compressed batch */
/* The others need a valid page. */
struct range stream_page_range(struct bytes page);
bool stream_page_find_record(struct bytes page, uint64_t offset, struct bytes *out); /* in a plain one; *out is borrowed */
size_t stream_page_plain_size(struct bytes page); /* bytes after stream_page_decompress */
struct bytes stream_page_prefix(struct bytes page, size_t plain_max); /* the first batch, and those that fit after it */
/*
 * These two append to *out, up to the first batch that is unreadable; they then return false. The first appends the records in
 * the range, and decompresses only the batches that the range divides.
 */
bool stream_page_clip(struct bytes page, struct range range, struct buffer *out);
bool stream_page_decompress(struct bytes page, struct buffer *out); /* out: NULL only checks the frames */

#endif
