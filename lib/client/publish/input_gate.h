/* input_gate.h - limits the input of a publisher or a forwarder to the rate and to the room in its spool. */
#ifndef PUBLISHER_INPUT_GATE_H
#define PUBLISHER_INPUT_GATE_H

#include "client/publish/spool.h"

/* The owner sets the first three fields. */
struct input_gate {
	struct spool *spool; /* borrowed; NULL: only the rate applies */
	struct pace pace;
	bool is_urgent; /* a stop has begun, so what was read must be written regardless of the rate and the retention */

	bool is_rate_limited; /* the owner clears it in each turn */
	uint64_t records, bytes; /* written so far */
};

size_t input_gate_may_read(struct input_gate *gate, bool is_between_records); /* bytes */
uint64_t input_gate_admits(struct input_gate *gate, msec now); /* the most records that the next batch may have */
/* Counts the batch. With a spool, it then calls spool_write. */
void input_gate_write(struct input_gate *gate, msec now, struct spool_batch batch);
msec input_gate_deadline(const struct input_gate *gate);

#endif
