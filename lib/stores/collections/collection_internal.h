/*
 * collection_internal.h - what the kinds of collections share.
 */
#ifndef COLLECTIONS_COLLECTION_INTERNAL_H
#define COLLECTIONS_COLLECTION_INTERNAL_H

#include "stores/tree/tree.h"
#include "stores/collections/change.h"
#include "stores/collections/collection.h"
#include "stores/collections/result.h"
#include "stores/collections/lease_expiry.h"
#include "core/base/queue.h"
#include "core/wire/cbor.h"
#include "core/work/retry_policy.h"
#include "stores/outcomes/job_table.h"
#include "stores/outcomes/outcome_wire.h"

#define PART_BIT(part) (1u << (part))
#define WITH_PRIORITY PART_BIT(PART_PRIORITY)
#define WITH_KEY PART_BIT(PART_KEY)
#define WITH_VALUE PART_BIT(PART_VALUE)

/* Commands and queries are [op, argument, ...]; op is an index into the tables of the kind. */
enum map_op { MAP_PUT, MAP_PUT_MANY, MAP_REMOVE, MAP_REMOVE_MANY, MAP_CLEAR, MAP_CAS, MAP_TRANSACTION };
enum set_op { SET_ADD, SET_ADD_MANY, SET_REMOVE, SET_REMOVE_MANY, SET_CLEAR };
/* Of map and set; the last is only of map. */
enum keyed_query { KEYED_GET, KEYED_LEN, KEYED_RANK, KEYED_LIST, KEYED_HAS_ALL, KEYED_TTL, KEYED_REVISION };
/* Those of lease.h, for map, set and pqueue. */
enum hold_op {
	HOLD_PUT = 32, HOLD_RENEW, HOLD_RELEASE, HOLD_END, HOLD_TAKE, HOLD_BACK, HOLD_PUT_FOR, HOLD_PASS,
	HOLD_CLAIM, HOLD_JOIN, HOLD_LIFETIME,
	HOLD_PUSH_JOBS, HOLD_RETRY,
	HOLD_OPS_END
};
/* staging.h; of all kinds */
enum staging_op { STAGING_BEGIN = 45, STAGING_PART, STAGING_COMMIT, STAGING_END, STAGING_FILL = 128 };
enum job_op {   /* of pqueue */
	JOB_STAMP = 49, JOB_PUSH_WITH, JOB_ADD, JOB_FAIL, JOB_GATED, JOB_TIME, JOB_DISMISS, JOB_RENEW_FOR,
	JOB_GOVERNED, JOB_FAIL_WITH, JOB_RETRY_NOW, JOB_PAUSE, JOB_RESUME, JOB_CLAIM_MORE, JOB_SETTLE,
	JOB_EXCHANGE = 80,   /* 64 to 79 are for maps */
	JOB_JITTERED, JOB_AMEND, JOB_END_LEASES
};
enum revision_op { REVISION_STAMP = 64, REVISION_TRANSACTION };   /* of map */
enum { MAP_INCREMENT = 66, MAP_EXACT_INCREMENT, MAP_EXPIRING_INCREMENT };
enum vec_op {
	VEC_PUSH, VEC_PUSH_FRONT, VEC_POP, VEC_POP_FRONT, VEC_INSERT, VEC_REMOVE, VEC_SWAP, VEC_TRUNCATE, VEC_EXTEND,
	VEC_CLEAR
};
enum vec_query { VEC_GET, VEC_LAST, VEC_LEN, VEC_INDEX_OF, VEC_LIST };
enum cell_op { CELL_SET, CELL_CLEAR, CELL_CAS };
enum once_op { ONCE_SET };
enum single_query { SINGLE_GET };                                                   /* of cell and once */
enum pqueue_op {
	PQUEUE_PUSH, PQUEUE_PUSH_MANY, PQUEUE_SET_PRIORITY, PQUEUE_SET_VALUE, PQUEUE_CAS, PQUEUE_REMOVE, PQUEUE_REMOVE_MANY,
	PQUEUE_REMOVE_RANGE, PQUEUE_TAKE_MIN, PQUEUE_TAKE_MAX, PQUEUE_CLEAR
};
enum pqueue_query {
	PQUEUE_GET, PQUEUE_LEN, PQUEUE_MIN, PQUEUE_MAX, PQUEUE_LIST, PQUEUE_HELD, PQUEUE_CLAIMED, PQUEUE_FAILURES,
	PQUEUE_ERRORS, PQUEUE_STATUS, PQUEUE_PAUSE, PQUEUE_COUNT, PQUEUE_DELAYED, PQUEUE_IDLE, PQUEUE_QUERIES
};

/* A queue is ungoverned until its first command of pqueue_control.h, and so long its snapshots are those of 0.7. */
enum queue_mode { QUEUE_UNGOVERNED, QUEUE_GOVERNED, QUEUE_ON_HOLD };

/* The first byte of a value in `holds`, and the mark of its entry, is an enum lease_state or one of these. */
enum hold_tag { HOLD_TAG_CLAIMED = 4, HOLD_TAG_REVOKED, HOLD_TAG_SHARED };
#define HOLDS_OF_CLAIMS (TREE_MARK(HOLD_TAG_CLAIMED) | TREE_MARK(HOLD_TAG_REVOKED))
#define HOLDS_THAT_EXPIRE (TREE_ALL_MARKS & ~(TREE_MARK(LEASE_FAILED) | TREE_MARK(LEASE_QUEUED)))
struct hold_counts {
	uint64_t of_tag[HOLD_TAG_SHARED];
	uint64_t retrying;           /* QUEUED leases whose job has a delay */
};

/* What the leader has seen of holds, and since when: see collection_expiry.c. */
struct hold_clock {
	struct lease_expiry silence;      /* of holders */
	size_t shared_at;            /* the next holder to check, if the key at silence.at has several */
	msec commit_took;            /* from proposing the last HOLD_PASS until it was applied */
	msec passed_at;              /* from when on time is counted; 0: it is not */
	bool passes;                 /* what has passed is on its way into the log, since passed_at; */
	uint64_t passed;             /* then: so many had been carried out before */
	msec sweep_sent_at;          /* of an outcome_sweep that is not applied yet; 0: none */
	msec sweeps_done_from;       /* done jobs alone cause no earlier sweep */
};

struct collection {
	const struct kind *kind;
	struct collection_shape shape;
	uint64_t capacity;           /* in force; the content may exceed it; 0: none */
	bool is_capacity_edited;
	struct retry_policy policy;  /* pqueue: the settings in the log */
	struct tree tree;            /* the content: key to value; pqueue: see pqueue.c; vec, cell, once: empty keys */
	struct tree order;           /* pqueue: by priority, then key, without those that are held; others: empty */
	struct tree holds;           /* key to struct hold: see lease.c; mostly empty */
	struct hold_counts held;     /* pqueue: derived from `holds` */
	struct tree due;             /* key to the age at which it goes: these three see collection_expiry.c; mostly empty */
	struct tree by_due;
	uint64_t age;                /* msec */
	uint64_t serial;             /* the counter of pqueue_stamp.h or map_revision.c; 0: it has none */
	uint64_t base_revision;      /* map: of the entries without a tag; 0: it has no revisions yet */
	uint64_t next_revision;      /* map: of the command that is being applied; not part of the content */
	struct tree suspects;        /* pqueue: see pqueue_workers.c */
	uint64_t evictions;          /* pqueue: since the last pqueue_dismiss */
	enum queue_mode mode;        /* pqueue; for these three, see pqueue_control.c */
	uint64_t finished;
	struct tree errors;
	struct job_table plans;      /* pqueue: see pqueue_schedule.c */
	struct job_table done;       /* pqueue: see pqueue_outcome.c */
	msec keep_done;              /* the setting in the log; 0: none */
	bool is_keep_done_logged;
	struct staging *staging;     /* the restore in progress (staging.h), or NULL */
	struct hold_clock clock;     /* not part of the content; nor is this: */
	uint64_t passed;             /* how often time has passed here */
	msec now, aged_at;           /* nor these: this member's time, now and when `age` last grew; 0: unknown */
	bool is_cleared;             /* not replicated: see pqueue_is_cleared */
	struct state_group group;    /* pqueue; neither this nor the rest is replicated */
	struct queue waits;          /* see pqueue_waits.c */
	msec loaded_at;              /* the first value of `now` */
	struct id last_worker;       /* see workers_note */
	msec last_worker_until;
	size_t page_max;             /* bytes; see limit_pages in state.h; 0: not set */
};

/* One command while it is applied. */
struct call {
	struct collection *self;
	struct cbor in;              /* after the op */
	struct buffer *result;
	struct buffer *changes;      /* NULL: nobody watches */
	bool keeps_lifetime;         /* set by lease_with_lifetime: keys that are written keep their TTL or lease, */
	uint64_t ttl;                /* or get this TTL in msec; 0: none */
	msec wall;                   /* set by pqueue_stamp; 0: the command has no stamp */
	bool is_gated;               /* set by pqueue_gated */
	struct bytes records;        /* set by outcome_push, which also sets `wall` */
	struct bytes job_result;     /* set by outcome_finish */
	bool has_jitter;             /* set by pqueue_jittered */
	const struct retry_policy *policy;   /* set by pqueue_governed, and complete; NULL: the rules of 0.7 apply */
};

/* Some of the parts of an entry. Borrowed. */
struct parts {
	unsigned mask;               /* PART_BIT of those that are present */
	struct bytes part[PARTS];
};

/*
 * A command reads its arguments and returns if cbor_end(&call->in) is not OK, before it has changed anything; then its
 * caller writes the answer. Otherwise the command answers exactly once. A query does the same with `in` and `answer`.
 */
typedef void command_function(struct call *call);
typedef void query_function(const struct collection *self, struct cbor *in, struct buffer *answer);

struct kind {
	const char *name;
	unsigned mask;               /* its parts */
	bool single;                 /* holds at most one entry */
	command_function *const *commands;
	size_t command_count;
	command_function *const *hold_commands;   /* [HOLD_OPS_END - HOLD_PUT]; NULL: nothing is held */
	query_function *const *queries;
	size_t query_count;
};

extern const struct kind map_kind, set_kind, vec_kind, cell_kind, once_kind, pqueue_kind;

/* --- building commands and queries: *_wire.c --- */

void command_head(struct buffer *out, unsigned op, size_t arguments);
void command_with_bytes(struct buffer *out, unsigned op, struct bytes argument);   /* a whole command with one argument */
void command_optional(struct buffer *out, bool present, struct bytes value);

/* --- for commands --- */

uint64_t command_open(struct cbor *in, struct bytes command);   /* reads up to the arguments; returns the op, or UINT64_MAX */
command_function *command_of(const struct kind *kind, uint64_t op);   /* NULL: the kind has no such command */
/* Returns whether the parts have the right types and are not too large. If not, it has answered the call. */
bool call_accepts(struct call *call, const struct parts *parts);
void call_answer(struct call *call, const struct result *result);
void call_outcome(struct call *call, enum outcome outcome, uint64_t count);
/* Answers DONE with one value. */
void call_found(struct call *call, uint64_t count, struct bytes value);
void call_changed(struct call *call, enum change_op op, const struct parts *parts);   /* tells the watchers */
void call_clear(struct call *call);          /* the complete command `clear`: DONE, count: entries removed */

/* Iterates over the entries of a bulk command, each with the parts in `mask`. */
struct walk {
	struct bytes rest;
	unsigned mask;
	bool broken;                 /* stopped because the rest is malformed */
};
bool walk_next(struct walk *walk, struct parts *out);
/* Reads and checks the sequence that is the last argument of a bulk command. false: malformed, or already answered. */
bool call_reads_many(struct call *call, unsigned mask, struct walk *out);
/* The complete command that removes many keys. `take` removes one entry and returns it, or NULL if there is none. */
void call_remove_many(struct call *call, struct tree_entry *(*take)(struct call *call, struct bytes key));
struct bytes call_optional(struct cbor *in, bool *present);      /* a byte string or null */

/* --- for queries --- */

query_function *query_of(const struct kind *kind, uint64_t op);   /* NULL: the kind has no such query */
void answer_put(struct buffer *answer, const struct result *result);
void answer_outcome(struct buffer *answer, enum outcome outcome, uint64_t count);

/* Collects the entries of a list: as many as fit an answer, but no more than the query asks for. */
struct page {
	size_t size_max;
	struct buffer entries;
	uint64_t left;
};
struct page page_new(const struct collection *self, uint64_t limit);   /* 0: as many as fit */
bool page_add(struct page *page, const struct parts *parts);     /* false: the page is full; nothing was added */
void page_answer(struct page *page, bool more, struct buffer *answer);   /* answers with the page and frees it */

/* In export.c: the query of export_lookups, which every kind answers. */
enum { QUERY_LOOKUPS = 34 };
query_function query_lookups;

/* --- for content --- */

/* Returns whether two values are one: json texts may write their numbers in different ways. */
bool collection_same_value(const struct collection *self, struct bytes a, struct bytes b);
bool collection_same_typed(enum type type, struct bytes a, struct bytes b);   /* the same for values of this type */
struct parts collection_parts(const struct collection *self, const struct tree_entry *entry);
struct parts parts_of_key(struct bytes key);
struct parts parts_of_value(struct bytes value);
struct parts parts_of_pair(struct bytes key, struct bytes value);

/* Like items, restore and hash in state.h, but only for the visible content. */
enum item_form { ITEMS_OF_SNAPSHOT, ITEMS_OF_BACKUP };   /* a backup has no revisions */
bool collection_items(void *frozen, enum item_form form, uint64_t *cursor, size_t enough, struct buffer *out);
MUST_CHECK enum error collection_add_item(void *self, enum item_form form, struct bytes item);
struct id collection_hash(const void *self);

uint64_t waits_size(const struct collection *self);   /* in pqueue_waits.c: the bytes of self->waits */

/* In collection_size.c: operations of state.h. */
uint64_t collection_size(const void *self);
uint64_t collection_overhead(const void *self);
uint64_t collection_growth(const void *self, struct bytes command, enum growth_method method);

/* In collection_settings.c: operations of state.h. */
bool collection_configure(void *self, const struct store_settings *edit);
void collection_describe(const void *self, struct store_info *info);

/* In staging.c. */
uint64_t staging_size(const struct staging *staging);             /* as collection_size; 0 for NULL */
command_function *staging_command(uint64_t op);                   /* NULL: not one of enum staging_op */
struct staging *staging_freeze(const struct staging *staging);    /* these three accept a missing staging area */
uint64_t staging_count(const struct staging *staging);            /* of its items */
void staging_discard(struct collection *self);
/* The operations of state.h for the visible content and the staging area together. */
bool staging_items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out);
MUST_CHECK enum error staging_add_item(void *self, struct bytes item);
struct id staging_hash(const void *self);
bool staging_due(void *self, msec now, struct buffer *command);
msec staging_due_at(const void *self);
void staging_idle(void *self);
bool staging_defragment(void *self);
void staging_repack(void *self);

/* In pqueue_stamp.c: operations of state.h. The last four add a queue's counter to those of staging.c. */
MUST_CHECK enum error pqueue_prepare(const void *self, const struct state_proposer *proposer, struct bytes command,
	struct buffer *out);
uint64_t pqueue_take_token(struct bytes *result);
bool serial_items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out);
MUST_CHECK enum error serial_add_item(void *self, struct bytes item);
struct id serial_hash(const void *self);

/* In pqueue_gated.c: the same operations, extended by the gated rules. */
MUST_CHECK enum error gated_prepare(const void *self, const struct state_proposer *proposer, struct bytes command,
	struct buffer *out);
bool gated_items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out);
MUST_CHECK enum error gated_add_item(void *self, struct bytes item);
struct id gated_hash(const void *self);

/* In pqueue_outcome.c and pqueue_schedule.c. They do nothing for other kinds. */
command_function *outcome_command(uint64_t op);   /* NULL: not one of enum outcome_op */
query_function *outcome_query(uint64_t op);       /* likewise */
bool outcome_due(struct collection *self, msec now, struct buffer *command);   /* these two as in state.h */
msec outcome_due_at(const struct collection *self);
struct job_record outcome_stored_record(const struct collection *self, struct bytes key);   /* borrowed; may be unset */
MUST_CHECK enum error outcome_restore(struct collection *self, struct bytes key, struct bytes stored);
struct id outcome_hash(const struct collection *self, struct id digest);
void outcome_check(const struct collection *self);
void schedule_pin_all(struct collection *self);   /* after expiry_restart, which makes every delay relative */

/* In map_revision.c. The last five are operations of state.h. */
uint64_t revision_of(const struct collection *self, const struct tree_entry *entry);   /* 0 for NULL */
uint64_t revision_assign(struct collection *self);   /* for a key that the current command writes; 0: not enabled */
void revision_enable(struct collection *self);
command_function *revision_command(uint64_t op);     /* NULL: neither one of enum revision_op nor an increment */
uint64_t revision_command_needs(struct bytes command);   /* the capabilities for one of those */
MUST_CHECK enum error revision_prepare(const void *self, const struct state_proposer *proposer, struct bytes command,
	struct buffer *out);
void revision_prerequisite(const void *self, struct bytes query, struct buffer *command);
void revision_strip_change(struct bytes encoded, struct buffer *out);
MUST_CHECK enum error revision_add_item(void *self, struct bytes item);

/* In lease.c. */
struct lease;
void collection_figures(const void *self, struct state_figures *out);   /* state_ops.figures */
bool hold_find(const struct collection *self, struct bytes key, struct lease *out);   /* false also for shared leases */
bool hold_unpack(struct bytes packed, struct lease *out);                   /* the same for a value in `holds` */
/* The same value for a backup, in which shared runs are forgotten. It borrows from `packed` or *storage. */
struct bytes hold_for_backup(struct bytes packed, struct buffer *storage);
bool hold_has_shared_runs(struct bytes packed);
void hold_set(struct collection *self, struct bytes key, const struct lease *hold);
void hold_remove(struct collection *self, struct bytes key);
bool hold_any_expires(const struct collection *self);
void hold_forget(struct collection *self, struct bytes key);                /* its time to live as well */
/* pqueue: revokes the claim on a job that is being changed or removed. Returns false if the job has no claim. */
bool hold_revoke(struct collection *self, struct bytes key);
void hold_clear(struct collection *self);                 /* drops all leases except claims, which it revokes */
bool hold_takes_out(const struct collection *self, struct bytes key);      /* pqueue: the item is not in the order */
bool hold_is_of(const struct collection *self, struct bytes key, const struct id *holder, struct lease *out);
MUST_CHECK enum error hold_restore(struct collection *self, struct bytes key, struct bytes packed);
uint64_t hold_check(const struct collection *self);       /* returns how many items are not in the order */
void hold_renews(struct call *call);                      /* the complete command */
/* In lease_shared.c. `packed` is a value in `holds`. */
size_t shared_count(struct bytes packed);                 /* of holders; 0: the lease is not shared */
struct lease shared_at(struct bytes packed, size_t n);
bool shared_is_valid(struct bytes packed);
bool shared_find(const struct collection *self, struct bytes key, const struct id *holder, struct lease *out);
void shared_set(struct collection *self, struct bytes key, const struct lease *hold);
/* Removes one of the key's holders. Returns false and changes nothing if it is the only one. */
bool shared_leave(struct collection *self, struct bytes key, const struct id *holder);
void shared_joins(struct call *call);                     /* the complete command */
/* In collection_expiry.c. */
void expiry_puts(struct call *call);                      /* these three: complete commands */
void expiry_passes(struct call *call);
void expiry_wraps(struct call *call);
void expiry_begin(struct collection *self, struct bytes key, uint64_t ttl);   /* the key must have no TTL yet */
void expiry_pin(struct collection *self, struct bytes key, uint64_t wall);   /* pqueue: replaces its delay by a due time */
bool expiry_has(const struct collection *self, struct bytes key);            /* a TTL; pqueue: a delay */
uint64_t expiry_remaining(const struct collection *self, struct bytes key);   /* msec of it, at least 1; 0: it has none */
/* Estimates the msec until the key's TTL or delay ends, at least 1. Returns 0 if it has none. Only for queries. */
uint64_t expiry_left(const struct collection *self, struct bytes key);
uint64_t expiry_wall(const struct collection *self, struct bytes key);   /* when a delay ends, in msec since 1970; 0: unknown */
void expiry_set_time(void *self, msec now);
void expiry_set_group(void *self, const struct state_group *group);
bool expiry_has_wall(const struct collection *self);      /* commands may carry the bounds of self->group */
bool expiry_is_anchored(const struct collection *self);
void expiry_anchor(struct collection *self, uint64_t wall);   /* pqueue: gives every delay a due time, if it has none */
void expiry_commits_time(struct call *call);              /* the complete command */
void expiry_forget(struct collection *self, struct bytes key);
MUST_CHECK enum error expiry_restore(struct collection *self, struct bytes key, struct bytes due);
void expiry_restart(struct collection *self);     /* the remaining TTLs count from the next commit of time */
void expiry_check(const struct collection *self);
bool hold_due(void *self, msec now, struct buffer *command);        /* these three as in state.h */
msec hold_due_at(const void *self);
void hold_idle(void *self);

/* In pqueue.c: packing an entry's stored value, unpacking it, and entering it in the other tree. */
void pqueue_pack(const struct parts *parts, struct buffer *out);
struct parts pqueue_parts(const struct tree_entry *entry);
void pqueue_enter(struct collection *self, const struct parts *parts);   /* into self->order */
void pqueue_leave(struct collection *self, const struct parts *parts);   /* which it is in */
void pqueue_forget_attempts(struct collection *self, struct bytes key);  /* its LEASE_QUEUED has ended */
void pqueue_delay_ends(struct call *call, struct bytes key);             /* in pqueue_lease.c */
uint64_t pqueue_running(const struct collection *self);                  /* likewise; also revoked claims, whose workers still run */
command_function *pqueue_job_command(uint64_t op);                       /* NULL: not one of enum job_op */
uint64_t pqueue_conditions_need(struct bytes command);                   /* the capabilities for the conditions of a push */
void pqueue_check(const struct collection *self);

#endif
