/*
 * stream_replica_compare.c - compares our last record with the leader's record at that offset (group_annex_compared).
 *
 * They differ only if a restored voter has made the stream lose records. A record that either side has deleted or cannot
 * read counts as equal.
 */
#include "consensus/member/group_memory.h"
#include "core/base/minmax.h"
#include "streams/replica/stream_replica_internal.h"

#define COMPARE_RETRY 500 /* msec */
#define PAGES_SIZE (2 * (uint64_t)MIB) /* ours and the leader's */

void stream_compare_cancel(struct stream_replica *replica)
{
	blob_drop(replica->comparison.page);
	memory_claim_fini(&replica->comparison.claim);
	replica->comparison = (struct journal_comparison){0};
}

static bool is_open(const struct stream_replica *replica)
{
	return replica->comparison.term != 0 &&
		replica->comparison.term == group_annex_view(replica->options.group).compare_term;
}

/* The end of the records that our own log has committed. */
static uint64_t committed_end(const struct stream_replica *replica)
{
	return group_annex_view(replica->options.group).is_restoring ? 0 : stream_replica_summary(replica)->extents.next;
}

static void conclude(struct stream_replica *replica, msec now, bool agrees)
{
	/* The comparison proves nothing about later records that were copied in an earlier term. */
	if (agrees && stream_replica_has_old_copy(replica)) {
		replica->rewrite_from = u64_min(replica->rewrite_from, replica->comparison.end);
		replica->copy_term = replica->comparison.term;
	}
	stream_compare_cancel(replica);
	group_annex_compared(replica->options.group, now, agrees);
	replica->needs_turn = true;
}

static bool first_batch(struct bytes page, uint64_t offset, struct stream_batch *out)
{
	return stream_batch_next(&page, out) && out->first <= offset && offset < out->first + out->count;
}

static void ask_leader(struct stream_replica *replica, const struct record_fetch *fetch)
{
	struct journal_comparison *comparison = &replica->comparison;
	struct id leader = group_annex_view(replica->options.group).leader;

	if (!is_open(replica) || fetch->offset + 1 != comparison->end || fetch->outcome == FETCH_UNDECIDED)
		return;
	if (fetch->outcome != FETCH_READ) {
		conclude(replica, replica->now, true);
		return;
	}
	blob_drop(comparison->page);
	comparison->page = blob_copy(buffer_bytes(&fetch->page));
	stream_replica_send(replica, &leader,
		&(struct stream_peer_message){STREAM_PEER_FETCH, .offset = fetch->offset, .number = 1});
}

void stream_compare_on_message(struct stream_replica *replica, msec now, const struct id *from,
	const struct stream_peer_message *message)
{
	struct journal_comparison *comparison = &replica->comparison;
	struct id leader = group_annex_view(replica->options.group).leader;
	struct stream_batch ours, theirs;

	if (!is_open(replica) || !id_equal(from, &leader))
		return;
	if (message->kind == STREAM_PEER_STATUS) {
		comparison->end_limit = message->status.end;
		/* The leader has applied more entries than we have, so it cannot have fewer records. */
		if (message->status.end < committed_end(replica))
			conclude(replica, now, false);
	} else if (message->kind == STREAM_PEER_PAGE) {
		struct range last = {comparison->end - 1, comparison->end};

		if (comparison->page && first_batch(blob_bytes(comparison->page), last.first, &ours) &&
			first_batch(message->page, last.first, &theirs))
			conclude(replica, now, stream_batch_equal(ours, theirs, last));
	} else if (message->kind == STREAM_PEER_MISSING || message->kind == STREAM_PEER_LOST ||
		message->kind == STREAM_PEER_DECLINED) {
		if (comparison->page && message->offset == comparison->end - 1 && message->number > message->offset)
			conclude(replica, now, true);
	}
}

/* The claim lasts until the leader answers, so it is in that leader's own queue. */
static bool claim_pages(struct stream_replica *replica)
{
	struct memory_claim *claim = &replica->comparison.claim;
	const struct group *group = replica->options.group;
	struct id leader = group_annex_view(group).leader;

	if (claim->queue == NULL)
		memory_claim_init(claim, group_memory_account(group), CLAIM_FETCHES, &leader);
	return claim->bytes > 0 || memory_claim_request(claim, PAGES_SIZE, group_memory_transfer_max(group));
}

void stream_compare_turn(struct stream_replica *replica)
{
	struct journal_comparison *comparison = &replica->comparison;

	if (!is_open(replica)) {
		stream_compare_cancel(replica);
		comparison->term = group_annex_view(replica->options.group).compare_term;
		comparison->end_limit = UINT64_MAX;
	}
	if (comparison->term == 0 || replica->now < comparison->due)
		return;
	/* A journal that was copied from another replica may be ahead of our state, and of a leader that has restarted. */
	uint64_t end = u64_max(committed_end(replica), u64_min(stream_replica_disk(replica).synced, comparison->end_limit));

	if (comparison->end != end) {
		blob_drop(comparison->page);
		comparison->page = NULL;
	}
	comparison->end = end;
	if (end == 0) {
		conclude(replica, replica->now, true);
		return;
	}
	if (!claim_pages(replica))
		return;
	comparison->due = replica->now + COMPARE_RETRY;
	stream_fetch_start(replica, &(struct record_fetch){.done = ask_leader, .offset = end - 1, .is_local = true});
}

msec stream_compare_deadline(const struct stream_replica *replica)
{
	const struct journal_comparison *comparison = &replica->comparison;
	bool waits = comparison->claim.wanted > 0 && !memory_claim_is_due(&comparison->claim);

	return comparison->term == 0 || waits ? MSEC_NEVER : comparison->due;
}
