/* input_gate.c - see input_gate.h. */
#include "client/publish/input_gate.h"

size_t input_gate_may_read(struct input_gate *gate, bool is_between_records)
{
	return gate->is_urgent || !gate->spool ? SIZE_MAX : spool_may_read(gate->spool, is_between_records);
}

uint64_t input_gate_admits(struct input_gate *gate, msec now)
{
	if (gate->spool && !spool_has_room(gate->spool, gate->is_urgent))
		return 0;
	uint64_t most = gate->is_urgent ? UINT64_MAX : pace_allows(&gate->pace, now);
	gate->is_rate_limited = most == 0;
	return most;
}

void input_gate_write(struct input_gate *gate, msec now, struct spool_batch batch)
{
	pace_spend(&gate->pace, gate->is_urgent ? 0 : batch.count);
	gate->records += batch.count;
	gate->bytes += blob_size(batch.records);
	if (gate->spool)
		spool_write(gate->spool, now, batch);
}

msec input_gate_deadline(const struct input_gate *gate)
{
	return gate->is_rate_limited ? pace_due(&gate->pace) : MSEC_NEVER;
}
