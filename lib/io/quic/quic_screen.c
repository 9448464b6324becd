/*
 * quic_screen.c - reads the frames of a packet (RFC 9000 section 19) just far enough to know what they are.
 *
 * A packet number is compared as it was encoded, without its upper bits. That is exact: as long as every packet that passed had a
 * larger one than those before, the receiver completes the encoded bits with zeroes. A peer that sends hundreds of packets without
 * a proof gets no further, since a single byte cannot count on.
 */
#include "io/quic/quic_screen.h"

#define LONG_HEADER 0x80
#define KEY_PHASE 0x04        /* of a short header: set after a change of keys, which nobody needs so early */
#define RESET_TOKEN_SIZE 16
#define STREAM_OFFSET 0x04    /* flags in the type of a STREAM frame */
#define STREAM_LENGTH 0x02

enum frame {
	FRAME_PADDING = 0x00,
	FRAME_PING = 0x01,
	FRAME_ACK = 0x02,
	FRAME_ACK_ECN = 0x03,
	FRAME_RESET_STREAM = 0x04,
	FRAME_STOP_SENDING = 0x05,
	FRAME_CRYPTO = 0x06,
	FRAME_STREAM_FIRST = 0x08,
	FRAME_STREAM_LAST = 0x0f,
	FRAME_MAX_DATA = 0x10,
	FRAME_MAX_STREAM_DATA = 0x11,
	FRAME_MAX_STREAMS_BIDI = 0x12,
	FRAME_MAX_STREAMS_UNI = 0x13,
	FRAME_DATA_BLOCKED = 0x14,
	FRAME_STREAM_DATA_BLOCKED = 0x15,
	FRAME_STREAMS_BLOCKED_BIDI = 0x16,
	FRAME_STREAMS_BLOCKED_UNI = 0x17,
	FRAME_NEW_CONNECTION_ID = 0x18,
	FRAME_CLOSE = 0x1c,
	FRAME_CLOSE_APPLICATION = 0x1d,
	FRAME_HANDSHAKE_DONE = 0x1e
};

static bool skip(struct bytes *rest, uint64_t size)
{
	if (size > rest->size)
		return false;
	*rest = bytes_of(rest->data + size, rest->size - (size_t)size);
	return true;
}

/* A number of 1, 2, 4 or 8 bytes (RFC 9000 section 16). */
static bool take(struct bytes *rest, uint64_t *out)
{
	size_t size = rest->size > 0 ? (size_t)1 << (rest->data[0] >> 6) : 1;

	if (size > rest->size)
		return false;
	*out = rest->data[0] & 0x3f;
	for (size_t i = 1; i < size; i++)
		*out = *out << 8 | rest->data[i];
	return skip(rest, size);
}

static bool skip_numbers(struct bytes *rest, uint64_t count)
{
	uint64_t number;

	while (count > 0 && take(rest, &number))
		count--;
	return count == 0;
}

static bool skip_counted(struct bytes *rest)
{
	uint64_t size;

	return take(rest, &size) && skip(rest, size);
}

static bool skip_ack(struct bytes *rest, bool has_ecn)
{
	uint64_t ranges;

	if (!skip_numbers(rest, 2) || !take(rest, &ranges) || ranges > rest->size)
		return false;
	return skip_numbers(rest, 1 + 2 * ranges + (has_ecn ? 3 : 0));
}

static bool skip_stream(struct bytes *rest, unsigned flags)
{
	if (!skip_numbers(rest, flags & STREAM_OFFSET ? 2 : 1))
		return false;
	return flags & STREAM_LENGTH ? skip_counted(rest) : skip(rest, rest->size);
}

/* Another id may be offered, but none be taken back. */
static bool skip_new_id(struct bytes *rest)
{
	uint64_t retired;

	if (!skip_numbers(rest, 1) || !take(rest, &retired) || retired > 0 || rest->size == 0)
		return false;
	return skip(rest, (uint64_t)1 + rest->data[0] + RESET_TOKEN_SIZE);
}

/* Returns false if a stranger needs no such frame, or if it is cut off. */
static bool skip_frame(struct bytes *rest)
{
	unsigned type = rest->data[0];

	skip(rest, 1);
	if (type >= FRAME_STREAM_FIRST && type <= FRAME_STREAM_LAST)
		return skip_stream(rest, type);
	switch (type) {
	case FRAME_PADDING:
	case FRAME_PING:
	case FRAME_HANDSHAKE_DONE:
		return true;
	case FRAME_MAX_DATA:
	case FRAME_MAX_STREAMS_BIDI:
	case FRAME_MAX_STREAMS_UNI:
	case FRAME_DATA_BLOCKED:
	case FRAME_STREAMS_BLOCKED_BIDI:
	case FRAME_STREAMS_BLOCKED_UNI:
		return skip_numbers(rest, 1);
	case FRAME_STOP_SENDING:
	case FRAME_MAX_STREAM_DATA:
	case FRAME_STREAM_DATA_BLOCKED:
		return skip_numbers(rest, 2);
	case FRAME_RESET_STREAM:
		return skip_numbers(rest, 3);
	case FRAME_ACK:
	case FRAME_ACK_ECN:
		return skip_ack(rest, type == FRAME_ACK_ECN);
	case FRAME_CRYPTO:
		return skip_numbers(rest, 1) && skip_counted(rest);
	case FRAME_NEW_CONNECTION_ID:
		return skip_new_id(rest);
	case FRAME_CLOSE:
		return skip_numbers(rest, 2) && skip_counted(rest);
	case FRAME_CLOSE_APPLICATION:
		return skip_numbers(rest, 1) && skip_counted(rest);
	default:
		return false;
	}
}

/* QUIC_SPACE_COUNT: no packet that a stranger may send. */
static enum quic_space space_of(uint8_t first)
{
	static const enum quic_space of_long_header[] = {
		QUIC_SPACE_INITIAL, QUIC_SPACE_COUNT, QUIC_SPACE_HANDSHAKE, QUIC_SPACE_COUNT};   /* early data, Retry */

	if (first & LONG_HEADER)
		return of_long_header[first >> 4 & 3];
	return first & KEY_PHASE ? QUIC_SPACE_COUNT : QUIC_SPACE_APPLICATION;
}

bool quic_screen_passes(struct quic_screen *screen, struct bytes header, struct bytes frames)
{
	uint64_t number = 0;

	if (header.size == 0)
		return false;
	enum quic_space space = space_of(header.data[0]);
	size_t size = (header.data[0] & 3) + (size_t)1;
	if (space == QUIC_SPACE_COUNT || header.size <= size)
		return false;
	for (size_t i = header.size - size; i < header.size; i++)
		number = number << 8 | header.data[i];
	if (number < screen->next[space])
		return false;
	while (frames.size > 0)
		if (!skip_frame(&frames))
			return false;
	screen->next[space] = number + 1;
	return true;
}
