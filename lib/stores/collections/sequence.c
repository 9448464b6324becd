/*
 * sequence.c - see sequence.h.
 */
#include "stores/collections/sequence.h"

#include "core/wire/cbor.h"

void sequence_put(struct buffer *sequence, struct bytes item)
{
	cbor_put_bytes(sequence, item);
}

size_t sequence_size(struct bytes item)
{
	uint8_t head[CBOR_HEAD_MAX];

	return cbor_bytes_head(head, item.size) + item.size;
}

bool sequence_next(struct bytes *rest, struct bytes *item)
{
	return cbor_bytes_next(rest, item);
}
