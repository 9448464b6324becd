/*
 * set_wire.h - builders for the commands and queries of a set, ready to be proposed or asked.
 *
 * Each function appends one command or query to a buffer. Answers are results (result.h). Keys are
 * in their stored form (type.h).
 */
#ifndef COLLECTIONS_SET_WIRE_H
#define COLLECTIONS_SET_WIRE_H

#include "core/base/bytes.h"

/* Commands. */
void set_add_many(struct buffer *out, struct bytes keys);        /* keys: a sequence (sequence.h). count: keys that were new */
void set_remove_many(struct buffer *out, struct bytes keys);     /* count: keys that were present */
void set_clear(struct buffer *out);                              /* count: keys removed */

/* Queries. */
void set_has(struct buffer *out, struct bytes key);              /* DONE or NOTHING */
void set_has_all(struct buffer *out, struct bytes keys);         /* DONE: all are present. count: keys that are present */
void set_len(struct buffer *out, struct bytes prefix);           /* count: keys with this prefix */

struct set_list {
	struct bytes prefix;             /* empty: all */
	bool resumes;                    /* begins after the key `after` */
	struct bytes after;
	uint64_t limit;                  /* of keys; 0: as many as an answer holds */
};
/* DONE with one value: a sequence (sequence.h) in ascending order. count: 1 if there are more keys. */
void set_list(struct buffer *out, const struct set_list *list);

#endif
