/*
 * map_wire.h - builders for the commands and queries of a map, ready to be proposed or asked.
 *
 * Each function appends one command or query to a buffer. Answers are results (result.h). Keys and values are
 * in their stored form (type.h).
 *
 * The revision of a key identifies the command that last wrote it. Revisions grow, have 16 digits, and are exact as a double.
 * A map has none until a command or query needs them.
 */
#ifndef COLLECTIONS_MAP_WIRE_H
#define COLLECTIONS_MAP_WIRE_H

#include "core/base/bytes.h"
#include "core/wire/skill.h"
#include "stores/collections/result.h"
#include "stores/values/type.h"

/* Commands. DONE; count is 1 if the key was new, else 0 with the value that was replaced. */
void map_put(struct buffer *out, struct bytes key, struct bytes value);
/* pairs: a sequence (sequence.h) of alternating keys and values; the last of equal keys wins. count: keys that were new. */
void map_put_many(struct buffer *out, struct bytes pairs);
void map_remove_many(struct buffer *out, struct bytes keys);     /* count: keys that were present */
void map_clear(struct buffer *out);                              /* count: entries removed */

struct map_swap {
	struct bytes key;
	bool has_expected;               /* else: the key must be absent */
	bool has_replacement;            /* else: the key is removed */
	struct bytes expected;
	struct bytes replacement;
};
/* DONE: the entry was as expected; count is 1 unless it was absent and stays so. MISMATCH: with the present value, if any. */
void map_cas(struct buffer *out, const struct map_swap *swap);
/*
 * Adds a number, given as text, as values/sum.h does. The key keeps its TTL or lease. DONE with the sum. MISMATCH: there is no
 * sum; with the present value, if any. Needs SKILL_V0_8. In a map of JSON values, the member that accepts the command turns it
 * into MAP_EXACT_INCREMENT, which has the same fields, and also gives MISMATCH for sum_rounds_integer.
 */
void map_increment(struct buffer *out, struct bytes key, struct bytes by);
/* Like MAP_EXACT_INCREMENT, but a key that it creates gets this TTL, in msec. Needs SKILL_V0_9. */
void map_increment_expiring(struct buffer *out, struct bytes key, struct bytes by, uint64_t ttl);

/* One line of a transaction. */
enum map_step_kind {
	MAP_STEP_IS,                     /* conditions: the key has this value, */
	MAP_STEP_HAS,                    /* is there, */
	MAP_STEP_ABSENT,                 /* is not */
	MAP_STEP_PUT,                    /* changes */
	MAP_STEP_DELETE,
	MAP_STEP_REVISION                /* a condition, only for map_txn: the key has this revision; 0: it is absent */
};
struct map_step {
	enum map_step_kind kind;
	struct bytes key;
	struct bytes value;              /* IS, PUT; REVISION: a stored u64 */
};
static inline bool map_step_changes(enum map_step_kind kind)
{
	return kind == MAP_STEP_PUT || kind == MAP_STEP_DELETE;
}
void map_step_put(struct buffer *steps, const struct map_step *step);
/* Takes the first step off. false: the end; if *steps is not empty then, the rest is malformed. */
bool map_step_next(struct bytes *steps, struct map_step *out);
/*
 * steps: conditions, then changes, which all happen in one moment if all conditions hold. DONE; count: changes that were not there
 * already. MISMATCH; count: how many conditions held before the one that did not, with the present value, if any.
 */
void map_transaction(struct buffer *out, struct bytes steps);

/* A transaction with its options. */
struct map_txn {
	struct buffer steps;             /* the owner frees it */
	uint64_t ttl;                    /* msec, for the keys that it writes; 0: none */
	bool wants_revision;             /* in the result: of the keys that it wrote, or of the key whose condition failed */
	uint64_t reads_step;             /* not 0: the next request is a query for the key of this step, counted from 1 */
	uint64_t respelled;              /* steps, since the last command */
};
/* Appends its next request. */
void map_txn_encode(const struct map_txn *txn, struct buffer *out);
/*
 * Applies result_respells to the condition that failed, after reading a value that the result left out. If that helps, it
 * reads and respells the later conditions too, so that they cost no command each.
 * Returns true if another request follows. Otherwise *result is that of the transaction.
 */
bool map_txn_respell(struct map_txn *txn, enum type value_type, struct result *result);

/* Queries. */
void map_get(struct buffer *out, struct bytes key);              /* DONE with the value, or NOTHING */
void map_get_revision(struct buffer *out, struct bytes key);     /* the same, with result.revision */
void map_len(struct buffer *out, struct bytes prefix);           /* count: keys with this prefix */

/* With MAP_REVISED_PAIRS, a stored u64 follows each pair. */
enum map_parts { MAP_KEYS = 2, MAP_VALUES = 4, MAP_PAIRS = MAP_KEYS | MAP_VALUES, MAP_REVISED_PAIRS = MAP_PAIRS | 8 };
struct map_list {
	struct bytes prefix;             /* of keys; empty: all */
	bool resumes;                    /* begins after the key `after` */
	struct bytes after;
	uint64_t limit;                  /* of entries; 0: as many as an answer holds */
	enum map_parts parts;
};
/* DONE with one value: a sequence (sequence.h) in key order. count: 1 if there are more entries. */
void map_list(struct buffer *out, const struct map_list *list);

#endif
