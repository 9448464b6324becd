/*
 * stream_sim.h - the replicas of one replicated stream in simulated time.
 *
 *      stream_sim.c          hosts and the network
 *      stream_sim_disk.c     Raft stores and journals
 *      stream_sim_oracle.c   a model of the log, publishers, a reader, and the checks on them
 *      replicated_test.c     faults, and what must hold after them
 *
 * rollback_oracle.h is a second oracle, with which the hosts can also replicate a store.
 */
#ifndef TESTS_SIM_STREAM_SIM_H
#define TESTS_SIM_STREAM_SIM_H

#include "core/base/queue.h"
#include "core/base/rng.h"
#include "core/base/table.h"
#include "streams/replica/stream_replica.h"

#define STREAM_SIM_HOSTS 5
#define STREAM_SIM_PUBLISHERS 3
#define STREAM_SIM_RECORDS 2048
#define STREAM_SIM_WALL 1700000000000 /* msec since 1970 at the start */
#define STREAM_SIM_STEP 10 /* msec */
#define STREAM_SIM_BACKLOG 2000 /* bytes */
#define STREAM_SIM_LARGE 512 /* bytes of a record that is worth compressing */

enum stream_sim_counter {
	SEEN_CONFIRMATIONS,
	SEEN_DUPLICATES,
	SEEN_GAPS,
	SEEN_LEADERS,
	SEEN_INSTALLS,
	SEEN_FULL_BACKLOGS,
	SEEN_TORN_WRITES,
	SEEN_PATCHES,
	SEEN_LOSSES,
	SEEN_EXPIRIES,
	SEEN_REFUSALS,
	SEEN_RECOVERIES,
	SEEN_ARCHIVES,
	SEEN_PACING,
	SEEN_COMPRESSED,
	SEEN_DIVIDED,
	SEEN_RESTORES,
	SEEN_UNDONE_CUTS,
	SEEN_IGNORED_STEPS,
	SEEN_FUTURE_EXPIRIES,
	SEEN_DEFERRED_SEARCHES,
	STREAM_SIM_COUNTERS
};

struct sim_raft_store {
	struct hard_state hard;
	struct snapshot_meta meta;
	struct chain committed; /* for the image; only an oracle sets it */
	struct number_table chunks; /* snapshot index -> struct blob *; every snapshot has one chunk */
	struct queue entries; /* struct log_entry */
	struct queue waiting; /* struct persist * */
	msec stalled_until;
};

struct sim_record_journal {
	struct stream_disk_status status;
	uint64_t first;
	uint64_t value[STREAM_SIM_RECORDS]; /* 0: unreadable */
	struct ranges torn;
	struct queue requests, answers; /* uint64_t; struct stream_disk_read */
	struct retention_clock clock;
	msec clock_put_at; /* MSEC_NEVER: before a reboot */
	msec stalled_until;
};

/* What a crash can leave while a cut of the journal is not stored. */
struct sim_uncut_journal {
	struct stream_disk_status status;
	uint64_t value[STREAM_SIM_RECORDS];
	uint64_t last_token; /* of the Raft writes that were issued before the cut */
	msec until;
};

struct stream_host {
	struct stream_world *world;
	struct id id;
	struct group *group; /* NULL: down */
	struct stream_replica *replica; /* NULL in a store */
	struct stream_retention retention;
	struct sim_raft_store store;
	struct sim_record_journal journal;
	struct sim_uncut_journal *uncut; /* NULL: every cut is stored */
	struct queue inbox[STREAM_SIM_HOSTS][LANES]; /* by sender */
	bool is_bonded[STREAM_SIM_HOSTS];
	bool has_input;
	uint64_t hello_version;
	msec skew, down_until, paused_until, isolated_until, slow_until;
	bool has_halted; /* it restarts in the next step */
	bool serves;
	uint64_t served_end; /* the offset of the next batch for its consumers */
};

struct log_model {
	uint64_t next;
	uint64_t number[STREAM_SIM_PUBLISHERS];
};

enum journal_change { JOURNAL_IS_CUT, JOURNAL_IS_ARCHIVED, JOURNAL_TAIL_IS_ARCHIVED };

/* The clients and the checks. A call about a disk precedes the change. Arguments are borrowed. */
struct stream_sim_oracle {
	void (*run_clients)(struct stream_world *world);
	void (*on_fact)(struct stream_host *host, const struct group_fact *fact);
	void (*on_event)(struct stream_host *host, const struct stream_event *event);
	void (*on_refusal)(struct stream_host *host); /* of a message; the connection is then closed */
	void (*on_persist)(struct stream_host *host, const struct persist *persist);
	void (*on_batch)(struct stream_host *host, struct stream_batch batch);
	void (*on_journal)(struct stream_host *host, enum journal_change change, uint64_t first);
};

struct stream_world {
	const struct stream_sim_oracle *oracle;
	struct state (*new_store)(void); /* NULL: the hosts replicate a stream */
	struct rng rng;
	msec now;
	size_t hosts;
	uint32_t compact_entries;
	size_t record_size; /* bytes that a journal returns: the value, followed by zeros; 0: only the value */
	msec cut_time_max; /* until a cut of a journal is stored; 0: at once */
	bool mixes_forms; /* the gate is open, and publishers and journals compress at random */
	struct stream_retention retention;
	struct stream_host host[STREAM_SIM_HOSTS];
	const char *failure;
	uint64_t *count;
	bool is_verbose;

	struct id history; /* that the oracle follows; zero: the first that commits */
	struct queue models; /* struct log_model, one for each position from 0 on */
	uint64_t value[STREAM_SIM_RECORDS]; /* of the record at each offset */
	msec date[STREAM_SIM_RECORDS]; /* with which it was stored */
	struct range misdated; /* the records that were stored while a quorum may have had a wrong date */
	msec counted_steps; /* the sum of the short forward steps that have left the clocks wrong, which pass for downtime */
	bool has_overshot; /* the clocks went from ahead to behind; for a future date, their correction passes for downtime */
	bool is_destroyed[STREAM_SIM_RECORDS]; /* it may be lost */
	uint64_t first; /* the highest that was committed */
	uint64_t trimmed; /* the highest offset that the operator has given to TRIM */
	uint64_t cursor; /* of the reader */
	bool has_input; /* the publishers get new records */
	uint64_t restore_ticket; /* of the last command of a restore */
	struct blob *restore_result; /* of that command; NULL: none yet */
	struct model_publisher {
		uint64_t confirmed, sent, end; /* record numbers */
		size_t host;
		msec resend_at;
		msec produced[STREAM_SIM_RECORDS];
	} publisher[STREAM_SIM_PUBLISHERS];
};

/* stream_sim.c */
void stream_sim_require(struct stream_world *world, bool holds, const char *failure);
void stream_sim_log(const struct stream_host *host, const char *event, uint64_t number);
bool stream_sim_is_active(const struct stream_host *host); /* up and not paused */
void stream_sim_propose(struct stream_host *host, uint64_t ticket, const struct stream_command *command);
void stream_sim_crash(struct stream_host *host, msec downtime); /* a power failure; it restarts by itself */
void stream_sim_step(struct stream_world *world);

/* stream_sim_disk.c */
extern const struct stream_disk_ops stream_sim_journal_ops; /* of a struct stream_host */
void stream_sim_store(struct stream_host *host, struct persist *persist); /* at once; taken */
struct image stream_sim_image(const struct stream_host *host, struct blob **chunk); /* borrows from both */
void stream_sim_disk_step(struct stream_host *host);
void stream_sim_disk_crash(struct stream_host *host);
void stream_sim_wipe_journal(struct stream_host *host);
void stream_sim_wipe(struct stream_host *host);
/* Replaces the disk of a host that is down with the synced data of another. */
void stream_sim_copy_disk(struct stream_host *to, const struct stream_host *from);

/* stream_sim_oracle.c */
extern const struct stream_sim_oracle stream_sim_model_oracle;
void stream_sim_put_record(struct buffer *records, uint64_t value);
void stream_sim_put_sized_record(const struct stream_world *world, struct buffer *records, uint64_t value);
void stream_sim_mix_forms(struct stream_world *world); /* before its first step */
void stream_sim_draw_form(struct stream_world *world, struct stream_batch *batch, struct buffer *room); /* may compress it */
uint64_t stream_sim_next_value(struct bytes *records);
const struct log_model *stream_sim_model(const struct stream_world *world); /* after the last committed command */
bool stream_sim_is_current(const struct stream_host *host); /* it is up, and in the oracle's history */
void stream_sim_check_search(struct stream_host *host, msec age); /* while the clocks are right */
void stream_sim_trim(struct stream_host *host, uint64_t first);
uint64_t stream_sim_value(size_t publisher, uint64_t number);

#endif
