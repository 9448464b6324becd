/*
 * group_flow.c - flow control between members, which makes them wait for memory before they send or request bulk data.
 *
 * All groups of a process share the queues of its account (memory_account.h). Data counts from its request until the receiver
 * has stored or applied it, so one claim bounds the buffers of both ends. A queue holds at most group_memory_transfer_max, and
 * a single group at most half of that, so that one group with a hung disk does not stop the others.
 *
 * Followers commit without their leader's disk, and no member waits for an annex, so neither slows the writers by itself. While
 * the buffer pool is full, the data that waits for the local disk therefore has the same two bounds.
 */
#include "consensus/member/group_internal.h"

#include "consensus/raft/raft_tuning.h"
#include "core/base/minmax.h"

#define UNSTORED_KEPT 64 /* slots of an empty queue that are not worth a release */

struct unstored_entry {
	uint64_t index, size;
};

static bool request(struct group *group, struct flow_claim *flow, uint64_t bytes)
{
	uint64_t queue_max = group_memory_transfer_max(group);

	if (flow->claim.bytes > MEMORY_SMALL && flow->claim.bytes + bytes > queue_max / 2)
		return false; /* the answer to an earlier message brings the next turn */
	flow->requested_in = group->flow.turns;
	return memory_claim_request(&flow->claim, bytes, queue_max);
}

/* A request that this turn has not repeated is obsolete, and must not delay the other groups. */
static void settle(const struct group *group, struct flow_claim *flow, uint64_t bytes)
{
	if (flow->requested_in != group->flow.turns)
		memory_claim_cancel(&flow->claim);
	memory_claim_set(&flow->claim, bytes);
}

static bool is_used(const struct flow_claim *flow)
{
	return flow->claim.bytes > 0 || flow->claim.wanted > 0;
}

/* ---- appends ---- */

bool group_flow_may_append(void *self, const struct id *to, uint64_t in_flight, uint64_t bytes)
{
	struct group *group = self;
	struct group_peer *peer = group_peer_find(group, to);

	if (peer == NULL || in_flight + bytes <= MEMORY_SMALL)
		return true;
	if (peer->appends.claim.queue == NULL)
		memory_claim_init(&peer->appends.claim, group->flow.account, CLAIM_APPENDS, to);
	memory_claim_set(&peer->appends.claim, in_flight);
	return request(group, &peer->appends, bytes);
}

/* ---- proposals ---- */

static uint64_t proposed_bytes(const struct group *group)
{
	return group->leads ? 0 : group->forwarding.sent_size + handle_sent_size(&group->handle);
}

bool group_flow_may_propose(struct group *group, uint64_t bytes)
{
	struct group_flow *flow = &group->flow;

	if (group->leads || bytes == 0 || group->forwarding.sent_size + group->handle.size + bytes <= MEMORY_SMALL)
		return true;
	if (flow->proposals.claim.queue == NULL || !id_equal(&flow->leader, &group->leader)) {
		flow->leader = group->leader;
		memory_claim_fini(&flow->proposals.claim);
		memory_claim_init(&flow->proposals.claim, flow->account, CLAIM_PROPOSALS, &flow->leader);
	}
	memory_claim_set(&flow->proposals.claim, proposed_bytes(group));
	return request(group, &flow->proposals, bytes);
}

/* ---- writes to the local disk ---- */

static uint64_t unwritten_bytes(const struct group *group)
{
	return group->flow.unstored_size + group->annex.status.unsynced_size;
}

void group_flow_count_writes(struct group *group)
{
	struct group_flow *flow = &group->flow;
	const struct unstored_entry *oldest;
	struct unstored_entry entry;

	while ((oldest = queue_first(&flow->unstored, sizeof entry)) != NULL &&
		(raft_role(group->raft) != RAFT_IS_LEADER || oldest->index <= raft_durable(group->raft)) &&
		queue_take(&flow->unstored, &entry, sizeof entry))
		flow->unstored_size -= entry.size;
	if (queue_is_empty(&flow->unstored) && flow->unstored.capacity > UNSTORED_KEPT)
		queue_fini(&flow->unstored);
	memory_claim_set(&flow->writes, u64_min(unwritten_bytes(group), group_memory_transfer_max(group) / 2));
}

void group_flow_appended(struct group *group, uint64_t bytes)
{
	const struct unstored_entry entry = {raft_last(group->raft), bytes + RAFT_ENTRY_COST};

	if (!group->options.durable)
		return;
	*(struct unstored_entry *)queue_put(&group->flow.unstored, sizeof entry) = entry;
	group->flow.unstored_size += entry.size;
	group_flow_count_writes(group);
}

/* The condition does not depend on the size, except for small entries, so that a large entry cannot starve. */
bool group_flow_may_write(const struct group *group, uint64_t bytes)
{
	uint64_t unwritten = unwritten_bytes(group), queue_max = group_memory_transfer_max(group);

	if (!group->options.durable || u64_max(unwritten, bytes) <= MEMORY_SMALL ||
		memory_account_room(group->flow.account) > 0)
		return true;
	if (bytes <= GROUP_UNPACED_MAX && !group_annex_exists(group))
		return true; /* it may renew a lease, which a stream does not have */
	return unwritten < queue_max / 2 && memory_claim_queue_bytes(&group->flow.writes) < queue_max;
}

/* ---- chunks of a snapshot ---- */

static uint64_t fetched_bytes(const struct group *group)
{
	return group->sync.active ? (sync_open_chunks(&group->sync) + group->chunks_storing) * SNAPSHOT_CHUNK_SIZE : 0;
}

bool group_flow_may_fetch(struct group *group)
{
	memory_claim_set(&group->flow.chunks.claim, fetched_bytes(group));
	return request(group, &group->flow.chunks, SNAPSHOT_CHUNK_SIZE);
}

/* ---- all claims ---- */

void group_memory_attach(struct group *group, struct memory_account *account)
{
	ASSERT(group->flow.account == NULL);
	group->flow.account = account;
	group_overflow_review(group); /* what it has loaded from the disk is no overflow */
	memory_claim_init(&group->flow.chunks.claim, account, CLAIM_CHUNKS, NULL);
	memory_claim_init(&group->flow.writes, account, CLAIM_WRITES, NULL);
}

struct memory_account *group_memory_account(const struct group *group)
{
	return group->flow.account;
}

void group_flow_end_turn(struct group *group)
{
	struct group_flow *flow = &group->flow;

	TABLE_EACH (struct group_peer, peer, &group->peers)
		if (is_used(&peer->appends))
			settle(group, &peer->appends, raft_progress_in_flight(group->raft, &peer->id));
	if (is_used(&flow->proposals))
		settle(group, &flow->proposals, id_equal(&flow->leader, &group->leader) ? proposed_bytes(group) : 0);
	if (is_used(&flow->chunks))
		settle(group, &flow->chunks, fetched_bytes(group));
	group_flow_count_writes(group);
	flow->turns++;
}

static enum memory_wait wait_of(const struct flow_claim *flow, enum memory_wait other)
{
	if (flow->claim.wanted == 0 || other == MEMORY_WAIT_OVER)
		return other;
	return memory_claim_is_due(&flow->claim) ? MEMORY_WAIT_OVER : MEMORY_WAIT_QUEUED;
}

enum memory_wait group_memory_wait(const struct group *group)
{
	enum memory_wait wait = wait_of(&group->flow.chunks, wait_of(&group->flow.proposals, MEMORY_WAIT_NONE));

	TABLE_EACH (const struct group_peer, peer, &group->peers)
		wait = wait_of(&peer->appends, wait);
	return wait;
}

void group_flow_fini(struct group *group)
{
	TABLE_EACH (struct group_peer, peer, &group->peers)
		memory_claim_fini(&peer->appends.claim);
	memory_claim_fini(&group->flow.proposals.claim);
	memory_claim_fini(&group->flow.chunks.claim);
	memory_claim_fini(&group->flow.writes);
	queue_fini(&group->flow.unstored);
}
