/*
 * work.h - what clients do to a collection in the simulator, and a model of the correct outcome.
 *
 *      work_draw.c       operations drawn at random, all verbs of a kind, on few keys; their form on the wire
 *      work_model.c      the content as a plain array, and the result of every operation on it
 *      work_hold.c       the same of holds and times to live (collections/lease.h), and what the leader makes of time
 *      work_restore.c    the same of restores (collections/staging.h)
 *      work_job.c        the same of stamps and conditional pushes (collections/pqueue_stamp.h, pqueue_intake.h)
 *      work_history.c    what clients saw, key by key, for linear_check
 *      workload.c        the content after every position of every lineage; the state that members replicate
 *
 * Values are numbers, and each is written only once. On the wire a value is eight bytes, and then as many others as
 * its number says. A map with increments has decimal values instead.
 */
#ifndef TESTS_SIM_WORK_H
#define TESTS_SIM_WORK_H

#include "core/base/rng.h"
#include "stores/collections/collection.h"
#include "stores/collections/lease.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/result.h"
#include "tests/sim/work/linear.h"

#define WORK_NONE LINEAR_NONE
#define WORK_MANY 4
#define WORK_PRIORITIES 8
#define WORK_KEYS_MAX 64
#define WORK_AMOUNT_SHIFT 28             /* an increment adds its value shifted by this, so no sum equals a value that is put */

struct work_shape {
	struct collection_shape shape;
	uint64_t keys;                   /* 0 .. keys - 1 */
	size_t ballast;                  /* most bytes in a value after its number; < 62 KiB */
	bool holds;                      /* some entries are held, or have a time to live: mostly the last WORK_QUIET keys, */
	bool restores;                   /* some commands restore a backup */
	bool increments;                 /* map: some commands add to a value */
};
#define WORK_QUIET 4                     /* which others seldom touch, so that time can tell */

enum work_verb {
	WORK_PUT, WORK_PUT_MANY, WORK_REMOVE, WORK_REMOVE_MANY, WORK_CLEAR, WORK_CAS, WORK_TRANSACTION, WORK_INCREMENT,
	WORK_PUSH, WORK_PUSH_FRONT, WORK_POP, WORK_POP_FRONT, WORK_INSERT, WORK_REMOVE_AT, WORK_SWAP, WORK_TRUNCATE,
	WORK_SET_PRIORITY, WORK_SET_VALUE, WORK_REMOVE_RANGE, WORK_TAKE_MIN, WORK_TAKE_MAX,
	WORK_HOLD, WORK_PUT_FOR, WORK_RENEW, WORK_END, WORK_BACK,
	WORK_RELEASE, WORK_PASS,                /* by the leader */
	WORK_RESTORE_BEGIN, WORK_RESTORE_PART, WORK_RESTORE_COMMIT, WORK_RESTORE_END,
	/* queries */
	WORK_GET, WORK_LEN, WORK_RANK, WORK_LIST, WORK_HAS_ALL, WORK_GET_AT, WORK_LAST, WORK_INDEX_OF, WORK_MIN, WORK_MAX, WORK_HELD,
	WORK_VERBS
};

struct work_item {
	unsigned priority;               /* pqueue; below WORK_PRIORITIES */
	uint64_t key;                    /* map, set, pqueue */
	uint64_t value;
	bool is_held;
	struct lease hold;
	bool is_due, is_fresh;           /* it goes at this age of the store; fresh: so long after time next passes */
	uint64_t due;
	int64_t kept_at;                 /* usec: when the last command was sent that keeps it for some time */
	uint64_t kept_for;               /* msec */
};

struct work_op {
	enum work_verb verb;
	struct work_item with;           /* its arguments; a CAS with value WORK_NONE removes */
	uint64_t expected;               /* of a CAS or a transaction; WORK_NONE: nothing there */
	uint64_t index, other;           /* vec: positions, or a new length; other: limit of a list, 0: none */
	struct pqueue_range range;       /* bounds only, */
	unsigned low, high;              /* their priorities */
	bool descending;
	size_t many;
	struct work_item item[WORK_MANY];    /* in a transaction, those with value WORK_NONE are removed */
	struct lease hold;                /* by whom, how often renewed, for how long, how many tries at most */
	uint64_t span;                   /* msec: to live, to rest, or that have passed */
	bool absent, highest, undone, failed;
	msec wall;                       /* pqueue: of its stamp; 0: it has none */
	uint8_t status;                  /* WORK_BACK: of the attempt; 0: none */
	bool has_report;                 /* WORK_PUT_MANY: it is wrapped in pqueue_push_with, */
	unsigned conditions;             /* with these */
	uint64_t restore;                /* its id, which determines the backup; `index` is the number of a part */
	bool is_timeout;                 /* the leader ends the restore */
	int64_t sent_at;                 /* usec */
};

/* ---- drawing ---- */

struct work_content;
struct work_moment {
	uint64_t first;                  /* of WORK_MANY values that nobody else writes */
	int64_t now;                     /* usec */
};
/* seen: the content as some client may have seen it. */
struct work_op work_draw_command(struct rng *rng, const struct work_shape *shape, const struct work_content *seen,
	const struct work_moment *moment);
struct work_op work_draw_query(struct rng *rng, const struct work_shape *shape, const struct work_content *seen);
void work_encode(const struct work_shape *shape, const struct work_op *op, struct buffer *out);
/* The first item whose hold the leader is about to end at `now` (usec); none: the count. */
size_t content_find_late(const struct work_content *seen, int64_t now);
/* Makes op one that has to do with holds. op has been drawn for a shape that holds, and has a sent_at. */
void work_draw_hold(struct rng *rng, const struct work_shape *shape, const struct work_content *seen, struct work_op *op);
void work_encode_hold(const struct work_shape *shape, const struct work_op *op, struct buffer *out);
/* Reads a command that the leader made of time. */
struct work_op work_read_due(struct bytes command);
/* What a snapshot has of an entry beside its value, and of the age: items for state_ops.restore, in their order. */
void work_restore_holds(const struct work_shape *shape, const struct work_content *content, const struct state *state);

void work_put_key(uint64_t key, struct buffer *out);
void work_put_value(const struct work_shape *shape, uint64_t value, struct buffer *out);
void work_put_priority(const struct work_shape *shape, unsigned priority, struct buffer *out);
/* The inverse of the functions above. For anything else, returns WORK_NONE, or a key or priority outside the range. */
uint64_t work_key_of(struct bytes key);
uint64_t work_value_of(const struct work_shape *shape, struct bytes value);

/* ---- the model ---- */

struct work_staging {
	uint64_t restore;                /* 0: none is in progress */
	uint64_t parts;
	bool is_committed;
	int64_t progress_at;             /* usec: when the last command that advanced it was sent */
};

struct work_content {
	struct work_staging staging;
	struct work_item *item;          /* map, set: by key; vec: as it is; pqueue: by priority, then key */
	size_t count, capacity;
	uint64_t age;                    /* msec that have passed for entries with a time to live */
	uint64_t serial;                 /* pqueue: the counter of fencing tokens */
};

struct work_result {
	const char *early;               /* NULL, or what went before its time */
	uint64_t token;                  /* 0: none */
	enum outcome outcome;
	uint64_t count;
	size_t values;
	struct buffer value[RESULT_VALUES_MAX];
};

void work_content_fini(struct work_content *content);
void work_result_fini(struct work_result *result);
/* Carries out op on the model: sets the content and the result that are correct. */
void work_apply(const struct work_shape *shape, struct work_content *content, const struct work_op *op,
	struct work_result *result);
size_t work_find(const struct work_content *content, uint64_t key);   /* returns count if the key is not there */
bool work_is_result(const struct work_result *expected, const struct result *result);

/* ---- stamps and conditional pushes of a pqueue ---- */

/* Sometimes adds a stamp or conditions to op. */
void work_draw_job(const struct work_content *seen, const struct work_moment *moment, struct work_op *op);
/* Like work_encode, with the stamp or the conditions. */
void work_encode_job(const struct work_shape *shape, const struct work_op *op, struct buffer *out);
uint64_t work_take_token(struct bytes *result);   /* 0: it has none */
void work_restore_serial(uint64_t serial, const struct state *state);

/* ---- restores ---- */

bool work_is_restore(const struct work_op *op);
/* Sometimes turns op into a step of a restore. */
void work_draw_restore(struct rng *rng, const struct work_content *seen, const struct work_moment *moment, struct work_op *op);
void work_encode_restore(const struct work_shape *shape, const struct work_op *op, struct buffer *out);
bool work_read_timeout(struct bytes command, struct work_op *out);    /* false: another command of the leader */
void work_apply_restore(const struct work_shape *shape, struct work_content *content, const struct work_op *op,
	struct work_result *result);
/* The content that a restore leaves; the caller frees it. */
struct work_content work_restored(const struct work_shape *shape, uint64_t restore);
/* Adds the staging area to a state that has all its other items. */
void work_restore_staging(const struct work_shape *shape, const struct work_staging *staging, const struct state *state);

/* ---- histories ---- */

struct work_seen {
	struct work_op op;
	uint64_t client;
	int64_t invoked, returned;       /* LINEAR_PENDING: nobody knows whether it was carried out, or with what result */
};
/* Adds to the history what an operation says about each key. result: ignored if the operation is pending. */
void work_project(const struct work_shape *shape, const struct work_seen *seen, const struct result *result,
	struct linear_history *history);
/* To be called after everything was added. */
void work_project_end(const struct work_shape *shape, struct linear_history *history);

#endif
