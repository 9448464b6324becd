/*
 * stream_replica_fetch.c - finds a record in the backlog, in the journal, or at the other replicas, one after another.
 *
 *      NEW --> READING --(unreadable)--> SEARCHING <--> ASKING;  each may lead to DONE
 *
 * A fetch stays NEW or SEARCHING while it waits for the memory of its page.
 */
#include "consensus/member/group_memory.h"
#include "core/base/backoff.h"
#include "core/base/memory_shares.h"
#include "core/base/minmax.h"
#include "core/wire/skill.h"
#include "streams/replica/stream_replica_internal.h"

#define CONNECT_WITHIN 5000 /* msec after a start, in which running standbys have usually connected */
#define FETCHES_MAX 256 /* beyond these, requests of peers and clients are refused */
#define READ_COPIES 2 /* of a page, while it is read */
#define PAGES_IN_TRANSIT 4 /* bulk pages shrink until this many fit in the queue of the account */

static const struct backoff patience_backoff = {.min = 1000, .max = 64000, .growth_percent = 100};

static void finish(struct record_fetch *fetch, enum fetch_outcome outcome)
{
	memory_claim_cancel(&fetch->claim);
	fetch->outcome = outcome;
	fetch->phase = FETCH_IS_DONE;
}

static void free_fetch(struct stream_replica *replica, struct record_fetch *fetch)
{
	list_remove(&fetch->link);
	replica->fetch_count--;
	memory_claim_fini(&fetch->claim);
	buffer_fini(&fetch->page);
	id_table_fini(&fetch->asked);
	id_table_fini(&fetch->lacking);
	memory_free(fetch);
}

/* Returns false while the fetch must wait. */
static bool claim_page(const struct stream_replica *replica, struct record_fetch *fetch, enum memory_purpose purpose)
{
	struct memory_account *account = group_memory_account(replica->options.group);
	uint64_t size = u64_max(fetch->size, MIB); /* a page has at least one whole batch */

	if (fetch->claim.bytes > 0)
		return true;
	if (fetch->claim.wanted == 0)
		memory_claim_init(&fetch->claim, account, purpose, NULL);
	if (purpose == CLAIM_READS)
		return memory_claim_request(&fetch->claim, READ_COPIES * size,
			memory_account_pool(account) / MEMORY_READS_SHARE);
	return memory_claim_request(&fetch->claim, size, group_memory_transfer_max(replica->options.group));
}

size_t stream_fetch_bulk_size(const struct stream_replica *replica)
{
	return u64_min(group_memory_transfer_max(replica->options.group) / PAGES_IN_TRANSIT, FETCH_BULK);
}

/* ---- this replica ---- */

/* Stores the records from the fetch's offset up to `end`, as far as they fit. false: the first is in an unreadable batch. */
static bool set_page(struct record_fetch *fetch, struct bytes page, uint64_t end)
{
	struct range range = stream_page_range(page);

	ASSERT(range.first <= fetch->offset && fetch->offset < range.end && fetch->page.size == 0);
	if (fetch->limit.records > 0)
		end = u64_min(end, fetch->offset + fetch->limit.records);
	if (!stream_page_clip(page, (struct range){fetch->offset, end}, &fetch->page) && fetch->page.size == 0)
		return false;
	fetch->page.size = stream_page_prefix(buffer_bytes(&fetch->page), fetch->size).size;
	fetch->end = stream_page_range(buffer_bytes(&fetch->page)).end;
	return true;
}

static void on_unreadable(struct record_fetch *fetch, uint64_t end)
{
	ASSERT(end > fetch->offset && fetch->page.size == 0);
	memory_claim_fini(&fetch->claim);
	fetch->end = fetch->unreadable_end = end;
	fetch->phase = FETCH_IS_SEARCHING;
	if (fetch->is_local)
		finish(fetch, FETCH_MISSING);
}

/* The batch has the record at the fetch's offset. */
static void read_backlog(const struct stream_replica *replica, struct record_fetch *fetch, const struct unsynced_batch *batch)
{
	struct buffer page = {0};
	size_t plain_size = 0;
	uint64_t end;

	do {
		buffer_append(&page, blob_bytes(batch->page));
		plain_size += stream_page_plain_size(blob_bytes(batch->page));
		end = batch->range.end;
	} while (plain_size < fetch->size && (batch = stream_replica_backlog_at(replica, end)) && batch->range.first == end);
	if (set_page(fetch, buffer_bytes(&page), UINT64_MAX))
		finish(fetch, FETCH_READ);
	else
		on_unreadable(fetch, fetch->offset + 1);
	buffer_fini(&page);
}

static struct stream_disk_status disk_for(const struct stream_replica *replica, const struct record_fetch *fetch)
{
	return fetch->is_in_tail ? replica->options.disk->status(replica->options.disk_self) : stream_replica_disk(replica);
}

static void look_here(struct stream_replica *replica, struct record_fetch *fetch)
{
	struct stream_disk_status disk = disk_for(replica, fetch);

	if (fetch->offset < disk.synced) {
		if (!claim_page(replica, fetch, CLAIM_READS))
			return;
		fetch->phase = FETCH_IS_READING;
		*(struct record_fetch **)queue_put(&replica->reading, sizeof(struct record_fetch *)) = fetch;
		replica->options.disk->read(replica->options.disk_self, fetch->offset, fetch->size, fetch->wants_plain);
		return;
	}
	const struct unsynced_batch *later = stream_replica_backlog_at(replica, fetch->offset);

	if (later && later->range.first <= fetch->offset)
		read_backlog(replica, fetch, later);
	else if (fetch->offset >= disk.written && fetch->offset < replica->retained.end)
		on_unreadable(fetch, later ? later->range.first : replica->retained.end);
	else
		finish(fetch, FETCH_UNDECIDED); /* the record is being synced, or may be in the Raft log */
}

static void on_read(struct stream_replica *replica, struct record_fetch *fetch, const struct stream_disk_read *read)
{
	uint64_t end = u64_max(disk_for(replica, fetch).synced, fetch->offset + 1);

	if (read->page && !set_page(fetch, blob_bytes(read->page), end)) {
		on_unreadable(fetch, fetch->offset + 1); /* the file is intact, so a repair would not change it */
	} else if (read->page) {
		ranges_remove(&replica->damaged, fetch->offset, fetch->end);
		ranges_remove(&replica->lost, fetch->offset, fetch->end);
		finish(fetch, FETCH_READ);
	} else {
		end = u64_min(end, read->end);
		if (!fetch->is_in_tail)
			ranges_add(&replica->damaged, u64_max(fetch->offset, replica->retained.first), end);
		on_unreadable(fetch, end);
	}
}

/* ---- other replicas ---- */

/* A voter's later incarnation answers for it, because the earlier one never returns. */
static bool all_lack(const struct record_fetch *fetch, const struct voters *voters, const struct id *self)
{
	for (size_t i = 0; i < voters->count; i++)
		if (!id_equal(&voters->member[i].peer, self) && !id_table_get(&fetch->lacking, &voters->member[i].peer))
			return false;
	return true;
}

/* Prefers the peer that answered last, and spares the leader. NULL: all were asked. */
static const struct id *choose_source(const struct stream_replica *replica, const struct record_fetch *fetch,
	const struct id *leader)
{
	const struct id *best = NULL;

	for (size_t i = 0; i < replica->peers.count; i++) {
		const struct id *peer = &replica->peers.slot[i].key;

		if (id_table_get(&fetch->asked, peer))
			continue;
		if (id_equal(peer, &replica->last_source))
			return peer;
		if (!best || id_equal(best, leader))
			best = peer;
	}
	return best;
}

static void ask_next(struct stream_replica *replica, struct record_fetch *fetch)
{
	struct annex_view view = group_annex_view(replica->options.group);
	const struct id *source = choose_source(replica, fetch, &view.leader);

	if (!source) {
		bool is_lost = view.voters->incoming.count > 0 && all_lack(fetch, &view.voters->incoming, &view.self.peer) &&
			all_lack(fetch, &view.voters->outgoing, &view.self.peer);

		/* A replica that waits for a snapshot does not know the present voters. */
		if (view.needs_snapshot)
			is_lost |= fetch->is_reported_lost;
		/* A standby may have the record too. */
		is_lost &= fetch->lacking.count == fetch->asked.count && replica->now >= replica->started_at + CONNECT_WITHIN;
		finish(fetch, is_lost ? FETCH_MISSING : FETCH_UNDECIDED);
		return;
	}
	if (!claim_page(replica, fetch, CLAIM_FETCHES))
		return;
	replica->patience = msec_max(replica->patience, patience_backoff.min);
	fetch->phase = FETCH_IS_ASKING;
	fetch->source = *source;
	fetch->timeout_at = replica->now + replica->patience;
	id_table_put(&fetch->asked, source, fetch);
	stream_replica_send(replica, source,
		&(struct stream_peer_message){STREAM_PEER_FETCH, .offset = fetch->offset, .number = fetch->size});
}

static void on_answer(struct stream_replica *replica, struct record_fetch *fetch, const struct id *from,
	const struct stream_peer_message *message)
{
	if (message->kind == STREAM_PEER_PAGE && set_page(fetch, message->page, fetch->unreadable_end)) {
		finish(fetch, FETCH_COPIED);
		replica->last_source = *from;
		replica->patience -= replica->patience / 8;
	} else if (id_equal(from, &fetch->source)) {
		fetch->phase = FETCH_IS_SEARCHING;
		if (message->kind == STREAM_PEER_MISSING || message->kind == STREAM_PEER_LOST) {
			fetch->is_reported_lost |= message->kind == STREAM_PEER_LOST;
			id_table_put(&fetch->lacking, from, fetch);
			fetch->end = u64_min(fetch->end, message->number);
		}
	}
}

static void answer_peer(struct stream_replica *replica, const struct record_fetch *fetch)
{
	struct stream_peer_message answer = {STREAM_PEER_DECLINED, .offset = fetch->offset,
		.number = stream_replica_proven_first(replica)};
	struct range lost = ranges_next(&replica->lost, fetch->offset);
	uint64_t proven_end = stream_replica_proven_end(replica);
	enum fetch_outcome outcome = fetch->offset < proven_end ? fetch->outcome : FETCH_UNDECIDED;
	struct bytes page = buffer_bytes(&fetch->page);
	struct buffer clipped = {0};

	if (outcome == FETCH_READ && fetch->end > proven_end) {
		(void)stream_page_clip(page, (struct range){fetch->offset, proven_end}, &clipped);
		page = buffer_bytes(&clipped);
	}
	if (outcome == FETCH_READ && page.size > 0)
		answer = (struct stream_peer_message){STREAM_PEER_PAGE, .page = page};
	else if (outcome == FETCH_MISSING && lost.first == fetch->offset)
		answer = (struct stream_peer_message){STREAM_PEER_LOST, .offset = fetch->offset, .number = lost.end};
	else if (outcome == FETCH_MISSING)
		answer = (struct stream_peer_message){STREAM_PEER_MISSING, .offset = fetch->offset, .number = fetch->end};
	stream_replica_send(replica, &fetch->requester, &answer);
	buffer_fini(&clipped);
	stream_voters_inform(replica, &fetch->requester); /* a copy then follows the end of the stream */
}

void stream_fetch_on_message(struct stream_replica *replica, const struct id *from, const struct stream_peer_message *message)
{
	uint64_t offset = message->kind == STREAM_PEER_PAGE ? stream_page_range(message->page).first : message->offset;

	if (message->kind == STREAM_PEER_FETCH) {
		if (stream_fetch_has_room(replica))
			stream_fetch_start(replica,
				&(struct record_fetch){.done = answer_peer,
					.offset = offset,
					.size = u64_min(message->number, FETCH_BULK),
					.is_paced = true,
					.is_local = true,
					.requester = *from});
		return;
	}
	const struct stream_peer_message declined = {STREAM_PEER_DECLINED, .offset = offset};

	if (stream_replica_is_unverified(replica))
		message = &declined;
	if (message->kind == STREAM_PEER_DECLINED)
		stream_replica_learn(replica, (struct range){message->number, message->number});
	LIST_EACH_OF (struct record_fetch, fetch, link, &replica->fetches)
		if (fetch->phase == FETCH_IS_ASKING && fetch->offset == offset)
			on_answer(replica, fetch, from, message);
}

/* ---- all fetches ---- */

static void advance(struct stream_replica *replica, struct record_fetch *fetch)
{
	if (fetch->phase != FETCH_IS_READING && fetch->offset < replica->retained.first) {
		buffer_clear(&fetch->page);
		finish(fetch, FETCH_DELETED);
	}
	if (fetch->phase == FETCH_IS_NEW)
		look_here(replica, fetch);
	if (fetch->phase == FETCH_IS_ASKING && replica->now >= fetch->timeout_at) {
		replica->patience = backoff_next(&patience_backoff, replica->patience);
		fetch->phase = FETCH_IS_SEARCHING;
	}
	if (fetch->phase == FETCH_IS_SEARCHING ||
		(fetch->phase == FETCH_IS_ASKING && !id_table_get(&replica->peers, &fetch->source)))
		ask_next(replica, fetch);
	if (fetch->phase == FETCH_IS_DONE) {
		fetch->done(replica, fetch);
		free_fetch(replica, fetch);
	}
}

static struct record_fetch *find_or_add(struct stream_replica *replica, const struct record_fetch *request)
{
	LIST_EACH_OF (struct record_fetch, open, link, &replica->fetches) {
		if (open->done == request->done && open->offset == request->offset && open->ticket == request->ticket &&
			id_equal(&open->requester, &request->requester))
			return open;
	}
	struct record_fetch *fetch = memory_copy(request, sizeof *request);

	fetch->end = fetch->offset;
	if (fetch->limit.size > 0)
		fetch->size = u64_min(fetch->limit.size, MIB);
	else
		fetch->size = u64_max(fetch->size, fetch->is_paced ? COPY_PACE_PAGE : MIB);
	list_append(&replica->fetches, &fetch->link);
	replica->fetch_count++;
	replica->needs_turn = true;
	return fetch;
}

void stream_fetch_start(struct stream_replica *replica, const struct record_fetch *request)
{
	(void)find_or_add(replica, request);
}

void stream_fetch_start_now(struct stream_replica *replica, const struct record_fetch *request)
{
	struct record_fetch *fetch = find_or_add(replica, request);

	if (fetch->phase == FETCH_IS_NEW && fetch->offset >= replica->retained.first &&
		fetch->offset < disk_for(replica, fetch).synced)
		look_here(replica, fetch);
}

bool stream_fetch_has_room(const struct stream_replica *replica)
{
	return replica->fetch_count < FETCHES_MAX;
}

void stream_fetch_turn(struct stream_replica *replica)
{
	struct stream_disk_read read;
	struct record_fetch *fetch;

	while (replica->options.disk->next_read(replica->options.disk_self, &read)) {
		bool was_requested = queue_take(&replica->reading, &fetch, sizeof(struct record_fetch *));

		ASSERT(was_requested);
		on_read(replica, fetch, &read);
		blob_drop(read.page);
	}
	LIST_EACH_SAFE (link, after, &replica->fetches)
		advance(replica, LIST_OF(link, struct record_fetch, link));
}

msec stream_fetch_deadline(const struct stream_replica *replica)
{
	msec due = MSEC_NEVER;

	LIST_EACH_OF (const struct record_fetch, fetch, link, &replica->fetches)
		if (memory_claim_is_due(&fetch->claim))
			due = replica->now;
		else if (fetch->phase == FETCH_IS_ASKING)
			due = msec_min(due, fetch->timeout_at);
	return due;
}

void stream_fetch_cancel_all(struct stream_replica *replica)
{
	LIST_EACH_SAFE (link, after, &replica->fetches)
		free_fetch(replica, LIST_OF(link, struct record_fetch, link));
	queue_fini(&replica->reading);
}
