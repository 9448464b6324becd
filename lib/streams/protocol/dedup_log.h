/*
 * dedup_log.h - deduplicates the records that a group member receives from one producer, so that none is processed twice.
 *
 * A record is open from its delivery to the owner until the owner reports a result. The owner names a record by the link that
 * delivered it, and by its offset or its position among the records delivered on that link. The producer names it by its offset
 * or its position among the records sent on the current link. The log translates between the two:
 *
 *     GIVEN, new record           open; the owner gets it
 *     GIVEN, open on a lost link  bound to the current link, which will carry its result
 *     GIVEN, marked, succeeded    answered with DONE
 *
 * Failures are not logged, so a record that failed is new when it is redelivered. Flow control bounds the open records.
 */
#ifndef STREAMS_DEDUP_LOG_H
#define STREAMS_DEDUP_LOG_H

#include "core/base/list.h"
#include "core/base/queue.h"
#include "streams/ledger/ranges.h"
#include "streams/protocol/consumer.h"

#define DEDUP_LOG_RANGES_MAX 32768 /* ranges of succeeded records; the oldest is evicted first */

/* The owner's view of one link. */
struct dedup_link {
	struct list open;   /* struct dedup_range, in order of delivery */
	uint64_t delivered; /* records delivered to the owner */
};

struct dedup_log {
	link_id link;           /* the current link; 0: none */
	bool deduplicates;      /* false: every record that the current link carries is new */
	struct list bound;      /* struct dedup_range: open records that the current link carried, in the order sent */
	struct list unbound;    /* struct dedup_range: the other open records */
	struct queue succeeded; /* struct range, in order of completion */
	uint64_t succeeded_end; /* one above the highest offset that ever succeeded */
	uint64_t sent;          /* records that the current link carried */
	uint64_t acknowledged;  /* position on the current link: all earlier records have a result */
	uint64_t exposed;       /* position on the current link: earlier records may have been output */
	uint64_t reported;      /* `acknowledged` as last sent in TAKEN */
};

void dedup_log_init(struct dedup_log *log);
/* Forgets the succeeded records and frees their memory. The log stays usable. */
void dedup_log_clear(struct dedup_log *log);
void dedup_log_attach(struct dedup_log *log, link_id link, bool deduplicates);
void dedup_log_detach(struct dedup_log *log); /* the current link is gone; its open records become unbound */

void dedup_link_init(struct dedup_link *link);
uint64_t dedup_link_fini(struct dedup_link *link); /* forgets its open records, and returns their number */

/*
 * Processes the longest prefix of received records that is wholly new or wholly known, and returns the offset after it.
 * Known records are bound or answered. If *is_new, the caller must open or reject each record of the prefix, in order.
 */
uint64_t dedup_log_receive(struct dedup_log *log, struct range records, bool is_marked, bool *is_new, struct outbox *out);
void dedup_log_open(struct dedup_log *log, struct dedup_link *link, struct range records);

/* The first `count` records of the link succeeded. Call dedup_log_report next, or send `acknowledged` in PARTED. */
void dedup_log_succeed(struct dedup_log *log, struct dedup_link *link, uint64_t count, struct outbox *out);
void dedup_log_report(struct dedup_log *log, struct outbox *out); /* sends TAKEN if `acknowledged` has advanced */
void dedup_log_expose(struct dedup_log *log, const struct dedup_link *link, uint64_t count);

/* Closes one open record, and sends DONE if it is bound. A record that is not open is ignored. */
void dedup_log_finish(struct dedup_log *log, struct dedup_link *link, uint64_t offset, enum task_outcome outcome,
	struct outbox *out);
void dedup_link_close(struct dedup_link *link, uint64_t offset); /* an open record whose failure the caller has sent */
bool dedup_link_is_bound(const struct dedup_link *link, uint64_t offset); /* the record is open and bound */

void dedup_log_check(const struct dedup_log *log);

#endif
