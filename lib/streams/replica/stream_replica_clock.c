/*
 * stream_replica_clock.c - applies records/retention_clock.h to the extents of a stream.
 *
 * The clock is not replicated. Every replica observes the voters' time, so that any of them can lead or answer a search.
 */
#include "core/base/minmax.h"
#include "streams/replica/stream_replica_internal.h"
#include "streams/records/time_gap.h"

#define OBSERVE_EVERY 200 /* msec, at most; it needs no turn of its own */

static struct dated_records records_of(const struct stream_extents *extents, size_t n)
{
	const struct stream_extent *extent = &extents->extent[n];

	return (struct dated_records){n > 0 ? extent[-1].end : extents->first, extent->end, extent->until};
}

/* Returns the first extent that is within the limit, or no records at the end of the stream. */
static struct dated_records first_within(const struct stream_replica *replica, struct age_limit limit)
{
	const struct stream_extents *extents = &stream_replica_summary(replica)->extents;

	for (size_t n = 0; n < extents->count; n++)
		if (!retention_clock_is_older(&replica->clock, records_of(extents, n), limit))
			return records_of(extents, n);
	return (struct dated_records){extents->next, extents->next, 0};
}

/* ---- observations ---- */

void stream_clock_load(struct stream_replica *replica)
{
	msec pause;

	replica->clock = replica->options.disk->get_clock(replica->options.disk_self, &pause);
	replica->observed_at = replica->now - pause;
}

/* Returns the newest date that expiry can have reached: at a later one, it would have deleted the oldest extent. */
static msec last_plausible_date(const struct stream_summary *summary)
{
	const struct stream_extent *extent = summary->extents.extent;
	msec date = 0;

	for (size_t n = 0; n < summary->extents.count; n++)
		if (extent[n].until - extent[0].until <= summary->retention.age)
			date = msec_max(date, extent[n].until);
	return date;
}

/*
 * A new or upgraded replica has no earlier observation, so the records replace it. Returns false for a follower that would
 * find a long step, because it may only lack the newer records.
 */
static bool start_clock(struct stream_replica *replica, const struct annex_view *view, msec wall)
{
	const struct stream_summary *summary = stream_replica_summary(replica);
	msec date = last_plausible_date(summary);

	if (view->lead_term == 0 && wall - date > summary->retention.age)
		return false;
	replica->clock.wall = date;
	replica->observed_at = replica->now;
	return true;
}

static void note_ignored_step(struct stream_replica *replica, const struct annex_view *view)
{
	const struct retention_clock *clock = &replica->clock;
	msec age = stream_replica_summary(replica)->retention.age;

	if (clock->skew == 0)
		replica->ignored_step = 0;
	else if (view->lead_term != 0 &&
		first_within(replica, (struct age_limit){clock->wall, age}).first >
			first_within(replica, retention_clock_expiry(clock, age)).first)
		replica->ignored_step = clock->skew;
}

void stream_clock_observe(struct stream_replica *replica, const struct annex_view *view, msec wall)
{
	const struct stream_summary *summary = stream_replica_summary(replica);
	struct retention_clock *clock = &replica->clock;
	uint64_t history = bytes_get_be64(summary->history.byte);

	/* A step is judged by the retention, which an old state may not have. */
	if (view->is_restoring || view->state_term != raft_term(group_raft(replica->options.group)))
		return;
	if (clock->history != history)
		retention_clock_forget(clock, UINT64_MAX);
	clock->history = history;
	if (replica->now < replica->observe_at && wall >= clock->wall)
		return; /* a backward step cannot wait, because new records get the new date at once */
	if (clock->wall == 0 && !start_clock(replica, view, wall))
		return;
	(void)retention_clock_observe(clock, replica->now - replica->observed_at, wall, summary->retention.age);
	replica->observed_at = replica->now;
	replica->observe_at = replica->now + OBSERVE_EVERY;
	retention_clock_forget(clock, summary->extents.first);
	for (size_t n = 0; n < summary->extents.count; n++)
		retention_clock_note(clock, records_of(&summary->extents, n));
	replica->options.disk->put_clock(replica->options.disk_self, replica->now, clock);
	note_ignored_step(replica, view);
}

/* ---- ages ---- */

uint64_t stream_clock_first_kept(const struct stream_replica *replica, struct stream_retention retention)
{
	const struct stream_extents *extents = &stream_replica_summary(replica)->extents;
	uint64_t first = stream_extents_retained(extents, (struct stream_retention){retention.bytes, MSEC_NEVER, false}, 0);

	first = u64_max(first, first_within(replica, retention_clock_expiry(&replica->clock, retention.age)).first);
	return retention.deletes_finished ? u64_max(first, stream_state_floor(group_state(replica->options.group))) : first;
}

/* EXPIRE deletes by dates alone. So the command lowers the dates of the expired extents to the limit, and changes no others. */
bool stream_clock_next_expiry(const struct stream_replica *replica, uint64_t term, uint64_t held, struct stream_command *out)
{
	const struct stream_summary *summary = stream_replica_summary(replica);
	const struct stream_extents *extents = &summary->extents;
	struct age_limit limit = retention_clock_expiry(&replica->clock, summary->retention.age);
	uint64_t end = first_within(replica, limit).first;

	if (!id_is_zero(&summary->backup))
		return false;
	if (held != UINT64_MAX) { /* EXPIRE could pass that offset, if records are appended before it */
		end = u64_min(held, stream_clock_first_kept(replica, summary->retention));
		*out = (struct stream_command){STREAM_TRIM, .offset = end};
		return end > extents->first;
	}
	if (end == extents->first) {
		*out = (struct stream_command){STREAM_EXPIRE, .term = term, .time.earliest = limit.wall};
		return stream_extents_retained(extents, summary->retention, limit.wall) > extents->first ||
			stream_state_floor(group_state(replica->options.group)) > extents->first;
	}
	msec date = msec_max(0, limit.wall - limit.age - 1);

	*out = (struct stream_command){STREAM_EXPIRE, .term = term, .offset = end,
		.time = {.earliest = date + limit.age + 1, .latest = date}};
	return true;
}

/* The backlog reaches the journal with a delay, so a search continues there. */
static uint64_t skip_older_backlog(const struct stream_replica *replica, uint64_t offset, struct age_limit limit)
{
	const struct unsynced_batch *next;

	while ((next = stream_replica_backlog_at(replica, offset)) != NULL && next->range.first <= offset) {
		struct bytes page = blob_bytes(next->page);
		struct stream_batch batch;

		/* The page of a restore has several batches. */
		while (stream_batch_next(&page, &batch) &&
			(batch.first + batch.count <= offset ||
				retention_clock_is_older(&replica->clock,
					(struct dated_records){batch.first, batch.first + batch.count, batch.written}, limit)))
			offset = u64_max(offset, batch.first + batch.count);
		if (offset < next->range.end)
			break;
	}
	return offset;
}

/* Whether a record in the range is missing here, and may still come from another replica. */
static bool awaits_record(const struct stream_replica *replica, struct range range)
{
	struct range gap = stream_replica_gap(replica);

	return u64_max(gap.first, range.first) < u64_min(gap.end, range.end) ||
		ranges_first_except(&replica->damaged, &replica->lost, range.first) < range.end;
}

static struct age_limit limit_of(const struct stream_replica *replica, msec now, msec age, msec date)
{
	msec wall = msec_max(0, now + replica->gate.clock_ahead);

	return (struct age_limit){wall, date != 0 ? wall - date : age};
}

/* An earlier answer is harmless for a start. But a read up to a date, followed by a trim to it, would lose records. */
uint64_t stream_replica_offset_at(const struct stream_replica *replica, msec now, msec age, msec date)
{
	const struct age_limit limit = limit_of(replica, now, age, date);
	struct dated_records extent = first_within(replica, limit);

	if (extent.first == extent.end)
		return extent.first;
	uint64_t offset = replica->options.disk->offset_at(replica->options.disk_self, extent.first, limit);

	if (offset == STREAM_OFFSET_UNKNOWN)
		return date != 0 ? offset : extent.first;
	offset = skip_older_backlog(replica, u64_max(offset, extent.first), limit);
	if (date != 0 && awaits_record(replica, (struct range){extent.first, u64_min(offset + 1, extent.end)}))
		return STREAM_OFFSET_UNKNOWN;
	offset = u64_min(offset, ranges_next(&replica->damaged, extent.first).first);
	return offset > extent.first && offset < extent.end ? offset : extent.first;
}

uint64_t stream_replica_start_at(const struct stream_replica *replica, msec now, msec age, msec date)
{
	const struct stream_extents *extents = &stream_replica_summary(replica)->extents;

	return time_gap_start(stream_replica_offset_at(replica, now, age, date), extents->first, extents->deleted_until,
		limit_of(replica, now, age, date));
}
