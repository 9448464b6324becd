/*
 * beat_wire.h - the messages of beat.c.
 *
 *     [131, topic, alias, message]     REMEMBER
 *     [132, number, [repeat ...]]      BEAT
 *
 * A repeat is `step` or [step, offset, bytes]. The step is the difference from the previous alias in the list, or from 0,
 * in zigzag encoding.
 */
#ifndef SERVICE_BEAT_WIRE_H
#define SERVICE_BEAT_WIRE_H

#include "consensus/member/group.h"
#include "core/wire/cbor.h"

#define BEAT_MESSAGE_MAX 256 /* bytes of a message that can be remembered */
#define BEAT_REPEATS_MAX 2048 /* in one BEAT */

struct beat_remember {
	enum group_topic topic;
	uint64_t alias; /* 0: the message will not be repeated */
	struct bytes message; /* borrowed */
};

struct blob *beat_wire_remember(const struct beat_remember *remember);
MUST_CHECK enum error beat_wire_decode_remember(struct bytes encoded, struct beat_remember *out); /* ERROR_MALFORMED */

/* The remembered message with this alias, in which `patch` replaces the bytes from `offset` on. */
struct beat_repeat {
	uint64_t alias;
	size_t offset;
	struct bytes patch; /* borrowed; may be empty */
};

/* Zero-initialised, it is empty. */
struct beat_writer {
	struct buffer repeats;
	size_t count;
	uint64_t alias; /* of the last repeat */
};

void beat_wire_add(struct beat_writer *writer, const struct beat_repeat *repeat);
struct blob *beat_wire_finish(struct beat_writer *writer, uint64_t number); /* frees its content, and leaves it empty */

struct beat_reader {
	struct cbor in;
	uint64_t number;
	size_t left;
	uint64_t alias;
};

void beat_wire_open(struct beat_reader *reader, struct bytes encoded); /* borrows it */
/* Returns false at the end, or at an error. Then cbor_end(&reader->in) tells which. */
bool beat_wire_next(struct beat_reader *reader, struct beat_repeat *out);

#endif
