/*
 * pool_agent.h - the pool's work in one daemon: it runs pool_step for every record and copy, and carries out the actions.
 *
 *      CREATING -- placement stored --> STORED --> OPEN -- tombstone or handover --> CLOSING --> ERASING --> ERASED
 *                                     ^         |
 *                                     +- HIDDEN <+   it may have been destroyed; see pool_gossip.h
 *
 * A copy that was on disk at the start begins as STORED, so only a sole voter needs the registry (pool_trust.h).
 * The agent has no I/O; its driver has.
 */
#ifndef POOL_POOL_AGENT_H
#define POOL_POOL_AGENT_H

#include "consensus/raft/raft_tuning.h"
#include "core/base/table.h"
#include "stores/pool/pool_files.h"
#include "stores/pool/pool_gossip.h"
#include "stores/pool/pool_moves.h"
#include "stores/pool/pool_rollout.h"
#include "stores/pool/pool_trust.h"

/* All times are in msec. */
#define POOL_SOLE_WAIT 5000 /* for the registry, before the only replica of a store opens, and its wait is a fault */
#define POOL_OUTDATED_AFTER 3000 /* until an outdated sole voter is a fault; it usually joins the others before */
#define POOL_SUCCESSOR_WAIT 3000 /* from the first read, for another key with our host name to answer */
#define POOL_STUCK_AFTER 30000 /* until a phase other than LIVE is a fault */
#define POOL_DEPOSED_WITHIN 15000 /* a leader that has been replaced has stepped down */
#define POOL_REFUSED_FOR 600000 /* after a copy did not fit */
#define POOL_STRAY_AFTER 15000 /* until an unexplained copy is a fault; longer than an election */

#define POOL_FAILURES_REPORTED 3 /* a replica that has just been closed may still have its directory locked */

enum copy_phase { COPY_CREATING, COPY_STORED, COPY_OPEN, COPY_HIDDEN, COPY_CLOSING, COPY_ERASING, COPY_ERASED };

enum pool_erasure {
	ERASE_DESTROYED,
	ERASE_MOVED, /* keeps archives and quarantined copies */
	ERASE_SET_ASIDE /* likewise, and only renames a directory that may have a history */
};

/* The write or deletion of one file or directory. */
struct pool_disk_task {
	bool is_running;
	bool is_due; /* if it is also running, it is repeated afterwards */
	unsigned failures; /* since the last success */
	msec retry_at;
};

struct pool_copy {
	struct pool_placement placement;
	enum copy_phase phase;
	enum pool_maturity maturity;
	struct pool_disk_task disk;
	struct pool_voters voters; /* when it was closed */
	enum replica_content content; /* likewise */
	struct pool_last_seen last_seen;
	enum pool_destruction destruction; /* from COPY_CLOSING on */
	enum pool_erasure erasure; /* likewise */
	struct pool_commit commit; /* the highest that its record has had */
	bool was_recovered; /* its status had is_just_recovered in this run */
	uint8_t handover; /* as last passed to hand_over */
	msec stray_since; /* MSEC_NEVER: the registry explains the copy */
	msec suspect_since; /* it is hidden, outdated, or has an heir; MSEC_NEVER: none of these */
	msec behind_since; /* see pool_log_is_behind_record; MSEC_NEVER: it is not */
	void *replica; /* of the driver; NULL: it is not open */
};

enum pool_presence { PEER_ABSENT, PEER_LISTED, PEER_CONNECTED };

/* No operation may call the agent. Those that complete later name the function for that. */
struct pool_driver_ops {
	void *(*open)(void *self, const struct pool_placement *placement); /* returns the replica */
	void (*update)(void *self, void *replica, const struct pool_placement *placement);
	struct replica_status (*inspect)(void *self, void *replica);
	struct replica_status (*glance)(void *self, void *replica); /* cheap; leads, fitness, size, last, RIVAL_IS_HEIR */
	enum pool_membership (*membership)(void *self, void *replica, const struct id *peer);
	/* Repeated in every turn. A replica begins with SOLE_VOTER_WAITS, also when it is opened again. */
	void (*set_sole_voter)(void *self, void *replica, enum raft_sole_voter setting);
	void (*set_heir)(void *self, void *replica, const struct heir *heir); /* likewise repeated */
	void (*set_floor)(void *self, void *replica, uint8_t voters); /* likewise; see pool_step_floor */
	void (*finalize)(void *self, void *replica);
	void (*add_settings)(void *self, void *replica, const struct store_settings *settings); /* for its leader */
	/* Makes it leave its group as soon as this many other voters have the data. 0 cancels that, and reopens it. */
	void (*hand_over)(void *self, void *replica, uint8_t voters);
	void (*dismiss)(void *self, void *replica, const struct id *peer); /* for its leader: declares a voter dead */
	bool (*close)(void *self, void *replica, struct pool_voters *voters); /* at once; false: try again later */

	/* pool_agent_on_disk. The first two create the directory. */
	void (*store)(void *self, const struct pool_placement *placement);
	/* First sets aside a directory with the store's id that has no placement, serve line or pool_trust_own_history. */
	void (*store_empty)(void *self, const struct pool_placement *placement);
	void (*erase)(void *self, const struct pool_record *record, enum pool_erasure erasure);
	void (*remember)(void *self, const struct pool_memory *memory);

	void (*read)(void *self); /* pool_agent_on_read; a linearizable read of the registry */
	void (*propose)(void *self, struct bytes command); /* pool_agent_on_result */
	enum pool_presence (*presence)(void *self, const struct id *peer);
	/* These two may be repeated. */
	void (*announce_destroyed)(void *self, uint64_t generation, const struct pool_record *record); /* it may be NULL */
	void (*announce_replaced)(void *self, const struct id *peer); /* by us, or by a repair */
};

enum pool_fault {
	POOL_FAULT_STRAY,
	POOL_FAULT_DISK,
	POOL_FAULT_OUTDATED,
	POOL_FAULT_UNCHECKED,
	POOL_FAULT_RECOVERED,
	POOL_FAULT_ANNOUNCED,
	POOL_FAULT_UNCONFIRMED,
	/* The rest concern records, so only the leader of the registry reports them. */
	POOL_FAULT_FOUNDING,
	POOL_FAULT_DESTROYING,
	POOL_FAULT_DUPLICATE,
	POOL_FAULT_BAD_RECORD,
	POOL_FAULT_NO_HOST,
	POOL_FAULT_PAUSED,
	POOL_FAULTS
};

struct pool_fault_tally {
	size_t count;
	struct pool_spec first; /* empty if no store is known */
	char absent[ENTRY_HOST_MAX + 1]; /* a host of that store whose removal would help; empty: none */
};

/* The driver only reads it. */
struct pool_agent {
	struct pool_self self;
	const struct pool_driver_ops *ops;
	void *driver;
	struct number_table copies; /* struct pool_copy, by generation */
	struct pool_memory memory;
	struct pool_disk_task memory_disk;
	/* The records that were seen as DESTROYING in this run. They are never registered as tombstones. */
	struct tombstones doomed;
	struct pool_gossip gossip;
	struct number_table moved; /* the live stores whose copies were handed over in this run; the values are the agent */
	struct pool_absences absences; /* while it leads the registry */
	struct move_waits waits; /* likewise */
	enum { REGISTRY_IDLE, REGISTRY_READING, REGISTRY_FRESH, REGISTRY_WRITING } access;
	msec started_at, read_at; /* read_at: the earliest time for the next read */
	msec first_read_at; /* MSEC_NEVER: none has succeeded */
	msec due, turned_at;
	msec wall_ahead; /* of `now`, at the last turn */
	size_t records; /* at the last turn */
	size_t incoming; /* copies that are being moved here */
	size_t refusals; /* those of them that it has given up */
	size_t new_copies; /* see enum pool_maturity */
	struct number_table refused; /* msec until which a store is not copied here again, by generation */
	struct pool_reports reports; /* as of the last pool_agent_report */
	size_t unsettled; /* live stores of our host name that we have yet to take over or open */
	struct pool_fault_tally fault[POOL_FAULTS];
	struct pool_fault_tally remark[POOL_REMARKS]; /* while it leads the registry */
};

/* Takes *memory. */
void pool_agent_init(struct pool_agent *agent, msec now, const struct pool_self *self, struct pool_memory *memory);
void pool_agent_attach(struct pool_agent *agent, const struct pool_driver_ops *ops, void *driver);
void pool_agent_fini(struct pool_agent *agent); /* closes no replica */
/* Before the first turn. written_at: the wall time at which the files of its log were last written; 0: it has none. */
void pool_agent_add_copy(struct pool_agent *agent, const struct pool_placement *placement, msec written_at);

/* The registry, a daemon of the pool, or the history, leader, voters or settings of a replica, may have changed. */
void pool_agent_wake(struct pool_agent *agent, msec now);
void pool_agent_on_disk(struct pool_agent *agent, msec now, uint64_t generation, bool is_done); /* 0: the memory */
void pool_agent_on_reopened(struct pool_agent *agent, msec now, uint64_t generation); /* its directory may be a new one */
void pool_agent_on_read(struct pool_agent *agent, msec now, bool is_done); /* call pool_agent_turn at once */
void pool_agent_on_result(struct pool_agent *agent, msec now, bool is_done);
/* From the connected members of the registry: all their "destroyed" notes, and the answer of one to our request. */
void pool_agent_on_notes(struct pool_agent *agent, msec now, const char *const *notes, size_t count);
void pool_agent_on_tombstones(struct pool_agent *agent, msec now, struct bytes encoded);
/* Returns the record of a copy with that name and any such types which only `adopt` may register, or NULL. Borrowed. */
const struct pool_record *pool_agent_find_unconfirmed(const struct pool_agent *agent, const struct pool_spec *spec);

struct agent_view {
	const struct registry *registry; /* NULL: our replica of it is not open */
	bool leads; /* the registry */
	msec repair_after; /* a span */
	msec wall;
	bool lacks_room; /* see struct step_input */
	enum rollout_verdict rollout; /* a new daemon settles only with ROLLOUT_CLEAR */
};

void pool_agent_turn(struct pool_agent *agent, msec now, const struct agent_view *view);
msec pool_agent_deadline(const struct pool_agent *agent);
/* Updates agent->reports. Call it after turns, and every second. room: see pool_room_for_copies. */
void pool_agent_report(struct pool_agent *agent, msec now, struct pool_size room);

uint64_t pool_agent_memory(const struct pool_agent *agent); /* bytes on the heap */
/* Whether every copy that was on disk at the start has been opened, is being deleted, or needs the registry to open. */
bool pool_agent_has_opened(const struct pool_agent *agent);
bool pool_agent_expects_copies(const struct pool_agent *agent); /* a copy is on disk, or being written, but not open yet */
bool pool_agent_is_new(const struct pool_agent *agent); /* it has never been settled under its key */
/* Whether the daemon holds all stores of its host name. A new daemon must have read the registry for that. */
bool pool_agent_is_settled(const struct pool_agent *agent);

#endif
