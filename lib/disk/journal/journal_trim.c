/* journal_trim.c - retention: decides which segments are deleted. */
#include "core/base/check.h"
#include "disk/journal/journal_internal.h"

#define WANTED_MAX ((uint64_t)1 << 30) /* bytes that are retained for disconnected consumers */

/* ---- the clock ---- */

static void copy_clock(void *self)
{
	struct journal *journal = self;

	journal->clock_file = journal->state.clock;
}

static void write_clock(void *self)
{
	const struct journal *journal = self;

	journal_clock_write(journal->directory, &journal->clock_file);
}

void journal_trim_save_clock(struct journal *journal)
{
	static const struct journal_aux_ops ops = {AUX_BEFORE_LATER_WRITES, .prepare = copy_clock, .run = write_clock};

	journal->is_dirty = true;
	if (journal->state.clock.time.sightings > 0 || journal->clock_file.time.sightings > 0)
		journal_aux_request(journal, &ops, journal);
	else
		journal_write_start(journal);
}

struct retention_clock journal_get_clock(const struct journal *journal, msec *pause)
{
	*pause = journal_clock_pause(&journal->state.clock, &(struct journal_boot){journal->boot_id, journal_clock_uptime()});
	return journal->state.clock.time;
}

void journal_put_clock(struct journal *journal, msec now, struct retention_clock *clock)
{
	journal->state.clock.boot = (struct journal_boot){journal->boot_id, journal_clock_uptime()};
	journal->observed_at = now;
	bool has_changed = retention_clock_take_change(clock);

	journal->state.clock.time = *clock;
	if (has_changed)
		journal_trim_save_clock(journal);
}

static void observe_clock(struct journal *journal, msec now, msec wall)
{
	bool is_first = journal->observed_at == MSEC_NEVER;
	uint64_t first = journal_table_at(journal, 0)->first;
	msec pause;
	struct retention_clock clock = journal_get_clock(journal, &pause);
	msec jump = retention_clock_observe(&clock, is_first ? pause : now - journal->observed_at, wall,
		journal->state.retention.age);

	if (is_first && first == journal->state.run[journal->state.runs - 1].first)
		clock.skew = clock.grace = jump = 0; /* no record is left from earlier runs */
	else if (is_first && jump == 0)
		jump = clock.skew; /* the jump of an earlier run still delays expiry */
	if (jump > 0)
		journal_notify(journal, (struct journal_event){.kind = JOURNAL_CLOCK_JUMPED, .count = (uint64_t)jump});
	retention_clock_forget(&clock, first);
	for (size_t n = 0; n < journal_table_count(journal); n++)
		retention_clock_note(&clock, journal_table_records(journal, n));
	journal_put_clock(journal, now, &clock);
}

/* ---- segments ---- */

static bool is_expired(const struct journal *journal)
{
	const struct retention_clock *clock = &journal->state.clock.time;

	return retention_clock_is_older(clock, journal_table_records(journal, 0),
		retention_clock_expiry(clock, journal->state.retention.age));
}

/* Whether the retention allows the oldest segment to be deleted. */
static bool is_beyond_retention(const struct journal *journal, bool is_full)
{
	bool is_surplus = journal_table_bytes(journal, 1) >= journal->state.retention.bytes;

	if (journal_table_count(journal) > 1)
		return is_surplus || is_expired(journal);
	/* The last segment is kept while it has no records, or while the writer thread appends to it. */
	if (journal_table_at(journal, 0)->first == journal->state.next || !queue_is_empty(&journal->job.batches))
		return false;
	return is_expired(journal) || (is_surplus && is_full);
}

/* Whether the oldest segment may be deleted although a disconnected consumer has not read it. */
static bool may_evict(const struct journal *journal, uint64_t needed, bool is_full)
{
	uint64_t later = journal_table_bytes(journal, 1), needed_bytes = journal_measure(journal, needed).bytes;

	if (later >= needed_bytes && later - needed_bytes >= WANTED_MAX)
		return true;
	/* A deletion that is under way may already make enough room. */
	return is_full && queue_is_empty(&journal->to_delete) && !journal->is_deleting;
}

void journal_trim_oldest(struct journal *journal)
{
	struct journal_segment oldest = *journal_table_at(journal, 0);

	if (journal_table_count(journal) == 1)
		journal_write_roll(journal);
	(void)queue_take(&journal->state.segments, &oldest, sizeof oldest);
	journal->deleted_until = msec_max(journal->deleted_until, oldest.until);
	*(uint64_t *)queue_put(&journal->to_delete, sizeof oldest.first) = oldest.first;
}

uint64_t journal_trim(struct journal *journal, struct journal_needs needs, msec now, msec wall, bool *is_over)
{
	bool is_full = needs.is_full || journal_is_full(journal);

	ASSERT(!journal->is_closed);
	observe_clock(journal, now, wall);
	*is_over = false;
	while (journal->error == 0 && is_beyond_retention(journal, is_full)) {
		uint64_t end = journal_table_end(journal, 0), bytes = journal_table_bytes(journal, 0);

		if (end > needs.needed) {
			*is_over = bytes > journal->options.needed_max &&
				bytes - journal->options.needed_max > 2 * journal_table_segment_max(journal);
			break;
		}
		if (end > needs.wanted && !may_evict(journal, needs.needed, is_full))
			break;
		journal_trim_oldest(journal);
	}
	journal_write_start(journal);
	return journal_table_at(journal, 0)->first;
}
