/*
 * failure_texts.h - `last_error` of the newest failed records of a consumer group.
 *
 * The list is a byte string, the oldest failure first: offset [8], size [2], text. Its numbers are big-endian.
 */
#ifndef LEDGER_FAILURE_TEXTS_H
#define LEDGER_FAILURE_TEXTS_H

#include "core/base/bytes.h"

#define FAILURE_TEXTS_MAX 256 /* with CHECKPOINT_RECORDS_MAX, keeps a checkpoint below the size limit of a command */

bool failure_texts_are_valid(struct bytes list);
struct bytes failure_texts_get(struct bytes list, uint64_t offset); /* borrows from the list; empty: none */
/* Replaces the record's text, and evicts the oldest from a full list. text: copied, up to WORK_ERROR_MAX; empty: none. */
void failure_texts_set(struct buffer *list, uint64_t offset, struct bytes text);

typedef bool failure_test(const void *self, uint64_t offset);
/* Appends the texts of the records that pass the test to *out. */
void failure_texts_select(struct bytes list, failure_test *is_failed, const void *self, struct buffer *out);

#endif
