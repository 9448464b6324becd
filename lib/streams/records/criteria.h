/*
 * criteria.h - which records of a stream a subscriber wants. The consumer writes them into its SUBSCRIBE, and the producer
 * reads and applies them, so that unwanted records never travel.
 *
 *     [[1, prefix], [kind, path, value], ...]      all of them have to hold
 *
 * A condition on an array holds if it holds for an element, and CRITERION_NOT_EQUAL if no element is equal.
 */
#ifndef STREAMS_CRITERIA_H
#define STREAMS_CRITERIA_H

#include "core/base/bytes.h"
#include "core/base/error.h"

#define CRITERIA_MAX 8             /* conditions */
#define CRITERIA_SIZE_MAX 4096     /* bytes of all conditions together, encoded */

enum criterion_kind {
	CRITERION_PREFIX = 1,      /* the record begins with `value` */
	CRITERION_FIELD = 2,       /* json_field_equals(record, path, value); the path is not empty */
	/* The following need SKILL_V0_7. */
	CRITERION_NOT_EQUAL = 3,   /* CRITERION_FIELD does not hold; only this kind matches a record without the field */
	/* If `value` is a number (decimal.h), the field must spell one too. Otherwise it must be a string, and bytes are compared. */
	CRITERION_LESS = 4,
	CRITERION_AT_MOST = 5,
	CRITERION_GREATER = 6,
	CRITERION_AT_LEAST = 7,
	CRITERION_WILDCARD = 8     /* the text of json_field_next matches the pattern `value` (wildcard.h) */
};

struct criterion {
	enum criterion_kind kind;
	struct bytes path;
	struct bytes value;
};

/* Appends 1 to CRITERIA_MAX conditions. ERROR_FULL: more than CRITERIA_SIZE_MAX bytes. */
MUST_CHECK enum error criteria_encode(const struct criterion *criterion, size_t count, struct buffer *out);

/* Returns a condition that excludes one of the others, or NULL. Two values of a field count, although an array could have both. */
const struct criterion *criteria_find_conflict(const struct criterion *criterion, size_t count);

struct criteria;

/* encoded: copied, not empty. ERROR_MALFORMED: not of the form above, or of a kind that we do not know. */
MUST_CHECK enum error criteria_new(struct bytes encoded, struct criteria **out);
void criteria_free(struct criteria *criteria);   /* NULL is fine */

struct criteria *criteria_copy(const struct criteria *criteria);  /* NULL gives NULL */
struct bytes criteria_bytes(const struct criteria *criteria);     /* encoded, borrowed; NULL gives none */
size_t criteria_memory(const struct criteria *criteria);          /* bytes, with its compiled patterns; NULL gives 0 */

/* These treat the conditions as a set, which is sorted by kind, path and value. NULL is the empty set. */
size_t criteria_count(const struct criteria *criteria);
const struct criterion *criteria_at(const struct criteria *criteria, size_t index);
int criteria_compare(const struct criteria *a, const struct criteria *b);   /* as memcmp */
bool criteria_equal(const struct criteria *a, const struct criteria *b);

uint64_t criteria_needs(struct bytes encoded);   /* the capabilities that decoding needs; 0 if it is empty or malformed */
/*
 * Returns a new filter that version 0.6 can decode, to store in place of one that it cannot. It has a hash of the set, and
 * matches no real record.
 */
struct criteria *criteria_placeholder(const struct criteria *criteria);

bool criteria_match(const struct criteria *criteria, struct bytes record);   /* NULL matches every record */
struct bytes criteria_skip_bom(struct bytes record);   /* the record without a leading byte-order mark */

#endif
