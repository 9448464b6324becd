/*
 * vec_wire.h - builders for the commands and queries of a vec, ready to be proposed or asked.
 *
 * Each function appends one command or query to a buffer. Answers are results (result.h). Values are in their stored
 * form (type.h). Indices begin at 0. A command's count is the length after it, unless stated otherwise.
 */
#ifndef COLLECTIONS_VEC_WIRE_H
#define COLLECTIONS_VEC_WIRE_H

#include "core/base/bytes.h"

/* Commands. */
void vec_push_front(struct buffer *out, struct bytes value);
/* DONE with the value removed. NOTHING: the vec is empty. LARGE: the value does not fit a result, and stays. */
void vec_pop(struct buffer *out);
void vec_pop_front(struct buffer *out);
void vec_insert(struct buffer *out, uint64_t index, struct bytes value);   /* index <= length, else RANGE */
void vec_remove(struct buffer *out, uint64_t index);             /* DONE with the value removed; NOTHING: out of range */
void vec_swap(struct buffer *out, uint64_t a, uint64_t b);       /* NOTHING: an index is out of range, or both are equal */
void vec_truncate(struct buffer *out, uint64_t length);          /* NOTHING: the vec is not longer than that */
void vec_extend(struct buffer *out, struct bytes values);        /* values: a sequence (sequence.h) */
void vec_clear(struct buffer *out);                              /* count: values removed */

/* Queries. */
void vec_get(struct buffer *out, uint64_t index);                /* DONE with the value; NOTHING: count is the length */
void vec_len(struct buffer *out);                                /* count */
void vec_index_of(struct buffer *out, struct bytes value);       /* DONE, count: index of the first match; or NOTHING. O(n) */
/* DONE with one value: a sequence (sequence.h). count: 1 if there are more. limit: 0 for as many as an answer holds. */
void vec_list(struct buffer *out, uint64_t from, uint64_t limit);

#endif
