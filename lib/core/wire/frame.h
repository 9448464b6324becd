/*
 * frame.h - messages in a byte stream: a 4-byte big-endian length, then that many bytes (the body).
 *
 * The reader takes pieces as the network delivers them and returns whole bodies as blobs. Memory grows with the bytes
 * that have arrived, never with the length that was promised.
 */
#ifndef WIRE_FRAME_H
#define WIRE_FRAME_H

#include "core/base/blob.h"
#include "core/base/error.h"

#define FRAME_PREFIX_SIZE 4

struct frame_reader {
	size_t body_max;              /* a longer body is refused */
	uint8_t prefix[FRAME_PREFIX_SIZE];
	uint8_t prefix_size;          /* bytes of the prefix received so far */
	size_t body_size;             /* of the frame being read, once the prefix is complete */
	struct blob *body;            /* being read; NULL between frames */
};

void frame_reader_init(struct frame_reader *reader, size_t body_max);
void frame_reader_fini(struct frame_reader *reader);

/*
 * Takes bytes from the front of *piece until one body is complete or the piece is used up. *body: a blob that the
 * caller owns, or NULL if more bytes are needed. ERROR_MALFORMED: the body is empty, which no message is.
 * ERROR_FRAME_TOO_LARGE: returned as soon as the prefix says so.
 */
MUST_CHECK enum error frame_reader_take(struct frame_reader *reader, struct bytes *piece, struct blob **body);

/* True between frames: if the stream ends here, no message is cut off. */
bool frame_reader_is_idle(const struct frame_reader *reader);

#endif
