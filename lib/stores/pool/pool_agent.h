/*
 * pool_agent.h - the pool's work in one daemon: it runs pool_step for every record and copy, and carries out the actions.
 *
 *      CREATING -- placement stored --> STORED --> OPEN -- tombstone or handover --> CLOSING --> ERASING --> ERASED
 *
 * A copy that was on disk at the start begins as STORED, so it needs no registry. The agent has no I/O; its driver has.
 */
#ifndef POOL_POOL_AGENT_H
#define POOL_POOL_AGENT_H

#include "core/base/table.h"
#include "stores/pool/pool_files.h"
#include "stores/pool/pool_moves.h"
#include "stores/pool/pool_step.h"

/* All times are in msec. */
#define POOL_SOLE_WAIT 5000 /* for the registry, before the only replica of a store opens */
#define POOL_SUCCESSOR_WAIT 3000 /* from the first read, for another key with our host name to answer */
#define POOL_STUCK_AFTER 30000 /* until a phase other than LIVE is a fault */
#define POOL_TIGHT_FOR 600000 /* after a copy was too large */
#define POOL_STRAY_AFTER 15000 /* until an unexplained copy is a fault; longer than an election */

enum copy_phase { COPY_CREATING, COPY_STORED, COPY_OPEN, COPY_CLOSING, COPY_ERASING, COPY_ERASED };

enum pool_erasure { ERASE_DESTROYED, ERASE_MOVED /* keeps archives and quarantined copies */ };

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
	struct pool_disk_task disk;
	struct pool_voters voters; /* from COPY_CLOSING on */
	enum pool_erasure erasure; /* likewise */
	uint8_t handover; /* as last passed to hand_over */
	msec stray_since; /* MSEC_NEVER: the registry explains the copy */
	void *replica; /* of the driver; NULL: it is not open */
};

enum pool_presence { PEER_ABSENT, PEER_LISTED, PEER_CONNECTED };

/* No operation may call the agent. Those that complete later name the function for that. */
struct pool_driver_ops {
	void *(*open)(void *self, const struct pool_placement *placement); /* returns the replica */
	void (*update)(void *self, void *replica, const struct pool_placement *placement);
	struct replica_status (*inspect)(void *self, void *replica);
	enum pool_membership (*membership)(void *self, void *replica, const struct id *peer);
	void (*finalize)(void *self, void *replica);
	/* Makes it leave its group as soon as this many other voters have the data. 0 cancels that, and reopens it. */
	void (*hand_over)(void *self, void *replica, uint8_t voters);
	void (*dismiss)(void *self, void *replica, const struct id *peer); /* for its leader: declares a voter dead */
	bool (*close)(void *self, void *replica, struct pool_voters *voters); /* at once; false: try again later */

	/* pool_agent_on_disk. The first one creates the directory. */
	void (*store)(void *self, const struct pool_placement *placement);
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
	struct number_table moved; /* the live stores whose copies were handed over in this run; the values are the agent */
	struct pool_absences absences; /* while it leads the registry */
	enum { REGISTRY_IDLE, REGISTRY_READING, REGISTRY_FRESH, REGISTRY_WRITING } access;
	msec started_at, read_at; /* read_at: the earliest time for the next read */
	msec first_read_at; /* MSEC_NEVER: none has succeeded */
	msec due, turned_at;
	size_t records; /* at the last turn */
	size_t incoming; /* copies that are being moved here */
	size_t too_large; /* copies that are, or that came by a move and fill the memory */
	msec tight_until; /* it has had such a copy, so further moves to it would probably fail too */
	size_t unsettled; /* live stores of our host name that we have yet to take over or open */
	struct pool_fault_tally fault[POOL_FAULTS];
};

/* Takes *memory. */
void pool_agent_init(struct pool_agent *agent, msec now, const struct pool_self *self, struct pool_memory *memory);
void pool_agent_attach(struct pool_agent *agent, const struct pool_driver_ops *ops, void *driver);
void pool_agent_fini(struct pool_agent *agent); /* closes no replica */
void pool_agent_add_copy(struct pool_agent *agent, const struct pool_placement *placement); /* before the first turn */

/* The registry, a daemon of the pool, or the history, leader or voters of a replica, may have changed. */
void pool_agent_wake(struct pool_agent *agent, msec now);
void pool_agent_on_disk(struct pool_agent *agent, msec now, uint64_t generation, bool is_done); /* 0: the memory */
void pool_agent_on_reopened(struct pool_agent *agent, msec now, uint64_t generation); /* its directory may be a new one */
void pool_agent_on_read(struct pool_agent *agent, msec now, bool is_done); /* call pool_agent_turn at once */
void pool_agent_on_result(struct pool_agent *agent, msec now, bool is_done);

struct agent_view {
	const struct registry *registry; /* NULL: our replica of it is not open */
	bool leads; /* the registry */
	msec repair_after; /* a span */
	msec wall;
	bool lacks_memory; /* see struct step_input */
};

void pool_agent_turn(struct pool_agent *agent, msec now, const struct agent_view *view);
msec pool_agent_deadline(const struct pool_agent *agent);

uint64_t pool_agent_memory(const struct pool_agent *agent); /* bytes on the heap */
/* Whether every copy that was on disk at the start has been opened, or is being deleted. */
bool pool_agent_has_opened(const struct pool_agent *agent);
/* Whether the daemon holds all stores of its host name. A new daemon must have read the registry for that. */
bool pool_agent_is_settled(const struct pool_agent *agent);

#endif
