/*
 * readings.c - see readings.h.
 */
#include "cmd/mosaik-consume/readings.h"

#include <signal.h>

#include "core/base/memory.h"
#include "program/options/exit.h"

#define LOST_MAX 256             /* producers that never come back must not add up */

struct reading {
	uint64_t taken;              /* every record before this one was taken from the node, */
	uint64_t written;            /* every one before this was written, or its command has run, */
	uint64_t used;               /* and every one before this is where it stays */
	uint64_t processed;          /* every record before this one was written whole, or its command has finished */
	uint64_t exposed;            /* as in struct parting */
	bool is_written;             /* after the end: all were written */
};

void readings_free(struct readings *readings)
{
	number_table_free_all(&readings->running);
	number_table_free_all(&readings->lost);
	number_table_free_all(&readings->ended);
}

void readings_begin(struct readings *readings, const struct streams_fact *subscribed)
{
	struct reading *reading = subscribed->resumes ? number_table_remove(&readings->lost, subscribed->before) : NULL;

	if (!reading && subscribed->resumes)
		reading = number_table_remove(&readings->ended, subscribed->before);
	if (!reading) {
		reading = memory_new(sizeof *reading);
		reading->taken = reading->written = reading->used = reading->processed = subscribed->sequence;
	}
	reading->is_written = false;
	number_table_put(&readings->running, subscribed->link, reading);
}

/* Returns the sequence number after the n-th record of a batch; what was left out behind the last one goes with it. */
static uint64_t number_behind(const struct streams_fact *batch, uint64_t n)
{
	uint64_t at = 0;

	if (n >= batch->count)
		return batch->sequence + batch->span;
	if (batch->picked.size == 0)
		return batch->sequence + n;
	for (; n > 0 && at / 8 < batch->picked.size; at++)
		n -= picking_bit(batch->picked, at);
	return batch->sequence + at;
}

uint64_t readings_take(struct readings *readings, const struct streams_fact *batch, uint64_t most)
{
	struct reading *reading = number_table_get(&readings->running, batch->link);
	uint64_t next = number_behind(batch, most);

	if (reading && readings->is_shared)
		next = reading->taken + (most < batch->count ? most : batch->count);
	if (reading)
		reading->taken = next;
	return next;
}

void readings_note(struct readings *readings, link_id link, const struct parting *reached)
{
	struct reading *reading = number_table_get(&readings->running, link);

	if (!reading)
		reading = number_table_get(&readings->ended, link);
	if (!reading)
		reading = number_table_get(&readings->lost, link);
	if (reading && reached->next > reading->processed)
		reading->processed = reached->next;
	if (reading && reached->exposed > reading->exposed)
		reading->exposed = reached->exposed;
}

void readings_reach(struct readings *readings, struct node *node, link_id link, uint64_t next)
{
	if (readings->is_shared && readings->has_commands)
		return;   /* producers are told of each record by itself */
	readings_note(readings, link, &(struct parting){.next = next, .exposed = next});
	node_taken(node, link, next);
}

void readings_end(struct readings *readings, link_id link)
{
	struct reading *reading = number_table_remove(&readings->running, link);

	if (reading)
		number_table_put(&readings->ended, link, reading);
}

bool readings_lose(struct readings *readings, link_id link)
{
	struct reading *reading = number_table_remove(&readings->running, link);

	if (!reading)
		return false;
	number_table_put(&readings->lost, link, reading);
	if (readings->lost.count > LOST_MAX)
		memory_free(number_table_remove(&readings->lost, readings->lost.slot[0].key));
	return true;
}

void readings_cut(struct readings *readings)
{
	readings->is_cut = true;
}

static void set_written(const struct number_table *table)
{
	TABLE_EACH (struct reading, reading, table)
		reading->written = reading->taken;
}

static void set_used(const struct number_table *table)
{
	TABLE_EACH (struct reading, reading, table)
		reading->used = reading->written;
}

static void note_written(struct readings *readings)
{
	set_written(&readings->running);
	set_written(&readings->lost);
	for (size_t i = 0; i < readings->ended.count; i++)
		((struct reading *)readings->ended.slot[i].value)->is_written = true;
}

static void note_used(struct readings *readings, struct node *node)
{
	set_used(&readings->running);
	set_used(&readings->lost);
	for (size_t i = readings->ended.count; i-- > 0;) {
		link_id link = readings->ended.slot[i].key;

		if (!((struct reading *)readings->ended.slot[i].value)->is_written)
			continue;
		memory_free(number_table_remove(&readings->ended, link));
		node_acknowledge(node, link);
	}
}

enum stdio_status readings_settle(struct readings *readings, struct node *node, struct output *output, bool is_last)
{
	bool is_awaited = is_last || readings->ended.count > 0;
	enum stdio_status status;

	if (!readings->is_settling && !is_awaited && !output_is_settled(output))
		return STDIO_OK;
	if (!readings->is_settling && !readings->is_cut)
		note_written(readings);
	status = output_settle(output);
	readings->is_settling = status == STDIO_AGAIN;
	readings->sync_failed = status == STDIO_FAILED;
	if (status == STDIO_OK && !readings->is_cut)
		note_used(readings, node);
	return status;
}

/*
 * We had enough, received nothing, or were stopped by a signal or the clock; or else we failed. Whoever stops us may start another
 * one that goes on. A reader that goes away, like head, had enough.
 */
struct parting readings_why(int status, int signal_number)
{
	bool is_stopped = signal_number != 0 ? signal_number != SIGPIPE : status == EXIT_DEADLINE;

	return (struct parting){.content = is_stopped || status <= EXIT_NO || signal_number == SIGPIPE, .stopped = is_stopped};
}

static void part(const struct readings *readings, const struct number_table *table, struct node *node, struct parting why)
{
	for (size_t i = 0; i < table->count; i++) {
		const struct reading *reading = table->slot[i].value;

		why.next = readings->sync_failed ? reading->used : reading->processed;
		why.exposed = reading->exposed;
		node_part(node, table->slot[i].key, &why);
	}
}

void readings_part(struct readings *readings, struct node *node, const struct parting *why)
{
	if (readings->is_shared && readings->has_commands)
		return;   /* producers know already what became of each record */
	part(readings, &readings->lost, node, *why);
	part(readings, &readings->ended, node, *why);
	part(readings, &readings->running, node, *why);
}
