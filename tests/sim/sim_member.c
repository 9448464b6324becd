/*
 * sim_member.c - members of a consumer group: how they acknowledge and stop, and the oracle's view of their records.
 *
 * A member reports each record (node_done), or how many records of a link it has processed (node_taken). Batches finish in any
 * order, so a count may lag behind the work; at a stop, the member reports the difference as exposed.
 */
#include "tests/sim/sim_flow.h"

#include <string.h>

#include "core/base/memory.h"

#define BEGUN (1U << RECORD_PROCESSED | 1U << RECORD_INTERRUPTED)

/* Positions count the records that one link delivered. */
struct member_link {
	uint64_t delivered;
	uint64_t exposed; /* no record from this position on was begun */
};

/* ---- the oracle ---- */

void sim_member_note(struct sim_flow *writer, uint64_t offset, enum record_event event)
{
	if (offset >= writer->in_group.size) {
		size_t missing = (size_t)offset + 1 - writer->in_group.size;

		memset(buffer_extend(&writer->in_group, missing), 0, missing);
	}
	writer->in_group.data[offset] |= (uint8_t)(1U << event);
}

bool sim_member_has_begun(const struct sim_flow *writer, uint64_t offset)
{
	return offset < writer->in_group.size && (writer->in_group.data[offset] & BEGUN) != 0;
}

uint64_t sim_member_returned(const struct sim_flow *writer)
{
	uint64_t returned = 0;

	for (size_t n = (size_t)writer->written_off; n < writer->in_group.size; n++)
		returned += (writer->in_group.data[n] & (1U << RECORD_RETURNED | 1U << RECORD_PROCESSED)) ==
			1U << RECORD_RETURNED;
	return returned;
}

void sim_member_write_off(struct sim_flow *writer)
{
	writer->written_off = writer->written;
}

/* ---- acknowledging ---- */

void sim_member_receive(struct open_batch *batch)
{
	struct member_link *link = number_table_get(&batch->flow->links, batch->link);

	if (link == NULL) {
		link = memory_new(sizeof *link);
		number_table_put(&batch->flow->links, batch->link, link);
	}
	batch->position = link->delivered;
	link->delivered += batch->next - batch->from;
}

static void expose(const struct open_batch *batch, uint64_t count)
{
	struct member_link *link = number_table_get(&batch->flow->links, batch->link);

	if (count > 0 && batch->position + count > link->exposed)
		link->exposed = batch->position + count;
}

/* Returns the position of the link's first unprocessed record. */
static uint64_t first_unprocessed(const struct sim_flow *flow, link_id id)
{
	const struct member_link *link = number_table_get(&flow->links, id);

	LIST_EACH (place, &flow->open_batch) {
		const struct open_batch *batch = LIST_OF(place, struct open_batch, place);

		if (batch->link == id && batch->from < batch->next)
			return batch->position;
	}
	return link->delivered;
}

static void report_each(const struct open_batch *batch, uint64_t count, enum task_outcome outcome)
{
	for (uint64_t n = 0; !batch->flow->acknowledges_by_count && n < count; n++)
		node_done(batch->flow->node->node, batch->link, batch->from + n, outcome);
}

void sim_member_acknowledge(struct sim *sim, const struct open_batch *batch)
{
	const struct sim_flow *flow = batch->flow;
	const struct member_link *link = number_table_get(&flow->links, batch->link);
	uint64_t count = first_unprocessed(flow, batch->link);

	expose(batch, batch->next - batch->from);
	report_each(batch, batch->next - batch->from, TASK_DONE);
	if (flow->acknowledges_by_count && (count == link->delivered || rng_below(&sim->workload, 2) == 0))
		node_taken(flow->node->node, batch->link, count);
}

/* ---- stopping ---- */

/* Processes some records of the batch and begins some more. The batch keeps the unprocessed ones; returns their number. */
static uint64_t interrupt(struct sim *sim, struct open_batch *batch)
{
	bool is_begun = rng_below(&sim->workload, 2) == 0;
	uint64_t begun = is_begun ? rng_below(&sim->workload, batch->next - batch->from + 1) : 0;
	uint64_t processed = rng_below(&sim->workload, begun + 1);

	expose(batch, begun);
	sim_flow_note(sim, batch, processed, RECORD_PROCESSED);
	report_each(batch, processed, TASK_DONE);
	batch->from += processed;
	batch->position += processed;
	sim_flow_note(sim, batch, begun - processed, RECORD_INTERRUPTED);
	report_each(batch, begun - processed, TASK_INTERRUPTED);
	sim_flow_note(sim, batch, batch->next - batch->from, RECORD_RETURNED);
	return batch->next - batch->from;
}

/* Link ids ascend, so a producer's lost links come before its current one. */
static void part(const struct sim_flow *flow, struct parting why)
{
	for (size_t i = 0; flow->acknowledges_by_count && i < flow->links.count; i++) {
		const struct member_link *link = flow->links.slot[i].value;

		why.next = first_unprocessed(flow, flow->links.slot[i].key);
		why.exposed = link->exposed;
		node_part(flow->node->node, flow->links.slot[i].key, &why);
	}
	node_part_all(flow->node->node, flow->consumer, &why);
}

static void forget_links(struct sim_flow *flow)
{
	for (size_t i = 0; i < flow->links.count; i++)
		memory_free(flow->links.slot[i].value);
	number_table_fini(&flow->links);
	flow->links = (struct number_table){.count = 0};
}

/* Returns NULL unless the node has or had a member, and can act now. */
static struct sim_flow *member_at(const struct sim *sim, size_t place)
{
	const struct sim_node *node = &sim->node[place];

	if (node->flow == NULL || !node->flow->shares || node->departing || node->paused_until > sim->now)
		return NULL;
	return node->flow;
}

bool sim_member_stop(struct sim *sim, size_t place)
{
	struct sim_flow *flow = member_at(sim, place);
	uint64_t returned = 0;

	if (flow == NULL || flow->consumer == NULL)
		return false;
	LIST_EACH (node, &flow->open_batch)
		returned += interrupt(sim, LIST_OF(node, struct open_batch, place));
	part(flow, (struct parting){.content = true, .stopped = rng_below(&sim->workload, 2) == 0});
	node_stop_consuming(flow->node->node, sim->now, flow->consumer);
	flow->consumer = NULL;
	LIST_EACH_SAFE (node, after, &flow->open_batch) {
		struct open_batch *batch = LIST_OF(node, struct open_batch, place);

		list_remove(node);
		sim_cancel(sim, &batch->done);
		memory_free(batch);
	}
	forget_links(flow);
	sim->count.stops_by_count += returned > 0 && flow->acknowledges_by_count;
	sim->count.stops_by_record += returned > 0 && !flow->acknowledges_by_count;
	sim_turn(sim, flow->node);
	return true;
}

bool sim_member_replace(struct sim *sim, size_t place, const char *stream)
{
	const struct sim_flow *flow = member_at(sim, place);

	if (flow == NULL || flow->consumer != NULL)
		return false;
	sim_consume(sim, place, stream, flow->pace);
	return true;
}

void sim_member_fini(struct sim_flow *flow)
{
	forget_links(flow);
	buffer_fini(&flow->in_group);
}
