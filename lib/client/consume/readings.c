/* readings.c - see readings.h. */
#include "client/consume/readings.h"

#include "core/base/memory.h"
#include "core/base/minmax.h"

static constexpr size_t LOST_MAX = 256; /* producers that never return must not add up */

/* Each is the position after the last record that has reached the stage. */
struct reading {
	uint64_t accepted; /* queued for the output */
	uint64_t written; /* covered by the running sync, or by an earlier one */
	uint64_t synced;
	uint64_t processed; /* may be acknowledged */
	uint64_t exposed; /* as in struct parting */
	bool is_end_written; /* the running sync covers its end marker */
};

void readings_fini(struct readings *readings)
{
	number_table_free_all(&readings->running);
	number_table_free_all(&readings->lost);
	number_table_free_all(&readings->ended);
}

void readings_begin(struct readings *readings, const struct streams_fact *subscribed)
{
	struct reading *reading = subscribed->resumes ? number_table_remove(&readings->lost, subscribed->before) : NULL;

	if (reading == NULL && subscribed->resumes)
		reading = number_table_remove(&readings->ended, subscribed->before);
	if (reading == NULL) {
		reading = memory_new(sizeof *reading);
		reading->accepted = reading->written = reading->synced = reading->processed = subscribed->sequence;
	}
	reading->is_end_written = false;
	number_table_put(&readings->running, subscribed->link, reading);
}

/* The offset after a whole batch includes the records that the filter excluded after its last one. */
static uint64_t offset_after(const struct streams_fact *batch, uint64_t count)
{
	uint64_t index = 0;

	if (count >= batch->count)
		return batch->sequence + batch->span;
	if (batch->picked.size == 0)
		return batch->sequence + count;
	for (; count > 0 && index / 8 < batch->picked.size; index++)
		count -= picking_bit(batch->picked, index);
	return batch->sequence + index;
}

uint64_t readings_take(struct readings *readings, const struct streams_fact *batch, uint64_t count)
{
	struct reading *reading = number_table_get(&readings->running, batch->link);

	if (reading == NULL)
		return offset_after(batch, count);
	reading->accepted = readings->is_shared ? reading->accepted + count : offset_after(batch, count);
	return reading->accepted;
}

void readings_reach(struct readings *readings, struct node *node, link_id link, uint64_t next)
{
	readings_note(readings, link, &(struct parting){.next = next, .exposed = next});
	node_taken(node, link, next);
}

void readings_note(struct readings *readings, link_id link, const struct parting *reached)
{
	struct reading *reading = number_table_get(&readings->running, link);

	if (reading == NULL)
		reading = number_table_get(&readings->ended, link);
	if (reading == NULL)
		reading = number_table_get(&readings->lost, link);
	if (reading == NULL)
		return;
	reading->processed = u64_max(reading->processed, reached->next);
	reading->exposed = u64_max(reading->exposed, reached->exposed);
}

void readings_end(struct readings *readings, link_id link)
{
	struct reading *reading = number_table_remove(&readings->running, link);

	if (reading != NULL)
		number_table_put(&readings->ended, link, reading);
}

bool readings_lose(struct readings *readings, link_id link)
{
	struct reading *reading = number_table_remove(&readings->running, link);

	if (reading == NULL)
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

static void mark_written(const struct number_table *table)
{
	TABLE_EACH (struct reading, reading, table)
		reading->written = reading->accepted;
}

static void mark_synced(const struct number_table *table)
{
	TABLE_EACH (struct reading, reading, table)
		reading->synced = reading->written;
}

void readings_start_sync(struct readings *readings)
{
	bool is_running = readings->sync == READINGS_SYNCING;

	readings->sync = READINGS_SYNCING;
	if (is_running || readings->is_cut)
		return;
	mark_written(&readings->running);
	mark_written(&readings->lost);
	TABLE_EACH (struct reading, reading, &readings->ended)
		reading->is_end_written = true;
}

void readings_finish_sync(struct readings *readings, struct node *node)
{
	ASSERT(readings->sync == READINGS_SYNCING);
	readings->sync = READINGS_IDLE;
	if (readings->is_cut)
		return;
	mark_synced(&readings->running);
	mark_synced(&readings->lost);
	for (size_t i = readings->ended.count; i-- > 0;) {
		link_id link = readings->ended.slot[i].key;

		if (!((const struct reading *)readings->ended.slot[i].value)->is_end_written)
			continue;
		memory_free(number_table_remove(&readings->ended, link));
		node_acknowledge(node, link);
	}
}

void readings_fail_sync(struct readings *readings)
{
	readings->sync = READINGS_SYNC_FAILED;
}

static void part(const struct readings *readings, const struct number_table *table, struct node *node, struct parting why)
{
	for (size_t i = 0; i < table->count; i++) {
		const struct reading *reading = table->slot[i].value;

		why.next = readings->sync == READINGS_SYNC_FAILED ? reading->synced : reading->processed;
		why.exposed = reading->exposed;
		node_part(node, table->slot[i].key, &why);
	}
}

void readings_part(const struct readings *readings, struct node *node, const struct parting *why)
{
	part(readings, &readings->lost, node, *why);
	part(readings, &readings->ended, node, *why);
	part(readings, &readings->running, node, *why);
}

void readings_check(const struct readings *readings)
{
	ASSERT(readings->lost.count <= LOST_MAX);
	for (size_t i = 0; i < readings->running.count; i++) {
		const struct reading *reading = readings->running.slot[i].value;
		link_id link = readings->running.slot[i].key;

		ASSERT(number_table_get(&readings->lost, link) == NULL && number_table_get(&readings->ended, link) == NULL);
		ASSERT(reading->synced <= reading->written && reading->written <= reading->accepted);
		ASSERT(!reading->is_end_written);
	}
}
