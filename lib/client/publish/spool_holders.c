/* spool_holders.c - see spool_holders.h. */
#include "client/publish/spool_holders.h"

#include "core/base/check.h"

#define UPDATE_EVERY WRITE_WATCH_INTERVAL
#define STORING_POLL 20 /* msec */
#define ADDED_POLL 100 /* msec; longer, because each update may find further losses to sync */
#define WRITE_TIME_LASTS 60000 /* msec for which an idle spool reports the duration of its last write */

static struct id derive(const struct id *id, uint64_t number)
{
	uint8_t encoded[sizeof number];

	bytes_put_be64(encoded, number);
	return id_derive(id, bytes_of(encoded, sizeof encoded));
}

/* Replaces *number with the stored one, or else stores it. Returns false if that fails. */
static bool keep_first(const struct spool_losses *losses, enum counter_file file, uint64_t *number)
{
	uint64_t stored = losses->ops->read(losses->files, file).number[0];

	if (stored == 0)
		return losses->ops->write(losses->files, file, (struct spool_counter){.number = {*number}});
	*number = stored;
	return true;
}

static bool is_in_phase(const struct spool_holders *holders, enum holder_phase phase)
{
	return holders_phase(holders->table, &holders->spool_id) == phase ||
		holders_phase(holders->table, &holders->follower_id) == phase;
}

static bool find_dismissal(const struct spool_holders *holders, const struct id *id, struct holder_counts *out)
{
	struct report_backlog row;

	if (holders_phase(holders->table, id) != HOLDER_DISMISSED || !holders_find(holders->table, 0, id, &row))
		return false;
	*out = row.dismissed;
	return true;
}

static struct report_backlog observed_row(const struct spool_holders *holders, const struct spool_observation *seen,
	enum backlog_kind kind, const struct holder_figures *figures)
{
	struct report_backlog row = spool_holders_row(holders, kind, seen->fate);

	row.records = figures->records;
	row.bytes = figures->bytes;
	row.oldest_age = msec_min(msec_max(figures->oldest_age, 0), REPORT_SPAN_MAX);
	row.stall = figures->stall;
	row.detail = figures->detail;
	return row;
}

static void put(const struct spool_holders *holders, msec wall, struct id id, struct report_backlog row)
{
	ASSERT(!id_is_zero(&id));
	row.group = id;
	row.version = (uint64_t)wall;
	holders_put(holders->table, &row);
}

static void update_follower(struct spool_holders *holders, const struct spool_observation *seen)
{
	struct report_backlog row = observed_row(holders, seen, BACKLOG_FILE, &seen->follower);
	struct loss_tally *gaps = &holders->losses->gaps;
	struct holder_counts dismissed;

	if (find_dismissal(holders, &holders->follower_id, &dismissed))
		(void)spool_losses_dismiss(holders->losses, seen->wall, gaps, dismissed.lost);
	bool is_stored = spool_losses_store(holders->losses, gaps);

	row.lost = gaps->count;
	row.epoch = gaps->epoch;
	put(holders, seen->wall, holders->follower_id, row);
	if (is_stored)
		holders_settle(holders->table, &holders->follower_id);
}

/* Returns whether the spool's own count and the ledger of a plain producer are stored with all dismissals. */
static bool update_counts(struct spool_holders *holders, msec now, const struct spool_observation *seen)
{
	struct spool_losses *losses = holders->losses;
	struct spool *spool = holders->spool;
	struct holder_counts dismissed = {0};
	bool is_dismissed = find_dismissal(holders, &holders->spool_id, &dismissed);

	ASSERT(seen->long_records >= holders->long_records);
	if (is_dismissed)
		dismissed.lost = spool_losses_dismiss(losses, seen->wall, &losses->records, dismissed.lost);
	losses->records.added += spool->lost + seen->long_records - holders->long_records;
	losses->counted = spool->counted;
	holders->long_records = seen->long_records;
	spool->lost = 0;
	bool is_stored = spool_losses_store(losses, &losses->records);

	if (is_dismissed && spool->producer) {
		holders_dismiss_groups(spool->producer, now, dismissed);
		spool_maintain(spool, now);
		holders->awaited_offsets = spool_state(spool).offsets_put;
	}
	return is_stored && spool_state(spool).offsets_synced >= holders->awaited_offsets;
}

/* An inbox that was deleted or moved in this run may have had records that no census has counted. */
static bool has_lost_inbox(const struct spool_holders *holders, const struct spool_observation *seen)
{
	return seen->inbox_stamp != holders->first_inbox &&
		(seen->inbox_stamp != 0 || seen->inbox_state == SPOOL_INBOX_MISSING);
}

static enum backlog_stall stall_of(const struct spool_holders *holders, const struct spool_observation *seen)
{
	if (seen->lacks_files || has_lost_inbox(holders, seen))
		return STALL_DELETED;
	if (write_watch_is_stalled(&holders->journal) || write_watch_is_stalled(&holders->dead_letters))
		return STALL_DISK;
	return seen->spool.stall == STALL_NO_SOURCE && seen->fate != FATE_PRESENT ? STALL_NONE : seen->spool.stall;
}

static void update_spool(struct spool_holders *holders, msec now, const struct spool_observation *seen)
{
	struct report_backlog row = observed_row(holders, seen, BACKLOG_SPOOL, &seen->spool);
	bool is_stored = update_counts(holders, now, seen);

	row.offset = spool_state(holders->spool).synced;
	if (seen->fate == FATE_PRESENT && holders->journal.unchanged_for < WRITE_TIME_LASTS)
		row.sync_time = holders->journal.writes.last_time;
	row.stall = stall_of(holders, seen);
	if (row.stall != seen->spool.stall)
		row.detail = bytes_of(NULL, 0);
	if (holders->spool->producer)
		row.groups = holders_group_totals(holders->spool->producer, now);
	row.kept = row.groups.kept;
	spool_losses_store_groups(holders->losses, row.groups);
	row.lost = holders->losses->records.count;
	row.damaged_files = holders->losses->damaged_files;
	row.epoch = holders->losses->records.epoch;
	put(holders, seen->wall, holders->spool_id, row);
	if (is_stored)
		holders_settle(holders->table, &holders->spool_id);
}

uint64_t spool_holders_add_origin(struct spool_holders *holders, msec wall)
{
	uint64_t created = (uint64_t)wall;

	if (holders->losses && !keep_first(holders->losses, COUNTER_CREATED, &created))
		created = 0;
	holders->spool_id = derive(&holders->spool_id, created);
	return created;
}

void spool_holders_open(struct spool_holders *holders, msec wall, bool has_lost_groups)
{
	struct report_backlog event = spool_holders_row(holders, BACKLOG_SPOOL, FATE_LEFT);
	uint64_t first_spool = bytes_get_be64(holders->spool_id.byte);

	ASSERT(holders->losses);
	holders->spool->counted = holders->losses->counted;
	if (holders->has_follower) {
		/* The id of the spool changes when --replicated adopts it, although the positions remain. */
		(void)keep_first(holders->losses, COUNTER_FOLLOWER, &first_spool);
		holders->follower_id = derive(&holders->stream, first_spool);
		spool_losses_reserve(holders->losses, &holders->losses->gaps);
	}
	if (!has_lost_groups)
		return;
	spool_losses_adopt_groups(holders->losses);
	event.records = event.bytes = REPORT_UNKNOWN;
	event.stall = STALL_NO_OFFSETS;
	put(holders, wall, id_derive(&holders->spool_id, bytes_of_text("offsets")), event);
}

void spool_holders_update(struct spool_holders *holders, msec now, const struct spool_observation *seen)
{
	ASSERT(holders->losses && holders->spool->journal);
	write_watch_update(&holders->journal, now, spool_state(holders->spool).writes);
	write_watch_update(&holders->dead_letters, now, seen->dead_letters);
	spool_holders_update_inbox(holders, seen);
	if (holders->has_follower)
		update_follower(holders, seen);
	update_spool(holders, now, seen);
	ASSERT(!is_in_phase(holders, HOLDER_DISMISSED));
	holders->due = now +
		(is_in_phase(holders, HOLDER_STORING) && !spool_is_full(holders->spool) ? STORING_POLL : UPDATE_EVERY);
	if (holders->losses->records.added > 0 || holders->losses->gaps.added > 0)
		holders->due = msec_min(holders->due, now + ADDED_POLL);
}

void spool_holders_update_inbox(struct spool_holders *holders, const struct spool_observation *seen)
{
	struct report_backlog row = observed_row(holders, seen, BACKLOG_INBOX, &seen->inbox), last;

	if (holders->first_inbox == 0)
		holders->first_inbox = seen->inbox_stamp;
	if (seen->inbox_state == SPOOL_INBOX_UNREADABLE)
		return; /* the last count stays */
	/* A deleted or replaced inbox keeps its last count, which status then reports as a loss. */
	if (!id_equal(&seen->inbox_id, &holders->inbox_id) && holders_find(holders->table, 0, &holders->inbox_id, &last)) {
		last.fate = FATE_LEFT;
		put(holders, seen->wall, holders->inbox_id, last);
	}
	holders->inbox_id = seen->inbox_id;
	if (seen->fate == FATE_PRESENT && row.records > 0 && holders->spool->phase == SPOOL_DRAINING)
		row.stall = STALL_NOT_IMPORTED;
	if (!id_is_zero(&holders->inbox_id))
		put(holders, seen->wall, holders->inbox_id, row);
}

msec spool_holders_deadline(const struct spool_holders *holders)
{
	if (!holders->losses || !holders->spool->journal)
		return MSEC_NEVER;
	return holders->spool->lost > 0 || is_in_phase(holders, HOLDER_DISMISSED) ? 0 : holders->due;
}

struct report_backlog spool_holders_row(const struct spool_holders *holders, enum backlog_kind kind, enum report_fate fate)
{
	return (struct report_backlog){.stream = holders->stream,
		.name = holders->name,
		.label = holders->label,
		.members = 1,
		.kind = kind,
		.fate = fate};
}

bool spool_holders_end(struct spool_holders *holders, msec now, msec wall, struct holder_ending ending)
{
	struct report_backlog row = spool_holders_row(holders, BACKLOG_SPOOL, FATE_LEFT);

	ending.has_disk = holders_find(holders->table, now, &holders->spool_id, &row);
	if (holders_conclude(&ending, now, &row))
		put(holders, wall, holders->spool_id, row);
	return ending.has_disk &&
		(row.lost > 0 || row.failed > 0 || (holders->has_follower && holders->losses->gaps.count > 0));
}
