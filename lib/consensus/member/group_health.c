/*
 * group_health.c - observes the condition of the members, and derives the health of the group (health.h).
 *
 * Raft's heartbeats show only whether the leader reaches a follower. To survive the leader's crash, the followers must also
 * reach each other and be able to write. Members therefore send a HEALTH message every HEALTH_PERIOD and after every change:
 *
 *      leader   -> every member     its own condition, and its verdicts: the members that do not count, with the reason
 *      follower -> leader, voters   its own condition, and the voters that it does not hear
 *
 * Long before the verdict SILENT, the leader lists a member whose answer to a heartbeat is *overdue*, so that it releases its
 * clients. That notice is an entry with CONDITION_OK after the verdicts.
 *
 * A member lags if it has not stored what was in the leader's log HEALTH_PATIENCE ago. It also lags while it applies entries
 * that are that old, or that it had at its start.
 */
#include "consensus/member/group_internal.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "consensus/member/group_role.h"
#include "consensus/raft/raft_tuning.h"
#include "core/wire/cbor.h"

#define SPACE_LOW (16u << 20) /* bytes; the write-ahead log hides a full disk until its next checkpoint */
#define RECHECK_DELAY 100 /* msec from a message of a member that does not count until it is judged again */
#define OVERDUE_AFTER 1500 /* msec of silence, beyond the interval of heartbeats */
#define NOTICE_DELAY 500 /* msec in which the leader can withdraw that notice, because one of the two was only paused */
#define SETS 4            /* the incoming and outgoing voters of the committed and of the latest configuration */
#define SPARE_HOSTS 64    /* host names of former peers that are kept before the table is pruned */

/* ---- the voters ---- */

struct electorate {
	const struct voters *set[SETS];
	size_t count;
	struct member member[HEALTH_VOTERS_MAX]; /* of all sets, each once */
};

static struct electorate electorate_of(const struct group *group)
{
	const struct configuration *latest = group_latest_configuration(group);
	uint64_t commit = raft_commit(group->raft);
	const struct configuration *committed = commit > 0 ? group_configuration(group, commit) : latest;
	struct electorate all = {.set = {&committed->incoming, &committed->outgoing, &latest->incoming, &latest->outgoing}};

	for (size_t s = 0; s < SETS; s++) {
		for (size_t i = 0; i < all.set[s]->count; i++) {
			bool is_new = true;

			for (size_t earlier = 0; earlier < s; earlier++)
				is_new = is_new && !voters_have(all.set[earlier], &all.set[s]->member[i]);
			if (is_new)
				all.member[all.count++] = all.set[s]->member[i];
		}
	}
	return all;
}

static bool is_voter(const struct electorate *all, const struct member *member)
{
	for (size_t i = 0; i < all->count; i++)
		if (member_equal(&all->member[i], member))
			return true;
	return false;
}

/* ---- the condition of one member ---- */

static struct member member_of(const struct group_peer *peer)
{
	return (struct member){peer->id, peer->hello.incarnation};
}

/* Returns NULL unless this incarnation is connected and takes part in our history. */
static const struct group_peer *connected(const struct group *group, const struct member *member)
{
	const struct group_peer *peer = group_peer_find(group, &member->peer);

	return peer != NULL && peer->in_raft && peer->hello.incarnation == member->incarnation ? peer : NULL;
}

static bool is_watched(const struct group *group, const struct member *member)
{
	const struct group_peer *peer = connected(group, member);

	return peer != NULL && peer->health.is_watched;
}

static enum member_condition verdict_on(const struct verdicts *verdicts, const struct member *member)
{
	for (size_t i = 0; i < verdicts->count; i++)
		if (member_equal(&verdicts->on[i].member, member))
			return verdicts->on[i].condition;
	return CONDITION_OK;
}

static void add_verdict(struct verdicts *verdicts, const struct member *member, enum member_condition condition)
{
	if (condition != CONDITION_OK && verdicts->count < HEALTH_VERDICTS_MAX)
		verdicts->on[verdicts->count++] = (struct verdict){*member, condition};
}

enum member_condition group_own_condition(const struct group *group)
{
	uint64_t stored = group->last_token - (group->storing.count - group->storing.first);

	if (group->health.disk.is_full || group->annex.status.condition == CONDITION_DISK_FULL)
		return CONDITION_DISK_FULL;
	if (group->memory.overflow == OVERFLOW_HALTED)
		return CONDITION_LAGGING;
	if (group->halted || group->health.disk.is_missing || stored < group->health.sample[0].token ||
		group->annex.status.condition == CONDITION_DISK_STALLED)
		return CONDITION_DISK_STALLED;
	if (group->needs_snapshot || group->ending.is_archiving || group->replica.index < group->health.replay_until)
		return CONDITION_LAGGING;
	return group->annex.status.condition;
}

/* A peer that has only just become obliged to send to us gets time for its first message. Until then the catalog decides. */
static bool is_silent(const struct group *group, const struct group_peer *peer)
{
	msec grace = group->leads ? HEALTH_PERIOD : HEALTH_PATIENCE;

	if (group->now - peer->health.heard_at < HEALTH_PATIENCE)
		return false;
	if (peer->health.is_watched && group->now - peer->health.watched_since >= grace)
		return true;
	return !peer->expected;
}

static msec overdue_at(const struct group *group, const struct group_peer *peer)
{
	if (!group->leads || group->health.led_term != group->lead_term || !peer->in_raft)
		return MSEC_NEVER;
	return msec_max(peer->health.heard_at, group->health.led_since) + raft_heartbeat_interval(group->raft) + OVERDUE_AFTER;
}

/* The index that every member should have stored by now. */
static uint64_t overdue_index(const struct group *group)
{
	return group->health.life == group->life ? u64_min(group->health.sample[0].last, raft_last(group->raft)) : 0;
}

static bool is_lagging(const struct group *group, const struct member *member)
{
	uint64_t match = raft_match_of(group->raft, member);

	/* A new leader has no acknowledgements yet, so the verdict of its predecessor still applies. */
	if (match == 0 && (group->health.led_term != group->lead_term || group->now - group->health.led_since < HEALTH_PERIOD))
		return verdict_on(&group->health.verdicts, member) == CONDITION_LAGGING;
	return match < overdue_index(group);
}

/* What we see for ourselves, without the leader's verdicts. */
static enum member_condition observe(const struct group *group, const struct member *member)
{
	const struct group_peer *peer = connected(group, member);

	if (member_equal(member, &group->self))
		return group_own_condition(group);
	if (peer == NULL)
		return CONDITION_DOWN;
	if (is_silent(group, peer))
		return CONDITION_SILENT;
	if (peer->health.is_watched && peer->health.reported != CONDITION_OK)
		return peer->health.reported;
	return group->leads && is_lagging(group, member) ? CONDITION_LAGGING : CONDITION_OK;
}

static bool has_verdicts(const struct group *group)
{
	return group->health.has_verdicts && group->now - group->health.verdicts_at < HEALTH_PATIENCE;
}

/* Our condition, if the leader gives this verdict on us and we see no fault. We know the state of our disk better. */
static enum member_condition accept_verdict(enum member_condition verdict)
{
	if (verdict == CONDITION_SILENT)
		return CONDITION_PARTITIONED; /* its messages arrive, but ours do not */
	return verdict == CONDITION_LAGGING || verdict == CONDITION_PARTITIONED ? verdict : CONDITION_OK;
}

enum member_condition group_condition(const struct group *group, const struct member *member)
{
	enum member_condition seen = observe(group, member), verdict;

	if (!has_verdicts(group))
		return seen;
	verdict = verdict_on(&group->health.verdicts, member);
	if (group->leads)
		return seen == CONDITION_OK && verdict == CONDITION_PARTITIONED ? verdict : seen;
	if (member_equal(member, &group->self))
		return seen == CONDITION_OK ? accept_verdict(verdict) : seen;
	if (id_equal(&member->peer, &group->leader))
		return seen;
	if (verdict != CONDITION_OK)
		return verdict;
	/* If the leader blames us for a broken path, the member at its other end still counts. */
	if (verdict_on(&group->health.verdicts, &group->self) == CONDITION_PARTITIONED)
		return CONDITION_OK;
	/* With a disk fault, we may have missed the change of voters after which they stopped sending to us. */
	if (seen == CONDITION_SILENT && condition_is_disk_fault(group_own_condition(group)))
		return CONDITION_OK;
	/* The leader hears from members that have no reason to send to us, whatever the catalog lists. */
	return seen == CONDITION_SILENT && !is_watched(group, member) ? CONDITION_OK : seen;
}

/* ---- the health of the group ---- */

#define PROMOTION_WAIT 30000 /* msec; longer than a leader waits before it promotes a standby */

struct headcount {
	size_t up;         /* CONDITION_OK */
	size_t current;    /* these, and the partitioned ones: they acknowledge entries of the present leader */
	size_t writing;    /* these, and the lagging ones */
};

static struct headcount count_voters(const struct group *group, const struct member *member, size_t count)
{
	struct headcount heads = {0};

	for (size_t i = 0; i < count; i++) {
		enum member_condition condition = group_condition(group, &member[i]);

		heads.up += condition == CONDITION_OK;
		heads.current += condition == CONDITION_OK || condition == CONDITION_PARTITIONED;
		heads.writing += condition_is_alive(condition) && !condition_is_disk_fault(condition);
	}
	return heads;
}

static bool hears_leader(const struct group *group)
{
	const struct group_peer *leader = group_peer_find(group, &group->leader);

	if (group->leads)
		return true;
	if (leader == NULL || !leader->in_raft || is_silent(group, leader))
		return false;
	/* A standby holds no elections, so only the end of the verdicts shows that its leader has stepped down. */
	return !group->health.has_verdicts || has_verdicts(group);
}

/* Lowers the health to what one set of voters allows. The two voters of a pair share a host, so a pair survives nothing. */
static void judge_set(const struct group *group, const struct voters *voters, struct health *health)
{
	const struct member *survivor = raft_pair_survivor(group->raft, voters);
	struct headcount heads = survivor ? count_voters(group, survivor, 1)
					  : count_voters(group, voters->member, voters->count);
	size_t quorum = survivor ? 1 : voters_majority(voters);
	bool commits = raft_commit(group->raft) >= overdue_index(group);

	if ((commits ? heads.writing : heads.current) < quorum)
		health->level = HEALTH_DOWN;
	else if (heads.up < voters->count && health->level == HEALTH_GOOD)
		health->level = HEALTH_WEAK;
	health->survives = (uint8_t)u64_min(health->survives, heads.up > quorum ? heads.up - quorum : 0);
}

/* Whether enough members are up and willing for the next odd number of voters. */
static bool lacks_voters(const struct group *group)
{
	size_t cap = raft_zones_cap(group->raft), willing = 0, voters = 0;
	struct group_member member;

	for (size_t n = 0; group_member_at(group, n, &member); n++) {
		voters += member.voter;
		if (member.voter || member.preference == PREFER_NORMAL || group->reluctant_voters == RELUCTANT_VOTERS_ANY)
			willing += member.condition == CONDITION_OK && member.preference != PREFER_OBSERVER;
	}
	return u64_min(willing, cap) >= ((voters + 1) | 1);
}

static void watch_promotions(struct group *group)
{
	if (!group->leads || !lacks_voters(group))
		group->health.lacks_voters_since = 0;
	else if (group->health.lacks_voters_since == 0)
		group->health.lacks_voters_since = group->now;
}

static bool is_promotion_overdue(const struct group *group)
{
	msec since = group->health.lacks_voters_since;

	return since != 0 && group->now - since >= PROMOTION_WAIT && lacks_voters(group);
}

void group_health_judge(const struct group *group, struct group_status *status)
{
	struct electorate all = electorate_of(group);
	struct health health = {.level = status->joint || status->frozen || is_promotion_overdue(group) ? HEALTH_WEAK
													: HEALTH_GOOD,
		.survives = VOTERS_MAX,
		.own = group_condition(group, &group->self)};

	for (size_t s = 0; s < SETS; s++)
		if (all.set[s]->count > 0)
			judge_set(group, all.set[s], &health);
	if (status->voters == 0 || !group->online || !hears_leader(group))
		health.level = HEALTH_DOWN;
	if (health.level == HEALTH_DOWN)
		health.survives = 0;
	status->voters_up = status->voters > 0 ? (uint8_t)count_voters(group, all.set[0]->member, all.set[0]->count).up : 0;
	status->health = health;
}

/* The leader's messages arrive, so we are online, but the requests that we forward do not reach it. */
static bool is_unheard(const struct group *group)
{
	return !group->leads && has_verdicts(group) && verdict_on(&group->health.verdicts, &group->self) == CONDITION_SILENT;
}

bool group_health_is_overdue(const struct group *group)
{
	return has_verdicts(group) && group->health.unheard_at != 0 && group->now >= group->health.unheard_at;
}

bool group_is_replaying(const struct group *group)
{
	return group->replica.index < u64_min(group->health.replay_until, group->health.last_at_start);
}

bool group_refuses_clients(const struct group *group)
{
	bool is_unfit = condition_is_disk_fault(group_own_condition(group)) || is_unheard(group) ||
		(group_is_replaying(group) && !group->leads);
	struct electorate all;

	if (!is_unfit || !group_has_lineage(group))
		return false;
	all = electorate_of(group);
	return count_voters(group, all.member, all.count).up > 0;
}

/* ---- readiness ---- */

/* Until the old voters are in no set, the group still needs a quorum of them. */
static bool votes_in_every_set(const struct group *group, const struct electorate *all)
{
	for (size_t s = 0; s < SETS; s++)
		if (all->set[s]->count > 0 && !voters_have(all->set[s], &group->self))
			return false;
	return all->count > 0;
}

/* The leader may not have noticed a crash yet, and our log may not have the latest voters yet, so both views count. */
static bool has_unreachable_voter(const struct group *group, const struct electorate *all)
{
	const struct verdicts *verdicts = &group->health.verdicts;

	for (size_t i = 0; i < all->count; i++)
		if (observe(group, &all->member[i]) == CONDITION_DOWN ||
			!condition_is_alive(group_condition(group, &all->member[i])))
			return true;
	for (size_t i = 0; has_verdicts(group) && i < verdicts->count; i++)
		if (verdicts->on[i].condition == CONDITION_DOWN) /* only voters get this verdict */
			return true;
	return false;
}

/* See raft_autopilot_limit_reluctant. */
static bool is_surplus_reluctant(const struct group *group)
{
	size_t normal = 0, reluctant_voters = 0;
	struct group_member member;

	if (group->reluctant_voters != RELUCTANT_VOTERS_ONE || group_role(group).preference != PREFER_RELUCTANT)
		return false;
	for (size_t n = 0; group_member_at(group, n, &member); n++) {
		normal += member.preference == PREFER_NORMAL;
		reluctant_voters += member.preference == PREFER_RELUCTANT && member.voter && member.up;
	}
	return normal >= 2 && reluctant_voters > 0;
}

static bool awaits_vote(const struct group *group, const struct electorate *all)
{
	struct group_status status;

	group_status_unhashed(group, &status);
	/* Otherwise the restart of one voter would take all standbys of a large group out of service. */
	if (group->health.was_ready && status.health.survives > 0)
		return false;
	if (voters_have(&group_latest_configuration(group)->incoming, &group->self))
		return true;
	return !is_surplus_reluctant(group) &&
		(has_unreachable_voter(group, all) || (status.voters < 3 && lacks_voters(group)));
}

static enum readiness joining_progress(const struct group *group)
{
	if (group_role(group).preference == PREFER_OBSERVER)
		return READINESS_READY;
	if (!group_has_lineage(group))
		return READINESS_ALONE;
	if (group->needs_snapshot || group->restoring || group->annex.status.condition == CONDITION_LAGGING)
		return READINESS_COPYING;
	struct electorate all = electorate_of(group);

	if (votes_in_every_set(group, &all))
		return group->online || group->health.was_ready ? READINESS_READY : READINESS_ALONE;
	if (all.count == 0 || !group->online || !has_verdicts(group))
		return group->health.was_ready ? READINESS_READY : READINESS_JOINING;
	return awaits_vote(group, &all) ? READINESS_AWAITS_VOTE : READINESS_READY;
}

enum readiness group_role_readiness(const struct group *group)
{
	enum readiness readiness = joining_progress(group);

	if (readiness != READINESS_READY || group_role(group).preference == PREFER_OBSERVER)
		return readiness;
	return group_condition(group, &group->self) == CONDITION_LAGGING ? READINESS_BEHIND : READINESS_READY;
}

const char *readiness_text(enum readiness readiness)
{
	switch (readiness) {
	case READINESS_READY:
		break;
	case READINESS_ALONE:
	case READINESS_JOINING:
		return "is joining its group";
	case READINESS_COPYING:
		return "is copying data from other replicas";
	case READINESS_BEHIND:
		return "is behind its leader";
	case READINESS_AWAITS_VOTE:
		return "is waiting to become a voter";
	}
	return NULL;
}

/* ---- verdicts ---- */

static bool misses(const struct group *group, const struct member *member, const struct member *other)
{
	const struct group_peer *peer = connected(group, member);

	return peer != NULL && peer->health.unheard != NULL && verdict_on(peer->health.unheard, other) != CONDITION_OK;
}

/* Returns the voter with the most broken paths to the others that still count, or all->count if there is none. */
static size_t most_isolated(const struct group *group, const struct electorate *all, const bool *counts)
{
	size_t worst = all->count, most = 0;

	for (size_t i = 0; i < all->count; i++) {
		size_t broken = 0;

		/* Being missed weighs more: a voter that has just stopped reports nothing. */
		for (size_t k = 0; counts[i] && k < all->count; k++)
			if (counts[k])
				broken += 3u * misses(group, &all->member[k], &all->member[i]) +
					2u * misses(group, &all->member[i], &all->member[k]);
		if (broken > most && !member_equal(&all->member[i], &group->self)) {
			most = broken;
			worst = i;
		}
	}
	return worst;
}

/* Leader: voters come first, so that they always fit. The voters without a verdict all reach each other. */
static void judge_members(const struct group *group, const struct electorate *all, struct verdicts *out)
{
	bool counts[HEALTH_VOTERS_MAX];

	for (size_t i = 0; i < all->count; i++) {
		enum member_condition condition = observe(group, &all->member[i]);

		counts[i] = condition == CONDITION_OK;
		add_verdict(out, &all->member[i], condition);
	}
	for (size_t worst; (worst = most_isolated(group, all, counts)) < all->count;) {
		counts[worst] = false;
		add_verdict(out, &all->member[worst], CONDITION_PARTITIONED);
	}
	TABLE_EACH (const struct group_peer, peer, &group->peers) {
		struct member member = member_of(peer);

		if (peer->in_raft && !is_voter(all, &member))
			add_verdict(out, &member, observe(group, &member));
	}
}

/* Unless the leader hears a majority, clients would gain nothing by moving. */
static void list_overdue(const struct group *group, const struct electorate *all, struct verdicts *out)
{
	size_t heard = 0;

	for (size_t i = 0; i < all->count; i++) {
		const struct group_peer *peer = connected(group, &all->member[i]);

		heard += peer ? group->now < overdue_at(group, peer) : member_equal(&all->member[i], &group->self);
	}
	TABLE_EACH (const struct group_peer, peer, &group->peers)
		if (2 * heard > all->count && group->now >= overdue_at(group, peer) && out->count < HEALTH_VERDICTS_MAX)
			out->on[out->count++] = (struct verdict){member_of(peer), CONDITION_OK};
}

static bool lists_as_overdue(const struct verdicts *verdicts, const struct member *member)
{
	for (size_t i = 0; i < verdicts->count; i++)
		if (verdicts->on[i].condition == CONDITION_OK && member_equal(&verdicts->on[i].member, member))
			return true;
	return false;
}

/* Such a path ends with the crash of that voter, so it does not help the group to survive one. */
static bool is_relayed_by_voter(const struct group *group, const struct electorate *all, const struct member *member)
{
	const struct group_peer *peer = connected(group, member);

	for (size_t i = 0; peer != NULL && i < all->count; i++) {
		const struct address through = address_through(&all->member[i].peer);

		if (address_equal(&through, &peer->health.relay))
			return true;
	}
	return false;
}

static void list_unheard(const struct group *group, const struct electorate *all, struct verdicts *out)
{
	for (size_t i = 0; i < all->count; i++) {
		enum member_condition condition = observe(group, &all->member[i]);

		if (condition == CONDITION_DOWN || (condition == CONDITION_SILENT && is_watched(group, &all->member[i])))
			add_verdict(out, &all->member[i], condition);
		else if (is_relayed_by_voter(group, all, &all->member[i]))
			add_verdict(out, &all->member[i], CONDITION_SILENT);
	}
}

/* ---- messages ---- */

/* [[peer, incarnation, condition] ...] */
static void put_verdicts(struct buffer *out, const struct verdicts *verdicts)
{
	cbor_put_array(out, verdicts->count);
	for (size_t i = 0; i < verdicts->count; i++) {
		cbor_put_array(out, 3);
		cbor_put_id(out, &verdicts->on[i].member.peer);
		cbor_put_uint(out, verdicts->on[i].member.incarnation);
		cbor_put_uint(out, verdicts->on[i].condition);
	}
}

static enum error decode_verdicts(struct bytes bytes, struct verdicts *out)
{
	struct cbor in;

	cbor_init(&in, bytes);
	out->count = cbor_array(&in, HEALTH_VERDICTS_MAX);
	for (size_t i = 0; i < out->count; i++) {
		cbor_array_of(&in, 3);
		out->on[i].member.peer = cbor_id(&in);
		out->on[i].member.incarnation = cbor_uint(&in);
		out->on[i].condition = condition_of_number(cbor_uint(&in));
	}
	return cbor_end(&in);
}

/* Marks the peers that owe us regular messages. We owe HEALTH to the same peers. */
static void watch_peers(struct group *group, const struct electorate *all)
{
	bool votes = is_voter(all, &group->self);

	TABLE_EACH (struct group_peer, peer, &group->peers) {
		struct member member = member_of(peer);
		bool owes = peer->in_raft &&
			(group->leads || id_equal(&peer->id, &group->leader) || (votes && is_voter(all, &member)));

		if (owes && !peer->health.is_watched) {
			peer->health.watched_since = group->now;
			peer->health.is_told = false;
		}
		if (!owes && peer->health.is_watched)
			peer->health.reported = CONDITION_OK;
		peer->health.is_watched = owes;
	}
}

static void send_health(struct group *group, const struct verdicts *verdicts, bool is_due)
{
	struct group_message message = {.kind = MESSAGE_HEALTH,
		.lineage = *raft_lineage(group->raft),
		.what = group->health.told_own,
		.number = group->leads ? raft_term(group->raft) : 0};
	struct buffer list = {0};
	struct blob *encoded;

	put_verdicts(&list, verdicts);
	message.bytes = buffer_bytes(&list);
	encoded = group_wire_encode(&message);
	buffer_fini(&list);
	is_due = is_due || group->health.told == NULL || !bytes_equal(blob_bytes(encoded), blob_bytes(group->health.told));
	blob_drop(group->health.told);
	group->health.told = encoded;
	TABLE_EACH (struct group_peer, peer, &group->peers) {
		struct member member = member_of(peer);

		peer->health.is_suspect = group->leads
			? verdict_on(verdicts, &member) != CONDITION_OK || group->now >= overdue_at(group, peer)
			: peer->health.is_watched && is_silent(group, peer);
		if (peer->health.is_watched && (is_due || !peer->health.is_told)) {
			group_send_periodic(group, &peer->id, TOPIC_HEALTH, blob_copy(blob_bytes(encoded)));
			group_clock_send(group, &peer->id);
			peer->health.is_told = true;
		}
	}
}

static void keep_verdicts(struct group *group, const struct verdicts *verdicts)
{
	group->health.verdicts = *verdicts;
	group->health.verdicts_at = group->now;
	group->health.has_verdicts = true;
	if (!lists_as_overdue(verdicts, &group->self))
		group->health.unheard_at = 0;
	else if (group->health.unheard_at == 0)
		group->health.unheard_at = group->now + NOTICE_DELAY;
}

enum error group_health_receive(struct group *group, struct group_peer *peer, const struct group_message *message)
{
	struct verdicts verdicts = {.count = 0};
	bool is_from_leader = message->number != 0;

	if (decode_verdicts(message->bytes, &verdicts) != OK)
		return ERROR_MALFORMED;
	if (!id_equal(&message->lineage, raft_lineage(group->raft)))
		return OK;
	peer->health.reported = condition_of_number(message->what);
	memory_free(peer->health.unheard);
	peer->health.unheard = NULL;
	if (!is_from_leader && verdicts.count > 0) {
		peer->health.unheard = memory_new(sizeof verdicts);
		*peer->health.unheard = verdicts;
	}
	if (is_from_leader && !group->leads && message->number >= raft_term(group->raft))
		keep_verdicts(group, &verdicts);
	if (group->leads)
		group_health_soon(group);
	return OK;
}

/* ---- events and time ---- */

void group_health_soon(struct group *group)
{
	group->health.check_at = msec_min(group->health.check_at, group->now);
}

void group_health_heard(struct group *group, struct group_peer *peer)
{
	peer->health.heard_at = group->now;
	if (peer->health.is_suspect)
		group->health.check_at = msec_min(group->health.check_at, group->now + RECHECK_DELAY);
}

void group_health_forget(struct group *group, struct group_peer *peer)
{
	memory_free(peer->health.unheard);
	peer->health = (struct peer_health){.heard_at = group->now};
	group_health_soon(group);
}

static void take_sample(struct group *group)
{
	struct health_watch *health = &group->health;

	memmove(health->sample, health->sample + 1, (HEALTH_SAMPLES - 1) * sizeof *health->sample);
	health->sample[HEALTH_SAMPLES - 1] = (struct health_sample){raft_last(group->raft), group->last_token};
	/* All groups of a process wake at the same instant, together with their heartbeats. */
	health->sample_at = group->now + HEALTH_PERIOD - group->now % HEALTH_PERIOD;
}

msec group_health_deadline(const struct group *group)
{
	if (!group_has_lineage(group))
		return MSEC_NEVER;
	if (group_own_condition(group) != group->health.told_own)
		return group->now;
	msec at = msec_min(group->health.sample_at, group->health.check_at);

	if (group->health.unheard_at > group->now)
		at = msec_min(at, group->health.unheard_at);
	TABLE_EACH (const struct group_peer, peer, &group->peers)
		if (!peer->health.is_suspect)
			at = msec_min(at, overdue_at(group, peer));
	return msec_max(group->now, at);
}

void group_health_tick(struct group *group)
{
	struct health_watch *health = &group->health;
	bool is_due = group->now >= health->sample_at;

	if (group->now < group_health_deadline(group))
		return;
	struct verdicts verdicts = {.count = 0};
	struct electorate all;

	for (size_t i = 0; health->life != group->life && i < HEALTH_SAMPLES; i++)
		health->sample[i].last = 0; /* indexes of another log */
	health->was_ready = health->was_ready && health->life == group->life;
	health->life = group->life;
	if (is_due)
		take_sample(group);
	if (group->leads && health->led_term != group->lead_term) {
		health->led_term = group->lead_term;
		health->led_since = group->now;
	}
	health->check_at = MSEC_NEVER;
	health->told_own = group_own_condition(group);
	all = electorate_of(group);
	watch_peers(group, &all);
	watch_promotions(group);
	health->was_ready = health->was_ready || joining_progress(group) == READINESS_READY;
	if (group->leads) {
		judge_members(group, &all, &verdicts);
		list_overdue(group, &all, &verdicts);
		keep_verdicts(group, &verdicts);
	} else {
		list_unheard(group, &all, &verdicts);
	}
	send_health(group, &verdicts, is_due);
	group_memory_review(group);
}

/* A log that one tick can apply never counts as lag, so a quick restart does not change the health twice. */
void group_health_after_tick(struct group *group)
{
	struct health_watch *health = &group->health;

	health->replay_until = u64_min(raft_commit(group->raft), u64_max(health->last_at_start, overdue_index(group)));
}

/* ---- what the owner reports ---- */

void group_set_disk(struct group *group, const struct group_disk *disk)
{
	bool is_low = disk->is_full || (disk->is_measured && disk->free < SPACE_LOW);

	group->health.disk = *disk;
	raft_autopilot_set_space(group->raft, is_low ? RAFT_SPACE_LOW : RAFT_SPACE_AMPLE);
}

const struct group_disk *group_disk(const struct group *group)
{
	return &group->health.disk;
}

static void prune_hosts(struct group *group)
{
	struct id_table *hosts = &group->health.hosts;

	for (size_t i = hosts->count; i-- > 0;) {
		struct id peer = hosts->slot[i].key;

		if (group_peer_find(group, &peer) == NULL && !group_is_voter(group, &peer) &&
			!id_equal(&peer, &group->self.peer))
			memory_free(id_table_remove(hosts, &peer));
	}
}

void group_peer_relay(struct group *group, const struct id *peer, const struct address *relay)
{
	struct group_peer *known = group_peer_find(group, peer);

	if (known != NULL)
		known->health.relay = *relay;
}

void group_peer_host(struct group *group, const struct id *peer, const char *host)
{
	char *kept = id_table_get(&group->health.hosts, peer);

	if (kept == NULL) {
		if (group->health.hosts.count > group->peers.count + SPARE_HOSTS)
			prune_hosts(group);
		kept = memory_new(ENTRY_HOST_MAX + 1);
		id_table_put(&group->health.hosts, peer, kept);
	}
	ASSERT(host == NULL || strlen(host) <= ENTRY_HOST_MAX);
	memcpy(kept, host != NULL ? host : "", host != NULL ? strlen(host) + 1 : 1);
}

const char *group_host_at(const struct group *group, size_t n, struct id *peer)
{
	if (n >= group->health.hosts.count)
		return NULL;
	*peer = group->health.hosts.slot[n].key;
	return group->health.hosts.slot[n].value;
}

void group_health_describe(const struct group *group, struct group_member *member)
{
	const char *host = id_table_get(&group->health.hosts, &member->member.peer);

	member->condition = group_condition(group, &member->member);
	member->up = condition_is_alive(member->condition);
	if (host != NULL)
		memcpy(member->host, host, sizeof member->host);
}

void group_health_fini(struct group *group)
{
	for (size_t i = 0; i < group->health.hosts.count; i++)
		memory_free(group->health.hosts.slot[i].value);
	id_table_fini(&group->health.hosts);
	blob_drop(group->health.told);
}
