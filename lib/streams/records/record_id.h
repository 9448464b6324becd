/*
 * record_id.h - the ids by which a replicated stream recognises a record that is published again.
 *
 * An id is the first 128 bits of the BLAKE3 hash of its text. A list of ids is their concatenation. A mask has one bit for
 * each id of a list, lowest bit first; missing bytes count as zeros.
 */
#ifndef STREAMS_RECORD_ID_H
#define STREAMS_RECORD_ID_H

#include "core/base/blob.h"

#define RECORD_ID_SIZE 16
#define RECORD_ID_COST (RECORD_ID_SIZE + 1) /* bytes of a command for each id, with its share of the mask */
#define RECORD_ID_TEXT_SIZE 256

struct record_id {
	uint8_t byte[RECORD_ID_SIZE];
};

enum record_id_fault { RECORD_ID_OK, RECORD_ID_NO_OBJECT, RECORD_ID_NO_FIELD, RECORD_ID_BAD_VALUE };

/* Reads the ids of one input. The caller sets `field`, and zeroes the rest. */
struct record_id_reader {
	struct bytes field; /* a path as in json_field.h; borrowed */
	enum record_id_fault fault; /* final */
	uint64_t count; /* of the records before the fault */
};

struct record_id record_id_of(struct bytes text);
struct record_id record_id_derive(struct record_id id, struct bytes tail); /* an id that covers both */
struct record_id record_id_at(struct bytes list, size_t n);
void record_id_append(struct buffer *list, struct record_id id);

/*
 * Appends the ids of the next batch (records.h) to *list, up to a fault. Returns the records that have one.
 * The field must be a number or a string that is not empty. Its text is the id, so 7 equals "7".
 */
struct bytes record_id_read(struct record_id_reader *reader, struct bytes records, struct buffer *list);
void record_id_describe(const struct record_id_reader *reader, char out[RECORD_ID_TEXT_SIZE]); /* its fault */

bool record_mask_has(struct bytes mask, size_t n);
void record_mask_set(struct buffer *mask, size_t n); /* extends it as far as needed */
size_t record_mask_count(struct bytes mask);
/* Appends the records of a batch that are not in the mask to *out. */
void record_mask_omit(struct bytes mask, struct bytes records, struct buffer *out);

#endif
