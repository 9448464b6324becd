/*
 * stream_replica.h - one replica of a replicated stream: keeps its journal equal to the committed records.
 *
 *      group -- committed batches --> backlog --> journal <-- copies and repairs -- other replicas
 *
 * A confirmed record is in the Raft log or in the synced journal of a quorum, because the journal is the group's annex
 * (member/group_annex.h). A record that this replica cannot read is fetched from another one. It counts as lost only when
 * every voter has reported that it lacks the record.
 */
#ifndef REPLICATED_STREAM_REPLICA_H
#define REPLICATED_STREAM_REPLICA_H

#include "consensus/member/group.h"
#include "streams/replica/stream_disk.h"
#include "streams/replica/stream_state.h"

#define STREAM_REPLICA_TICKET 1 /* of the replica's own proposals */
#define STREAM_UNSYNCED_MAX (64u * MIB) /* bytes in the backlog from which the replica accepts no entries, unless full */
#define STREAM_SEARCH_PAGE (200u * KIB) /* plain bytes; three full batches of a publisher */

struct stream_replica;

struct stream_replica_options { /* the pointers are borrowed */
	struct group *group; /* has the state of stream_state_new, and has not had a turn */
	const struct stream_disk_ops *disk;
	void *disk_self;
	struct stream_retention retention; /* a new stream gets the longest that its voters have configured */
	size_t backlog_max; /* 0: STREAM_UNSYNCED_MAX */
	msec flush_delay; /* for which batches wait in the backlog, so that the journal syncs rarely; 0: one second */
};

struct stream_replica *stream_replica_new(const struct stream_replica_options *options, msec now);
/* Appends the waiting batches to the journal, as far as it has room. Call it before a clean stop. It does not use the group. */
void stream_replica_flush(struct stream_replica *replica);
/* Uses neither the group nor the disk. The group must take no more input. Accepts NULL. */
void stream_replica_free(struct stream_replica *replica);

/* Call it after any input to the group or the disk. The group may need a turn afterwards. wall: this host's clock. */
void stream_replica_turn(struct stream_replica *replica, msec now, msec wall);
msec stream_replica_deadline(const struct stream_replica *replica);
/* Whether it waits for memory. Any other user of the account can then change its deadline. */
bool stream_replica_awaits_memory(const struct stream_replica *replica);
/* While it holds and is connected, the leader deletes no record that options.retention keeps. At first it does not hold. */
void stream_replica_set_hold(struct stream_replica *replica, bool holds);
void stream_replica_on_fact(struct stream_replica *replica, msec now, const struct group_fact *fact); /* every one; borrowed */

/* ---- for consumers ---- */

enum stream_event_kind {
	STREAM_EVENT_LEAD, /* term: the replica may serve the group's present state. The next three report its changes */
	STREAM_EVENT_BATCH, /* bytes: a page */
	STREAM_EVENT_TRIM, /* range: the retained offsets */
	STREAM_EVENT_GROUP, /* bytes: a STREAM_PUT_GROUP or STREAM_PATCH_GROUP that was applied */
	STREAM_EVENT_FOLLOW, /* it may no longer serve */
	STREAM_EVENT_PAGE, /* bytes: a page that starts at the offset of a read */
	STREAM_EVENT_LOST, /* range: starts at the offset of a read; no voter has these records */
	STREAM_EVENT_REQUEST /* request, bytes: the id and the body of a stream_request.h; only while it serves */
};

struct stream_event {
	enum stream_event_kind kind;
	uint64_t term, request;
	struct range range;
	struct blob *bytes; /* the caller drops it; may be NULL */
};

/* Take all events after each stream_replica_turn, before the group's next turn. */
bool stream_replica_next_event(struct stream_replica *replica, struct stream_event *out);
/* Answers every copy of a request that still waits. reply: borrowed; empty: the client must resend it. */
void stream_replica_reply(struct stream_replica *replica, msec now, uint64_t request, struct bytes reply);
/* Requests a committed record. No event follows if it was deleted, or if no replica that is up has it. */
void stream_replica_read(struct stream_replica *replica, uint64_t offset);
/* The same with a page of STREAM_SEARCH_PAGE. The disk starts at once, so it can read while the caller filters another page. */
void stream_replica_search(struct stream_replica *replica, uint64_t offset);
/* See STREAM_QUERY_OFFSET_AT. date: 0 for none. With a date, the result can be STREAM_OFFSET_UNKNOWN. */
uint64_t stream_replica_offset_at(const struct stream_replica *replica, msec now, msec age, msec date);
/* The same for a reader, which must learn of deleted records; see time_gap.h. */
uint64_t stream_replica_start_at(const struct stream_replica *replica, msec now, msec age, msec date);
/* Estimates the bytes from this offset on, and when its record was written. */
struct backlog_size stream_replica_measure(const struct stream_replica *replica, msec now, uint64_t offset);

/* ---- for reports ---- */

struct stream_replica_status {
	enum stream_intake intake;
	uint64_t to_copy; /* records that the journal must get from other replicas before it can continue */
	uint64_t blocked_at; /* the copy waits here for a voter, because no other replica has the record; UINT64_MAX: no */
	uint64_t damaged; /* retained records that the journal cannot read */
	struct range lost; /* the first of these that no voter's journal has; empty: none */
	struct range logged; /* the part of `lost` that our Raft log still has, and that a restart restores */
	struct range archived; /* the last records that it has archived because the stream no longer has them; empty: none */
	struct range rewritten; /* the last records that it has cut without a comparison, because the first is damaged */
	size_t backlog; /* bytes */
	msec ignored_step; /* of the clock, which would have made this replica delete records as the leader; 0: none */
	bool is_stranded; /* its first copy is incomplete, and no replica with a complete one answers */
	bool slows_publishers; /* so that another replica can catch up */
};

struct stream_replica_status stream_replica_status(const struct stream_replica *replica);

#endif
