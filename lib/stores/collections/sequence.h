/*
 * sequence.h - many byte strings in one, for bulk commands and for answers with many entries.
 *
 * This is a CBOR sequence (RFC 8742) of byte strings, inside a byte string. It needs no count in front, and the
 * limit on CBOR items does not apply.
 */
#ifndef COLLECTIONS_SEQUENCE_H
#define COLLECTIONS_SEQUENCE_H

#include "core/base/bytes.h"

void sequence_put(struct buffer *sequence, struct bytes item);
size_t sequence_size(struct bytes item);                           /* what sequence_put appends */
/* Removes the first item from *rest. Returns false at the end; if *rest is not empty then, the remainder is malformed. */
bool sequence_next(struct bytes *rest, struct bytes *item);

#endif
