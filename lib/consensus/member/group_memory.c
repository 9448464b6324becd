/*
 * group_memory.c - see group_memory.h.
 */
#include "consensus/member/group_memory.h"

#include "consensus/member/group_internal.h"
#include "consensus/member/group_settings.h"
#include "consensus/raft/raft_tuning.h"
#include "consensus/state/disk_budget.h"
#include "core/base/memory_shares.h"
#include "core/base/minmax.h"

#define NEWS_MIN (256u << 10) /* bytes; a smaller change of the ceiling is not announced */
#define PENDING_NEWS_MIN (2 * (uint64_t)GROUP_COMMAND_MAX) /* the same for pending growth; above any single write */
#define REPEAT_EVERY 20000 /* msec; a congested bond drops messages */
#define NEWS_SHARE 8 /* nor is a change below this fraction of the room */
#define ROUGH_SHARE 8 /* growth is estimated without lookups while all of it stays below this fraction of the room */
#define UNPARSED_SHARE 256 /* below this fraction, even the shortest entries fit, so commands count with their size */
#define TRANSFER_MIN (2u << 20) /* bytes that may be in transit to or from a peer under any budget */
#define SESSION_COST 384 /* bytes, without its results */
#define UNPARSED_GROWTH 16 /* a command replaces at most this multiple of its size, unless it deletes */
#define DISK_ROOM_AMPLE (UINT64_C(256) << 20) /* bytes; with more room, a member announces no ceiling for its disk */
#define PENDING_MAX (UINT64_C(1) << 40) /* of a peer, so that sums cannot overflow */

uint64_t group_memory_state_size(const struct group *group)
{
	const struct state *state = &group->replica.state;

	return state->ops->size ? state->ops->size(state->self) : 0;
}

/* The handle does not record the growth of each command, so its total is released in proportion to the bytes. */
static uint64_t handle_growth(const struct group *group)
{
	const struct memory_watch *memory = &group->memory;

	if (group->handle.size >= memory->handle_size)
		return group->handle.commands > 0 ? memory->handle_growth : 0;
	return memory->handle_growth * group->handle.size / memory->handle_size;
}

static uint64_t pending(const struct group *group)
{
	return handle_growth(group) + group->memory.forwarded_growth;
}

static bool is_binding(const struct group *group)
{
	return group->memory.binding == BINDS_ALWAYS || group_is_voter(group, &group->self.peer);
}

/* The others always need the budget, for the size of their transfers. */
static struct memory_share binding_share(const struct group *group)
{
	const struct memory_share *share = &group->memory.share;

	return is_binding(group) ? *share : (struct memory_share){share->budget, UINT64_MAX, UINT64_MAX};
}

/* ---- the disk ---- */

uint64_t group_memory_disk_need(const struct group *group)
{
	return disk_budget_need(group_snapshot_size(group));
}

uint64_t group_memory_disk_log_max(const struct group *group)
{
	return disk_budget_log_max(group->memory.disk_space, group_snapshot_size(group));
}

/* A ceiling that was announced is withdrawn only at twice the room, so that it does not flap. */
static uint64_t disk_ceiling(const struct group *group)
{
	uint64_t most = disk_budget_snapshot_max(group->memory.disk_space), size = group_snapshot_size(group);
	uint64_t ample = group->memory.told.disk_ceiling == UINT64_MAX ? DISK_ROOM_AMPLE : 2 * DISK_ROOM_AMPLE;

	return u64_less(most, size) >= ample ? UINT64_MAX : u64_less(group_memory_state_size(group) + most, size);
}

static enum member_condition condition_of(const struct group *group, const struct id *id)
{
	const struct group_peer *peer = group_peer_find(group, id);

	return peer && peer->in_raft ? group_condition(group, &(struct member){*id, peer->hello.incarnation}) : CONDITION_DOWN;
}

/* A voter that is down cannot replace one that is short of space. Without a quorum, no write succeeds anyway. */
static void review_disks(struct group *group)
{
	const struct voters *voters = &group->voters.incoming;
	uint64_t descending[VOTERS_MAX];
	size_t count = 0;

	for (size_t i = 0; i < voters->count; i++) {
		const struct id *id = &voters->member[i].peer;
		bool is_self = id_equal(id, &group->self.peer);
		const struct memory_news *news = is_self ? &group->memory.told : id_table_get(&group->memory.peers, id);
		uint64_t ceiling = news ? news->disk_ceiling : UINT64_MAX;
		size_t at = count;

		if (!is_self && !condition_is_alive(condition_of(group, id)))
			continue;
		for (count++; at > 0 && descending[at - 1] < ceiling; at--)
			descending[at] = descending[at - 1];
		descending[at] = ceiling;
	}
	group->memory.quorum_disk_ceiling = count > 0 ? descending[u64_min(count, voters_majority(voters)) - 1] : UINT64_MAX;
}

/* ---- admission ---- */

uint64_t group_memory_room(const struct group *group)
{
	const struct memory_watch *memory = &group->memory;
	uint64_t ceiling = u64_min(u64_min(memory->share.ceiling, memory->peers_ceiling), memory->quorum_disk_ceiling);

	return u64_less(u64_min(ceiling, group_settings_quota(group)),
		group_memory_state_size(group) + pending(group) + memory->peers_pending);
}

static uint64_t growth_of(const struct group *group, struct bytes command, enum growth_method method)
{
	const struct state *state = &group->replica.state;

	return state->ops->growth ? state->ops->growth(state->self, command, method) : 0;
}

static uint64_t growth_of_all(const struct group *group, struct bytes commands, enum growth_method method)
{
	uint64_t growth = 0;

	for (struct bytes command; session_command_next(&commands, &command);)
		growth += growth_of(group, command, method);
	return growth;
}

static bool is_negligible(const struct group *group, uint64_t growth)
{
	return growth == 0 || pending(group) + growth <= group_memory_room(group) / ROUGH_SHARE;
}

uint64_t group_memory_growth(const struct group *group, struct bytes command)
{
	uint64_t growth = growth_of(group, command, GROWTH_GROSS);

	return is_negligible(group, growth) ? growth : growth_of(group, command, GROWTH_NET);
}

uint64_t group_memory_growth_of_all(const struct group *group, struct bytes commands)
{
	if (!group->replica.state.ops->growth)
		return 0;
	if (pending(group) + commands.size <= group_memory_room(group) / UNPARSED_SHARE)
		return commands.size;
	uint64_t growth = growth_of_all(group, commands, GROWTH_GROSS);

	return is_negligible(group, growth) ? growth : growth_of_all(group, commands, GROWTH_NET);
}

bool group_memory_fits(const struct group *group, struct bytes command)
{
	return group_memory_growth(group, command) <= group_memory_room(group);
}

enum error group_memory_outcome(const struct group *group, enum error refusal, struct bytes command)
{
	bool is_of_memory = refusal == ERROR_NO_CAPACITY && group->replica.state.ops->growth;

	return is_of_memory && growth_of(group, command, GROWTH_NET) == 0 ? ERROR_GRACEFUL : refusal;
}

void group_memory_propose(struct group *group, uint64_t ticket, struct bytes command, uint64_t growth)
{
	group->memory.handle_growth = handle_growth(group) + growth;
	handle_propose(&group->handle, group->now, ticket, command);
	group->memory.handle_size = group->handle.size;
}

/* ---- snapshots ---- */

static uint64_t eighth_of_log_max(const struct group *group)
{
	const struct memory_watch *memory = &group->memory;

	return u64_min(u64_min(memory->share.log_max, memory->peers_log_max), group_memory_disk_log_max(group)) / 8;
}

/* An image retains at most its own size. If that is within every limit, the commands need not be parsed. */
void group_memory_applied(struct group *group, struct bytes commands)
{
	for (struct frozen_image *image = group->image; image < group->image + GROUP_IMAGES_MAX; image++)
		if (image->snapshot && image->state_size > eighth_of_log_max(group))
			image->written += growth_of_all(group, commands, GROWTH_GROSS);
}

/* A short entry takes several times the memory of the command that replaces it. */
uint64_t group_memory_held_by(const struct group *group, const struct frozen_image *image)
{
	uint64_t replaced = u64_less(image->state_size + image->written, group_memory_state_size(group));

	return u64_max(group->log_size - image->log_size, u64_min(replaced, image->state_size));
}

/*
 * A restart reads the whole log since the stored snapshot. One half of log_max starts the next snapshot, and the other half is
 * released in step with its progress.
 */
bool group_memory_delays(const struct group *group, size_t size)
{
	if (size <= GROUP_UNPACED_MAX || !group->replica.state.ops->growth)
		return false;
	if (group->forwarding.sent_size > group_memory_disk_log_max(group) / 2)
		return true; /* a client's window alone can exceed a small disk */
	for (size_t i = 0; i < GROUP_IMAGES_MAX; i++) {
		const struct frozen_image *image = &group->image[i];

		if (!image->snapshot || !image->to_store)
			continue;
		uint64_t eighth = eighth_of_log_max(group);
		uint64_t chunks = image->state_size / SNAPSHOT_CHUNK_SIZE + 1;
		uint64_t written = u64_min(snapshot_meta(image->snapshot)->chunks, chunks);

		return group_memory_held_by(group, image) + group->forwarding.sent_size >
			eighth + 3 * eighth / chunks * written;
	}
	return false;
}

/*
 * The leader waits for the log of a voter, but not for its annex. Writers do not wait for a reader at all. It therefore falls
 * behind if its snapshot or its log is too slow for its memory.
 */
bool group_memory_refuses_append(const struct group *group, size_t size)
{
	if (group_annex_exists(group) && !group_flow_may_write(group, size))
		return true;
	if (group->options.preference != PREFER_OBSERVER && is_binding(group))
		return false;
	for (const struct frozen_image *image = group->image; image < group->image + GROUP_IMAGES_MAX; image++)
		if (image->snapshot && image->to_store && group_memory_held_by(group, image) > group->memory.share.log_max)
			return true;
	return size > u64_max(MEMORY_SMALL, memory_account_room(group->flow.account)) && group->options.durable &&
		raft_durable(group->raft) < raft_last(group->raft);
}

/* ---- the other members ---- */

static void announce(struct group *group)
{
	const struct memory_watch *memory = &group->memory;

	if (memory->told.share.budget == 0 || !group_has_lineage(group) || group->options.preference == PREFER_OBSERVER)
		return;
	TABLE_EACH (struct group_peer, peer, &group->peers) {
		if (!peer->in_raft || peer->health.memory_version == memory->version)
			continue;
		bool has_disk = memory->told.disk_ceiling != UINT64_MAX;

		peer->health.memory_version = memory->version;
		group_send_periodic(group, &peer->id, TOPIC_MEMORY,
			group_wire_encode(&(struct group_message){.kind = has_disk ? MESSAGE_MEMORY_AND_DISK : MESSAGE_MEMORY,
				.lineage = *raft_lineage(group->raft),
				.what = memory->told.pending,
				.index = memory->told.share.ceiling,
				.number = memory->told.share.budget,
				.size = memory->told.share.log_max,
				.disk = memory->told.disk_ceiling}));
	}
}

/* The ceiling of a voter that applies nothing would not rise after deletes, so only its whole budget counts. */
static void count_peer(struct group *group, const struct id *id, const struct memory_news *news)
{
	struct memory_watch *memory = &group->memory;
	const struct group_peer *peer = group_peer_find(group, id);
	enum member_condition condition = condition_of(group, id);

	if (condition_is_alive(condition) && !condition_is_disk_fault(condition)) {
		memory->peers_ceiling = u64_min(memory->peers_ceiling, news->share.ceiling);
		memory->peers_log_max = u64_min(memory->peers_log_max, news->share.log_max);
		memory->peers_pending += condition == CONDITION_OK ? news->pending : 0;
	} else if (group_is_voter(group, id)) {
		memory->peers_ceiling = u64_min(memory->peers_ceiling, news->share.budget);
	}
	if (peer && peer->in_raft)
		memory->peers_budget = u64_min(memory->peers_budget, news->share.budget);
}

static void list_voters(struct group *group)
{
	struct memory_watch *memory = &group->memory;
	struct voter_budgets voters = {0};

	for (size_t i = 0; i < memory->peers.count && voters.count < BUDGET_VOTERS_MAX; i++) {
		const struct memory_news *news = memory->peers.slot[i].value;

		if (!group_is_voter(group, &memory->peers.slot[i].key))
			continue;
		voters.peer[voters.count] = memory->peers.slot[i].key;
		voters.budget[voters.count++] = news->share.budget;
	}
	memory->voters_version += memcmp(&voters, &memory->voters, sizeof voters) != 0;
	memory->voters = voters;
}

void group_memory_review(struct group *group)
{
	struct memory_watch *memory = &group->memory;

	memory->peers_ceiling = memory->peers_log_max = memory->peers_budget = UINT64_MAX;
	memory->peers_pending = 0;
	for (size_t i = memory->peers.count; i-- > 0;) {
		const struct id id = memory->peers.slot[i].key;
		const struct group_peer *peer = group_peer_find(group, &id);
		bool counts = peer && peer->up ? peer->hello.preference != PREFER_OBSERVER : group_is_voter(group, &id);

		if (counts)
			count_peer(group, &id, memory->peers.slot[i].value);
		else
			memory_free(id_table_remove(&memory->peers, &id));
	}
	list_voters(group);
	review_disks(group);
	if (group->now >= memory->repeat_at) {
		memory->repeat_at = group->now + REPEAT_EVERY;
		memory->version++;
	}
	announce(group);
}

void group_memory_forget(struct group *group, const struct id *peer)
{
	memory_free(id_table_remove(&group->memory.peers, peer));
}

enum error group_memory_receive(struct group *group, const struct group_peer *peer, const struct group_message *message)
{
	const struct memory_news news = {{message->number, message->index, message->size}, u64_min(message->what, PENDING_MAX),
		message->kind == MESSAGE_MEMORY_AND_DISK ? message->disk : UINT64_MAX};

	group_memory_forget(group, &peer->id);
	id_table_put(&group->memory.peers, &peer->id, memory_copy(&news, sizeof news));
	group_memory_review(group);
	return OK;
}

static bool differ(uint64_t a, uint64_t b, uint64_t tolerance)
{
	return u64_max(a, b) - u64_min(a, b) > tolerance;
}

static bool has_moved(const struct group *group, uint64_t ceiling, uint64_t told)
{
	return differ(ceiling, told, u64_max(u64_less(told, group_memory_state_size(group)) / NEWS_SHARE, NEWS_MIN));
}

/* Far from its ceiling, a group sends no message however much is written to it or to others. */
static bool has_news(const struct group *group)
{
	const struct memory_share share = binding_share(group), *now = &share, *told = &group->memory.told.share;

	if (!group->replica.state.ops->growth) /* the peers of a stream need only the budget, for their transfers */
		return group->annex.ops != NULL && now->budget != told->budget;
	uint64_t admitted = pending(group);

	return now->budget != told->budget || has_moved(group, now->ceiling, told->ceiling) ||
		has_moved(group, disk_ceiling(group), group->memory.told.disk_ceiling) ||
		differ(now->log_max, told->log_max, told->log_max / 4) || (admitted == 0 && group->memory.told.pending > 0) ||
		differ(admitted, group->memory.told.pending, u64_max(group_memory_room(group) / NEWS_SHARE, PENDING_NEWS_MIN));
}

void group_memory_turn(struct group *group)
{
	struct memory_watch *memory = &group->memory;

	group_overflow_review(group);
	if (memory->share.budget == 0 || !has_news(group))
		return;
	memory->told = (struct memory_news){binding_share(group), pending(group), disk_ceiling(group)};
	memory->version++;
	review_disks(group);
	announce(group);
}

/* ---- this member ---- */

void group_memory_init(struct group *group)
{
	group->memory = (struct memory_watch){.share = {.ceiling = UINT64_MAX, .log_max = UINT64_MAX},
		.told.disk_ceiling = UINT64_MAX,
		.disk_space = UINT64_MAX,
		.quorum_disk_ceiling = UINT64_MAX,
		.peers_ceiling = UINT64_MAX,
		.peers_log_max = UINT64_MAX,
		.peers_budget = UINT64_MAX};
}

void group_memory_set_binding(struct group *group, enum memory_binding binding)
{
	group->dirty |= binding != group->memory.binding;
	group->memory.binding = binding;
}

bool group_memory_set_share(struct group *group, const struct memory_share *share)
{
	bool must_compact = share->log_max < group->memory.share.log_max && group_memory_use(group).log > share->log_max / 2;

	ASSERT(share->budget > 0);
	group_overflow_review(group);
	group->memory.share = *share;
	if (must_compact && group_may_compact(group)) {
		group_compact(group);
		group->dirty = true;
	}
	group->dirty |= has_news(group);
	return group->dirty;
}

void group_memory_set_disk_space(struct group *group, uint64_t space)
{
	if (space == group->memory.disk_space)
		return;
	group->memory.disk_space = space;
	group->dirty |= group->memory.share.budget > 0 && has_news(group);
}

const struct voter_budgets *group_memory_voters(const struct group *group)
{
	return &group->memory.voters;
}

uint64_t group_memory_own_budget(const struct group *group)
{
	return group->memory.share.budget > 0 ? group->memory.share.budget : UINT64_MAX;
}

uint64_t group_memory_log_max(const struct group *group)
{
	return group->memory.share.log_max;
}

uint64_t group_memory_transfer_max(const struct group *group)
{
	const struct memory_watch *memory = &group->memory;
	uint64_t budget = u64_min(group_memory_own_budget(group), memory->peers_budget);

	return u64_max(budget / MEMORY_TRANSFERS_SHARE / u64_max(group->peers.count, 2), TRANSFER_MIN);
}

/* The commands are not parsed for a small image; see group_memory_applied. */
static uint64_t retained_by(const struct group *group, const struct frozen_image *image)
{
	uint64_t written = image->written > 0 ? image->written : UNPARSED_GROWTH * (group->log_size - image->log_size);

	return u64_min(u64_less(image->state_size + written, group_memory_state_size(group)), image->state_size);
}

struct memory_use group_memory_use(const struct group *group)
{
	struct memory_use use = {.state = group_memory_state_size(group),
		.pending = pending(group),
		.log = u64_max(group_log_held(group), raft_log_size(group->raft)) + group->spares.results_size,
		.idle_max = group_release_log_max(group),
		.tables = raft_index_size(group->raft) + group_release_scratch_size(group) + group->restore.carry.capacity +
			group->replica.sessions.by_id.count * SESSION_COST,
		.voters_version = group->memory.voters_version};

	for (const struct frozen_image *image = group->image; image < group->image + GROUP_IMAGES_MAX; image++) {
		use.images += image->snapshot ? retained_by(group, image) : 0;
		use.tables += image->snapshot ? snapshot_buffers_size(image->snapshot) : 0;
	}
	return use;
}
