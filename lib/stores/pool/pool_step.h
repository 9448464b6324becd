/*
 * pool_step.h - compares the record of one store with a daemon's copy, and returns what that daemon does next.
 *
 * Three rules make this safe with a registry that is stale, rolled back, lost or split:
 *
 *      1. The registry only suggests hosts. A record that omits a daemon only makes it offer its vote to the other replicas.
 *      2. Only a directory that a founder created, in the run that the record names, may bootstrap the store.
 *      3. Deleting needs positive evidence: a tombstone, a record in the phase DESTROYING, or a completed handover. A copy
 *         that is too large to open cannot hand over; it goes if it had no vote, and the store has its replicas elsewhere.
 *         A new copy, or that of a move's target, goes if it does not fit, has no vote, and the store has a leader.
 */
#ifndef POOL_POOL_STEP_H
#define POOL_POOL_STEP_H

#include "consensus/state/store_settings.h"
#include "stores/pool/pool_record.h"
#include "stores/pool/pool_reports.h"

struct pool_self {
	struct id peer;
	char name[ENTRY_HOST_MAX + 1];
	uint64_t run; /* random, and never 0 */
};

/* A replica leaves its group once it has no vote, and the store's number of voters have the data. */
enum pool_departure {
	DEPARTURE_NONE,
	DEPARTURE_RELEASED, /* a forced drain has closed it without a handover; its files stay */
	DEPARTURE_UNDER_WAY,
	DEPARTURE_DONE
};

enum replica_fitness { REPLICA_IS_FIT, REPLICA_LACKS_ROOM /* on the disk, or in memory */, REPLICA_FAILS /* otherwise */ };

/* A replica is online if it leads, or follows a leader. */
enum replica_progress { REPLICA_IS_OFFLINE, REPLICA_CATCHES_UP, REPLICA_IS_COMPLETE };

enum replica_content { CONTENT_MAY_BE_DATA, CONTENT_IS_VOID /* it is final, or its whole log leaves it unused */ };

/* Another history of the store. With an heir, ours does not serve; see lineage/heir.h. */
enum replica_rival { RIVAL_NONE, RIVAL_CONFLICTS, RIVAL_IS_HEIR };

/* What a replica has applied. */
struct pool_log {
	uint64_t index;
	uint64_t changed_index; /* of the last change of its settings or voters */
	struct store_settings settings; /* those that the log has; a stream's include its retention */
	bool is_editable; /* the replica is open */
};

/* What an open replica knows. All false: it is not open, or has no history. */
struct replica_status {
	bool has_history;
	bool leads; /* and has applied every entry of earlier leaders */
	bool is_unused; /* it may be destroyed without --force; only set if it leads */
	bool is_final; /* it was unused, and refuses all later writes */
	enum replica_progress progress;
	bool has_no_vote; /* that is certain; a replica that was closed for lack of memory knows it too */
	bool has_line; /* it was adopted, and the daemon still has a serve line for it */
	enum pool_departure departure;
	enum replica_fitness fitness; /* also if it is not open */
	struct pool_size size; /* only set if it leads */
	enum replica_content content;
	struct id history;
	struct pool_log log;
	uint64_t last; /* the index of its last entry */
	bool is_sole_voter; /* according to its log */
	bool is_just_recovered; /* it has not led since `recover` */
	enum replica_rival rival;
};

/* What a replica knows about a host of the record. */
enum pool_membership { MEMBER_IS_GONE, MEMBER_IS_SILENT_VOTER, MEMBER_IS_IMPAIRED, MEMBER_IS_SOUND };

/* A new copy was opened empty in this run, and has neither had a vote nor fitted with all the data. */
enum pool_maturity { COPY_IS_ESTABLISHED, COPY_IS_UNINSPECTED, COPY_IS_NEW };

struct step_input {
	const struct pool_self *self;
	const struct pool_record *record; /* of the registry; NULL: it has none */
	bool has_tombstone; /* in the registry, or in the daemon's own list */
	bool is_announced; /* the copy is closed, because another daemon announces the store as destroyed */
	enum pool_destruction destruction; /* with a tombstone: what it says; otherwise the one that a final replica causes */
	enum {
		STEP_NO_COPY,
		STEP_HAS_COPY,
		STEP_DELETED_COPY,
		STEP_MOVED_COPY, /* in this run */
		STEP_REFUSED_COPY /* recently, with ACTION_GIVE_UP */
	} copy;
	const struct pool_record *stored; /* STEP_HAS_COPY: the record beside the data */
	struct replica_status status;
	enum pool_membership member[POOL_HOSTS_MAX]; /* only set if the record is moving, or omits this daemon */
	struct pool_voters voters; /* STEP_DELETED_COPY: when it was closed */
	size_t predecessor; /* a host of the record that has our name and another key, and is gone; POOL_HOSTS_MAX: none */
	bool lacks_room; /* the daemon does; see pool_room_is_exhausted */
	enum pool_maturity maturity;
	bool is_led; /* the copy is online, or see move_is_led; only set for the target of a move, and for a new copy */
	bool has_survivor; /* see pool_view_has_survivor; only set in the phase DESTROYING */
	bool has_outlasted_record; /* pool_log_is_behind_record has held for longer than a deposed leader lasts */
	bool has_registry; /* this daemon has a copy of it */
	msec time; /* for a new phase; see tombstones_next_time */
};

enum pool_action {
	ACTION_KEEP,
	ACTION_REPORT, /* keep the copy, although the registry does not explain it */
	ACTION_HAND_OVER, /* for as long as the step returns this */
	ACTION_GIVE_UP, /* delete any copy, and report that the store cannot be served here */
	ACTION_DELETE_MOVED,
	ACTION_DELETE,
	/* The rest need a linearizable read of the registry. */
	ACTION_FOUND,
	ACTION_JOIN,
	ACTION_FINALIZE, /* make the store refuse later writes, if it is still unused */
	ACTION_ADD_SETTINGS, /* commit pool_log_missing in the store's log */
	ACTION_DISMISS, /* take the vote from each silent voter that does not stay */
	ACTION_WRITE, /* the record `next` */
	ACTION_BURY /* replace the record by a tombstone */
};

enum pool_maturity pool_step_maturity(enum pool_maturity before, const struct step_input *input); /* of an open copy */
/*
 * Returns the number of voters below which the store must not shrink, or 0. During a handover, the leader may have yet to reach
 * the target, and would otherwise release the source without a replacement.
 */
uint8_t pool_step_floor(const struct step_input *input);
enum pool_action pool_step(const struct step_input *input, struct pool_record *next);

#endif
