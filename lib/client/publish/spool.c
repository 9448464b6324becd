/* spool.c - see spool.h. */
#include "client/publish/spool.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "streams/protocol/rewind.h"
#include "streams/records/retention_clock.h"

#define MAINTAIN_EVERY 500          /* msec; a crash must lose at most a second of acknowledgements, including the sync */
#define MAINTAIN_SOON 50            /* msec; the interval while the input waits for a deletion */
#define SPACE_MARGIN (2u << 20)     /* bytes; with less free space, input is read only after all records are synced */
#define SPACE_RESERVE (32u << 10)   /* bytes that stay free, so that the current record can be stored at a stop */
#define READ_MIN 2048               /* bytes */
#define FULL_WARNING_EVERY 60000    /* msec */
#define LAG_MAX (8u << 20)          /* bytes that a consumer may lag before the input pauses */
#define LAG_PAUSE_MAX 200           /* msec; the longest such pause */

struct spool_journal_state spool_state(const struct spool *spool)
{
	return spool->ops->state(spool->journal);
}

static bool imports(const struct spool *spool)
{
	return spool->phase < SPOOL_DRAINING;
}

static bool waits_for_consumers(const struct spool *spool)
{
	return spool->is_over || spool->lag == SPOOL_LAG_AWAITED;
}

/* ---- records ---- */

bool spool_has_room(const struct spool *spool, bool is_urgent)
{
	if (!spool->journal)
		return producer_has_room(spool->producer);
	struct spool_journal_state state = spool_state(spool);
	return !state.is_importing && (is_urgent || (state.has_room && !waits_for_consumers(spool)));
}

/* Every stream needs its own reserve at a stop. */
static uint64_t space_reserve(const struct spool *spool)
{
	return SPACE_RESERVE * (1 + (uint64_t)spool->other_streams);
}

void spool_measure_space(struct spool *spool)
{
	uint64_t free_bytes = spool->ops->free_bytes(spool->journal);

	spool->space = free_bytes > spool->unsynced ? free_bytes - spool->unsynced : 0;
	spool->lacks_space = free_bytes <= space_reserve(spool);
}

/* Records that were read and do not fit on the disk are lost at a stop, so the input must not run ahead of the free space. */
size_t spool_may_read(struct spool *spool, bool is_between_records)
{
	uint64_t reserve = space_reserve(spool), margin = SPACE_MARGIN + reserve - SPACE_RESERVE;

	if (!spool->journal)
		return SIZE_MAX;
	if (spool->space <= margin || spool_state(spool).is_idle)
		spool_measure_space(spool);
	if (spool->space > margin)
		return SIZE_MAX;
	if (!spool_state(spool).is_idle)
		return 0;
	if (spool->space <= reserve)
		return is_between_records ? 1 : 0; /* only a read shows the end of some inputs */
	return (size_t)(spool->space - reserve) / 2 + READ_MIN;
}

size_t spool_may_read_shared(struct spool *spool, uint64_t pending, bool is_between_records)
{
	if (!spool->journal)
		return SIZE_MAX;
	spool_measure_space(spool);
	if (pending > 0 && spool->space <= pending + SPACE_MARGIN + space_reserve(spool))
		return 0;
	return spool_may_read(spool, is_between_records);
}

static void deliver(struct spool *spool, msec now, const struct spool_batch *batch)
{
	producer_stamp(spool->producer, &batch->stamp);
	node_write(spool->node, now, spool->producer, batch->records, batch->count);
}

void spool_write(struct spool *spool, msec now, struct spool_batch batch)
{
	if (!spool->journal) {
		deliver(spool, now, &batch);
		return;
	}
	uint64_t first = spool_written(spool), size = blob_size(batch.records);
	spool->unsynced += size;
	spool->space -= spool->space < size ? spool->space : size;
	if (!batch.stamp.origin && !spool->can_reread)
		ranges_add(&spool->sole_copies, first, first + batch.count);
	spool->ops->append(spool->journal, batch);
}

uint64_t spool_written(const struct spool *spool)
{
	return spool->journal ? spool_state(spool).written : producer_written(spool->producer);
}

bool spool_is_done(const struct spool *spool)
{
	return !spool->journal || (spool_state(spool).is_idle && !(imports(spool) && spool_state(spool).is_importing));
}

/* The offset after all accepted records, including those in the inbox that this run will import. */
static uint64_t accepted_end(struct spool *spool)
{
	return spool_written(spool) + (imports(spool) ? spool->ops->enqueued(spool->journal) : 0);
}

static void answer_search(struct spool *spool, msec now, const struct streams_fact *fact)
{
	uint64_t offset = spool->ops->offset_at(spool->journal, fact->age, fact->date);

	if (offset != STREAM_OFFSET_UNKNOWN)
		node_sought(spool->node, now, fact->link, offset);
	else
		spool->due = 0; /* the next turn finds the journal's error */
}

void spool_on_fact(struct spool *spool, msec now, const struct streams_fact *fact)
{
	if (fact->kind == PRODUCER_SUBSCRIBED)
		spool->due = 0; /* a new group has to be stored at once */
	else if (fact->kind == PRODUCER_WANTED)
		spool->ops->read(spool->journal, fact->sequence);
	else if (fact->kind == PRODUCER_SOUGHT)
		answer_search(spool, now, fact);
	else if (fact->kind == PRODUCER_END_SOUGHT)
		node_sought(spool->node, now, fact->link, accepted_end(spool));
}

/* Returns the number of these records that no earlier run has counted. */
static uint64_t count_once(struct counted_damage *counted, struct range damage)
{
	uint64_t first = u64_max(damage.first, counted->span.first), end = u64_min(damage.end, counted->span.end);
	uint64_t known = first < end ? u64_min(end - first, counted->awaited) : 0, added = damage.end - damage.first - known;

	counted->awaited -= known;
	counted->records += added;
	counted->span = (struct range){u64_min(counted->span.first, damage.first), u64_max(counted->span.end, damage.end)};
	return added;
}

static uint64_t lost_without_group(struct spool *spool, uint64_t first, uint64_t count)
{
	struct group_backlog readers = {.crew = NULL};

	if (first == UINT64_MAX)
		return count; /* in the inbox */
	if (!producer_next_backlog(spool->producer, 0, &readers) || !id_is_zero(&readers.name))
		return 0;
	struct range damage = {u64_max(first, readers.offset), first + count};

	if (damage.first >= damage.end)
		return 0;
	if (readers.offset >= spool->counted.span.end)
		spool->counted = (struct counted_damage){.span = damage};
	return count_once(&spool->counted, damage);
}

static void note_damage(struct spool *spool)
{
	uint64_t first, count;

	while (spool->ops->next_damage(spool->journal, &first, &count)) {
		spool->has_damage = true;
		spool->lost += lost_without_group(spool, first, count);
		producer_note_damage(spool->producer, first, count);
	}
}

/* Passes the synced batches and the results of disk reads to the producer. */
static void feed_producer(struct spool *spool, msec now)
{
	struct spool_batch batch;
	struct supply part;

	node_set_forms(spool->node, now, spool->producer, spool_state(spool).forms);
	while (spool->ops->next_synced(spool->journal, &batch)) {
		spool->unsynced -= spool->unsynced < blob_size(batch.records) ? spool->unsynced : blob_size(batch.records);
		deliver(spool, now, &batch);
		stamp_drop(&batch.stamp);
	}
	while (spool->ops->next_read(spool->journal, &part))
		if (part.count > 0)
			node_supply(spool->node, now, spool->producer, part);
}

/* Each consumer reads at its own pace, from the disk if necessary. But one that is nearly as fast as the input would make the
 * disk read as much as it writes, which slows both. So the input pauses briefly, and only once, for a consumer that lags. */
static void throttle_input(struct spool *spool, msec now)
{
	if (producer_behind(spool->producer) < LAG_MAX) {
		spool->lag = SPOOL_LAG_NONE;
	} else if (spool->lag == SPOOL_LAG_NONE) {
		spool->lag = SPOOL_LAG_AWAITED;
		spool->lag_awaited_until = now + LAG_PAUSE_MAX;
	} else if (now >= spool->lag_awaited_until) {
		spool->lag = SPOOL_LAG_IGNORED;
	}
}

/* ---- the ledger and deletion ---- */

static void store_filters(const struct spool *spool)
{
	struct buffer filters = {0};

	if (!spool->ops->put_filters)
		return;
	producer_encode_filters(spool->producer, &filters);
	spool->ops->put_filters(spool->journal, buffer_bytes(&filters));
	buffer_fini(&filters);
}

static void store_ledger(struct spool *spool, bool is_forced)
{
	struct buffer offsets = {0};

	producer_encode_offsets(spool->producer, &offsets);
	if (is_forced || !bytes_equal(buffer_bytes(&offsets), buffer_bytes(&spool->offsets))) {
		store_filters(spool);
		spool->ops->put_offsets(spool->journal, buffer_bytes(&offsets));
	}
	buffer_fini(&spool->offsets);
	spool->offsets = offsets;
	spool->groups.encoded = producer_groups_created(spool->producer);
}

/* Starts the delivery to new groups once they are synced. If they do not fit, it starts anyway: that may free the disk. */
static void release_groups(struct spool *spool, msec now)
{
	struct new_groups *groups = &spool->groups;

	while (groups->released < groups->encoded) {
		if (groups->awaited == groups->released) {
			groups->awaited = groups->encoded;
			groups->version = spool_state(spool).offsets_put;
		}
		if (spool_state(spool).offsets_synced < groups->version && !spool_state(spool).are_offsets_blocked)
			return;
		groups->released = groups->awaited;
		node_groups_stored(spool->node, now, spool->producer, groups->released);
	}
}

/* A group that is not stored would be created again after a restart, and miss records. Without preallocated space there is no
 * limit, because a new group may be the only way to free the disk. */
static void limit_groups(struct spool *spool)
{
	bool is_tight = spool->space <= SPACE_MARGIN || spool_state(spool).is_full;

	producer_limit_offsets(spool->producer, is_tight ? spool->ops->offsets_reserved(spool->journal) : 0);
}

static void delete_segments(struct spool *spool, msec now, struct deletion_limits limits)
{
	uint64_t written = producer_written(spool->producer);

	limits.needed = limits.needed < written ? limits.needed : written;
	limits.wanted = limits.wanted < written ? limits.wanted : written;
	node_kept_from(spool->node, now, spool->producer,
		spool->ops->trim(spool->journal, now, limits, spool->lacks_space, &spool->is_over));
}

void spool_measure(struct spool *spool, msec now)
{
	struct group_backlog group = {.crew = NULL};

	while (spool->journal && producer_next_backlog(spool->producer, now, &group))
		producer_set_backlog_size(spool->producer, &group, spool->ops->measure(spool->journal, now, group.offset));
}

/* ---- the inbox ---- */

static void change_group(struct spool *spool, msec now, const struct group_change *change)
{
	struct rewind_effect effect = rewind_check(spool->producer, spool_written(spool), change);
	struct spool_notice notice = {SPOOL_NOTICE_SKIPPED, .group = change->name, .records = effect.skipped};
	struct group_backlog group = {.crew = NULL};

	if (effect.is_past_end)
		notice.kind = SPOOL_NOTICE_PAST_END;
	else if (!node_change_group(spool->node, now, spool->producer, change))
		notice.kind = SPOOL_NOTICE_UNKNOWN_GROUP;
	else if (effect.skipped == 0)
		return;
	while (producer_next_backlog(spool->producer, now, &group))
		if (id_equal(&group.name, &change->name))
			notice.label = group.label;
	spool->notify(spool->listener, notice);
}

static void read_inbox(struct spool *spool, msec now)
{
	struct group_change change;

	spool->ops->scan(spool->journal);
	while (spool->ops->next_command(spool->journal, &change)) {
		change_group(spool, now, &change);
		store_ledger(spool, true);
	}
	if (!imports(spool) && spool_state(spool).is_importing)
		spool->notify(spool->listener, (struct spool_notice){.kind = SPOOL_NOTICE_NOT_IMPORTED});
}

uint64_t spool_import(struct spool *spool)
{
	if (!spool->journal || !imports(spool) || waits_for_consumers(spool) || !spool_state(spool).is_importing)
		return 0;
	uint64_t count = spool->ops->import(spool->journal);
	note_damage(spool); /* the stream may end in this turn */
	return count;
}

void spool_complete_input(struct spool *spool, msec now)
{
	struct form_span forms = {RECORD_FORM_RAW, .end = UINT64_MAX, .done = spool_written(spool)};

	if (spool->journal)
		spool->ops->complete(spool->journal);
	if (spool->producer) /* a forwarder reads the forms itself */
		node_set_forms(spool->node, now, spool->producer, spool->journal ? spool_state(spool).forms : forms);
}

void spool_end_input(struct spool *spool)
{
	ASSERT(spool->phase == SPOOL_OPEN);
	spool->phase = SPOOL_LAST_IMPORT;
	if (spool->journal)
		spool->ops->scan(spool->journal);
}

void spool_stop_importing(struct spool *spool)
{
	if (imports(spool))
		spool->phase = SPOOL_DRAINING;
}

/* ---- turns ---- */

bool spool_is_full(const struct spool *spool)
{
	return spool->journal && (spool->lacks_space || spool_state(spool).is_full);
}

static void warn_if_abandoned(struct spool *spool)
{
	if (!spool_is_full(spool) || spool->rule != DELETE_FINISHED)
		return;
	struct range range = producer_abandoned(spool->producer);
	if (range.end <= spool->abandoned_end)
		return;
	spool->abandoned_end = range.end;
	spool->notify(spool->listener,
		(struct spool_notice){SPOOL_NOTICE_ABANDONED, .offset = range.first, .records = range.end - range.first});
}

void spool_maintain(struct spool *spool, msec now)
{
	if (!spool->journal)
		return;
	warn_if_abandoned(spool);
	read_inbox(spool, now);
	spool_measure_space(spool); /* other programs use the disk too */
	store_ledger(spool, false); /* before the deletion, so that no stored offset is below the first segment */
	limit_groups(spool);
	delete_segments(spool, now, producer_deletion_limits(spool->producer, now, spool->rule));
	spool_measure(spool, now);
	ranges_remove(&spool->sole_copies, 0, spool_state(spool).synced);
	spool->due = now + (spool->is_over || spool_is_full(spool) ? MAINTAIN_SOON : MAINTAIN_EVERY);
}

static void note_error(struct spool *spool, int error)
{
	if (error == 0 || spool->phase == SPOOL_FAILED)
		return;
	spool->phase = SPOOL_FAILED;
	spool->notify(spool->listener, (struct spool_notice){SPOOL_NOTICE_FAILED, .error = error});
}

static struct spool_notice describe_full(const struct spool *spool, msec now)
{
	struct spool_notice notice = {SPOOL_NOTICE_FULL, .offset = UINT64_MAX};
	struct group_backlog group = {.crew = NULL};

	while (spool->rule == DELETE_FINISHED && producer_next_backlog(spool->producer, now, &group))
		if (!id_is_zero(&group.name) && group.records + group.kept > 0 && group.first_needed < notice.offset)
			notice = (struct spool_notice){SPOOL_NOTICE_FULL, .group = group.name, .label = group.label,
				.offset = group.first_needed};
	return notice;
}

static void warn_if_full(struct spool *spool, msec now)
{
	bool is_new = spool_is_full(spool) && !spool->was_full;

	spool->was_full = spool_is_full(spool);
	if (!is_new || now < spool->full_quiet_until)
		return;
	spool->notify(spool->listener, describe_full(spool, now));
	spool->full_quiet_until = now + FULL_WARNING_EVERY;
}

void spool_turn(struct spool *spool, msec now)
{
	if (!spool->journal)
		return;
	note_damage(spool);
	feed_producer(spool, now);
	if (spool->has_damage && imports(spool) && spool_is_done(spool))
		node_reach_end(spool->node, now, spool->producer);
	throttle_input(spool, now);
	warn_if_full(spool, now);
	note_error(spool, spool_state(spool).error);
	if (spool->phase != SPOOL_FAILED && now >= spool->due)
		spool_maintain(spool, now);
	release_groups(spool, now);
}

msec spool_due(const struct spool *spool)
{
	if (!spool->journal || spool->phase == SPOOL_FAILED)
		return MSEC_NEVER;
	return msec_min(spool->due, spool->lag == SPOOL_LAG_AWAITED ? spool->lag_awaited_until : MSEC_NEVER);
}

struct deletion_limits spool_last_limits(const struct spool *spool)
{
	return spool->journal ? producer_deletion_limits(spool->producer, MSEC_NEVER, spool->rule)
			      : (struct deletion_limits){0, 0};
}

struct unwritten spool_close(struct spool *spool, msec now, struct deletion_limits limits, uint64_t *synced)
{
	if (!spool->journal)
		return (struct unwritten){.lost = 0};
	note_damage(spool);
	store_ledger(spool, false);
	if (spool->phase != SPOOL_FAILED)
		delete_segments(spool, now, limits);
	struct spool_journal_end end = spool->ops->close(spool->journal);
	ASSERT(end.synced >= producer_written(spool->producer));
	note_error(spool, end.error);
	if (end.error == 0 && !end.has_offsets)
		spool->notify(spool->listener, (struct spool_notice){.kind = SPOOL_NOTICE_STALE_OFFSETS});
	spool->journal = NULL;
	*synced = end.synced;
	ranges_remove(&spool->sole_copies, 0, end.synced);
	return (struct unwritten){.lost = ranges_size(&spool->sole_copies),
		.retained = end.synced - producer_written(spool->producer) + end.enqueued,
		.has_damage = spool->has_damage};
}

void spool_fini(struct spool *spool)
{
	buffer_fini(&spool->offsets);
	ranges_fini(&spool->sole_copies);
}
