/* raw_copy.h - whether the raw records in an output are one whole input. Each record is an arbitrary part of that input. */
#ifndef RECORDS_RAW_COPY_H
#define RECORDS_RAW_COPY_H

#include "core/base/id.h"

/* From COPY_FILTERED on, the state is the first flaw, and is final. */
enum copy_state { COPY_EMPTY, COPY_OPEN, COPY_ENDED, COPY_FILTERED, COPY_SPLIT, COPY_MIXED, COPY_LACKS_PART };

/* Zero-initialised is valid. The owner sets `is_filtered` and `is_split` before the first part. */
struct raw_copy {
	enum copy_state state;
	bool is_filtered;
	bool is_split; /* each record goes to a separate command */
	struct id sender, origin; /* of the last part */
	uint64_t next; /* offset */
};

struct raw_part {
	struct id sender; /* the producer, or the replicated stream */
	struct id origin; /* the process that read the input */
	uint64_t start; /* the offset of the input's first record */
	uint64_t first, end; /* offsets */
};

bool raw_copy_add(struct raw_copy *copy, const struct raw_part *part); /* true: this part causes the first flaw */
void raw_copy_end(struct raw_copy *copy, const struct id *sender); /* its end marker has arrived */

#endif
