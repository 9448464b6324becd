/*
 * replica_life.h - decides when each replica of a daemon opens, retries, drains, leaves and closes.
 *
 *      TAKEN_OVER <--> CLOSED --> OPENING --> SERVED -- drain, handover or removal --> LEAVING --> OVER --> CLOSED
 *                       ^  ^         | fails     | fails
 *        TOO_LARGE -----+  +---------+------- HALTED        both retry with backoff, or wait in TOO_LARGE for memory
 *
 * A replica leaves only when its group can spare it (member/group_drain.h), and it keeps its files. A drain leaves placed
 * stores to the pool, which moves them, so the registry leaves last. The machine has no I/O; its driver has.
 */
#ifndef HOSTING_REPLICA_LIFE_H
#define HOSTING_REPLICA_LIFE_H

#include "consensus/member/group_removal.h"
#include "core/base/list.h"
#include "stores/hosting/drain_survey.h"
#include "stores/hosting/memory_shortage.h"
#include "stores/pool/pool_retirement.h"
#include "stores/pool/pool_step.h"

constexpr uint64_t LIFE_OPEN_SIZE = UINT64_C(8) << 20; /* bytes of buffers for each open */
constexpr msec LIFE_RETRY_MIN = 1000; /* the first backoff */

enum life_phase : uint8_t {
	LIFE_CLOSED, /* to be opened at retry_at */
	LIFE_OPENING,
	LIFE_TAKEN_OVER, /* another key owns its data, which is quarantined once a leader answers */
	LIFE_TOO_LARGE, /* closed until there is more memory, or until a reload */
	LIFE_SERVED,
	LIFE_LEAVING,
	LIFE_OVER, /* to be closed, and then reopened or removed */
	LIFE_HALTED /* the same after an error, so it is reopened with backoff */
};

enum life_source : uint8_t {
	SOURCE_LINE,
	SOURCE_REGISTRY,
	SOURCE_FOUNDING, /* placed, but it has never accepted a write */
	SOURCE_PLACED,
	SOURCE_MOVING /* placed, and this replica is the source or the target of a move */
};

/* The driver owns it. It writes only `shortage`, before it reports a failure, and the last two in their operations. */
struct replica_life {
	struct list place;
	struct life_host *host;
	void *driver; /* its data for this replica */
	enum life_phase phase;
	enum life_source source;
	bool is_configured; /* a current serve line lists it, or the pool has added it */
	bool has_correction; /* other options replace the present ones before the next open */
	bool must_join; /* it had a history, so an empty directory must not bootstrap another */
	bool is_drained; /* a drain has made it leave */
	bool opens_alone; /* concurrent loads may have taken the memory that it lacked */
	msec backoff; /* 0: it has not failed since it was last online */
	msec retry_at; /* 0: the first attempt has not ended */
	msec slow_at; /* LIFE_OPENING: when it counts as slow; MSEC_NEVER: it does */
	struct memory_shortage shortage; /* of the last attempt */
	struct group_handover handover; /* of a placed store */
	struct group_removal removal; /* LIFE_SERVED, but not configured */
};

enum life_owner : uint8_t { OWNER_IS_SELF, OWNER_IS_RUNNING /* another process has the store open */, OWNER_IS_OTHER };
enum life_takeover : uint8_t { TAKEOVER_WAITS, TAKEOVER_FOUND_NOTHING, TAKEOVER_FOUND_HISTORY };
enum life_end : uint8_t { END_LEFT, END_FAILED, END_DISK_FAILED };

/* For the log and the health report. */
enum life_news : uint8_t {
	NEWS_CHANGED, /* only the reason why it is not served */
	NEWS_RETRIES, /* after `backoff` */
	NEWS_SLOW,
	NEWS_BLOCKED, /* its removal is, so it is still served */
	NEWS_NO_QUORUM, /* its removal continues without a handover */
	NEWS_REMOVED
};

/* No operation may call the machine, except that `leave` may call replica_life_on_end. */
struct life_ops {
	uint64_t (*buffer_room)(const struct replica_life *life); /* bytes that the daemon has for further opens */
	uint64_t (*state_room)(const struct replica_life *life); /* bytes that it has for further states; may be slow */
	bool (*has_group)(const struct replica_life *life); /* in LIFE_SERVED; the next two need a group */
	bool (*is_empty)(const struct replica_life *life);
	enum drain_state (*drain_state)(const struct replica_life *life, msec now, bool is_forced);
	/* These two are for placed stores; see pool_retirement.h. */
	enum pool_prospect (*prospect)(const struct replica_life *life);
	bool (*is_awaited)(const struct replica_life *life);
	bool (*expects_copies)(const struct replica_life *life); /* for the registry; see pool_agent_expects_copies */

	enum life_owner (*find_owner)(struct replica_life *life); /* OWNER_IS_OTHER begins a takeover, if it is configured */
	enum life_takeover (*advance_takeover)(struct replica_life *life, msec now);
	void (*correct)(struct replica_life *life); /* applies the new options, and ends any takeover */
	bool (*open)(struct replica_life *life); /* false: it has failed at once. Otherwise replica_life_on_open follows */
	void (*probe)(struct replica_life *life, msec now, msec began_at); /* group_drain_probe */
	void (*yield)(struct replica_life *life, msec now, bool yields); /* its vote; false restores its own preference */
	void (*advance_handover)(struct replica_life *life, msec now); /* group_handover_turn */
	void (*advance_removal)(struct replica_life *life, msec now); /* group_removal_turn */
	void (*leave)(struct replica_life *life, msec now); /* replica_life_on_end follows */
	void (*close)(struct replica_life *life); /* at once, with any takeover; it may not be open */
	void (*report)(struct replica_life *life, enum life_news news);
};

/* The replicas of one daemon. The driver only reads it. */
struct life_host {
	const struct life_ops *ops;
	struct list lives; /* the oldest first */
	enum drain_mode drain;
	size_t opening, opening_max; /* replicas in LIFE_OPENING */
	size_t buffered; /* those of them that are not slow; each counts as LIFE_OPEN_SIZE */
};

void life_host_init(struct life_host *host, const struct life_ops *ops, size_t opening_max); /* it owns no memory */
/* During a drain, each replica leaves as soon as that is safe, and stays closed. DRAIN_OFF opens it again. */
void life_host_set_drain(struct life_host *host, enum drain_mode mode);
bool life_host_has_tried(const struct life_host *host); /* the first attempt to open each replica has ended */
void life_host_check(const struct life_host *host); /* asserts the invariants; for tests */

/* ---- the configuration and the pool ---- */

void replica_life_init(struct replica_life *life, struct life_host *host, enum life_source source, void *driver);
/* A reload calls the first for every replica, the second for each that still has a line, and then the third for all. */
void replica_life_drop_line(struct replica_life *life);
void replica_life_keep_line(struct replica_life *life, bool has_other_options); /* see has_correction */
void replica_life_on_reload(struct replica_life *life, msec now);
void replica_life_adopt(struct replica_life *life, msec now); /* the pool takes over a serve line, without a close */
void replica_life_set_founded(struct replica_life *life, bool is_moving);
void replica_life_hand_over(struct replica_life *life, msec now, uint8_t voters); /* see pool_driver_ops.hand_over */
/* Closes it without leaving its group; the driver then frees it. Returns false, and does nothing, while it is opening. */
MUST_CHECK bool replica_life_discard(struct replica_life *life, msec now);

/* ---- events ---- */

void replica_life_on_open(struct replica_life *life, msec now, bool is_done);
void replica_life_on_online(struct replica_life *life); /* it leads, or follows a leader; may be repeated */
void replica_life_on_end(struct replica_life *life, enum life_end end); /* of its group; a turn is then due */
/* Returns false if the replica was removed from its host; the driver then frees it. */
MUST_CHECK bool replica_life_turn(struct replica_life *life, msec now);
/* Unless replica_life_is_steady, any change of its group or of another replica needs a turn too. */
msec replica_life_deadline(const struct replica_life *life);

/* ---- queries ---- */

bool replica_life_is_open(const struct replica_life *life);
bool replica_life_is_served(const struct replica_life *life); /* and it has a group */
bool replica_life_is_steady(const struct replica_life *life); /* only its group and its deadline can give it work */
bool replica_life_is_untried(const struct replica_life *life);
bool replica_life_is_queued(const struct replica_life *life); /* it is untried, and no drain keeps it closed */
bool replica_life_is_placed(const struct replica_life *life); /* and founded */
bool replica_life_lacks_vote(const struct replica_life *life); /* it is closed for lack of memory, and had no vote */
enum replica_fitness replica_life_fitness(const struct replica_life *life); /* apart from the condition of its group */
enum pool_departure replica_life_departure(const struct replica_life *life);

/* What a survey needs to know from the driver. The texts are borrowed. */
struct life_label {
	const char *kind, *name;
	const char *no_target; /* the obstacle if the store fits on no other host, with its remedy */
	bool lacks_ticket;
};

/* Adds what a drain still needs of this replica, and probes its group. */
void replica_life_survey(struct replica_life *life, msec now, const struct life_label *label, struct drain_survey *survey);

#endif
