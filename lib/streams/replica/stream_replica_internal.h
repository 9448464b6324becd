/*
 * stream_replica_internal.h - what the parts of a replica share.
 *
 *      stream_replica.c          committed commands, the backlog and the journal's end
 *      stream_replica_tail.c     appends to the journal, and cuts it without losing records
 *      stream_replica_voters.c   what a quorum decides: the time, the admission of batches, and the leader's commands
 *      stream_replica_clock.c    the ages of records: expiry, and searches by time
 *      stream_replica_ids.c      the age and the memory of the ids of records
 *      stream_replica_fetch.c    finds a record in the backlog, in the journal or at another replica
 *      stream_replica_compare.c  compares the journal with the leader's before a snapshot is fetched
 *      stream_replica_repair.c   catching up, the scan for damage, and repairs
 */
#ifndef REPLICATED_STREAM_REPLICA_INTERNAL_H
#define REPLICATED_STREAM_REPLICA_INTERNAL_H

#include "core/base/list.h"
#include "core/base/memory_account.h"
#include "core/base/queue.h"
#include "core/base/table.h"
#include "consensus/member/group_annex.h"
#include "streams/replica/copy_pace.h"
#include "streams/replica/stream_peer_wire.h"
#include "streams/replica/stream_query.h"
#include "streams/replica/stream_replica.h"
#include "streams/replica/stream_request.h"

#define FETCH_BULK (3u * MIB + 512 * KIB) /* bytes; the page must fit in a frame */

struct unsynced_batch {
	struct range range;
	struct blob *page;
};

enum fetch_outcome {
	FETCH_READ, /* from this replica */
	FETCH_COPIED, /* from another one */
	FETCH_MISSING, /* here, if is_local; otherwise at every voter */
	FETCH_DELETED,
	FETCH_UNDECIDED /* try again later */
};

struct record_fetch {
	/* The request. `done` runs during a turn, and the fetch is freed afterwards. */
	void (*done)(struct stream_replica *replica, const struct record_fetch *fetch);
	uint64_t offset;
	size_t size; /* the most plain bytes to return; raised to 1 MiB, or to COPY_PACE_PAGE if is_paced */
	struct page_limit limit; /* for a reader that needs less; its size replaces `size`, up to 1 MiB */
	bool wants_plain; /* its reader decompresses the page; the disk may do that instead */
	bool is_paced;
	bool is_local; /* no other replica is asked */
	bool is_in_tail; /* it reads the hidden tail of the journal */
	struct id requester; /* this and the ticket are for `done` */
	uint64_t ticket;

	enum fetch_outcome outcome;
	struct buffer page; /* starts at the offset */
	uint64_t end; /* of the page, or of the missing records */

	struct list link;
	enum { FETCH_IS_NEW, FETCH_IS_READING, FETCH_IS_SEARCHING, FETCH_IS_ASKING, FETCH_IS_DONE } phase;
	struct memory_claim claim; /* of the read, and then of the request to another replica */
	uint64_t unreadable_end; /* of the records that this replica lacks */
	struct id_table asked, lacking; /* sets of peers */
	bool is_reported_lost; /* a peer has answered with LOST */
	struct id source; /* the peer that was asked last */
	msec timeout_at;
};

/* A background job, with at most one fetch at a time. */
struct repair_job {
	msec due; /* MSEC_NEVER: its fetch is open */
	uint64_t cursor;
};

/* Before the member erases its Raft log, the journal gets all records of that log, and becomes their archive. */
enum stream_replica_phase { REPLICA_IS_LIVE, REPLICA_IS_FLUSHING, REPLICA_IS_READING_BACK };

struct journal_comparison {
	uint64_t term; /* of the leader; 0: no comparison is open */
	msec due; /* the next attempt */
	uint64_t end; /* the record before this offset is compared */
	struct blob *page; /* ours, from that record on; NULL: not read yet */
	struct memory_claim claim; /* for both pages */
	uint64_t end_limit; /* the end of the stream in the leader's status; UINT64_MAX: none has arrived */
};

enum tail_phase {
	TAIL_IS_ABSENT,
	TAIL_IS_UNREAD,
	TAIL_IS_READING,
	TAIL_IS_READ,
	TAIL_IS_UNREADABLE, /* it is cut, so that the log or another replica can replace the damaged records */
	TAIL_IS_OBSOLETE, /* it is archived, and then cut */
	TAIL_IS_OBSOLETE_WITHOUT_ROOM
};

/* The records at the end of the journal that the stream's present history has not confirmed. */
struct journal_tail {
	enum tail_phase phase;
	uint64_t first;
	uint64_t term; /* of our start or our last copy: the records were committed by then */
	struct blob *page; /* TAIL_IS_READ: has the record at `first` */
	struct bytes unmatched; /* the batches of the page from that record on */
	msec retry_at; /* of the archive */
};

struct stream_replica {
	struct stream_replica_options options;
	msec now, wall, started_at;
	bool needs_turn;
	enum stream_replica_phase phase;
	uint64_t last_pass; /* of the scan that reads the archive back */
	bool needs_archive; /* the journal belongs to an earlier incarnation */
	struct range retained; /* both ends are committed, but may be ahead of the state */
	uint64_t snapshot_end; /* the Raft log has the applied records from this offset on */
	struct queue backlog; /* struct unsynced_batch, ascending; a snapshot leaves a gap */
	size_t backlog_bytes;
	msec flush_at; /* from then on, the backlog is appended to the journal; MSEC_NEVER: it was */
	struct queue events; /* struct stream_event */
	uint64_t served_term; /* of the last STREAM_EVENT_LEAD; 0: it does not serve */

	struct id_table peers; /* struct replica_peer *: the connected members */
	struct stream_peer_status announced;
	msec announce_at;
	struct stream_gate gate;
	bool is_proposing;
	struct stream_retention held; /* see stream_replica_set_hold; all zero: it does not hold */
	bool is_paced; /* it holds its proposals back, so that another replica can catch up */
	msec pace_at; /* when that changes next; MSEC_NEVER: no replica needs it */
	msec propose_at, transfer_at; /* not before */

	struct retention_clock clock; /* observes the voters' time */
	msec observed_at, observe_at; /* the last observation, and the earliest next one */
	msec ignored_step; /* see stream_replica_status */

	msec id_clock, id_clock_seen_at; /* see stream_ids.h; the leader has seen it unchanged since then */

	struct list requests; /* see stream_replica_requests.c */
	size_t request_count;

	struct list fetches;
	size_t fetch_count;
	struct queue reading; /* struct record_fetch *, in the order of the journal's answers */
	struct id last_source; /* the peer that sent the last page */
	msec patience; /* for the answer of a peer */

	struct journal_comparison comparison;
	struct journal_tail tail;
	struct range archived, rewritten; /* see stream_replica_status */

	struct ranges damaged, lost;
	struct repair_job copy, repair, scan;
	uint64_t copied; /* records */
	struct copy_pace copy_pace;
	struct memory_claim unsynced_copy; /* the copied pages that wait for the journal's sync, */
	uint64_t unsynced_copy_end; /* and their end */
	uint64_t copy_term; /* in which the journal first got copied records that the log has not reached; 0: it has none */
	uint64_t deletion_term; /* our term when `retained.first` last rose */
	uint64_t rewrite_from; /* the journal from here on is to become its tail; UINT64_MAX: no */
	uint64_t blocked_at; /* the last offset that all connected replicas lacked in a copy; UINT64_MAX: none */
	msec scan_started_at;
	uint64_t scan_end; /* of the present pass */
	uint64_t scan_started, scan_finished; /* numbers of passes, from 1 */
	uint64_t scan_awaited; /* up to this pass, the scan runs at full speed */
	uint64_t verify_token; /* of our last VERIFY */
	bool is_verify_due;
};

/* stream_replica.c */
const struct stream_summary *stream_replica_summary(const struct stream_replica *replica);
bool stream_replica_has_current_run(const struct stream_replica *replica); /* it started in the present history */
/* Returns the first batch of the backlog that ends after this offset, or NULL. */
const struct unsynced_batch *stream_replica_backlog_at(const struct stream_replica *replica, uint64_t offset);
uint64_t stream_replica_backlog_max(const struct stream_replica *replica); /* bytes; it shrinks near the memory limit */
struct range stream_replica_gap(const struct stream_replica *replica); /* between the journal and the backlog; may be empty */
bool stream_replica_is_unverified(const struct stream_replica *replica); /* see struct annex_view */
bool stream_replica_has_old_copy(const struct stream_replica *replica); /* `copy_term` is an earlier term */
/* Peers get no record from this offset on, because a rollback may have replaced it. UINT64_MAX: no limit. */
uint64_t stream_replica_proven_end(const struct stream_replica *replica);
/* The deletion that peers may learn from us: only one that our own state has, while our log agrees with the leader's. */
uint64_t stream_replica_proven_first(const struct stream_replica *replica);
void stream_replica_learn(struct stream_replica *replica, struct range retained);
void stream_replica_send(struct stream_replica *replica, const struct id *peer, const struct stream_peer_message *message);
void stream_replica_emit(struct stream_replica *replica, struct stream_event event);

/* stream_replica_requests.c */
void stream_requests_on_query(struct stream_replica *replica, msec now, uint64_t ticket, const struct stream_request *request);
void stream_requests_on_message(struct stream_replica *replica, msec now, const struct id *from,
	const struct stream_peer_message *message);
void stream_requests_turn(struct stream_replica *replica);
msec stream_requests_deadline(const struct stream_replica *replica);
void stream_requests_fini(struct stream_replica *replica);

/* stream_replica_tail.c */
struct stream_disk_status stream_replica_disk(const struct stream_replica *replica); /* the journal without its tail */
/* On a full disk, the remaining space is left to the Raft log. */
bool stream_replica_can_append(const struct stream_replica *replica);
/* Appends the page as far as it continues the journal. false: the journal ends within a batch that is unreadable. */
bool stream_replica_append(struct stream_replica *replica, struct bytes page);
void stream_tail_hide(struct stream_replica *replica, uint64_t first); /* the records from here on become the tail */
void stream_tail_forget(struct stream_replica *replica);
void stream_tail_skip_deleted(struct stream_replica *replica, uint64_t first); /* unless appends will reach that offset */
/* Moves the end of the journal forward. false: try again after the tail has been archived. */
bool stream_tail_leave_hole(struct stream_replica *replica, uint64_t end);
void stream_tail_turn(struct stream_replica *replica);
msec stream_tail_deadline(const struct stream_replica *replica);

/* stream_replica_voters.c */
void stream_voters_on_status(struct stream_replica *replica, msec now, const struct id *from,
	const struct stream_peer_status *status);
void stream_voters_inform(struct stream_replica *replica, const struct id *peer); /* sends our status in the next turn */
bool stream_voters_have_source(const struct stream_replica *replica); /* a live peer has records, and is not copying */
void stream_voters_on_verify(struct stream_replica *replica, const struct id *from, const struct stream_peer_message *message);
bool stream_voters_is_verified(const struct stream_replica *replica, const struct id *id);
void stream_voters_turn(struct stream_replica *replica);

/* stream_replica_clock.c */
void stream_clock_load(struct stream_replica *replica);
void stream_clock_observe(struct stream_replica *replica, const struct annex_view *view, msec wall);
uint64_t stream_clock_first_kept(const struct stream_replica *replica, struct stream_retention retention); /* an offset */
/*
 * Returns whether the retention deletes records now, and then sets the command for that.
 * held: the records from this offset on must stay; UINT64_MAX: no replica holds any.
 */
bool stream_clock_next_expiry(const struct stream_replica *replica, uint64_t term, uint64_t held, struct stream_command *out);

/* stream_replica_ids.c */
void stream_replica_observe_ids(struct stream_replica *replica, const struct annex_view *view); /* in every turn */
bool stream_replica_next_aging(const struct stream_replica *replica, uint64_t term, struct stream_command *out); /* if due */

/* stream_replica_fetch.c */
void stream_fetch_start(struct stream_replica *replica, const struct record_fetch *request); /* ignores a duplicate */
void stream_fetch_start_now(struct stream_replica *replica, const struct record_fetch *request); /* also begins its disk read */
size_t stream_fetch_bulk_size(const struct stream_replica *replica); /* bytes of a page for a background job */
bool stream_fetch_has_room(const struct stream_replica *replica); /* for requests of peers and clients */
void stream_fetch_on_message(struct stream_replica *replica, const struct id *from, const struct stream_peer_message *message);
void stream_fetch_turn(struct stream_replica *replica);
msec stream_fetch_deadline(const struct stream_replica *replica);
void stream_fetch_cancel_all(struct stream_replica *replica);

/* stream_replica_compare.c */
void stream_compare_on_message(struct stream_replica *replica, msec now, const struct id *from,
	const struct stream_peer_message *message);
void stream_compare_turn(struct stream_replica *replica);
msec stream_compare_deadline(const struct stream_replica *replica);
void stream_compare_cancel(struct stream_replica *replica);

/* stream_replica_repair.c */
void stream_repair_restart(struct stream_replica *replica);
uint64_t stream_repair_request_scan(struct stream_replica *replica); /* returns the number of that pass */
bool stream_repair_is_pending(const struct stream_replica *replica); /* records that every voter has lost do not count */
void stream_repair_turn(struct stream_replica *replica);
msec stream_repair_deadline(const struct stream_replica *replica);

#endif
