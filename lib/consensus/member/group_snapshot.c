/*
 * group_snapshot.c - snapshots of the replica: made at marks in the log and when the log has grown, written to disk,
 * and served to members that lag.
 *
 * A mark is an entry at which every member freezes its state, so that all of them can serve the same chunks. A member
 * with storage compacts its log when a snapshot is on disk. A member without storage needs no snapshot for that.
 * Writes can outrun the snapshots, so the log in memory has its own limit, and may begin after the stored snapshot.
 */
#include "consensus/member/group_internal.h"

#include "core/base/check.h"
#include "core/base/minmax.h"

#define LOG_SHARE 16                 /* the log may reach this fraction of the stored snapshot's size */
#define ENTRIES_SHARE 8              /* the overhead of its entries never exceeds this one, because they replay slowly */
#define LOG_MEMORY_MAX (64u << 20)   /* bytes; older entries of a stored log are only on disk */

/* ---- images ---- */

static void image_drop(struct frozen_image *image)
{
	snapshot_free(image->snapshot);
	*image = (struct frozen_image){0};
}

void group_snapshots_drop(struct group *group)
{
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++)
		image_drop(&group->image[i]);
}

static uint64_t index_of(const struct frozen_image *image)
{
	return snapshot_meta(image->snapshot)->index;
}

/* Finds an image that can be served. One for the disk may have the same index. */
static struct frozen_image *image_at(struct group *group, uint64_t index)
{
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		if (group->image[i].snapshot != NULL && !group->image[i].to_store && index_of(&group->image[i]) == index)
			return &group->image[i];
	}
	return NULL;
}

/* of the replica as it stands; no chunks */
static struct snapshot_meta group_meta(const struct group *group)
{
	const struct replica *replica = &group->replica;
	struct snapshot_meta meta = {.index = replica->index, .term = replica->term, .position = replica->position};
	bool known = raft_chain(group->raft, replica->index, &meta.chain);

	ASSERT(known);
	meta.configuration = *raft_configuration(group->raft, replica->index, &meta.configuration_index);
	return meta;
}

/* A free place. If need be, the oldest image that is not being stored is dropped. NULL: there is none. */
static struct frozen_image *free_image(struct group *group)
{
	struct frozen_image *oldest = NULL;

	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		struct frozen_image *image = &group->image[i];

		if (image->snapshot == NULL)
			return image;
		if (!image->to_store && (oldest == NULL || index_of(image) < index_of(oldest)))
			oldest = image;
	}
	if (oldest != NULL)
		image_drop(oldest);
	return oldest;
}

static uint64_t items_of(const struct replica *replica)
{
	return replica->state.ops->count != NULL ? replica->state.ops->count(replica->state.self) : 0;
}

static void freeze(struct group *group, bool to_store)
{
	struct frozen_image *image = free_image(group);
	struct snapshot_meta meta;

	if (image == NULL)
		return;
	meta = group_meta(group);
	*image = (struct frozen_image){
		.snapshot = snapshot_freeze(&group->replica, &meta),
		.to_store = to_store,
		.annex_end = to_store ? group_annex_await(group) : 0,
		.until = group->now + GROUP_IMAGE_TTL,
		.log_size = group->log_size,
		.items = items_of(&group->replica),
		.state_size = group_memory_state_size(group),
	};
}

/* An older snapshot of ours whose meta is not on its way to the disk yet must not be written after a fetched one. */
void group_snapshots_supersede(struct group *group, uint64_t index)
{
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		struct frozen_image *image = &group->image[i];

		if (image->snapshot != NULL && image->to_store && image->stored_at == 0 && index_of(image) < index)
			image_drop(image);
	}
}

void group_snapshot_mark(struct group *group, const struct log_entry *entry)
{
	ASSERT(entry->head.index == group->replica.index);
	if (image_at(group, entry->head.index) == NULL)
		freeze(group, false);
}

/* ---- making them ---- */

void group_store_chunk(struct group *group, uint64_t index, uint32_t number, struct blob *chunk)
{
	struct persist *persist = persist_new(0);

	persist->chunk_of = index;
	persist->chunk_number = number;
	persist->chunk = chunk;
	group_store(group, persist, 0);
}

static uint64_t compact_entries(const struct group *group)
{
	return group->options.compact_entries > 0 ? group->options.compact_entries : GROUP_COMPACT_ENTRIES;
}

static uint64_t trailing_max(const struct group *group)
{
	uint64_t log_max = u64_min(group->memory.share.log_max, group_memory_disk_log_max(group));

	return u64_min(u64_min(GROUP_TRAILING_SIZE, log_max / 4), group_release_log_max(group));
}

/* The first entry to keep, so that members that lag a little need no snapshot. */
static uint64_t trailing_first(const struct group *group, uint64_t index)
{
	uint64_t first = index + 1, most = compact_entries(group) / 2;
	size_t size = 0;

	most = most < GROUP_TRAILING_ENTRIES ? most : GROUP_TRAILING_ENTRIES;
	while (first > raft_first(group->raft) && index + 1 - first < most) {
		const struct log_entry *entry = raft_entry(group->raft, first - 1);

		if (entry == NULL || (size += blob_size(entry->payload)) > trailing_max(group))
			break;
		first--;
	}
	/* A member that fetches a snapshot needs the entries after it. */
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		const struct frozen_image *image = &group->image[i];

		if (image->snapshot != NULL && index_of(image) + 1 < first
			&& group->log_size - image->log_size < GROUP_FETCH_LOG_MAX)
			first = index_of(image) + 1;
	}
	return first;
}

static void store_meta(struct group *group, struct frozen_image *image)
{
	struct persist *persist = persist_new(0);

	persist->has_meta = true;
	persist->meta = *snapshot_meta(image->snapshot);
	persist->log_first = trailing_first(group, persist->meta.index);
	if (persist->log_first < raft_first(group->raft))
		persist->log_first = u64_min(raft_first(group->raft), persist->meta.index + 1);
	image->stored_at = group->last_token + 1;
	image->log_first = persist->log_first;
	group_store(group, persist, 0);
}

static uint64_t kept_size(const struct group *group)
{
	return (uint64_t)group->kept_chunks * SNAPSHOT_CHUNK_SIZE;
}

static uint64_t state_growth(const struct group *group)
{
	return u64_less(group_memory_state_size(group), group->kept_state_size);
}

/* Short entries take several times as much memory as disk, so the stored snapshot is the better base. */
uint64_t group_snapshot_size(const struct group *group)
{
	return u64_min(group_memory_state_size(group),
		kept_size(group) + u64_max(state_growth(group), group->log_size - group->stored_size));
}

/*
 * One command may empty a large state. Its snapshot would stay on the disk, and be read at every start. On a disk that is
 * short of space, only a new snapshot shows how much room smaller deletions have made.
 */
static bool has_shrunk(const struct group *group)
{
	if (group_memory_disk_need(group) + GROUP_COMMAND_MAX > group->memory.disk_space
		&& group_memory_state_size(group) + SNAPSHOT_CHUNK_SIZE < group->kept_state_size - group->kept_state_size / LOG_SHARE)
		return true;
	return group->options.durable && group->kept_chunks >= GROUP_SHRUNK_CHUNKS
		&& items_of(&group->replica) < group->kept_items / 2;
}

void group_snapshot_stored(struct group *group, uint64_t token)
{
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		struct frozen_image *image = &group->image[i];

		if (image->snapshot == NULL || image->stored_at != token)
			continue;
		raft_compact(group->raft, snapshot_meta(image->snapshot), image->log_first);
		/* A snapshot that was fetched meanwhile may reach further. It is written after this one. */
		if (index_of(image) >= group->compacted_index) {
			group->kept_items = image->items;
			group->kept_state_size = image->state_size;
			group->stored_size = image->log_size;
			group->kept_chunks = snapshot_meta(image->snapshot)->chunks;
		}
		image_drop(image);
		if (!group->restoring)
			group_compact(group);   /* the log may have grown or the state shrunk meanwhile, and nothing more may come */
		return;
	}
}

static void offer_to_all(struct group *group, struct frozen_image *image);

/* A snapshot is offered only if a majority has the same one, so that a leader whose state diverged misleads no newcomer. */
static void judge(struct group *group, struct frozen_image *image)
{
	const struct snapshot_meta *meta = snapshot_meta(image->snapshot);

	if (!image->has_expected || image->agreed || !snapshot_is_whole(image->snapshot))
		return;
	image->agreed = id_equal(&meta->root, &image->expected);
	if (image->agreed)
		offer_to_all(group, image);
	else
		group->diverged = true;
}

static void became_whole(struct group *group, struct frozen_image *image)
{
	const struct snapshot_meta *meta = snapshot_meta(image->snapshot);

	if (image->to_store) {
		store_meta(group, image);
		return;
	}
	if (image->alone) {
		image->agreed = true;
		offer_to_all(group, image);
		return;
	}
	group_tally_report(group, TALLY_ROOT, meta->index, &meta->root);
	judge(group, image);
}

void group_snapshot_agreed(struct group *group, uint64_t index, const struct id *root)
{
	struct frozen_image *image = image_at(group, index);

	if (image == NULL)
		return;
	image->has_expected = true;
	image->expected = *root;
	judge(group, image);
}

/* Compaction frees memory, so one chunk never waits for the pool. */
static size_t chunks_storing_max(const struct group *group)
{
	return memory_account_room(group->flow.account) / SNAPSHOT_CHUNK_SIZE > GROUP_CHUNKS_STORING ? GROUP_CHUNKS_STORING : 1;
}

/* Returns whether another round of this turn is worthwhile. */
static bool make_chunks(struct group *group, struct frozen_image *image)
{
	for (int i = 0; i < GROUP_CHUNKS_AT_ONCE; i++) {
		uint32_t number = snapshot_meta(image->snapshot)->chunks;
		struct blob *chunk;

		if (image->to_store && group->chunks_storing >= chunks_storing_max(group))
			return false;
		chunk = snapshot_next(image->snapshot);
		if (chunk == NULL) {
			became_whole(group, image);
			return true;
		}
		if (image->to_store) {
			snapshot_forget(image->snapshot);   /* such an image is never served */
			group_store_chunk(group, index_of(image), number, chunk);
		} else {
			blob_drop(chunk);
		}
	}
	group->more = true;
	return false;
}

/* ---- compaction ---- */

static bool is_storing(const struct group *group)
{
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		if (group->image[i].snapshot != NULL && group->image[i].to_store)
			return true;
	}
	return false;
}

void group_snapshot_kept(struct group *group, const struct snapshot_meta *meta)
{
	group->compacted_index = meta->index;
	group->stored_size = group->compacted_size = group->log_size;
	group->kept_items = items_of(&group->replica);
	group->kept_state_size = group_memory_state_size(group);
	group->kept_chunks = meta->chunks;
}

/* estimated bytes of the entries that were applied since the last compaction began */
static uint64_t log_growth(const struct group *group)
{
	return group->log_size - group->compacted_size + (group->replica.index - group->compacted_index) * RAFT_ENTRY_COST;
}

/*
 * A snapshot costs time in proportion to its size, so a larger one is written less often. It frees nothing of a log that has
 * only added data, so such a log may be as large as the snapshot. That is always so if the data is in an annex.
 */
static bool has_log_grown(const struct group *group)
{
	bool is_scaled = group->options.durable && group->options.compact_entries == 0;
	uint64_t added = group_annex_exists(group) ? UINT64_MAX : state_growth(group);
	uint64_t share = kept_size(group) / LOG_SHARE + u64_min(added, kept_size(group));
	uint64_t size = group->log_size - group->compacted_size, entries = group->replica.index - group->compacted_index;

	if (log_growth(group) > group_release_log_max(group))
		return true;
	/* Admission charges the growth in memory, until a snapshot shows what it takes on disk. */
	if (u64_max(log_growth(group), state_growth(group)) > group_memory_disk_log_max(group) / 2)
		return true;
	if (size < GROUP_COMPACT_SIZE && entries < compact_entries(group))
		return false;
	return !is_scaled || log_growth(group) >= share || entries * RAFT_ENTRY_COST >= kept_size(group) / ENTRIES_SHARE;
}

/* A snapshot that cannot fit would stop all writes, including the deletions that make it fit. */
static bool lacks_space(const struct group *group)
{
	const struct group_disk *disk = &group->health.disk;
	uint64_t in_use = kept_size(group) + group->log_size - group->stored_size;

	return group->memory.disk_space != UINT64_MAX && disk->is_measured
		&& disk->used + disk->free < in_use + u64_min(in_use, group_memory_state_size(group));
}

/* A restart reads the whole log, so the limit on memory comes first. */
static bool is_compaction_due(const struct group *group)
{
	if (group->compact_now || log_growth(group) > group->memory.share.log_max / 2)
		return true;
	return (has_shrunk(group) || has_log_grown(group)) && !lacks_space(group);
}

/* A large state has a long log. After replaying it at a start, a member keeps only as much as after a snapshot. */
static uint64_t log_memory_max(const struct group *group)
{
	if (raft_first(group->raft) <= group->loaded_last && group_memory_state_size(group) >= GROUP_COMPACT_SIZE)
		return trailing_max(group);
	return group->options.compact_entries > 0 ? compact_entries(group) * RAFT_ENTRY_COST : LOG_MEMORY_MAX;
}

/* After most of a state was deleted, its images still hold the memory that admission already gives to new writes. */
static void drop_deleted(struct group *group)
{
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		struct frozen_image *image = &group->image[i];

		if (image->snapshot != NULL && image->stored_at == 0 && image->state_size > group->memory.share.log_max / 2
			&& group_memory_state_size(group) < image->state_size / 2) {
			group->compact_now |= image->to_store;
			image_drop(image);
		}
	}
}

/* With a full pool, a slow follower gets a snapshot instead of the entries. */
static void evict(struct group *group)
{
	uint64_t log_max = group->memory.share.log_max;

	if (memory_account_room(group->flow.account) == 0)
		raft_evict(group->raft, MEMORY_SMALL, log_max);
	else
		raft_evict(group->raft, u64_min(u64_min(log_memory_max(group), log_max), group_release_log_max(group)), UINT64_MAX);
}

bool group_may_compact(const struct group *group)
{
	return group->replica.index > 0 && !group->restoring && !group->halted && !group->ending.is_archiving;
}

void group_compact(struct group *group)
{
	struct snapshot_meta meta;
	uint64_t first;

	drop_deleted(group);
	if (group->options.durable)
		evict(group);
	else
		group->compact_now |= raft_log_size(group->raft) > group_release_log_max(group);
	if (!is_compaction_due(group))
		return;
	if (group->options.durable) {
		if (is_storing(group) || raft_is_installing(group->raft))
			return;
		freeze(group, true);
	} else {
		meta = group_meta(group);
		first = trailing_first(group, meta.index);
		if (first > raft_first(group->raft))
			raft_compact(group->raft, &meta, first);
		group->stored_size = group->log_size;
	}
	group->compact_now = false;
	group->compacted_size = group->log_size;
	group->compacted_index = group->replica.index;
}

uint64_t group_log_held(const struct group *group)
{
	uint64_t entries = group->replica.index - u64_min(group->replica.index, group->compacted_index);

	return group->log_size - group->stored_size + entries * RAFT_ENTRY_COST;
}

/* ---- serving ---- */

static void offer(struct group *group, const struct id *peer, struct frozen_image *image)
{
	struct group_message message = {.kind = MESSAGE_OFFER, .lineage = *raft_lineage(group->raft),
		.meta = *snapshot_meta(image->snapshot), .bytes = snapshot_hashes(image->snapshot)};

	image->until = group->now + GROUP_IMAGE_TTL;
	group_say(group, peer, LANE_BULK, &message);
}

/* An image of content that was mostly deleted since may not fit into the memory of the member. */
static bool is_of_use(const struct group *group, const struct frozen_image *image, uint64_t have)
{
	return image->snapshot != NULL && !image->to_store && index_of(image) > have
		&& image->state_size / 2 <= group_memory_state_size(group) + GROUP_TRAILING_SIZE
		&& index_of(image) + 1 >= raft_first(group->raft);
}

static void offer_to_all(struct group *group, struct frozen_image *image)
{
	if (!group->leads)
		return;
	TABLE_EACH (struct group_peer, peer, &group->peers) {
		if (peer->in_raft && group->now < peer->asks_until)
			offer(group, &peer->id, image);
		peer->asks_until = group->now;
	}
}

static void mark(struct group *group)
{
	struct proposal proposal = {.kind = ENTRY_SNAPSHOT_MARK};

	if (group->now < group->mark_at || group->replica.index < group->mark_index || group->replica.frozen)
		return;
	proposal.payload = blob_new(0, 0);
	if (raft_propose(group->raft, group->now, &proposal, &group->mark_index) == OK)
		group->mark_at = group->now + GROUP_MARK_EVERY;
}

/*
 * A snapshot is normally offered only after a majority agreed on its hash. If there is no majority without the very
 * member that lags, that never happens: then the leader offers its own, unconfirmed.
 */
static void freeze_alone(struct group *group)
{
	struct frozen_image *image;

	if (group->restoring || group->replica.index == 0 || group->replica.index + 1 < raft_first(group->raft))
		return;
	image = image_at(group, group->replica.index);
	if (image == NULL) {
		freeze(group, false);
		image = image_at(group, group->replica.index);
	}
	if (image == NULL || image->alone)
		return;
	image->alone = true;
	if (snapshot_is_whole(image->snapshot))
		became_whole(group, image);
}

static void receive_ask(struct group *group, struct group_peer *peer, uint64_t have)
{
	struct frozen_image *best = NULL;

	if (!group->leads)
		return;
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		struct frozen_image *image = &group->image[i];

		if (is_of_use(group, image, have) && (best == NULL || index_of(image) > index_of(best)))
			best = image;
	}
	if (group->now >= peer->asks_until)
		peer->asks_since = group->now;
	peer->asks_until = group->now + GROUP_IMAGE_TTL;
	if (best != NULL && best->agreed)
		offer(group, &peer->id, best);
	else if (!group_is_operational(group) || group->now >= peer->asks_since + GROUP_MARK_PATIENCE)
		freeze_alone(group);
	else
		mark(group);   /* offer_to_all follows when a majority agrees on it */
}

static void receive_chunk_ask(struct group *group, const struct group_peer *peer, const struct group_message *ask)
{
	struct frozen_image *image = image_at(group, ask->index);
	struct group_message reply = {.kind = MESSAGE_CHUNK_GONE, .lineage = ask->lineage, .index = ask->index,
		.number = ask->number};
	struct blob *chunk = NULL;

	if (image != NULL && snapshot_is_whole(image->snapshot)
		&& id_equal(&snapshot_meta(image->snapshot)->root, &ask->root)
		&& ask->number < snapshot_meta(image->snapshot)->chunks) {
		chunk = snapshot_chunk(image->snapshot, (uint32_t)ask->number);
		reply.kind = MESSAGE_CHUNK;
		reply.bytes = blob_bytes(chunk);
		image->until = group->now + GROUP_IMAGE_TTL;
	}
	group_say(group, &peer->id, LANE_BULK, &reply);
	blob_drop(chunk);
}

/* ---- messages of group_snapshot.c, group_fetch.c and group_tally.c ---- */

void group_snapshot_receive(struct group *group, struct group_peer *peer, const struct group_message *message)
{
	if (!group_has_lineage(group) || !id_equal(&message->lineage, raft_lineage(group->raft)))
		return;
	if (!group_peer_has(group, &peer->id, group->required))
		return;
	if (message->kind == MESSAGE_SNAPSHOT_ASK)
		receive_ask(group, peer, message->index);
	else if (message->kind == MESSAGE_CHUNK_ASK)
		receive_chunk_ask(group, peer, message);
	else if (message->kind == MESSAGE_OFFER)
		group_fetch_offer(group, peer, message);
	else if (message->kind == MESSAGE_REPORT)
		group_tally_receive(group, peer, message);
	else
		group_fetch_chunk(group, peer, message);
}

/* ---- time ---- */

/* An image holds the items that were replaced since it was frozen, and the log from there on. */
static void drop_old(struct group *group)
{
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		struct frozen_image *image = &group->image[i];

		if (image->snapshot != NULL && !image->to_store
			&& (group->now >= image->until || group_memory_held_by(group, image) > group->memory.share.log_max))
			image_drop(image);
	}
}

bool group_snapshots_turn(struct group *group)
{
	const struct state *state = &group->replica.state;
	bool moved = false;

	if (group->halted)
		return false;
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		struct frozen_image *image = &group->image[i];

		if (image->snapshot != NULL && !snapshot_is_whole(image->snapshot) && image->annex_end <= group->annex.status.synced)
			moved = make_chunks(group, image) || moved;
	}
	moved = group_fetch_turn(group) || moved;
	drop_old(group);
	/* A snapshot that was released leaves gaps where it held replaced items. */
	if (state->ops->defragment != NULL && state->ops->defragment(state->self))
		group->more = true;
	return moved;
}

msec group_snapshots_deadline(const struct group *group)
{
	msec at = group_fetch_deadline(group);

	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		const struct frozen_image *image = &group->image[i];

		if (image->snapshot != NULL && !image->to_store)
			at = msec_min(at, image->until);
	}
	return at;
}

/* ---- at start ---- */

enum error group_restore_image(struct group *group, const struct image *image)
{
	enum error error = snapshot_restore_image(image, &group->replica);

	if (error == OK && image->meta.index > 0)
		group_snapshot_kept(group, &image->meta);
	return error;
}
