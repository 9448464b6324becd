/*
 * stream_replica_repair.c - the background jobs that make the journal complete.
 *
 *      copy     appends the records between the journal's end and the backlog
 *      scan     reads the whole journal, slowly unless a drain waits; any failed read marks its records as damaged
 *      repair   patches damaged records. Only a later successful read clears the mark
 */
#include "consensus/member/group_memory.h"
#include "consensus/member/group_role.h"
#include "core/base/minmax.h"
#include "streams/replica/stream_replica_internal.h"

#define COPY_RETRY 200 /* msec */
#define REPAIR_PAUSE 500 /* msec between two passes over the damage */
#define SCAN_START 2000 /* msec; by then the replayed log has usually shown what was deleted */
#define SCAN_STEP 100 /* msec between two reads of plain records, which gives about 10 MB/s */
#define SCAN_PAUSE_MIN 10000 /* msec between two passes */
#define SCAN_PAUSE_FACTOR 20 /* times the duration of the last pass */
#define UNSYNCED_COPY_MAX (12 * (uint64_t)MIB)

/* Further copies of all streams wait for a slow disk. The journal refuses appends before it holds UNSYNCED_COPY_MAX. */
static void hold_until_synced(struct stream_replica *replica, size_t size)
{
	struct memory_claim *claim = &replica->unsynced_copy;

	if (claim->queue == NULL)
		memory_claim_init(claim, group_memory_account(replica->options.group), CLAIM_FETCHES, NULL);
	memory_claim_set(claim, u64_min(claim->bytes + size, UNSYNCED_COPY_MAX));
	replica->unsynced_copy_end = stream_replica_disk(replica).written;
}

static void release_if_synced(struct stream_replica *replica)
{
	struct stream_disk_status disk = stream_replica_disk(replica);

	if (disk.synced >= u64_min(replica->unsynced_copy_end, disk.written) || disk.is_full)
		memory_claim_fini(&replica->unsynced_copy);
}

static void finish_copy(struct stream_replica *replica, const struct record_fetch *fetch)
{
	struct stream_disk_status disk = stream_replica_disk(replica);
	bool leaves_hole = fetch->outcome == FETCH_MISSING && disk.synced == fetch->offset && disk.written == fetch->offset;

	(void)stream_replica_append(replica, buffer_bytes(&fetch->page));
	if (!fetch->is_paced) /* otherwise the publishers would be slowed for it */
		replica->copied += stream_replica_disk(replica).written - disk.written;
	if (leaves_hole && stream_tail_leave_hole(replica, fetch->end))
		ranges_add(&replica->damaged, fetch->offset, fetch->end);
	if (stream_replica_disk(replica).written > disk.written) {
		hold_until_synced(replica, fetch->page.size);
		replica->tail.term = raft_term(group_raft(replica->options.group));
		if (replica->copy_term == 0)
			replica->copy_term = replica->tail.term;
	}
	if (fetch->outcome == FETCH_UNDECIDED && fetch->asked.count > 0 && fetch->lacking.count == fetch->asked.count)
		replica->blocked_at = fetch->offset;
	bool has_advanced = leaves_hole || fetch->page.size > 0 || fetch->outcome == FETCH_DELETED;
	msec pause = fetch->is_paced ? copy_pace_end_page(&replica->copy_pace, replica->now) : 0;

	replica->copy.due = replica->now + (has_advanced ? pause : COPY_RETRY);
}

static void finish_repair(struct stream_replica *replica, const struct record_fetch *fetch)
{
	/* The journal may have been cut meanwhile. */
	if (fetch->outcome == FETCH_COPIED && fetch->end <= stream_replica_disk(replica).synced) {
		replica->options.disk->patch(replica->options.disk_self, buffer_bytes(&fetch->page));
		if (ranges_next(&replica->lost, fetch->offset).first < fetch->end)
			ranges_remove(&replica->lost, 0, UINT64_MAX); /* the new source may have the others too */
	} else if (fetch->outcome == FETCH_MISSING) {
		ranges_add(&replica->lost, fetch->offset, fetch->end);
	}
	replica->repair = (struct repair_job){replica->now, u64_max(fetch->end, fetch->offset + 1)};
}

static void finish_scan(struct stream_replica *replica, const struct record_fetch *fetch)
{
	bool is_awaited = replica->scan_finished < replica->scan_awaited;
	size_t plain_size = stream_page_plain_size(buffer_bytes(&fetch->page));
	msec pause = plain_size > 0 ? (msec)(SCAN_STEP * fetch->page.size / plain_size) : SCAN_STEP;

	replica->scan = (struct repair_job){replica->now + (is_awaited ? 1 : pause), fetch->end};
}

static msec copy_due(const struct stream_replica *replica)
{
	struct range gap = stream_replica_gap(replica);
	struct stream_disk_status disk = stream_replica_disk(replica);

	if (disk.synced < disk.written && disk.written < gap.first)
		return MSEC_NEVER; /* stream_tail_skip_deleted comes first, and waits for the sync */
	return gap.first < gap.end && stream_replica_can_append(replica) ? replica->copy.due : MSEC_NEVER;
}

static msec repair_due(const struct stream_replica *replica)
{
	return replica->damaged.count > 0 && !stream_replica_disk(replica).is_full ? replica->repair.due : MSEC_NEVER;
}

static void start(struct stream_replica *replica, struct repair_job *job, const struct record_fetch *request)
{
	job->due = MSEC_NEVER;
	stream_fetch_start(replica, request);
}

/* Whether this is the target of a move, and the stream has all its voters. */
static bool is_spare_copy(const struct stream_replica *replica)
{
	const struct group *group = replica->options.group;
	const struct voters *voters = &group_annex_view(group).voters->incoming;

	if (group_role_generation(group) == 0 || group_role(group).is_voter)
		return false;
	for (size_t i = 0; i < voters->count; i++)
		if (!group_role_is_connected(group, &voters->member[i].peer))
			return false;
	return true;
}

static void continue_copy(struct stream_replica *replica)
{
	uint64_t offset = stream_replica_gap(replica).first;
	size_t paced = is_spare_copy(replica)
		? copy_pace_begin_page(&replica->copy_pace, replica->now, offset, replica->retained.end)
		: 0;
	size_t bulk = stream_fetch_bulk_size(replica);

	start(replica, &replica->copy,
		&(struct record_fetch){.done = finish_copy,
			.offset = offset,
			.size = paced > 0 ? u64_min(paced, bulk) : bulk,
			.is_paced = paced > 0});
}

static void continue_repair(struct stream_replica *replica)
{
	uint64_t offset = ranges_next(&replica->damaged, replica->repair.cursor).first;

	if (offset == UINT64_MAX)
		replica->repair = (struct repair_job){.due = replica->now + REPAIR_PAUSE};
	else
		start(replica, &replica->repair,
			&(struct record_fetch){.done = finish_repair,
				.offset = offset,
				.size = stream_fetch_bulk_size(replica)});
}

/* A pass has a fixed end, because publishers may be faster than the scan. */
static void continue_scan(struct stream_replica *replica)
{
	if (replica->scan_started < replica->scan_awaited)
		replica->scan.cursor = 0;
	uint64_t offset = u64_max(replica->scan.cursor, replica->retained.first);

	if (replica->scan.cursor == 0) {
		replica->scan_started++;
		replica->scan_started_at = replica->now;
		replica->scan_end = stream_replica_disk(replica).synced;
	}
	msec pause = msec_max(SCAN_PAUSE_MIN, SCAN_PAUSE_FACTOR * (replica->now - replica->scan_started_at));

	if (offset >= replica->scan_end) {
		replica->scan_finished = replica->scan_started;
		replica->scan = (struct repair_job){.due = replica->now + pause};
	} else {
		bool is_paced = replica->scan_finished < replica->scan_awaited &&
			group_role_generation(replica->options.group) != 0;

		start(replica, &replica->scan,
			&(struct record_fetch){.done = finish_scan, .offset = offset, .is_paced = is_paced, .is_local = true});
	}
}

void stream_repair_restart(struct stream_replica *replica)
{
	memory_claim_fini(&replica->unsynced_copy);
	ranges_fini(&replica->damaged);
	ranges_fini(&replica->lost);
	replica->blocked_at = replica->rewrite_from = UINT64_MAX;
	replica->copy_term = 0;
	replica->copy_pace = (struct copy_pace){0};
	replica->copy = replica->repair = (struct repair_job){.due = replica->now};
	replica->scan = (struct repair_job){.due = replica->now + SCAN_START};
}

uint64_t stream_repair_request_scan(struct stream_replica *replica)
{
	ranges_remove(&replica->lost, 0, UINT64_MAX); /* the requester may have them */
	if (replica->scan.due != MSEC_NEVER)
		replica->scan.due = msec_max(replica->now, replica->started_at + SCAN_START);
	replica->scan_awaited = replica->scan_started + 1;
	return replica->scan_awaited;
}

bool stream_repair_is_pending(const struct stream_replica *replica)
{
	struct range gap = stream_replica_gap(replica);

	return gap.first < gap.end || ranges_size(&replica->damaged) > ranges_size(&replica->lost);
}

void stream_repair_turn(struct stream_replica *replica)
{
	if (replica->unsynced_copy.bytes > 0)
		release_if_synced(replica);
	if (replica->now >= copy_due(replica))
		continue_copy(replica);
	if (replica->now >= repair_due(replica))
		continue_repair(replica);
	if (replica->now >= replica->scan.due)
		continue_scan(replica);
}

msec stream_repair_deadline(const struct stream_replica *replica)
{
	return msec_min(replica->scan.due, msec_min(copy_due(replica), repair_due(replica)));
}
