/* raw_copy.h - whether the raw records in an output are one whole input. Each record is an arbitrary part of that input. */
#ifndef RECORDS_RAW_COPY_H
#define RECORDS_RAW_COPY_H

#include "core/base/id.h"
#include "streams/records/record_form.h"

/* COPY_OTHER: no record so far is raw. From COPY_FILTERED on, the state is the first flaw, and is final. */
enum copy_state { COPY_EMPTY, COPY_OTHER, COPY_OPEN, COPY_FILTERED, COPY_SPLIT, COPY_MIXED, COPY_LACKS_PART, COPY_UNVERIFIED };

/* Zero-initialised is valid. The owner sets the output and the two flags before any call. */
struct raw_copy {
	enum copy_state state;
	enum record_form output; /* as for record_form_judge; an output with separators is no copy, and has no flaws */
	bool is_filtered;
	bool is_split; /* each record goes to a separate command */
	struct id sender; /* the producer, or the replicated stream */
	uint64_t first, next, done; /* offsets: of the copy's start and end, and the sender's last form_span.done */
};

/* For the records from offset `first` up to `end`. Returns true if they cause the first flaw. */
bool raw_copy_add(struct raw_copy *copy, const struct id *sender, struct form_span span, uint64_t first, uint64_t end);
/* For any other news of a sender whose next offset is `end`. */
void raw_copy_update(struct raw_copy *copy, const struct id *sender, struct form_span span, uint64_t end);
bool raw_copy_is_unfinished(const struct raw_copy *copy); /* and has no other flaw */

#endif
