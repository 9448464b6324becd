/*
 * compression.h - the compressed form of a batch's records (records.h):
 *
 *      0xc0, size of the plain form [4], one Zstandard frame (RFC 8878), zero bytes
 *
 * No plain form starts with 0xc0. The zero bytes extend the whole to one byte for each record, and to 1/64 of the plain size.
 * The first limit lets a journal skip damage; the second bounds the work and memory that a received byte can cause.
 */
#ifndef RECORDS_COMPRESSION_H
#define RECORDS_COMPRESSION_H

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/wire/limits.h"

#define COMPRESSION_PLAIN_MAX (1023u * KIB + 5) /* bytes */

bool compression_is_used(struct bytes records);
size_t compression_plain_size(struct bytes records); /* in bytes, of either form; it does not check the frame */
/* Checks the sizes of compressed records. Unlike a check of the frame, the result does not depend on the version of libzstd. */
bool compression_has_valid_sizes(struct bytes compressed, uint64_t count);

/* Appends the compressed form of `count` records. Returns false, and appends nothing, if it would save little. */
bool compression_encode(struct bytes plain, uint64_t count, struct buffer *out);
bool compression_accepts_size(size_t plain_size); /* in bytes; false: encoding would fail for that reason alone */
/* Loads libzstd, which is not thread-safe, and reserves room in the empty `out`. Another thread may then encode into it. */
void compression_prepare(size_t plain_size, struct buffer *out);
/* compression_encode for a form that is only sent and never stored, so that a smaller saving pays. */
bool compression_encode_for_link(struct bytes plain, uint64_t count, struct buffer *out);
/*
 * Writes the compression_plain_size bytes of the plain form to `out`. The sizes must be valid. Returns false unless the frame
 * holds exactly that many bytes, which are `count` whole records.
 */
MUST_CHECK bool compression_decode(struct bytes compressed, uint64_t count, uint8_t *out);

#endif
