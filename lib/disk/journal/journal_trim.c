/* journal_trim.c - retention: decides which segments are deleted. */
#include "core/base/check.h"
#include "disk/journal/journal_internal.h"

#define WANTED_MAX ((uint64_t)1 << 30) /* bytes that are retained for disconnected consumers */

/* Returns the current time of the retention clock (journal_clock.h). */
static msec observe_clock(struct journal *journal, msec now, msec wall)
{
	struct journal_clock *clock = &journal->state.clock;
	struct journal_boot boot = {journal->boot_id, journal_clock_uptime()};
	bool is_first = journal->trimmed_at == MSEC_NEVER, was_in_grace = clock->grace > 0;
	msec elapsed = is_first ? journal_clock_pause(clock, &boot) : now - journal->trimmed_at;
	msec jump = journal_clock_observe(clock, elapsed, wall, journal->state.retention.age);

	if (is_first && (journal_table_at(journal, 0)->first == journal->state.run[journal->state.runs - 1].first)) {
		clock->skew = clock->grace = jump = 0;   /* no record is left from earlier runs */
	} else if (is_first && was_in_grace && jump == 0) {
		jump = clock->skew;                      /* the jump of an earlier run still delays expiry */
	}
	if (jump > 0)
		journal_notify(journal, (struct journal_event){.kind = JOURNAL_CLOCK_JUMPED, .count = (uint64_t)jump});
	if (is_first || jump > 0 || was_in_grace != (clock->grace > 0))
		journal->is_dirty = true;
	clock->boot = boot;
	journal->trimmed_at = now;
	return wall - clock->skew;
}

static bool is_expired(const struct journal *journal, msec wall)
{
	msec age = journal->state.retention.age;

	return age != MSEC_NEVER && wall > age && wall - age > journal_table_at(journal, 0)->until;
}

/* Whether the retention allows the oldest segment to be deleted. */
static bool is_beyond_retention(const struct journal *journal, msec wall, bool is_full)
{
	bool is_surplus = journal_table_bytes(journal, 1) >= journal->state.retention.bytes;

	if (journal_table_count(journal) > 1)
		return is_surplus || is_expired(journal, wall);
	/* The last segment is kept while it has no records, or while the writer thread appends to it. */
	if (journal_table_at(journal, 0)->first == journal->state.next || !queue_is_empty(&journal->job.batches))
		return false;
	return is_expired(journal, wall) || (is_surplus && is_full);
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
	*(uint64_t *)queue_put(&journal->to_delete, sizeof oldest.first) = oldest.first;
}

uint64_t journal_trim(struct journal *journal, struct journal_needs needs, msec now, msec wall, bool *is_over)
{
	msec expiry_wall = observe_clock(journal, now, wall);
	bool is_full = needs.is_full || journal_is_full(journal);

	ASSERT(!journal->is_closed);
	*is_over = false;
	while (journal->error == 0 && is_beyond_retention(journal, expiry_wall, is_full)) {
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
