/*
 * overview_summary.c - derives the status of a store from the reports of its replicas, which can contradict each other.
 */
#include "client/survey/overview_internal.h"

#include "core/base/minmax.h"

const struct group_status *overview_own_status(const struct overview_store *store, const struct id *peer)
{
	const struct overview_replica *replica = id_table_get(&store->replicas, peer);

	return replica && replica->has_report ? &replica->report.status : NULL;
}

/* A standby may go on reporting a leader that has stepped down. The leader's own report decides. */
static struct group_status corrected_status(const struct overview_store *store, const struct overview_replica *replica)
{
	struct group_status status = replica->report.status;
	const struct group_status *leader = overview_own_status(store, &status.leader);

	if (status.online && leader && !leader->online && leader->role != RAFT_IS_LEADER && leader->term >= status.term &&
		id_equal(&leader->lineage, &status.lineage)) {
		status.online = false;
		status.leader = (struct id){{0}};
		status.health.level = HEALTH_DOWN;
		status.health.survives = 0;
	}
	return status;
}

bool overview_has_fault(const struct overview_store *store, const struct id *peer, enum fault_code code)
{
	const struct overview_replica *replica = id_table_get(&store->replicas, peer);
	struct group_name name = overview_store_name(store);

	for (size_t i = 0; replica && i < replica->node->faults; i++)
		if (replica->node->fault[i]->code == code && fault_is_about(replica->node->fault[i], name.kind, name.name))
			return true;
	return false;
}

/* Such a replica answers and has no leader, like one that is partitioned. Only its fault tells them apart. */
bool overview_lacks_ticket(const struct overview_store *store, const struct id *peer)
{
	return overview_has_fault(store, peer, FAULT_NO_TICKET);
}

/* A node can leave the catalog before an idle leader has missed it. */
static bool has_vanished(const struct overview_store *store, const struct overview_voter *voter)
{
	return store->status.role == RAFT_IS_LEADER && store->status.online && voter->condition == CONDITION_OK &&
		!id_table_get(&store->replicas, &voter->peer);
}

enum member_condition overview_voter_condition(const struct overview_store *store, const struct overview_voter *voter)
{
	const struct group_status *own = overview_own_status(store, &voter->peer);

	if (has_vanished(store, voter))
		return CONDITION_DOWN;
	if (!own || !id_equal(&own->lineage, &store->status.lineage))
		return voter->condition;
	if (condition_is_disk_fault(own->health.own))
		return own->health.own;
	return condition_is_alive(voter->condition) ? voter->condition : CONDITION_PARTITIONED;
}

/* A source that is no voter, or has no leader, does not learn of the voters' disks. */
static void limit_by_voters(struct overview_store *store)
{
	struct group_status *status = &store->status;
	size_t quorum = status->voters / 2u + 1, faults = 0, vanished = 0, up = 0;

	for (size_t i = 0; i < store->source->voters; i++) {
		faults += condition_is_disk_fault(overview_voter_condition(store, &store->source->voter[i]));
		vanished += has_vanished(store, &store->source->voter[i]);
		up += overview_voter_condition(store, &store->source->voter[i]) == CONDITION_OK;
	}
	if (faults + vanished == 0 || up >= status->voters_up)
		return;
	status->voters_up = (uint8_t)up;
	status->health.survives = (uint8_t)u64_min(status->health.survives, up > quorum ? up - quorum : 0);
	if (store->source->voters - faults < quorum)
		status->health.level = HEALTH_DOWN;
	else if (status->health.level == HEALTH_GOOD)
		status->health.level = HEALTH_WEAK;
}

/* A follower that can receive but not send learns that late. Without the leader, only the voters that answered count. */
static void limit_hearsay(struct overview_store *store)
{
	struct health *health = &store->status.health;
	size_t quorum = store->status.voters / 2u + 1, confirmed = 0;

	store->is_hearsay = health->level != HEALTH_DOWN && store->status.role != RAFT_IS_LEADER &&
		!overview_own_status(store, &store->status.leader);
	if (!store->is_hearsay)
		return;
	for (size_t i = 0; i < store->source->voters; i++)
		confirmed += store->source->voter[i].condition == CONDITION_OK &&
			overview_own_status(store, &store->source->voter[i].peer);
	health->level = HEALTH_WEAK;
	health->survives = (uint8_t)u64_min(health->survives, confirmed > quorum ? confirmed - quorum : 0);
}

static size_t replicas_in(const struct overview_store *store, const struct id *lineage)
{
	size_t count = 0;

	for (size_t i = 0; i < store->replicas.count; i++) {
		const struct group_status *status = overview_own_status(store, &store->replicas.slot[i].key);

		count += status && id_equal(&status->lineage, lineage);
	}
	return count;
}

static bool lists_voter(const struct overview_replica *replica, const struct id *peer)
{
	for (size_t i = 0; i < replica->voters; i++)
		if (id_equal(&replica->voter[i].peer, peer))
			return true;
	return false;
}

bool overview_is_own_voter(const struct overview_replica *replica)
{
	return lists_voter(replica, &replica->node->peer);
}

/* Whether `other` has a longer log, in which `replica` has lost its vote. */
static bool was_replaced(const struct overview_replica *replica, const struct overview_replica *other)
{
	const struct group_status *its = &other->report.status;

	return other->voters > 0 && other->voters >= its->voters && id_equal(&its->lineage, &replica->report.status.lineage) &&
		its->log_last > replica->report.status.log_last && overview_is_own_voter(replica) &&
		!lists_voter(other, &replica->node->peer);
}

/* A replica that was away may count as voters those that have passed their votes on. Such a set cannot elect a leader. */
static bool has_outdated_voters(const struct overview_store *store, const struct overview_replica *replica)
{
	size_t former = 0;

	for (size_t i = 0; i < replica->voters; i++) {
		const struct overview_replica *voter = id_table_get(&store->replicas, &replica->voter[i].peer);

		if (voter && was_replaced(replica, voter))
			return true;
		if (!voter || voter->voters == 0 || overview_is_own_voter(voter) ||
			!id_equal(&voter->report.status.lineage, &replica->report.status.lineage))
			continue;
		if (voter->report.status.log_last > replica->report.status.log_last)
			return true;
		former++;
	}
	return 2 * former > replica->voters;
}

/* A replica reports this condition of itself only if its history does not serve clients. */
static bool redirects(const struct group_status *status)
{
	return status->health.own == CONDITION_OTHER;
}

/*
 * Terms of different histories cannot be compared. Of two that have a leader, the one that serves clients is shown, or else the
 * one with more replicas. Without a leader, a standby hears from no voter, so a voter's view is preferred.
 * A replica without a valid ticket hears from no other.
 */
static bool is_better_source(const struct overview_store *store, const struct overview_replica *replica,
	const struct group_status *status)
{
	bool has_ticket = !overview_lacks_ticket(store, &replica->node->peer);

	if (!status->online && !store->status.online && has_ticket == overview_lacks_ticket(store, &store->source->node->peer))
		return has_ticket;
	if (!status->online && !store->status.online && replica->voters > 0 && store->source->voters > 0 &&
		has_outdated_voters(store, replica) != has_outdated_voters(store, store->source))
		return !has_outdated_voters(store, replica);
	if (!status->online && !store->status.online && replica->voters > 0 && store->source->voters > 0 &&
		overview_is_own_voter(replica) != overview_is_own_voter(store->source))
		return overview_is_own_voter(replica);
	if (status->online && store->status.online && !id_equal(&status->lineage, &store->status.lineage)) {
		size_t its = replicas_in(store, &status->lineage), ours = replicas_in(store, &store->status.lineage);

		if (redirects(status) != redirects(&store->status))
			return !redirects(status);
		if (its != ours)
			return its > ours;
	}
	return health_is_fresher(status, &store->status);
}

/* A replica that stops cleanly, or is removed, gives up its vote. The voters alone then do not show that it is missing. */
static void limit_by_expect(struct overview_store *store, size_t answers)
{
	struct group_status *status = &store->status;
	uint64_t up = u64_max(u64_max(store->source->report.members_up, answers), status->voters_up);

	if (up >= store->expect || status->voters == 0 || status->voters_up < status->voters ||
		status->health.level == HEALTH_DOWN || store->is_split || overview_is_lock_group(store))
		return;
	store->missing = store->expect - up;
	status->health.level = HEALTH_WEAK;
}

void overview_summarise(struct overview_store *store)
{
	uint64_t lowest = UINT64_MAX, highest = 0;
	size_t answers = 0;

	store->lag = store->disk_bytes = OVERVIEW_UNKNOWN;
	TABLE_EACH (const struct overview_replica, replica, &store->replicas) {
		struct group_status status = corrected_status(store, replica);

		store->expect = u64_max(store->expect, replica->expect);
		if (replica->has_report && (!store->source || is_better_source(store, replica, &status))) {
			store->source = replica;
			store->status = status;
		}
	}
	TABLE_EACH (const struct overview_replica, replica, &store->replicas) {
		const struct report_group *report = &replica->report;

		if (!replica->has_report)
			continue;
		answers++;
		if (report->disk_used != UINT64_MAX &&
			(store->disk_bytes == OVERVIEW_UNKNOWN || report->disk_used > store->disk_bytes))
			store->disk_bytes = report->disk_used;
		if ((report->status.position > 0 || report->status.online) &&
			!id_equal(&report->status.lineage, &store->status.lineage)) {
			store->is_split = true;
			continue;
		}
		lowest = u64_min(lowest, report->status.position);
		highest = u64_max(highest, report->status.position);
		store->lag = highest - lowest;
	}
	store->is_split |= store->status.frozen;
	limit_hearsay(store);
	if (store->source) {
		limit_by_voters(store);
		limit_by_expect(store, answers);
	}
	if (store->is_split && store->status.health.level == HEALTH_GOOD)
		store->status.health.level = HEALTH_WEAK;
}
