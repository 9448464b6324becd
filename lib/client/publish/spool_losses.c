/* spool_losses.c - see spool_losses.h. */
#include "client/publish/spool_losses.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/minmax.h"

/* The numbers of COUNTER_LOST. COUNTER_GAPS has only the first. */
enum { COUNT, COUNTED_FIRST, COUNTED_END, COUNTED_RECORDS, DAMAGED_FILES };

static bool write_number(const struct spool_losses *losses, enum counter_file file, uint64_t number)
{
	return losses->ops->write(losses->files, file, (struct spool_counter){.number = {number}});
}

static void start_epoch(struct loss_tally *tally, msec wall)
{
	tally->epoch = u64_max(tally->epoch + 1, (uint64_t)wall);
}

static struct loss_tally tally_of(const struct spool_counter *found, enum counter_file file, enum counter_file epoch_file)
{
	uint64_t epoch = found[epoch_file].number[0];

	return (struct loss_tally){file, epoch_file, found[file].number[COUNT], .epoch = epoch, .stored_epoch = epoch,
		.stored = found[file]};
}

static struct spool_counter content_of(const struct spool_losses *losses, const struct loss_tally *tally)
{
	struct spool_counter content = {{[COUNT] = tally->count + tally->dismissed}, COUNTER_VERIFIED};

	if (tally->file == COUNTER_LOST) {
		content.number[COUNTED_FIRST] = losses->counted.span.first;
		content.number[COUNTED_END] = losses->counted.span.end;
		content.number[COUNTED_RECORDS] = losses->counted.records;
		content.number[DAMAGED_FILES] = losses->damaged_files;
	}
	return content;
}

static bool has_stored_count(const struct spool_losses *losses, const struct loss_tally *tally)
{
	struct spool_counter content = content_of(losses, tally);

	return tally->stored.state != COUNTER_DAMAGED &&
		memcmp(content.number, tally->stored.number, sizeof content.number) == 0;
}

static void write_count(const struct spool_losses *losses, struct loss_tally *tally)
{
	struct spool_counter content = content_of(losses, tally);

	/* The count of the stored epoch is unknown, so any number might lower it. */
	if (tally->stored.state == COUNTER_DAMAGED && tally->epoch != tally->stored_epoch)
		return;
	if (losses->ops->write(losses->files, tally->file, content))
		tally->stored = content;
}

static bool is_stored(const struct spool_losses *losses, const struct loss_tally *tally)
{
	return tally->added == 0 && tally->epoch == tally->stored_epoch && has_stored_count(losses, tally);
}

static void write_tally(const struct spool_losses *losses, struct loss_tally *tally)
{
	tally->count += tally->added;
	tally->added = 0;
	if (tally->epoch != tally->stored_epoch && write_number(losses, tally->epoch_file, tally->epoch)) {
		tally->stored_epoch = tally->epoch;
		tally->dismissed = 0;
	}
	if (!has_stored_count(losses, tally))
		write_count(losses, tally);
}

static void write_groups(struct spool_losses *losses)
{
	if (losses->of_groups_now != losses->of_groups && write_number(losses, COUNTER_GROUP_LOSSES, losses->of_groups_now))
		losses->of_groups = losses->of_groups_now;
}

static void merge_tally(struct loss_tally *tally, const struct loss_tally *before, const struct loss_tally *after)
{
	tally->count += before->added;
	tally->added -= before->added;
	tally->dismissed -= before->dismissed - after->dismissed;
	tally->stored_epoch = after->stored_epoch;
	tally->stored = after->stored;
}

/* The damage is stored before its evidence is removed. */
static void repair(struct spool_losses *losses, msec wall, const struct spool_counter *found)
{
	if (found[COUNTER_LOST].state == COUNTER_DAMAGED || found[COUNTER_LOST_EPOCH].state == COUNTER_DAMAGED)
		start_epoch(&losses->records, wall);
	if (found[COUNTER_GAPS].state == COUNTER_DAMAGED || found[COUNTER_GAPS_EPOCH].state == COUNTER_DAMAGED)
		start_epoch(&losses->gaps, wall);
	write_count(losses, &losses->records);
	if (!spool_losses_store(losses, &losses->records))
		return;
	(void)spool_losses_store(losses, &losses->gaps);
	for (enum counter_file file = COUNTER_GROUP_LOSSES; file < COUNTER_FILES; file++)
		if (found[file].state == COUNTER_DAMAGED)
			losses->ops->remove(losses->files, file);
}

unsigned spool_losses_open(struct spool_losses *losses, msec wall)
{
	struct spool_counter found[COUNTER_FILES];
	const uint64_t *lost = found[COUNTER_LOST].number;
	unsigned damaged = 0, count = 0;

	for (enum counter_file file = 0; file < COUNTER_FILES; file++) {
		found[file] = losses->ops->read(losses->files, file);
		if (found[file].state == COUNTER_DAMAGED) {
			damaged |= 1u << file;
			count++;
		}
	}
	losses->records = tally_of(found, COUNTER_LOST, COUNTER_LOST_EPOCH);
	losses->gaps = tally_of(found, COUNTER_GAPS, COUNTER_GAPS_EPOCH);
	losses->counted = (struct counted_damage){{lost[COUNTED_FIRST], lost[COUNTED_END]}, lost[COUNTED_RECORDS],
		.awaited = lost[COUNTED_RECORDS]};
	losses->of_groups = found[COUNTER_GROUP_LOSSES].number[0];
	losses->records.count += count;
	losses->damaged_files = u64_min(lost[DAMAGED_FILES] + count, losses->records.count);
	if (damaged != 0)
		repair(losses, wall, found);
	spool_losses_reserve(losses, &losses->records);
	losses->of_groups_now = losses->of_groups;
	return damaged;
}

void spool_losses_reserve(struct spool_losses *losses, struct loss_tally *tally)
{
	if (tally->stored.state != COUNTER_VERIFIED)
		write_count(losses, tally);
}

uint64_t spool_losses_dismiss(struct spool_losses *losses, msec wall, struct loss_tally *tally, uint64_t count)
{
	uint64_t own = u64_min(count, tally->count);

	tally->count -= own;
	tally->dismissed += own;
	losses->damaged_files = u64_min(losses->damaged_files, losses->records.count + losses->records.added);
	start_epoch(tally, wall);
	return count - own;
}

bool spool_losses_store(struct spool_losses *losses, struct loss_tally *tally)
{
	ASSERT(tally == &losses->records || tally == &losses->gaps);
	ASSERT(tally->dismissed == 0 || tally->epoch != tally->stored_epoch);
	if (!losses->defer)
		write_tally(losses, tally);
	else if (!is_stored(losses, tally))
		losses->defer(losses->owner);
	return is_stored(losses, tally);
}

void spool_losses_store_groups(struct spool_losses *losses, struct group_totals totals)
{
	/* Blocked and kept records are still in the journal. */
	losses->of_groups_now = totals.lost + u64_less(totals.failed, totals.blocked + totals.kept);
	if (!losses->defer)
		write_groups(losses);
	else if (losses->of_groups_now != losses->of_groups)
		losses->defer(losses->owner);
}

void spool_losses_adopt_groups(struct spool_losses *losses)
{
	losses->records.count += losses->of_groups;
	(void)spool_losses_store(losses, &losses->records);
}

/* Over-long lines can be many, so the others wait for the next report while the disk shows a gap anyway. */
void spool_losses_add_gap(struct spool_losses *losses, bool is_line)
{
	struct loss_tally *gaps = &losses->gaps;

	gaps->added++;
	if (!is_line || gaps->stored.number[COUNT] <= gaps->dismissed)
		(void)spool_losses_store(losses, gaps);
}

void spool_losses_add_damage(struct spool_losses *losses)
{
	losses->records.added++;
	losses->damaged_files++;
}

bool spool_losses_add_stored_damage(struct spool_counter *lost)
{
	lost->number[COUNT]++;
	lost->number[DAMAGED_FILES]++;
	return lost->state != COUNTER_DAMAGED;
}

void spool_losses_begin_update(const struct spool_losses *losses, struct losses_update *out)
{
	out->before = out->after = *losses;
}

void spool_losses_run_update(struct losses_update *update)
{
	write_tally(&update->after, &update->after.records);
	write_tally(&update->after, &update->after.gaps);
	write_groups(&update->after);
}

void spool_losses_end_update(struct spool_losses *losses, const struct losses_update *update)
{
	merge_tally(&losses->records, &update->before.records, &update->after.records);
	merge_tally(&losses->gaps, &update->before.gaps, &update->after.gaps);
	losses->of_groups = update->after.of_groups;
}
