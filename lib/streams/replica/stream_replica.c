/* stream_replica.c - see stream_replica.h. stream_replica_internal.h lists the other parts. */
#include "streams/replica/stream_replica.h"

#include "consensus/state/settings_wire.h"
#include "core/base/minmax.h"
#include "core/base/search.h"
#include "consensus/member/group_memory.h"
#include "consensus/member/group_role.h"
#include "streams/replica/stream_replica_internal.h"
#include "core/wire/cbor.h"

#define FLUSH_DELAY 1000 /* msec */
#define CONTROL_BYTES_MAX (4u * KIB) /* of a request or a reply; a larger one must not delay heartbeats */
#define FLUSH_BYTES (2u * MIB)
#define BACKLOG_MIN (2 * (uint64_t)FLUSH_BYTES) /* under any memory limit */

const struct stream_summary *stream_replica_summary(const struct stream_replica *replica)
{
	return stream_state_summary(group_state(replica->options.group));
}

bool stream_replica_is_unverified(const struct stream_replica *replica)
{
	return group_annex_view(replica->options.group).is_unverified;
}

bool stream_replica_has_old_copy(const struct stream_replica *replica)
{
	return replica->copy_term != 0 && replica->copy_term != raft_term(group_raft(replica->options.group));
}

uint64_t stream_replica_proven_end(const struct stream_replica *replica)
{
	if (stream_replica_is_unverified(replica))
		return 0;
	if (stream_replica_has_old_copy(replica))
		return u64_min(replica->rewrite_from, stream_replica_summary(replica)->extents.next);
	return replica->rewrite_from;
}

uint64_t stream_replica_proven_first(const struct stream_replica *replica)
{
	struct annex_view view = group_annex_view(replica->options.group);

	if (view.is_unverified || view.needs_snapshot)
		return 0;
	return u64_min(replica->retained.first, stream_replica_summary(replica)->extents.first);
}

void stream_replica_learn(struct stream_replica *replica, struct range retained)
{
	if (replica->phase != REPLICA_IS_LIVE)
		retained.first = 0;
	if (retained.first > replica->retained.first)
		replica->deletion_term = raft_term(group_raft(replica->options.group));
	replica->needs_turn |= retained.first > replica->retained.first || retained.end > replica->retained.end;
	replica->retained.first = u64_max(replica->retained.first, retained.first);
	replica->retained.end = u64_max(replica->retained.end, retained.end);
}

void stream_replica_send(struct stream_replica *replica, const struct id *peer, const struct stream_peer_message *message)
{
	bool is_bulk = message->kind == STREAM_PEER_PAGE || message->page.size > CONTROL_BYTES_MAX;
	struct buffer encoded = {0};

	stream_peer_encode(message, &encoded);
	if (message->kind == STREAM_PEER_STATUS)
		group_annex_send_status(replica->options.group, peer, buffer_bytes(&encoded));
	else
		group_annex_send(replica->options.group, peer, is_bulk ? LANE_BULK : LANE_CONTROL, buffer_bytes(&encoded));
	buffer_fini(&encoded);
}

void stream_replica_emit(struct stream_replica *replica, struct stream_event event)
{
	*(struct stream_event *)queue_put(&replica->events, sizeof event) = event;
}

static void serve_in_term(struct stream_replica *replica, uint64_t term)
{
	if (term != replica->served_term)
		stream_replica_emit(replica,
			(struct stream_event){.kind = term != 0 ? STREAM_EVENT_LEAD : STREAM_EVENT_FOLLOW, .term = term});
	replica->served_term = term;
}

/* ---- the backlog ---- */

uint64_t stream_replica_backlog_max(const struct stream_replica *replica)
{
	return u64_min(replica->options.backlog_max, u64_max(group_memory_log_max(replica->options.group), BACKLOG_MIN));
}

const struct unsynced_batch *stream_replica_backlog_at(const struct stream_replica *replica, uint64_t offset)
{
	const struct unsynced_batch *batch = replica->backlog.item;
	size_t low = replica->backlog.first, high = replica->backlog.count;

	SEARCH_FIRST(low, high, middle, batch[middle].range.end <= offset);
	return low < replica->backlog.count ? &batch[low] : NULL;
}

struct range stream_replica_gap(const struct stream_replica *replica)
{
	uint64_t first = u64_max(stream_replica_disk(replica).written, replica->retained.first);
	const struct unsynced_batch *batch = stream_replica_backlog_at(replica, first);

	return (struct range){first, u64_max(first, batch ? batch->range.first : replica->retained.end)};
}

/* Returns a page with the records that the command has stored at these offsets. They are its last ones. */
static struct blob *stored_page(const struct stream_command *command, struct range range)
{
	struct stream_batch batch = command->batch;
	struct buffer page = {0};

	if (command->kind == STREAM_RESTORE_PAGE) {
		(void)stream_page_clip(command->bytes, range, &page); /* a compressed batch is stored whole */
		return blob_from_buffer(&page);
	}
	(void)stream_batch_clip(&batch, (struct range){batch.first + batch.count - (range.end - range.first), UINT64_MAX});
	batch.first = range.first;
	return stream_batch_to_page(&batch);
}

/* A copy can be ahead of the log. After a rollback, the leader of a later term commits other records at those offsets. */
static void check_copy(struct stream_replica *replica, uint64_t offset)
{
	if (offset >= stream_replica_disk(replica).written)
		replica->copy_term = 0;
	if (!stream_replica_has_old_copy(replica))
		return;
	replica->copy_term = 0;
	replica->rewrite_from = u64_min(replica->rewrite_from, offset);
}

/* A deletion can be ahead of the log too. If the state of a later term lacks it, a rollback has undone it. */
static void check_deletion(struct stream_replica *replica, uint64_t first)
{
	uint64_t deleted_end = u64_min(replica->retained.first, stream_replica_disk(replica).written);

	if (first >= replica->retained.first || group_annex_view(replica->options.group).state_term <= replica->deletion_term)
		return;
	if (first < deleted_end)
		ranges_add(&replica->damaged, first, deleted_end);
	if (replica->copy_term == 0)
		replica->copy_term = replica->deletion_term;
	replica->retained.first = first;
}

static void cut_for_rewrite(struct stream_replica *replica)
{
	struct stream_disk_status disk = stream_replica_disk(replica);
	uint64_t end = u64_max(replica->rewrite_from, replica->retained.first);

	if (replica->rewrite_from == UINT64_MAX || disk.synced < u64_min(end, disk.written) ||
		!queue_is_empty(&replica->reading))
		return;
	stream_tail_hide(replica, end);
	ranges_remove(&replica->damaged, end, UINT64_MAX);
	ranges_remove(&replica->lost, end, UINT64_MAX);
	replica->scan_end = u64_min(replica->scan_end, end);
	replica->rewrite_from = UINT64_MAX;
}

static void add_to_backlog(struct stream_replica *replica, const struct stream_command *command, struct range range)
{
	if (stream_replica_backlog_at(replica, range.first))
		return; /* a fetched snapshot was older than the state that it replaced */
	check_copy(replica, range.first);
	struct unsynced_batch added = {range, stored_page(command, range)};

	*(struct unsynced_batch *)queue_put(&replica->backlog, sizeof added) = added;
	replica->backlog_bytes += blob_size(added.page);
	if (replica->served_term != 0)
		stream_replica_emit(replica, (struct stream_event){.kind = STREAM_EVENT_BATCH, .bytes = blob_keep(added.page)});
}

static void release_backlog(struct stream_replica *replica, uint64_t end)
{
	const struct unsynced_batch *oldest;
	struct unsynced_batch batch;

	while ((oldest = queue_first(&replica->backlog, sizeof batch)) && oldest->range.end <= end &&
		queue_take(&replica->backlog, &batch, sizeof batch)) {
		replica->backlog_bytes -= blob_size(batch.page);
		blob_drop(batch.page);
	}
}

/* Returns the batch that the journal can take now, or NULL. */
static const struct unsynced_batch *next_to_flush(const struct stream_replica *replica)
{
	struct stream_disk_status disk = stream_replica_disk(replica);
	const struct unsynced_batch *batch = stream_replica_backlog_at(replica, disk.written);

	return batch && batch->range.first <= disk.written && stream_replica_can_append(replica) ? batch : NULL;
}

void stream_replica_flush(struct stream_replica *replica)
{
	for (const struct unsynced_batch *batch; (batch = next_to_flush(replica)) != NULL;)
		if (!stream_replica_append(replica, blob_bytes(batch->page)))
			release_backlog(replica, batch->range.end); /* its rest is copied from another replica */
	replica->flush_at = MSEC_NEVER;
}

/* Waiting batches only save syncs, so they may take the pool while at least half of it is free. */
static bool is_worth_flushing(const struct stream_replica *replica)
{
	const struct memory_account *account = group_memory_account(replica->options.group);

	return replica->backlog_bytes >= FLUSH_BYTES ||
		(replica->backlog_bytes > MEMORY_SMALL && memory_account_room(account) <= memory_account_pool(account) / 2);
}

static void flush_if_due(struct stream_replica *replica)
{
	/* A comparison with the tail, a rewrite and an archive do not wait. */
	bool is_routine = replica->phase == REPLICA_IS_LIVE && replica->tail.phase == TAIL_IS_ABSENT &&
		replica->rewrite_from == UINT64_MAX;

	if (replica->flush_at == MSEC_NEVER && next_to_flush(replica))
		replica->flush_at = replica->now + replica->options.flush_delay;
	if (replica->now >= replica->flush_at || !is_routine || is_worth_flushing(replica))
		stream_replica_flush(replica);
}

/* ---- the annex of the group ---- */

static void on_commit(void *self, struct bytes encoded, struct bytes encoded_result)
{
	struct stream_replica *replica = self;
	struct stream_command command;
	struct stream_result result;

	replica->needs_turn |= settings_is_edit(encoded); /* a shorter retention is due at once */
	if (stream_command_decode(encoded, &command) != OK || stream_result_decode(encoded_result, &result) != OK ||
		result.kind != STREAM_APPLIED)
		return;
	replica->needs_turn = true;
	check_deletion(replica, result.first);
	replica->retained.end = replica->retained.first; /* the log has resumed, so later records need no copy */
	stream_replica_learn(replica, (struct range){result.first, result.next});
	if (command.kind == STREAM_RESTORE_BEGIN || command.kind == STREAM_START_RUN ||
		raft_term(group_raft(replica->options.group)) != replica->served_term)
		serve_in_term(replica, 0);
	if (result.added > 0)
		add_to_backlog(replica, &command, (struct range){result.next - result.added, result.next});
	if (replica->served_term != 0 && stream_command_changes_group(&command))
		stream_replica_emit(replica, (struct stream_event){.kind = STREAM_EVENT_GROUP, .bytes = blob_copy(encoded)});
	if (replica->served_term != 0 && stream_command_may_delete(&command))
		stream_replica_emit(replica,
			(struct stream_event){.kind = STREAM_EVENT_TRIM, .range = {result.first, result.next}});
}

static uint64_t on_snapshot(void *self)
{
	struct stream_replica *replica = self;
	const struct stream_extents *extents = &stream_replica_summary(replica)->extents;

	check_deletion(replica, extents->first);
	/* Our own snapshot may be stored before the cut. A fetched one waits for it. */
	if (!group_annex_view(replica->options.group).is_restoring)
		replica->rewrite_from = u64_max(replica->rewrite_from, extents->next);
	stream_replica_learn(replica, (struct range){extents->first, extents->next});
	replica->snapshot_end = extents->next;
	return extents->next;
}

static void forget_records(struct stream_replica *replica)
{
	release_backlog(replica, UINT64_MAX);
	stream_fetch_cancel_all(replica);
	stream_compare_cancel(replica);
	stream_tail_forget(replica);
	stream_repair_restart(replica);
	id_table_free_all(&replica->peers);
	replica->retained = (struct range){0, 0};
	replica->snapshot_end = 0;
	retention_clock_forget(&replica->clock, UINT64_MAX);
}

static void on_reset(void *self)
{
	struct stream_replica *replica = self;

	forget_records(replica);
	serve_in_term(replica, 0);
	replica->gate.intake = STREAM_IS_STARTING;
	replica->phase = REPLICA_IS_LIVE;
	replica->needs_archive = replica->needs_turn = true;
}

static void on_end(void *self)
{
	struct stream_replica *replica = self;

	serve_in_term(replica, 0);
	replica->phase = REPLICA_IS_FLUSHING;
	replica->needs_turn = true;
}

/* A member that is still copying has a gap before its backlog. The archive gets a hole there. */
static void prepare_archive(struct stream_replica *replica)
{
	struct stream_disk_status disk = stream_replica_disk(replica);
	const struct unsynced_batch *batch = stream_replica_backlog_at(replica, disk.written);

	if (replica->phase != REPLICA_IS_FLUSHING || disk.synced < disk.written || replica->rewrite_from != UINT64_MAX)
		return;
	if (!batch) {
		replica->phase = REPLICA_IS_READING_BACK;
		replica->last_pass = stream_repair_request_scan(replica);
	} else if (batch->range.first > disk.written) {
		(void)stream_tail_leave_hole(replica, batch->range.first);
	}
}

static enum error on_message(void *self, msec now, const struct id *peer, struct bytes encoded)
{
	struct stream_replica *replica = self;
	struct stream_peer_message message;

	if (stream_peer_decode(encoded, &message) != OK)
		return ERROR_MALFORMED;
	replica->needs_turn = true;
	if (message.kind == STREAM_PEER_REQUEST || message.kind == STREAM_PEER_REPLY) {
		stream_requests_on_message(replica, now, peer, &message);
		return OK;
	}
	stream_compare_on_message(replica, now, peer, &message);
	if (message.kind == STREAM_PEER_STATUS)
		stream_voters_on_status(replica, now, peer, &message.status);
	else if (message.kind == STREAM_PEER_VERIFY || message.kind == STREAM_PEER_VERIFIED)
		stream_voters_on_verify(replica, peer, &message);
	else
		stream_fetch_on_message(replica, peer, &message);
	return OK;
}

static bool answers(struct bytes encoded)
{
	struct stream_query query;

	if (stream_request_is(encoded))
		return true;
	return stream_query_decode(encoded, &query) == OK &&
		(query.kind == STREAM_QUERY_OFFSET_AT || query.kind == STREAM_QUERY_RECORDS);
}

static void verify(void *self, uint64_t token)
{
	struct stream_replica *replica = self;

	replica->verify_token = token;
	replica->is_verify_due = replica->needs_turn = true;
}

static bool is_verified(const void *self, const struct id *peer)
{
	return stream_voters_is_verified(self, peer);
}

static bool is_cutting(const void *self)
{
	return stream_replica_disk(self).is_cutting;
}

bool stream_replica_has_current_run(const struct stream_replica *replica)
{
	const struct stream_summary *summary = stream_replica_summary(replica);

	return summary->runs > 0 && id_equal(&summary->history, raft_lineage(group_raft(replica->options.group)));
}

/* On a full disk, only a deletion can shrink the backlog. A full stream admits no further batches, so it gets room for that. */
static bool refuses_entries(const struct stream_replica *replica)
{
	return replica->backlog_bytes >= stream_replica_backlog_max(replica) * (replica->gate.intake == STREAM_IS_FULL ? 2 : 1);
}

static void report_to_group(struct stream_replica *replica)
{
	struct stream_disk_status disk = stream_replica_disk(replica);
	/* A member that has just moved here may forward old batches. They must not precede the run that `recover` starts. */
	struct annex_status status = {.synced = u64_min(disk.synced, replica->rewrite_from),
		.refuses_entries = refuses_entries(replica),
		.holds_proposals = replica->is_paced,
		.is_restored = stream_replica_summary(replica)->runs > 1,
		.is_archivable = replica->phase == REPLICA_IS_READING_BACK && replica->scan_finished >= replica->last_pass,
		.refuses_forwarded = !stream_replica_has_current_run(replica),
		/* A full stream admits no batches, and a deletion must not wait for the backlog. */
		.unsynced_size = replica->gate.intake == STREAM_IS_FULL ? 0 : replica->backlog_bytes};

	if (disk.is_full)
		status.condition = CONDITION_DISK_FULL;
	else if (disk.is_stalled)
		status.condition = CONDITION_DISK_STALLED;
	else if (stream_repair_is_pending(replica))
		status.condition = CONDITION_LAGGING;
	group_annex_set_status(replica->options.group, replica->now, &status);
}

/* ---- the journal ---- */

static void claim_journal(struct stream_replica *replica)
{
	const struct stream_replica_options *options = &replica->options;

	if (replica->needs_archive)
		options->disk->archive(options->disk_self);
	replica->needs_archive = false;
	options->disk->set_owner(options->disk_self, group_annex_view(options->group).self.incarnation);
}

/*
 * The Raft log has every acknowledged record after the snapshot, so the journal's tail starts there. The log may lack its
 * records after `recover` or in a copied directory. A new replica keeps what it has copied so far. Torn writes are cut.
 */
static void open_journal(struct stream_replica *replica)
{
	const struct stream_replica_options *options = &replica->options;
	struct stream_disk_status disk = stream_replica_disk(replica);
	bool is_ours = disk.owner == group_annex_view(options->group).self.incarnation;
	bool is_new = !group_role(options->group).has_entries;
	struct range damage;

	while (options->disk->next_damage(options->disk_self, &damage))
		ranges_add(&replica->damaged, damage.first, damage.end);
	uint64_t end = is_new ? ranges_lowest(&replica->damaged, UINT64_MAX) : on_snapshot(replica);
	uint64_t torn = ranges_next(&replica->damaged, end).first;

	ranges_remove(&replica->damaged, end, UINT64_MAX);
	replica->needs_archive = is_new && !is_ours;
	if (is_new && disk.written > 0)
		replica->copy_term = UINT64_MAX; /* the term of the copy is not known */
	if (!replica->needs_archive && torn < disk.written) {
		replica->rewritten = (struct range){torn, disk.written};
		options->disk->set_end(options->disk_self, torn);
	}
	replica->tail.term = raft_term(group_raft(options->group));
	if (!replica->needs_archive)
		stream_tail_hide(replica, end);
	if (disk.first > end) /* the snapshot lacks this deletion */
		stream_replica_learn(replica, (struct range){disk.first, disk.first});
	if (!is_ours)
		claim_journal(replica);
}

static void apply_deletions(struct stream_replica *replica)
{
	const struct stream_replica_options *options = &replica->options;
	uint64_t first = replica->retained.first;

	stream_tail_skip_deleted(replica, first);
	options->disk->trim(options->disk_self, first, stream_replica_summary(replica)->retention);
	ranges_remove(&replica->damaged, 0, first);
	ranges_remove(&replica->lost, 0, first);
}

/* ---- reads ---- */

static void finish_read(struct stream_replica *replica, const struct record_fetch *fetch)
{
	if (fetch->page.size > 0)
		stream_replica_emit(replica,
			(struct stream_event){.kind = STREAM_EVENT_PAGE, .bytes = blob_copy(buffer_bytes(&fetch->page))});
	else if (fetch->outcome == FETCH_MISSING)
		stream_replica_emit(replica,
			(struct stream_event){.kind = STREAM_EVENT_LOST, .range = {fetch->offset, fetch->end}});
}

static void finish_query(struct stream_replica *replica, const struct record_fetch *fetch)
{
	static const enum error reason[] =
		{[FETCH_MISSING] = ERROR_STREAM_NOT_FOUND, [FETCH_DELETED] = ERROR_STALE, [FETCH_UNDECIDED] = ERROR_BUSY};

	if (reason[fetch->outcome] == OK)
		group_offer_answer(replica->options.group, replica->now, fetch->ticket, buffer_bytes(&fetch->page));
	else
		group_answer(replica->options.group, replica->now, fetch->ticket, reason[fetch->outcome], bytes_of(NULL, 0));
}

static void finish_plain_query(struct stream_replica *replica, const struct record_fetch *fetch)
{
	struct record_fetch plain = {.ticket = fetch->ticket, .outcome = fetch->outcome};

	if (!stream_page_has_compressed(buffer_bytes(&fetch->page))) {
		finish_query(replica, fetch);
		return;
	}
	if (!stream_page_decompress(buffer_bytes(&fetch->page), &plain.page) && plain.page.size == 0)
		plain.outcome = FETCH_MISSING;
	finish_query(replica, &plain);
	buffer_fini(&plain.page);
}

static void answer_query(struct stream_replica *replica, msec now, uint64_t ticket, const struct stream_query *query)
{
	struct buffer answer = {0};

	if (query->kind == STREAM_QUERY_RECORDS && stream_fetch_has_room(replica)) {
		bool wants_plain = !id_equal(&query->id, &STREAM_QUERY_AS_STORED);

		stream_fetch_start(replica,
			&(struct record_fetch){.done = wants_plain ? finish_plain_query : finish_query,
				.wants_plain = wants_plain,
				.offset = query->number,
				.limit = stream_query_page_limit(query),
				.ticket = ticket});
		return;
	}
	uint64_t offset = STREAM_OFFSET_UNKNOWN;

	if (query->kind == STREAM_QUERY_OFFSET_AT && replica->gate.intake != STREAM_IS_STARTING)
		offset = (stream_query_is_for_reader(query) ? stream_replica_start_at : stream_replica_offset_at)(replica, now,
			(msec)query->number, stream_query_date(query));
	if (offset != STREAM_OFFSET_UNKNOWN)
		cbor_put_uint(&answer, offset);
	group_answer(replica->options.group, now, ticket, answer.size > 0 ? OK : ERROR_BUSY, buffer_bytes(&answer));
	buffer_fini(&answer);
}

/* ---- the interface ---- */

struct stream_replica *stream_replica_new(const struct stream_replica_options *options, msec now)
{
	static const struct annex_ops ops = {on_commit, on_snapshot, on_reset, on_message, answers, verify, is_verified, on_end,
		is_cutting};
	struct stream_replica *replica = memory_new(sizeof *replica);

	*replica = (struct stream_replica){.options = *options,
		.now = now,
		.started_at = now,
		.needs_turn = true,
		.flush_at = MSEC_NEVER};
	if (options->backlog_max == 0)
		replica->options.backlog_max = STREAM_UNSYNCED_MAX;
	if (options->flush_delay == 0)
		replica->options.flush_delay = FLUSH_DELAY;
	list_init(&replica->fetches);
	list_init(&replica->requests);
	stream_repair_restart(replica);
	group_annex_attach(options->group, &ops, replica);
	stream_clock_load(replica);
	open_journal(replica);
	report_to_group(replica);
	return replica;
}

void stream_replica_free(struct stream_replica *replica)
{
	struct stream_event event;

	if (!replica)
		return;
	forget_records(replica);
	stream_requests_fini(replica);
	while (stream_replica_next_event(replica, &event))
		blob_drop(event.bytes);
	queue_fini(&replica->events);
	queue_fini(&replica->backlog);
	memory_free(replica);
}

void stream_replica_turn(struct stream_replica *replica, msec now, msec wall)
{
	replica->now = now;
	replica->wall = msec_max(0, wall);
	if (replica->needs_archive)
		claim_journal(replica);
	apply_deletions(replica);
	release_backlog(replica, u64_min(stream_replica_disk(replica).synced, replica->rewrite_from));
	prepare_archive(replica);
	stream_compare_turn(replica);
	stream_voters_turn(replica);
	stream_repair_turn(replica);
	replica->needs_turn = false;
	stream_fetch_turn(replica);
	cut_for_rewrite(replica);
	flush_if_due(replica);
	stream_tail_turn(replica);
	report_to_group(replica);
	bool is_open = replica->gate.intake != STREAM_IS_STARTING && id_is_zero(&stream_replica_summary(replica)->backup);

	serve_in_term(replica, is_open ? group_annex_view(replica->options.group).lead_term : 0);
	stream_requests_turn(replica);
}

msec stream_replica_deadline(const struct stream_replica *replica)
{
	msec due = msec_min(replica->flush_at, msec_min(replica->announce_at, replica->pace_at));

	if (replica->needs_turn)
		return replica->now;
	due = msec_min(due, stream_compare_deadline(replica));
	if (replica->propose_at > replica->now)
		due = msec_min(due, replica->propose_at);
	due = msec_min(due, msec_min(stream_tail_deadline(replica), stream_requests_deadline(replica)));
	return msec_min(due, msec_min(stream_fetch_deadline(replica), stream_repair_deadline(replica)));
}

bool stream_replica_awaits_memory(const struct stream_replica *replica)
{
	LIST_EACH_OF (const struct record_fetch, fetch, link, &replica->fetches)
		if (fetch->claim.wanted > 0)
			return true;
	return replica->comparison.claim.wanted > 0;
}

void stream_replica_on_fact(struct stream_replica *replica, msec now, const struct group_fact *fact)
{
	struct stream_request request;
	struct stream_query query;

	replica->needs_turn = true;
	if (fact->kind == GROUP_RESULT && fact->ticket == STREAM_REPLICA_TICKET)
		replica->is_proposing = false;
	if (fact->kind == GROUP_QUESTION && stream_query_decode(blob_bytes(fact->bytes), &query) == OK)
		answer_query(replica, now, fact->ticket, &query);
	else if (fact->kind == GROUP_QUESTION && stream_request_decode(blob_bytes(fact->bytes), &request) == OK)
		stream_requests_on_query(replica, now, fact->ticket, &request);
}

bool stream_replica_next_event(struct stream_replica *replica, struct stream_event *out)
{
	return queue_take(&replica->events, out, sizeof *out);
}

void stream_replica_read(struct stream_replica *replica, uint64_t offset)
{
	stream_fetch_start(replica, &(struct record_fetch){.done = finish_read, .offset = offset});
}

void stream_replica_search(struct stream_replica *replica, uint64_t offset)
{
	stream_fetch_start_now(replica,
		&(struct record_fetch){.done = finish_read,
			.offset = offset,
			.limit.size = STREAM_SEARCH_PAGE,
			.wants_plain = true});
}

struct backlog_size stream_replica_measure(const struct stream_replica *replica, msec now, uint64_t offset)
{
	const struct stream_extents *extents = &stream_replica_summary(replica)->extents;
	struct backlog_size size = {0, now};

	for (size_t i = extents->count; i > 0 && extents->extent[i - 1].end > offset; i--) {
		const struct stream_extent *extent = &extents->extent[i - 1];
		uint64_t first = i > 1 ? extent[-1].end : extents->first;
		double passed = (double)(u64_max(first, offset) - first) / (double)(extent->end - first);
		msec written = extent->since + (msec)(passed * (double)(extent->until - extent->since));

		size.bytes += extent->bytes - (uint64_t)(passed * (double)extent->bytes);
		size.written_at = msec_min(now, written - replica->gate.clock_ahead);
	}
	return size;
}

struct stream_replica_status stream_replica_status(const struct stream_replica *replica)
{
	struct range gap = stream_replica_gap(replica), lost = ranges_next(&replica->lost, 0);
	struct range logged = {u64_max(lost.first, replica->snapshot_end),
		u64_min(lost.end, stream_replica_summary(replica)->extents.next)};

	return (struct stream_replica_status){
		.intake = id_is_zero(&stream_replica_summary(replica)->backup) ? replica->gate.intake : STREAM_IS_RESTORING,
		.to_copy = gap.end - gap.first,
		.blocked_at = gap.first < gap.end && gap.first == replica->blocked_at ? gap.first : UINT64_MAX,
		.damaged = ranges_size(&replica->damaged),
		.lost = lost,
		.logged = logged.first < logged.end ? logged : (struct range){0, 0},
		.archived = replica->archived,
		.rewritten = replica->rewritten,
		.backlog = replica->backlog_bytes,
		.ignored_step = replica->ignored_step,
		.is_stranded = !group_role(replica->options.group).has_entries && stream_replica_disk(replica).written > 0 &&
			!stream_voters_have_source(replica),
		.slows_publishers = replica->pace_at != MSEC_NEVER};
}
