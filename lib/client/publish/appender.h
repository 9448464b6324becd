/*
 * appender.h - sends records to a replicated stream in order, and resends them until they are confirmed.
 *
 * The appender first reads the stream's next offset, which every batch names (replica/stream_command.h). It then pipelines
 * the batches. After any failure it waits for the remaining results, and starts again at the first unconfirmed batch. That is
 * safe because the stream drops the records that it has.
 *
 * One record in a redeployed stream prevents the restore of its backup. With `awaits_restore`, the appender checks the
 * runs at each new member. The stream was replaced if it has only one run, which the appender does not know. Nothing is sent
 * until it has another one, which a restore, `recover` or `release` starts. Runs do not depend on the name or id of the group.
 *
 * Small batches compress badly. With compression, a small batch therefore waits briefly while another is in flight, and takes
 * the records that arrive meanwhile. They get its time of production.
 *
 * A named publisher reads its mark instead, and skips the records up to it. Each batch expects the mark that the batch before
 * it sets. After a mismatch, and at each new member, the appender reads the mark again.
 *
 * Records may have ids. The stream refuses a batch that has some known ids, and names them, so the next attempt omits those.
 */
#ifndef PUBLISHER_APPENDER_H
#define PUBLISHER_APPENDER_H

#include "core/base/list.h"
#include "node/node.h"
#include "streams/replica/stream_command.h"

#define APPENDER_DECLARATIONS_MAX 3 /* one input is complete, it is closed, and the next one starts */

enum appender_phase {
	APPENDER_STARTING,
	APPENDER_SENDING,
	APPENDER_EVICTED, /* final: the stream cannot tell whether it has the next record */
	APPENDER_MARK_FELL, /* final: the next record could leave a gap */
	APPENDER_MARKS_FULL, /* final: the stream has no room for the name */
	APPENDER_UNSUPPORTED, /* final: the stream accepts no named publisher and no ids until its upgrade has ended */
	APPENDER_REJECTED /* final: a request or a result was malformed */
};

enum appender_check { APPENDER_CHECKED, APPENDER_MUST_CHECK, APPENDER_REPLACED };

enum appender_batching {
	APPENDER_PLAIN,
	APPENDER_COMPRESSED,
	APPENDER_PACED /* compressed, and a small batch also waits if the last one was confirmed quickly */
};

/* A next offset of the stream, and the run in which it was seen. */
struct stream_position {
	uint64_t run, offset;
};

/* See STREAM_DECLARE. */
struct form_declaration {
	struct id publisher;
	enum record_form form;
};

/*
 * The owner may read the fields, and set `is_held` and `batching`. Before the first request, it may set `awaits_restore`,
 * and set `position` and `first_run` to those of an earlier process. The struct must not be moved.
 */
struct appender {
	enum appender_phase phase;
	enum appender_check check; /* batches are sent only with APPENDER_CHECKED */
	enum appender_batching batching;
	bool awaits_restore;
	bool is_held; /* no batch is sent */
	bool is_full; /* the last result was a refusal by the quota, or for lack of room for records or ids */
	bool is_closed; /* the last result was a refusal by a stream that is starting or being restored */
	struct stream_position position; /* the latest one */
	uint64_t run_first; /* of position.run */
	uint64_t first_run; /* the oldest one that the stream has listed; 0: unknown */
	uint64_t confirmed; /* the number of records */
	uint64_t confirmed_end; /* they are all below this offset */
	uint64_t losses; /* how often the stream was found to lack confirmed records */
	bool was_rolled_back; /* the last loss came without a new run */
	bool has_earlier_loss; /* the stream was cut before the position that the owner had set */
	msec progress_at; /* when the current wait for the stream began */

	/* For a named publisher, the owner sets these two before the first request. Their bytes are borrowed. */
	struct stream_mark mark; /* the latest one that is known; a lower one is a fault */
	struct bytes number_field; /* every record must have passed numbering_check */

	uint64_t skipped; /* confirmed records that were certainly not stored by this appender */

	struct form_declaration declaration[APPENDER_DECLARATIONS_MAX]; /* unconfirmed, in order; they precede the batches */
	size_t declarations;
	struct list batches; /* unconfirmed, in order */
	struct list *unsent; /* the next one to send; &batches: none */
	size_t cost; /* of the batches, in bytes */
	size_t in_flight;
	uint64_t info_ticket; /* 0: no query is in flight */
	uint64_t declare_ticket; /* 0: no DECLARE is in flight */
	struct id last_publisher; /* of the last confirmed batch */
	uint64_t last_number; /* the end of that batch; 0: none in this run */
	bool is_draining; /* a request has failed, and others are in flight */
	msec retry_at, heard_at, moved_at;
	msec linger_until; /* of a small batch */
	uint64_t incompressible; /* large batches since the last one that was compressed */
	msec check_until; /* of appender_finish; 0: no check is running */
	struct buffer request, compressed, reduced;
};

void appender_init(struct appender *appender, msec now);
void appender_fini(struct appender *appender);

bool appender_is_named(const struct appender *appender);
bool appender_has_room(const struct appender *appender);
bool appender_is_done(const struct appender *appender); /* it has reached the stream, and every record is confirmed */
/*
 * Queues a copy of the records, which may exceed the size of a batch. records.first is the publisher's number for the first;
 * numbers only increase. sent_after: if an earlier process may have sent them, a position from before that; otherwise NULL.
 */
void appender_add(struct appender *appender, msec now, const struct id *publisher, struct stream_batch records,
	const struct stream_position *sent_after);
/* The same for records with a list of one id each. Then all records of the appender must have ids. */
void appender_add_with_ids(struct appender *appender, msec now, const struct id *publisher, struct stream_batch records,
	struct bytes ids);
/* Queues a declaration, which is sent before any later batch. Every batch must be confirmed. */
void appender_declare(struct appender *appender, struct form_declaration declaration);

/* Returns whether a request is due; it is borrowed until the next call. Call appender_sent if the client takes it. */
bool appender_next(struct appender *appender, msec now, struct client_request *out);
void appender_sent(struct appender *appender, msec now, uint64_t ticket);
/* For the facts of the group client. Returns true if the client should try another member. */
bool appender_on_fact(struct appender *appender, msec now, const struct client_fact *fact);
/*
 * Call it when the input has ended and is confirmed, until it returns true. After an idle time, it first checks for a new run,
 * which may count as a loss. It also waits for the declarations. An unreachable stream delays it by at most 5 seconds.
 */
bool appender_finish(struct appender *appender, msec now);
msec appender_deadline(const struct appender *appender, msec now);

struct appender_backlog {
	uint64_t first; /* the number of the first unconfirmed record; UINT64_MAX: there is none */
	uint64_t unknown,
		unknown_end; /* so many from there on may be in the stream, all with lower numbers than `unknown_end` */
	struct stream_position sent_after; /* a position from before any of them was sent */
};
struct appender_backlog appender_backlog(const struct appender *appender);
void appender_check_invariants(const struct appender *appender);

#endif
