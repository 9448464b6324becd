/*
 * records.h - the records part of a batch: a CBOR sequence (RFC 8742) of byte strings, one for each record.
 *
 * Both functions run once for each record on both sides of a stream: no allocation, no copy.
 */
#ifndef STREAMS_RECORDS_H
#define STREAMS_RECORDS_H

#include "core/base/bytes.h"

/*
 * Takes the next record from a records part that records_check accepted: *rest loses it, *record borrows its bytes.
 * false: at the end.
 */
bool records_next(struct bytes *rest, struct bytes *record);

/* Are these exactly `count` whole byte strings, with heads in shortest form, none larger than record_max? */
bool records_check(struct bytes records, uint64_t count, size_t record_max);

#endif
