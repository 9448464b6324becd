/*
 * failure_texts.h - the causes of the newest failures of a consumer group.
 *
 * The list is a byte string, the oldest failure first. Its numbers are big-endian. An item has one of two forms:
 *
 *      offset [8], size [2], text
 *      offset [8], size + 0x8000 [2], is retried [1], time [8], size of the host [1], host, text       needs version 0.9
 */
#ifndef LEDGER_FAILURE_TEXTS_H
#define LEDGER_FAILURE_TEXTS_H

#include "core/base/bytes.h"
#include "core/base/time.h"

#define FAILURE_TEXTS_MAX 256 /* with CHECKPOINT_RECORDS_MAX, keeps a checkpoint below the size limit of a command */

struct failure_cause { /* its bytes are borrowed, and may be empty */
	struct bytes text; /* `last_error` */
	msec time; /* since 1970; 0: unknown, and the rest is unset */
	struct bytes host; /* of the member; at most ENTRY_HOST_MAX bytes */
	bool is_retried; /* the record has attempts left */
};

bool failure_texts_are_valid(struct bytes list);
bool failure_texts_have_times(struct bytes list); /* an item has the second form */
struct failure_cause failure_texts_get(struct bytes list, uint64_t offset); /* borrows from the list; zeroed: none */
/*
 * Replaces the record's cause; a zeroed one removes it. Its text is copied up to WORK_ERROR_MAX. A full list evicts its oldest
 * retried record. If it has none, it evicts its oldest item, but not for a retried record.
 */
void failure_texts_set(struct buffer *list, uint64_t offset, struct failure_cause cause);

typedef bool failure_test(const void *self, uint64_t offset, bool is_retried);
/* Appends the items that pass the test to *out. */
void failure_texts_select(struct bytes list, failure_test *is_current, const void *self, struct buffer *out);
/* Removes the items that fail the test, or are in the mask (record_id.h) by their position. */
void failure_texts_prune(struct buffer *list, struct bytes mask, failure_test *is_current, const void *self);
/* Adds the items of `earlier` that `later` does not continue with to the mask. Returns the rest of `later`. */
struct bytes failure_texts_compare(struct bytes earlier, struct bytes later, struct buffer *mask);
bool failure_texts_next_offset(struct bytes *rest, uint64_t *out); /* false: the list has ended */

#endif
