/*
 * pqueue_internal.h - shared by the files of the pqueue.
 */
#ifndef COLLECTIONS_PQUEUE_INTERNAL_H
#define COLLECTIONS_PQUEUE_INTERNAL_H

#include "stores/collections/collection_internal.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/pqueue_control.h"

extern command_function *const pqueue_hold_commands[HOLD_OPS_END - HOLD_PUT];          /* pqueue_lease.c */
void pqueue_pushes_jobs(struct call *call);                                            /* the complete command */
void pqueue_query_held(const struct collection *self, struct cbor *in, struct buffer *answer);
void pqueue_query_claimed(const struct collection *self, struct cbor *in, struct buffer *answer);
query_function pqueue_query_failures, pqueue_query_errors, pqueue_query_delayed;
command_function pqueue_stamps, pqueue_pushes_with, pqueue_adds, pqueue_fails;         /* enum job_op */
command_function pqueue_applies_gated, pqueue_dismisses, pqueue_renews_for, pqueue_fails_with, pqueue_retries_now;
command_function pqueue_claims_more, pqueue_settles, pqueue_exchanges, pqueue_amends, pqueue_ends_leases;
bool pqueue_awaits_retry(const struct collection *self, struct bytes key);             /* after a failed attempt */
bool pqueue_may_delay_or_evict(const struct collection *self, struct bytes command);

/* pqueue_workers.c */
enum worker_rule { WORKER_PLAIN, WORKER_GATED, WORKER_WITHHELD };   /* propose it as it is; wrapped; not at all */
enum worker_rule workers_judge(const struct collection *self, msec now, struct bytes command);
void workers_note(struct collection *self, const struct id *holder);     /* its worker is active */
void workers_excuse(struct collection *self, const struct id *holder);   /* all running jobs of its worker */
void suspect_set(struct collection *self, struct bytes key, bool is_excused);
void suspect_forget(struct collection *self, struct bytes key);
bool suspect_is_excused(const struct collection *self, struct bytes key);
uint64_t suspect_flag(const struct collection *self, struct bytes key, const struct id *holder);   /* WORKER_SUSPECT or 0 */

/* pqueue_control.c */
command_function control_governs, control_jitters, control_pauses, control_resumes;
query_function control_query_status, control_query_pause, control_query_count, control_query_idle;
struct result control_status(const struct collection *self, struct bytes key);   /* of pqueue_get_status; borrowed */
void control_begin(struct collection *self);                              /* ends QUEUE_UNGOVERNED */
struct retry_policy control_own_policy(const struct collection *self);    /* of this member; a default is unset */
struct retry_policy control_policy(const struct collection *self, struct retry_policy fallback);   /* in force, and complete */
struct retry_policy control_policy_of(const struct call *call);           /* also if there was no room for a wrapper */
uint32_t control_limit(const struct retry_policy *policy, uint32_t requested);                     /* for lease.tries_max */
uint64_t control_terms(const struct retry_policy *policy, const struct lease *lease);              /* for result.revision */
struct work_failure control_read_failure(struct cbor *in);                /* the last arguments of pqueue_fail_with */
void control_put_claimed(struct buffer *jobs, const struct parts *parts, uint64_t attempt, uint64_t token);
bool control_next_lease(struct bytes *rest, struct bytes *key, struct id *holder);       /* false: *rest is unchanged */
uint64_t control_count(const struct collection *self, enum pqueue_selection selection);
uint64_t control_available(const struct collection *self);                /* the ready jobs, but 0 during a pause */
void control_count_finished(struct collection *self);
void control_set_error(struct collection *self, struct bytes key, struct bytes error);   /* empty: removes it */
struct bytes control_error(const struct collection *self, struct bytes key);             /* borrowed; empty: none */
bool control_may_have_error(const struct collection *self, struct bytes key);
/* For the operations in pqueue_gated.c, which handle the head of an item and its first element. */
uint64_t control_count_items(const struct collection *self);
void control_put_item(const struct collection *self, uint64_t rank, struct buffer *item);
MUST_CHECK enum error control_add_item(struct collection *self, struct cbor *in);
struct id control_hash(const struct collection *self, struct id digest);

/* pqueue_outcome.c */
void done_keep(struct call *call, const struct tree_entry *entry, uint32_t attempts);   /* entry: it has left `tree` */
void done_load(struct call *call, const struct parts *parts, const struct job_record *record);   /* replaces any job */
bool done_find(const struct collection *self, struct bytes key, struct parts *out);     /* borrowed */
struct job_record outcome_next_record(struct call *call);                               /* for the next job of a push */
/* If the job's last attempt has failed, and no other one runs, sets the ending of *out. */
void outcome_describe_failure(const struct collection *self, struct bytes key, struct job_record *out);
MUST_CHECK enum error outcome_prepare(const struct collection *self, msec now, struct bytes command, struct buffer *out);

/* pqueue_waits.c */
uint32_t waits_add(struct collection *self);   /* a job is ready now; returns the argument for waits_remove */
void waits_remove(struct collection *self, uint32_t second);
msec waits_longest(const struct collection *self);

uint64_t pqueue_next_serial(struct collection *self);   /* advances the counter of pqueue_stamp.h */
bool pqueue_needs_policy(uint64_t op);                  /* whether its stamp is valid only inside pqueue_governed */
bool pqueue_is_push(uint64_t op);                       /* whether pqueue_push_with can wrap it */
/* Reads a job of pqueue_job_put. Returns false at the end, or if the rest is malformed; walk->broken tells which. */
bool pqueue_walk_job(struct walk *walk, struct parts *parts, struct pqueue_job_state *state);

/* Above its capacity, a queue refuses new keys, and evicts nothing. */
enum queue_room { QUEUE_HAS_ROOM, QUEUE_IS_FULL, QUEUE_IS_OVERFULL };
enum queue_room pqueue_room(const struct call *call);

enum pushed { PUSHED_NEW, PUSHED_OVER, PUSHED_NOT };
/*
 * Pushes one entry. If the queue is full, a new key evicts the lowest entry, unless the new entry would itself be the
 * lowest. *out: the entry that was replaced or evicted, which the caller must drop, or NULL.
 */
enum pushed pqueue_push_one(struct call *call, const struct parts *parts, const struct pqueue_job_state *state,
	struct tree_entry **out);

/* Removes a job that is not done. Returns its entry, which the caller must drop, or NULL. */
struct tree_entry *pqueue_take(struct call *call, struct bytes key);

/* pqueue_schedule.c. No key may borrow from `plans`. Each schedule_on_* with a bool returns whether it applied. */
bool schedule_is_same(const struct collection *self, const struct parts *parts, const struct job_record *wanted);
/* Whether a push would give a repeating job a second time to wait for. Its one entry cannot have two. delay: msec. */
bool schedule_forbids(const struct call *call, struct bytes key, uint64_t delay, const struct job_record *wanted);
bool schedule_repeats(const struct collection *self, struct bytes key);
enum pushed schedule_push(struct call *call, const struct parts *parts, struct pqueue_job_state state, struct job_record plan,
	struct tree_entry **out);                                        /* like pqueue_push_one */
void schedule_on_push(struct collection *self, struct bytes key);    /* a repeating job gets an extra run */
void schedule_forget(struct collection *self, struct bytes key);
bool schedule_on_done(struct call *call, struct bytes key, uint32_t attempts);
/* An attempt has ended without success. failure: NULL if its lease has expired or was released. */
bool schedule_on_failure(struct call *call, struct bytes key, const struct lease *lease, const struct work_failure *failure);
bool schedule_on_due(struct call *call, struct bytes key);           /* the job's delay has ended */
void schedule_begin_period(struct call *call, struct bytes key, msec now);   /* now: since 1970, and at least next_at */

/* The result DONE with all parts of an entry; borrowed. */
struct result pqueue_found(const struct tree_entry *entry, uint64_t count);

/* Appends the prefix that all keys of the order with this priority have. */
void pqueue_order_prefix(const struct collection *self, struct bytes priority, struct buffer *out);
/* Returns the entry with this rank in the order. */
const struct tree_entry *pqueue_at(const struct collection *self, uint64_t rank);
/* Returns the ready job without attempts that is nearest to that end of the order, or NULL. */
const struct tree_entry *pqueue_next_new(struct collection *self, bool highest);

void pqueue_range_read(struct cbor *in, struct pqueue_range *out);
/* Converts a range of priorities to ranks in the order: from *from up to *to, excluded. */
void pqueue_range_ranks(const struct collection *self, const struct pqueue_range *range, uint64_t *from, uint64_t *to);

#endif
