/* dedup_log.c - see dedup_log.h. */
#include "streams/protocol/dedup_log.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "streams/protocol/stream_wire.h"

/* Open records with consecutive offsets and positions. */
struct dedup_range {
	struct list in_link;     /* in dedup_link.open */
	struct list in_log;      /* in dedup_log.bound or dedup_log.unbound */
	uint64_t first;          /* offset */
	uint64_t count;
	uint64_t delivered_at;   /* position of the first record on the link that delivered it to the owner */
	uint64_t sent_at;        /* if is_bound: its position on the current link */
	bool is_bound;
};

static void range_free(struct dedup_range *range)
{
	list_remove(&range->in_link);
	list_remove(&range->in_log);
	memory_free(range);
}

/* Leaves at most `count` records in the range. The rest becomes its successor in both lists. */
static void range_limit(struct dedup_range *range, uint64_t count)
{
	struct dedup_range *rest;

	ASSERT(count > 0);
	if (count >= range->count)
		return;
	rest = memory_copy(range, sizeof *range);
	rest->first += count;
	rest->count -= count;
	rest->delivered_at += count;
	rest->sent_at += count;
	range->count = count;
	list_append(range->in_link.next, &rest->in_link);
	list_append(range->in_log.next, &rest->in_log);
}

/* Splits a range as needed, and returns the part that begins at records.first and ends at records.end or earlier. */
static struct dedup_range *range_isolate(struct dedup_range *range, struct range records)
{
	if (records.first > range->first) {
		range_limit(range, records.first - range->first);
		range = LIST_OF(range->in_link.next, struct dedup_range, in_link);
	}
	range_limit(range, records.end - records.first);
	return range;
}

static struct dedup_range *range_of(const struct dedup_link *link, uint64_t offset)
{
	LIST_EACH_OF (struct dedup_range, range, in_link, &link->open)
		if (offset >= range->first && offset - range->first < range->count)
			return range;
	return NULL;
}

static void bind_range(struct dedup_log *log, struct dedup_range *range)
{
	ASSERT(log->link != 0);
	range->is_bound = true;
	range->sent_at = log->sent;
	log->sent += range->count;
	list_append(&log->bound, &range->in_log);
}

static void send_done(const struct dedup_log *log, struct range records, enum task_outcome outcome, struct outbox *out)
{
	ASSERT(log->link != 0);
	for (uint64_t offset = records.first; offset < records.end; offset++)
		outbox_send(out, log->link, stream_wire_done(offset, outcome));
}

static void log_success(struct dedup_log *log, struct range records)
{
	struct range *ranges = log->succeeded.item, oldest;

	if (!log->deduplicates)
		return;
	if (records.end > log->succeeded_end)
		log->succeeded_end = records.end;
	if (!queue_is_empty(&log->succeeded) && ranges[log->succeeded.count - 1].end == records.first) {
		ranges[log->succeeded.count - 1].end = records.end;
		return;
	}
	if (log->succeeded.count - log->succeeded.first == DEDUP_LOG_RANGES_MAX)
		(void)queue_take(&log->succeeded, &oldest, sizeof oldest);
	*(struct range *)queue_put(&log->succeeded, sizeof records) = records;
}

/* Shortens `records` so that `known` covers all or none of them. Returns true for all. */
static bool clip(struct range *records, struct range known)
{
	if (known.end <= records->first)
		return false;
	records->end = u64_min(records->end, known.first <= records->first ? known.end : known.first);
	return known.first <= records->first;
}

static bool rebind(struct dedup_log *log, struct range *records)
{
	LIST_EACH_OF (struct dedup_range, range, in_log, &log->unbound) {
		if (!clip(records, (struct range){range->first, range->first + range->count}))
			continue;
		range = range_isolate(range, *records);
		list_remove(&range->in_log);
		bind_range(log, range);
		return true;
	}
	return false;
}

static bool has_succeeded(const struct dedup_log *log, struct range *records)
{
	const struct range *ranges = log->succeeded.item;

	if (records->first >= log->succeeded_end)
		return false;
	for (size_t i = log->succeeded.count; i > log->succeeded.first; i--)
		if (clip(records, ranges[i - 1]))
			return true;
	return false;
}

void dedup_log_init(struct dedup_log *log)
{
	*log = (struct dedup_log){.link = 0};
	list_init(&log->bound);
	list_init(&log->unbound);
}

void dedup_log_clear(struct dedup_log *log)
{
	queue_fini(&log->succeeded);
	log->succeeded_end = 0;
}

void dedup_log_attach(struct dedup_log *log, link_id link, bool deduplicates)
{
	ASSERT(log->link == 0 && link != 0);
	log->link = link;
	log->deduplicates = deduplicates;
	log->sent = log->acknowledged = log->exposed = log->reported = 0;
}

void dedup_log_detach(struct dedup_log *log)
{
	LIST_EACH_SAFE (node, after, &log->bound) {
		LIST_OF(node, struct dedup_range, in_log)->is_bound = false;
		list_remove(node);
		list_append(&log->unbound, node);
	}
	log->link = 0;
}

void dedup_link_init(struct dedup_link *link)
{
	list_init(&link->open);
	link->delivered = 0;
}

uint64_t dedup_link_fini(struct dedup_link *link)
{
	uint64_t count = 0;

	LIST_EACH_OF_SAFE (struct dedup_range, range, in_link, &link->open) {
		count += range->count;
		range_free(range);
	}
	return count;
}

uint64_t dedup_log_receive(struct dedup_log *log, struct range records, bool is_marked, bool *is_new, struct outbox *out)
{
	ASSERT(records.first < records.end);
	*is_new = false;
	if (log->deduplicates && rebind(log, &records))
		return records.end;
	if (log->deduplicates && is_marked && has_succeeded(log, &records)) {
		log->sent += records.end - records.first;
		send_done(log, records, TASK_DONE, out);
		return records.end;
	}
	*is_new = true;
	return records.end;
}

void dedup_log_open(struct dedup_log *log, struct dedup_link *link, struct range records)
{
	struct dedup_range *range = memory_new(sizeof *range);

	ASSERT(records.first < records.end);
	range->first = records.first;
	range->count = records.end - records.first;
	range->delivered_at = link->delivered;
	link->delivered += range->count;
	list_append(&link->open, &range->in_link);
	bind_range(log, range);
}

void dedup_log_succeed(struct dedup_log *log, struct dedup_link *link, uint64_t count, struct outbox *out)
{
	struct list *node = link->open.next;

	while (node != &link->open && LIST_OF(node, struct dedup_range, in_link)->delivered_at < count) {
		struct dedup_range *range = LIST_OF(node, struct dedup_range, in_link);
		struct range records;

		range_limit(range, count - range->delivered_at);
		records = (struct range){range->first, range->first + range->count};
		log_success(log, records);
		/* TAKEN covers every earlier record of the link, so it cannot pass one that is still open. */
		if (log->bound.next == &range->in_log)
			log->acknowledged = range->sent_at + range->count;
		else if (range->is_bound)
			send_done(log, records, TASK_DONE, out);
		node = node->next;
		range_free(range);
	}
}

void dedup_log_report(struct dedup_log *log, struct outbox *out)
{
	if (log->link == 0 || log->reported == log->acknowledged)
		return;
	log->reported = log->acknowledged;
	outbox_send(out, log->link, stream_wire_taken(log->acknowledged));
}

void dedup_log_expose(struct dedup_log *log, const struct dedup_link *link, uint64_t count)
{
	LIST_EACH_OF (const struct dedup_range, range, in_link, &link->open) {
		uint64_t end;

		if (range->delivered_at >= count)
			break;
		end = range->sent_at + u64_min(range->count, count - range->delivered_at);
		if (range->is_bound && end > log->exposed)
			log->exposed = end;
	}
}

void dedup_log_finish(struct dedup_log *log, struct dedup_link *link, uint64_t offset, enum task_outcome outcome,
	struct outbox *out)
{
	struct dedup_range *range = range_of(link, offset);
	struct range record = {offset, offset + 1};

	if (range == NULL)
		return;
	range = range_isolate(range, record);
	if (outcome == TASK_DONE)
		log_success(log, record);
	if (range->is_bound)
		send_done(log, record, outcome, out);
	range_free(range);
}

void dedup_link_close(struct dedup_link *link, uint64_t offset)
{
	struct dedup_range *range = range_of(link, offset);

	ASSERT(range != NULL);
	range_free(range_isolate(range, (struct range){offset, offset + 1}));
}

bool dedup_link_is_bound(const struct dedup_link *link, uint64_t offset)
{
	const struct dedup_range *range = range_of(link, offset);

	return range != NULL && range->is_bound;
}

void dedup_log_check(const struct dedup_log *log)
{
	uint64_t position = log->acknowledged;

	ASSERT(log->link != 0 || list_is_empty(&log->bound));
	LIST_EACH_OF (const struct dedup_range, range, in_log, &log->bound) {
		ASSERT(range->is_bound && range->count > 0 && range->sent_at >= position);
		position = range->sent_at + range->count;
	}
	LIST_EACH (node, &log->unbound)
		ASSERT(!LIST_OF(node, struct dedup_range, in_log)->is_bound);
	ASSERT(position <= log->sent && log->exposed <= log->sent && log->reported <= log->acknowledged);
	ASSERT(log->succeeded.count - log->succeeded.first <= DEDUP_LOG_RANGES_MAX);
}
