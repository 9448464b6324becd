/* sim_flow.h - a node's part in the stream workload; shared by sim_streams.c and sim_member.c. */
#ifndef TESTS_SIM_SIM_FLOW_H
#define TESTS_SIM_SIM_FLOW_H

#include "tests/sim/sim.h"

/* A batch that the consumer is still processing. */
struct open_batch {
	struct sim_event done;
	struct sim_flow *flow;
	struct list place;
	struct id peer;
	link_id link;
	size_t bytes;
	uint64_t life;         /* incarnation of the producer */
	uint64_t from, next;   /* offsets of its first record and of the record after its last */
	uint64_t position;     /* group members: how many records the link delivered before it */
};

struct sim_flow {
	struct sim_node *node;
	struct producer *producer;
	uint64_t life;                /* incarnation of this producer, unique in the simulation */
	uint64_t written;
	uint64_t records;             /* to write; 0: unlimited */
	struct buffer owed;           /* a byte per record: set while an acknowledgement is due */
	uint64_t lost;                /* as reported to the producer */
	uint64_t seen;                /* the highest offset read by any consumer, plus 1 */
	bool shares;                  /* it has a consumer group */
	struct id_table given_up;     /* set of consumers that the producer no longer waits for; they may return */
	bool ended;
	struct sim_event write;
	struct consumer *consumer;
	bool starts_at_offset;        /* it starts at a given offset, which may no longer be retained */
	struct buffer criteria;       /* record filter; empty: none */
	struct id_table reading;      /* peer -> struct reading */
	struct list open_batch;
	msec pace;
	bool acknowledges_by_count;   /* a group member that uses node_taken instead of node_done */
	struct number_table links;    /* of a group member: link id -> struct member_link */
	struct buffer in_group;       /* of a producer: for each record, a byte with a bit for each enum record_event */
	uint64_t written_off;         /* of a producer: its group no longer gets records before this offset */
};

enum record_event {
	RECORD_PROCESSED,
	RECORD_INTERRUPTED,   /* its member began it and was stopped */
	RECORD_RETURNED       /* its member was stopped before it had processed it */
};

/* Reports to the oracle what happened to the first `count` records of a batch. */
void sim_flow_note(struct sim *sim, const struct open_batch *batch, uint64_t count, enum record_event event);

/* ---- group members: sim_member.c ---- */

void sim_member_receive(struct open_batch *batch); /* sets its position */
/* The batch is processed, and is no longer in its flow's list. */
void sim_member_acknowledge(struct sim *sim, const struct open_batch *batch);
void sim_member_fini(struct sim_flow *flow);

/* The oracle's view of the group of the producer `writer`. */
void sim_member_note(struct sim_flow *writer, uint64_t offset, enum record_event event);
bool sim_member_has_begun(const struct sim_flow *writer, uint64_t offset);
uint64_t sim_member_returned(const struct sim_flow *writer); /* returned records that no member has processed */
/* The producer stopped waiting for the group. Its returned records are now owed only if no plain consumer has them. */
void sim_member_write_off(struct sim_flow *writer);

#endif
