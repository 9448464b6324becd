/*
 * collection_pages.h - all entries of a store, fetched from its members page by page, in order.
 *
 *      while (pages_ask(&pages, &query))       the next question
 *              pages_answer(&pages, position, answer)       its answer: each entry to `entry`
 *
 * The pages of one snapshot (collections/export.h) have the same version. After a failover, `first`
 * and `last` show whether the store changed in between.
 */
#ifndef CMD_COLLECTION_PAGES_H
#define CMD_COLLECTION_PAGES_H

#include "stores/collections/export.h"
#include "stores/collections/pqueue_control.h"

/* The jobs of a pqueue are in four lists. Other kinds have only the first. */
enum pages_list { PAGES_READY, PAGES_TAKEN, PAGES_FAILED, PAGES_DONE };

/* What is read of a job that is not ready. */
enum pages_detail {
	PAGES_PLAIN,
	PAGES_WITH_ERRORS,     /* failed jobs, with `failure` and `error` */
	PAGES_WITH_DELAYS,     /* delayed jobs, also with `ready_at` */
	PAGES_WITH_RECORDS,    /* only for pages_select_jobs: all details, from members with SKILL_V0_9 */
	PAGES_ONLY_COUNT       /* no job; `index` becomes their number */
};

struct collection_pages {
	/* Filled in by the owner; borrowed. */
	const struct collection_shape *shape;
	struct bytes prefix;             /* of keys, in stored form; empty: all */
	uint64_t from;                   /* vec: the first index */
	uint64_t limit;                  /* map, set: entries on a page; 0: as many as fit */
	bool only_keys;                  /* map: request no values */
	bool with_revisions;             /* map: request `revision`; not with only_keys or with_states */
	bool descending;                 /* pqueue */
	bool is_live;                    /* collection_read_page reads each page from the current state, not from a snapshot */
	enum pages_list list, last_list; /* pqueue: the first and the last list to read; `list` advances */
	bool with_states;                /* map, set, pqueue: request `state`; only for snapshot reads */
	enum pages_detail detail;        /* these two: see pages_select_jobs */
	enum pqueue_selection selection;
	/* Called for each entry, with the parts that the shape has. index: for a vec. */
	void (*entry)(void *self, uint64_t index, const struct bytes part[PARTS]);
	void *self;

	/* State of the reading. */
	bool asked, resumes;
	uint64_t index;                  /* of the next entry */
	struct buffer after_priority, after_key;
	struct bytes host, tries;        /* during `entry`, of a taken or failed job: its last host, and its attempts as a u64 */
	uint64_t failure;                /* during `entry`, for lease_failure_unpack (collections/lease.h) */
	struct bytes error;              /* during `entry`: the text of the last failure; may be empty */
	uint64_t ready_at;               /* during `entry`: msec since 1970; 0: unknown */
	uint64_t revision;               /* during `entry`; 0 without with_revisions */
	struct entry_state state;        /* during `entry`. Without with_states, only that of a taken or failed job */
	uint64_t first, last;            /* versions of the first and the last page */
};

/*
 * Makes `pages` read these jobs of a pqueue, and no others. wanted: PAGES_PLAIN, PAGES_WITH_ERRORS for all details that
 * version 0.8 has, PAGES_WITH_RECORDS or PAGES_ONLY_COUNT. Done jobs need SKILL_V0_9.
 */
void pages_select_jobs(struct collection_pages *pages, enum pqueue_selection selection, enum pages_detail wanted);
/* Appends the next question. Returns false if everything was read. */
bool pages_ask(struct collection_pages *pages, struct buffer *query);
/* Appends the query for the current page. */
void pages_ask_again(const struct collection_pages *pages, struct buffer *query);
/* ERROR_MALFORMED: the answer makes no sense. */
MUST_CHECK enum error pages_answer(struct collection_pages *pages, uint64_t position, struct bytes answer);
void pages_fini(struct collection_pages *pages);
void pages_add_key(void *keys, uint64_t index, const struct bytes part[PARTS]); /* for `entry`; keys: a sequence's buffer */

#endif
