/*
 * consumer_group_records.c - fetches the records that a group delivers, from the backlog in memory or from disk.
 *
 * A record is opened and copied only just before it is assigned. After a restart, the open records are read from disk before
 * anything else is delivered. A leader may drop a copy (consumer_group_memory.c), and reads it again when it is assigned.
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/minmax.h"
#include "core/wire/limits.h"

#define OPEN_BYTES_MAX (256u * MIB) /* per group; at this limit, its cursor stops advancing */
#define SCAN_OPEN_MAX 1024 /* keeps the checkpoints of a group without members small */
#define PRELOAD_MIN (32u * KIB) /* of dropped copies are loaded from one page, whatever the pool has left */

static void request_read(struct crew *crew, uint64_t offset)
{
	if (crew->asks)
		return;
	crew->asks = true;
	crew->wanted = offset;
	producer_want(crew->producer, offset);
}

static void copy_stamp(struct open_record *open, struct record_cursor *record_cursor)
{
	uint64_t end;

	open->stamp = stamp_keep(record_cursor_stamp(record_cursor, &end));
}

bool crew_load(struct crew *crew)
{
	if (list_is_empty(&crew->unloaded))
		return true;
	request_read(crew, crew_record_of(crew->unloaded.next)->offset);
	return false;
}

/* Loads the dropped copy of `first`, which is in the part, and those of the next records that will be assigned. */
static void load_copies(struct crew *crew, struct open_record *first, const struct record_cursor *part)
{
	struct record_cursor record_cursor = record_cursor_share(part, first->offset);
	size_t loaded = 0;

	for (struct list *node = &first->place; node != &crew->account->open; node = node->next) {
		struct open_record *open = open_record_of(node);
		struct bytes encoded;

		if (open->offset >= part->end || (loaded > 0 && loaded + open->size > PRELOAD_MIN && !crew_may_preload(crew)))
			break;
		if (open->is_held || open->size == open->encoded.size)
			continue;
		record_cursor_advance(&record_cursor, open->offset - record_cursor.offset);
		(void)record_cursor_peek(&record_cursor, &encoded);
		account_load(crew->account, open, encoded);
		loaded += encoded.size;
	}
	record_cursor_fini(&record_cursor);
}

bool crew_load_copy(struct crew *crew, struct open_record *record)
{
	const struct producer *producer = crew->producer;

	if (record->encoded.size > 0)
		return true;
	if (record->offset < backlog_first(&producer->backlog, producer->next)) {
		crew->asks &= crew->wanted < crew->account->cursor; /* a retry does not wait for an unreadable new record */
		request_read(crew, record->offset);
		return false;
	}
	struct record_cursor cached = backlog_cursor(&producer->backlog, record->offset);

	load_copies(crew, record, &cached);
	record_cursor_fini(&cached);
	return true;
}

/* Makes `fresh` hold the record at the cursor. Returns false if there is none, or if the disk has to be read first. */
static bool fetch(struct crew *crew)
{
	struct producer *producer = crew->producer;
	uint64_t cursor = crew->account->cursor;

	if (!record_cursor_is_empty(&crew->fresh))
		return true;
	record_cursor_fini(&crew->fresh);
	if (cursor == producer->next)
		return false;
	if (cursor < backlog_first(&producer->backlog, producer->next)) {
		request_read(crew, cursor);
		return false;
	}
	crew->fresh = backlog_cursor(&producer->backlog, cursor);
	return true;
}

size_t crew_headroom(const struct crew *crew)
{
	size_t max = crew->producer->options.is_leader ? CHECKPOINT_RECORDS_MAX : LEDGER_OPEN_MAX;
	size_t used = crew->account->open_count + crew->commit.failed.count;

	if (crew->account->mode.order == ORDER_TOTAL)
		max = 1;
	return used < max ? max - used : 0;
}

bool crew_is_at_limit(const struct crew *crew)
{
	return crew_headroom(crew) == 0 || crew->account->open_bytes >= OPEN_BYTES_MAX ||
		(crew->account->open_count - crew->held >= CREW_RECORDS_MIN && !crew_has_spare_memory(crew));
}

struct open_record *crew_open_before(struct crew *crew, msec now, uint64_t end)
{
	struct account *account = crew->account;
	struct open_record *next = NULL;

	while (next == NULL && !crew_has_scanned_enough(crew) && !crew_is_at_limit(crew) && account->cursor < end &&
		fetch(crew)) {
		struct bytes encoded, record = record_cursor_peek(&crew->fresh, &encoded);

		field_survey_add(&crew->survey, account->criteria, record);
		if (criteria_match(account->criteria, record)) {
			struct open_record *open = account_open(account, account->cursor, encoded);

			copy_stamp(open, &crew->fresh);
			if (crew->producer->options.keep == 0)
				open->written_at = backlog_written_at(&crew->producer->backlog, now, account->cursor);
			list_append(&crew->ready, &open->queue);
			next = key_queues_park(&account->keys, open) ? NULL : open;
			if (next == NULL)
				crew_limit_copy(crew, open);
		}
		crew->scanned += next == NULL ? encoded.size : 0;
		record_cursor_advance(&crew->fresh, 1);
		account->cursor++;
	}
	return next;
}

struct open_record *crew_open_next(struct crew *crew, msec now)
{
	return crew_open_before(crew, now, crew_horizon(crew));
}

struct open_record *crew_next_record(struct crew *crew, msec now)
{
	return list_is_empty(&crew->ready) ? crew_open_next(crew, now) : crew_record_of(crew->ready.next);
}

/* ---- a group of a work queue that has no members ---- */

/*
 * The stream deletes a record once every group has finished it, so such a group must pass the records that its filter excludes.
 * It opens the selected records before an excluded one, without their copies. At SCAN_OPEN_MAX of them, it stops.
 */
static bool may_scan(const struct crew *crew)
{
	return crew->producer->options.requires_groups && crew->account->criteria != NULL && crew_attendance(crew) == 0 &&
		crew->commit.rewound_from == 0 && crew->stage == NULL;
}

static bool has_more_to_scan(struct crew *crew)
{
	struct range *selected = &crew->scan.selected;
	const struct account *account = crew->account;
	uint64_t most = leader_memory_is_short(crew->producer->memory) ? CREW_RECORDS_MIN : SCAN_OPEN_MAX;

	if (account->cursor < selected->first || account->cursor > selected->end) {
		*selected = (struct range){account->cursor, account->cursor};
		crew->scan.awaits_read = false;
	}
	return selected->end < crew->producer->next &&
		selected->end - account->cursor <= u64_min(crew_headroom(crew), u64_less(most, account->open_count));
}

static void pass_excluded(struct crew *crew, uint64_t offset)
{
	struct account *account = crew->account;
	struct crew_scan *scan = &crew->scan;

	scan->unsent_from = scan->has_unsent ? u64_min(scan->unsent_from, account->cursor) : account->cursor;
	scan->has_unsent = scan->has_moved = true;
	for (; account->cursor < offset; account->cursor++)
		list_append(&crew->unloaded, &account_open(account, account->cursor, bytes_of(NULL, 0))->queue);
	scan->selected.first = ++account->cursor;
}

/* records: at scan.selected.end; taken. Returns the number of bytes that were scanned. */
static size_t scan_records(struct crew *crew, struct record_cursor records)
{
	uint64_t cursor = crew->account->cursor;
	size_t size = 0;

	for (; !record_cursor_is_empty(&records) && has_more_to_scan(crew); record_cursor_advance(&records, 1)) {
		struct bytes encoded, record = record_cursor_peek(&records, &encoded);

		crew->scan.selected.end++;
		if (!criteria_match(crew->account->criteria, record))
			pass_excluded(crew, records.offset);
		size += encoded.size;
	}
	record_cursor_fini(&records);
	crew->scan.awaits_read = false;
	if (crew->account->cursor != cursor) {
		record_cursor_fini(&crew->fresh);
		crew_note_cursor(crew);
	}
	return size;
}

bool crew_scan(struct crew *crew)
{
	struct producer *producer = crew->producer;
	size_t size = 0;

	while (may_scan(crew) && has_more_to_scan(crew)) {
		uint64_t offset = crew->scan.selected.end;

		if (size >= FILTERED_PER_TURN)
			return false;
		if (offset < backlog_first(&producer->backlog, producer->next)) {
			if (!crew->scan.awaits_read)
				producer_want(producer, offset);
			crew->scan.awaits_read = true;
			return true;
		}
		size += scan_records(crew, backlog_cursor(&producer->backlog, offset));
	}
	crew->scan.awaits_read = false;
	return true;
}

void crews_supply_scans(struct producer *producer, const struct record_cursor *part)
{
	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew)) {
		const struct range *selected = &crew->scan.selected;

		if (may_scan(crew) && has_more_to_scan(crew) && selected->end >= part->offset && selected->end < part->end)
			(void)scan_records(crew, record_cursor_share(part, selected->end));
	}
}

/* ---- expired and unreadable records ---- */

/* Skips the records in the range that the group has no copy of. Returns their number. */
static uint64_t skip(struct crew *crew, struct range range)
{
	struct account *account = crew->account;
	uint64_t count = 0;

	LIST_EACH_SAFE (node, after, &crew->unloaded) {
		if (crew_record_of(node)->offset >= range.end)
			break;
		if (crew_record_of(node)->offset >= range.first) {
			crew_drop_lease(crew, crew_record_of(node));
			account_finish(account, crew_record_of(node));
			count++;
		}
	}
	if (account->cursor >= range.first && account->cursor < range.end) {
		count += range.end - account->cursor;
		account->cursor = range.end;
		crew_note_cursor(crew);
		record_cursor_fini(&crew->fresh);
	}
	if (crew->wanted >= range.first && crew->wanted < range.end)
		crew->asks = false;
	account_lose(account, count);
	return count;
}

static void report_expired(struct crew *crew)
{
	struct streams_fact *fact;

	if (crew->expired == crew->expired_reported)
		return;
	fact = producer_put_fact(crew->producer, PRODUCER_EXPIRED);
	fact->group = crew->account->name;
	fact->missed = crew->expired - crew->expired_reported;
	crew->expired_reported = crew->expired;
}

/* A kept record is never delivered by itself, so its copy would fill the group forever. Returns the number that expire. */
static uint64_t expire_kept(struct crew *crew)
{
	struct account *account = crew->account;
	uint64_t count = 0;

	LIST_EACH_SAFE (node, after, &account->open) {
		if (account_kept(account) == 0 || open_record_of(node)->offset >= crew->producer->ledger.first)
			break;
		if (account_keeps(account, open_record_of(node))) {
			account_finish(account, open_record_of(node));
			count++;
		}
	}
	account_lose(account, count);
	return count;
}

/* Retention can drop records with every write, so a report waits until the total has doubled. */
void crews_expire(struct producer *producer)
{
	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew)) {
		crew->expired += skip(crew, (struct range){0, producer->ledger.first});
		crew->expired += expire_kept(crew);
		if (crew->expired >= 2 * crew->expired_reported)
			report_expired(crew);
	}
}

/* Copies in memory of records that the journal has deleted end with this run. */
static void expire_copies(struct crew *crew)
{
	struct key_queues *keys = &crew->account->keys;
	/* Parked records come first, because finishing any other record may move one of them. */
	struct list *const lists[] = {&keys->parked, &keys->released, &crew->blocked, &crew->ready, &crew->suspects,
		&crew->resting};

	for (size_t i = 0; crew->producer->past != NULL && i < sizeof lists / sizeof lists[0]; i++) {
		LIST_EACH_SAFE (node, after, lists[i]) {
			if (crew_record_of(node)->offset >= crew->producer->ledger.first)
				continue;
			account_finish(crew->account, crew_record_of(node));
			account_lose(crew->account, 1);
			crew->expired++;
		}
	}
}

void crews_report_expired(struct producer *producer)
{
	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew)) {
		expire_copies(crew);
		report_expired(crew);
	}
}

/* ---- disk reads ---- */

static void load_open(struct crew *crew, const struct record_cursor *part)
{
	struct record_cursor record_cursor = record_cursor_share(part, part->offset);

	LIST_EACH_SAFE (node, after, &crew->unloaded) {
		struct open_record *open = crew_record_of(node);
		struct bytes encoded;

		if (open->offset < record_cursor.offset || open->offset >= record_cursor.end)
			break;
		record_cursor_advance(&record_cursor, open->offset - record_cursor.offset);
		if (!criteria_match(crew->account->criteria, record_cursor_peek(&record_cursor, &encoded))) {
			crew_drop_lease(crew, open);
			account_finish(crew->account, open);
			continue;
		}
		account_load(crew->account, open, encoded);
		copy_stamp(open, &record_cursor);
		crew_limit_copy(crew, open);
		if (open->is_leased)
			list_remove(&open->queue);
		else
			crew_make_ready(crew, open);
	}
	record_cursor_fini(&record_cursor);
}

static void load_wanted(struct crew *crew, const struct record_cursor *part)
{
	if (!crew->producer->options.is_leader || crew->wanted >= crew->account->cursor)
		return;
	LIST_EACH (node, &crew->account->open) {
		if (open_record_of(node)->offset == crew->wanted) {
			load_copies(crew, open_record_of(node), part);
			return;
		}
	}
}

void crew_supply(struct crew *crew, const struct record_cursor *part, struct range range)
{
	uint64_t cursor = crew->account->cursor;

	crew->asks = false;
	if (part == NULL) {
		(void)skip(crew, range);
		return;
	}
	crew_memory_begin(crew);
	load_open(crew, part);
	load_wanted(crew, part);
	if (record_cursor_is_empty(&crew->fresh) && cursor >= range.first && cursor < range.end) {
		record_cursor_fini(&crew->fresh);
		crew->fresh = record_cursor_share(part, cursor);
	}
}
