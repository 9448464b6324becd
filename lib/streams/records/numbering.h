/* numbering.h - the numbers that an application gives to its JSON records. They rise, and may have gaps. */
#ifndef STREAMS_NUMBERING_H
#define STREAMS_NUMBERING_H

#include "core/base/bytes.h"

#define NUMBERING_MAX ((uint64_t)INT64_MAX) /* the lowest number is 1 */
#define NUMBERING_TEXT_SIZE 256

enum numbering_fault {
	NUMBERING_OK,
	NUMBERING_BLANK,
	NUMBERING_NO_OBJECT,
	NUMBERING_NO_FIELD,
	NUMBERING_NO_NUMBER,
	NUMBERING_NOT_RISING
};

/* Checks one input. The caller sets `field`, and zeroes the rest. */
struct numbering {
	struct bytes field; /* a path as in json_field.h; borrowed */
	enum numbering_fault fault; /* final */
	uint64_t count; /* of the records before the fault */
	uint64_t last; /* the number of the last of those */
	uint64_t refused; /* the number that did not rise */
};

/* The first records of a batch. */
struct numbered_part {
	uint64_t count;
	size_t size; /* bytes */
	uint64_t last; /* the highest number; 0: the part is empty */
};

/*
 * Checks the next batch (records.h), and returns the part that may be published. That ends before a fault. It also ends
 * below a number that does not rise, so that the corrected input can still publish that record.
 */
struct numbered_part numbering_check(struct numbering *numbering, struct bytes records);
/* Returns the part of a checked batch whose numbers are at most `most`. */
struct numbered_part numbering_up_to(struct bytes field, struct bytes records, uint64_t most);
void numbering_describe(const struct numbering *numbering, char out[NUMBERING_TEXT_SIZE]); /* its fault */

#endif
