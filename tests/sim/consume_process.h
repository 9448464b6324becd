/*
 * consume_process.h - a simulated mosaik-consume: the real machine, with a model of its stdout and of its commands.
 */
#ifndef SIM_CONSUME_PROCESS_H
#define SIM_CONSUME_PROCESS_H

#include "client/consume/consume.h"
#include "tests/sim/sim.h"

constexpr size_t CONSUME_SIM_RECORDS = 64;
constexpr size_t CONSUME_SIM_SLOTS = 3;
constexpr size_t CONSUME_SIM_RUN_MAX = 32; /* records in one slot */
constexpr uint64_t CONSUME_SIM_FRAMED = 9; /* bytes of output for a record */

/* What the processes of one world share. */
struct consume_workload {
	uint8_t key[CONSUME_SIM_RECORDS]; /* a digit; the record is {"k": DIGIT} */
	unsigned failures[CONSUME_SIM_RECORDS]; /* of its command, that are left */
	bool is_processed[CONSUME_SIM_RECORDS]; /* by any process, so it may be acknowledged */
	unsigned long_percent; /* of commands that outlast a lease */
	const char *failure; /* the first violated check; NULL: none */
};

/* The positions count bytes since the start of the process. */
struct model_output {
	enum { OUTPUT_TO_PIPE, OUTPUT_TO_FILE, OUTPUT_TO_SYNCED_FILE } kind;
	struct queue offsets; /* uint64_t, of every record that was queued */
	uint64_t queued, written;
	uint64_t passed; /* read from the pipe, or synced */
	uint64_t counted; /* of the records that are marked as processed */
	uint64_t capacity; /* of the pipe, or of the disk */
	uint64_t pace; /* the most that the reader reads in one tick */
	uint64_t settle_at; /* the position that a sync must reach; 0: none is awaited */
	msec stalled_until;
	enum { OUTPUT_SOUND, OUTPUT_BREAKING, OUTPUT_BROKEN } health; /* the reader exits, or a sync fails */
};

struct model_slot {
	uint64_t offset[CONSUME_SIM_RUN_MAX];
	size_t count;
	msec ends_at, stop_at;
	int signal; /* that ends it; 0: none */
};

struct consume_process {
	struct sim_node *node;
	struct consume_workload *workload;
	struct consume machine; /* valid while `is_running` */
	struct model_output output;
	struct model_slot slot[CONSUME_SIM_SLOTS];
	bool is_running, has_exited;
	bool has_processed[CONSUME_SIM_RECORDS];
	uint64_t processed; /* records, with repeats */
	uint64_t first; /* the offset at which its first subscription began; UINT64_MAX: it has had none */
	msec subscribed_at; /* of the last subscription */
	msec finished_at; /* when it stopped reading; 0: it has not */
	msec due; /* of its next turn */
	unsigned spins; /* turns in a row that asked for another at once */
};

void consume_workload_expect(struct consume_workload *workload, bool holds, const char *failure);

/* The caller has set `node`, `workload` and `output`, and has started the node. The driver's options are filled in. */
void consume_process_start(struct consume_process *process, struct consume_options options);
bool consume_process_turn(struct consume_process *process); /* as sim.program */
void consume_process_tick(struct consume_process *process); /* advances the output, and runs a turn if an event causes one */
void consume_process_signal(struct consume_process *process, int number);
void consume_process_free(struct consume_process *process); /* after its node has gone; keeps `node` and `workload` */

#endif
