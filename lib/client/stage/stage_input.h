/*
 * stage_input.h - the consecutive source records that a stage has received, with a cursor at the start of its next batch.
 *
 * Records before the cursor stay until they are released, because a batch that is halved needs them again.
 */
#ifndef STAGE_STAGE_INPUT_H
#define STAGE_STAGE_INPUT_H

#include "core/base/list.h"
#include "streams/protocol/streams.h"

/* One CONSUMER_BATCH. */
struct stage_chunk {
	struct list place;
	uint64_t first, end; /* offsets */
	struct blob *message;
	struct bytes records; /* inside the message */
	struct bytes compressed; /* their form on the link, which the message also holds; empty: they arrived plain */
	struct stamp stamp;
	uint64_t checksum; /* of its last record */
	struct form_span forms;
	void *metadata;
	link_id link;
	msec arrived_at;
};

/* The owner may read every field. It must not be moved. */
struct stage_input {
	struct list chunks;
	struct stage_chunk *current; /* at the cursor; NULL: the cursor is at the end */
	struct list *uncredited; /* the first chunk whose sender awaits its credit; &chunks: none */
	struct bytes rest; /* of the current chunk's records, from the cursor on */
	uint64_t cursor, end; /* offsets */
	size_t unread; /* bytes from the cursor on */
	uint64_t checksum; /* of the record before `end`: that of records/resume_cursor.h, XOR stamp.stored; 0: unknown */
};

void stage_input_init(struct stage_input *input, uint64_t offset);
void stage_input_fini(struct stage_input *input); /* leaves it empty and valid */

/* batch: unfiltered, and starts at input->end. Its message and the metadata, which may be NULL, are taken. */
void stage_input_add(struct stage_input *input, msec now, const struct streams_fact *batch, void *metadata);
/* Moves the cursor over records of the current chunk, which have `size` bytes with their heads. */
void stage_input_advance(struct stage_input *input, uint64_t count, size_t size);
uint64_t stage_input_checksum(const struct stage_input *input, uint64_t offset); /* of a record that is not released */
bool stage_input_ends_with(const struct stage_input *input, const struct stamp *stamp, struct bytes record); /* by checksum */
void stage_input_rewind(struct stage_input *input, uint64_t offset); /* it must not be released */
void stage_input_release(struct stage_input *input, uint64_t offset); /* frees the credited chunks before it */
/* Returns the next chunk whose credit is due, once each, or NULL. read_ahead: bytes that may wait after the cursor. */
const struct stage_chunk *stage_input_credit(struct stage_input *input, size_t read_ahead);

#endif
