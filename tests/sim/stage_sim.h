/*
 * stage_sim.h - stages between replicated streams, in simulated time.
 *
 *      stage_sim_stream.c   the streams: the real state machine and leader, on a model of the Raft log
 *      stage_sim_copy.c     the processes: the real client machine, with models of its links, subscription and command
 *      stage_sim_oracle.c   the filters, and what the targets must hold
 *      stage_test.c         the faults and the operator
 */
#ifndef TESTS_SIM_STAGE_SIM_H
#define TESTS_SIM_STAGE_SIM_H

#include "client/stage/stage.h"
#include "streams/protocol/leader.h"
#include "streams/replica/stream_state.h"

constexpr size_t STAGE_SIM_STREAMS = 4;
constexpr size_t STAGE_SIM_STAGES = 3;
constexpr size_t STAGE_SIM_COPIES = 2 * STAGE_SIM_STAGES;
constexpr size_t STAGE_SIM_SLOTS = 2; /* commands of a copy */
constexpr size_t STAGE_SIM_OUTPUTS_MAX = 2; /* records for one input */
constexpr size_t STAGE_SIM_RECORD_SIZE = 8; /* a record is a big-endian number */
constexpr uint8_t STAGE_SIM_SELECTED = 'a'; /* the first byte of the records that pass a group's filter */

enum stage_sim_counter {
	STAGE_SEEN_APPENDS,
	STAGE_SEEN_REFUSED_APPENDS,
	STAGE_SEEN_STANDBYS,
	STAGE_SEEN_RETURNS,
	STAGE_SEEN_OVERFLOWS,
	STAGE_SEEN_DISMISSALS,
	STAGE_SEEN_RESETS,
	STAGE_SEEN_RECOVERIES,
	STAGE_SEEN_RESTORES,
	STAGE_SEEN_COPIED_MARKS,
	STAGE_SEEN_DISK_ROLLBACKS,
	STAGE_SEEN_FORKS,
	STAGE_SEEN_MISSES,
	STAGE_SEEN_COMPLETE,
	STAGE_SIM_COUNTERS
};

struct model_record {
	uint64_t value;
	msec stored; /* differs for each append */
	size_t writer; /* the stage; STAGE_SIM_STAGES: a publisher */
};

/* The records of one run, from offset 0, including deleted ones. They are only ever appended. */
struct model_run {
	uint64_t number; /* after a rollback of the disks, that of its parent */
	struct model_run *parent; /* NULL: none */
	uint64_t base; /* the number of records that it has from its parent */
	struct queue records; /* struct model_record */
};

/* A stream after one command. */
struct model_view {
	struct model_run *run;
	uint64_t next;
	struct model_mark {
		struct stage_mark mark;
		uint64_t reset_at, reset_to; /* of the last `reset-mark`: the offsets in this stream and in the source */
	} stage[STAGE_SIM_STAGES];
};

struct model_entry {
	struct blob *command;
	uint64_t term;
	uint64_t ticket; /* uncommitted: of the request; 0: none */
	struct model_view view; /* committed */
};

struct model_backup {
	struct model_view view; /* without a run, there is no backup */
	struct buffer items;
	struct range finished; /* the records that a work queue deleted while it was saved */
};

struct model_stream {
	struct stage_world *world;
	struct state state;
	struct model_view view;
	struct queue runs; /* struct model_run *: all that it has ever had */
	struct queue log, proposed; /* struct model_entry */
	size_t log_floor; /* a recovery keeps at least so many entries */
	struct model_backup backup;
	bool is_work_queue;
	bool had_disk_rollback;
	uint64_t term;
	struct streams *node;
	struct outbox out;
	struct producer *leader; /* NULL: there is an election */
	msec elected_at, stalled_until;
};

struct model_stage {
	struct model_stream *source, *target;
	char name[2]; /* of the group */
	char mark_name[4]; /* GROUP@SOURCE; a restore may change the letter of the source */
	struct id group;
	struct buffer criteria;
	bool is_mirror;
	uint64_t skips_before; /* an operator has let it skip records below this offset */
	bool may_fork, may_miss; /* a fault explains STAGE_FORKED or STAGE_MISSED */
	bool has_stopped; /* with one of these, after the faults */
};

struct model_command {
	struct buffer input;
	msec ends_at; /* 0: none runs */
	bool is_signalled;
};

struct stage_copy {
	struct stage_world *world;
	struct model_stage *stage;
	struct stage machine;
	bool is_running, has_input;
	msec starts_at, paused_until, due;
	msec cut_until[STAGE_SIDES];
	struct list calls; /* struct model_call; see stage_sim_copy.c */
	struct model_command command[STAGE_SIM_SLOTS];
	struct {
		bool is_open;
		uint64_t term; /* of the leader that has answered; 0: none has */
		uint64_t next;
	} subscription;
};

struct stage_world {
	struct rng rng;
	msec now;
	msec faults_until;
	struct model_stream stream[STAGE_SIM_STREAMS];
	struct model_stage stage[STAGE_SIM_STAGES];
	struct stage_copy copy[STAGE_SIM_COPIES];
	struct list requests; /* that travel to a stream; see stage_sim_copy.c */
	struct model_stream *has_copied_mark; /* in the last step; NULL: none */
	uint64_t tickets;
	const char *failure; /* the first violated check; NULL: none */
	bool is_verbose;
	uint64_t *count;
};

static inline uint64_t stage_sim_draw(struct stage_world *world, uint64_t below)
{
	return rng_below(&world->rng, below);
}

static inline const struct stream_extents *model_stream_extents(const struct model_stream *stream)
{
	return &stream_state_summary(&stream->state)->extents;
}

static inline struct model_record *model_run_record(const struct model_run *run, uint64_t offset)
{
	ASSERT(offset < run->records.count);
	return (struct model_record *)run->records.item + offset;
}

/* stage_sim_stream.c */
void model_stream_init(struct model_stream *stream, struct stage_world *world, bool is_work_queue);
void model_stream_fini(struct model_stream *stream);
void model_stream_turn(struct model_stream *stream);
void model_stream_commit(struct model_stream *stream, const struct stream_command *command); /* at once */
void model_stream_take(struct model_stream *stream, uint64_t ticket, bool is_query, struct bytes request);
void model_stream_put_records(const struct model_stream *stream, struct range range, struct buffer *out);
/* Returns false if the group does not exist. The caller frees out->records. */
bool model_stream_read_group(const struct model_stream *stream, const struct id *name, struct group_checkpoint *out);
void model_stream_depose(struct model_stream *stream); /* some of the proposed commands are lost */
void model_stream_roll_back_disks(struct model_stream *stream); /* like a recovery, but the run keeps its number */
void model_stream_recover(struct model_stream *stream); /* from a replica that lacks the end of the log */
void model_stream_save(struct model_stream *stream);
void model_stream_overtake_backup(struct model_stream *stream); /* its records are saved only now */
void model_stream_restore(struct model_stream *stream); /* it needs a backup */

/* stage_sim_copy.c */
void stage_copy_turn(struct stage_copy *copy);
void stage_copy_kill(struct stage_copy *copy); /* it restarts at `starts_at`; may be repeated */
void stage_sim_deliver_requests(struct stage_world *world);
void stage_sim_drop_requests(struct stage_world *world);
void stage_sim_reply(struct stage_world *world, uint64_t ticket, enum error reason, struct bytes result);

/* stage_sim_oracle.c */
void stage_sim_expect(struct stage_world *world, bool holds, const char *failure);
void stage_sim_log(const struct stage_world *world, const char *event, size_t subject, uint64_t number);
void stage_sim_put_record(struct buffer *records, uint64_t value);
uint64_t stage_sim_value(uint64_t random);
bool stage_sim_is_poison(const struct model_stage *stage, uint64_t value); /* its command always fails */
size_t stage_sim_filter(const struct model_stage *stage, uint64_t value, uint64_t out[STAGE_SIM_OUTPUTS_MAX]);
void stage_sim_check_append(struct stage_world *world, const struct model_stage *stage); /* after its commit */
void stage_sim_check_stop(const struct stage_copy *copy, const struct stage_answer *answer);
bool stage_sim_is_complete(const struct stage_world *world, const struct model_stage *stage);

#endif
