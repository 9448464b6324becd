/*
 * consumer_group_leases.c - the producer's side of member_lease.h. A lessee is a member that may be running commands.
 *
 *      L1  The keys that a lessee held on a lost link stay locked until it reports that they are free, or its lease expires.
 *      L2  A restored group does not know these keys, so it delivers nothing until each stored lessee has reported or expired.
 *      L3  A leader grants a lease only to a lessee that a committed checkpoint lists.
 *      L4  That lease counts from the time at which the checkpoint was taken. Any later leader starts after that time, so a
 *          deposed leader cannot extend a lease beyond the wait of L2.
 *      L5  A group that replaces a deleted one delivers nothing until the leases of the deleted one have expired.
 *      L6  To wait out the leases of callers (leader_leases.c), a group adds a lessee that never reports. Its key is the
 *          duration, so that a later leader waits as long. Without an order, it delays only the end of a pause's wait.
 *          The leader that has dropped those leases ends the wait when their holders have reported them.
 *      L7  A leader stores the roster (ledger/member_roster.h) of a group without order among the lessees. As in L3, a member
 *          gets no new record before a committed checkpoint lists it.
 *      L8  A lost member leaves the roster when the catalog has the goodbye of its node. Silence or a suspicion proves nothing.
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/memory.h"
#include "mesh/discovery/catalog.h"
#include "streams/ledger/stream_lease.h"

#define GRANT_MIN 2000 /* msec; a shorter lease is neither granted nor used for a new record */
#define STALL_MIN 3000 /* msec between two ticks, which shows that this process did not run */
#define LESSEE_SIZE 160 /* bytes; also for an entry of the roster */

struct lessee {
	struct subscription *member; /* NULL: it is not connected */
	uint64_t serial; /* crew.lessees_added when it was added */
	bool has_reported; /* `keys` is complete */
	struct queue keys; /* uint64_t: those that it has locked */
	msec expires_at;
	msec granted_until; /* on the current link, approximately */
	msec request; /* the time in its unanswered RENEW */
	msec answer_at; /* MSEC_NEVER: there is none */
	struct dropped_leases awaited; /* L6; empty if it waits for anything else */
};

struct deleted_group {
	struct id name;
	msec leases_expire_at;
};

/* L6 */
static bool is_duration(uint64_t key)
{
	return key >= STREAM_LEASE_TTL_MIN && key <= STREAM_LEASE_TTL_MAX;
}

static void store_key(struct crew *crew, uint64_t key, struct bytes hosts)
{
	member_hosts_put(&crew->commit.hosts, key, member_hosts_find(hosts, key));
	bytes_put_be64(buffer_extend(&crew->account->lessees, sizeof key), key);
}

void crew_leases_store(struct crew *crew)
{
	size_t listed = crew->roster.entries.count;
	bool fits = crew->lessees.count + listed <= GROUP_LESSEES_MAX;
	struct buffer hosts = crew->commit.hosts;

	crew->commit.hosts = (struct buffer){0};
	buffer_clear(&crew->account->lessees);
	if (!fits)
		buffer_append(&crew->account->lessees, group_lessees_unknown());
	for (size_t i = 0; i < crew->lessees.count; i++)
		if (fits || is_duration(crew->lessees.slot[i].key))
			store_key(crew, crew->lessees.slot[i].key, buffer_bytes(&hosts));
	for (size_t i = 0; fits && i < listed; i++)
		store_key(crew, crew->roster.entries.slot[i].key, buffer_bytes(&hosts));
	buffer_fini(&hosts);
	crew->commit.has_new_members = true;
}

static void store_member(const struct subscription *worker, uint64_t key)
{
	member_hosts_put(&worker->crew->commit.hosts, key, crew_member_host(worker));
	crew_leases_store(worker->crew);
}

static struct lessee *add_lessee(struct crew *crew, msec now, uint64_t key)
{
	struct lessee *lessee = memory_new(sizeof *lessee);

	lessee->serial = ++crew->lessees_added;
	lessee->expires_at = now + (is_duration(key) ? (msec)key : MEMBER_LEASE_EXPIRY);
	lessee->answer_at = MSEC_NEVER;
	number_table_put(&crew->lessees, key, lessee);
	return lessee;
}

static void lock_key(struct crew *crew, struct lessee *lessee, uint64_t key)
{
	*(uint64_t *)queue_put(&lessee->keys, sizeof key) = key;
	key_queues_lock(&crew->account->keys, key);
}

static void unlock_keys(struct crew *crew, struct lessee *lessee)
{
	uint64_t key;

	while (queue_take(&lessee->keys, &key, sizeof key))
		key_queues_unlock(&crew->account->keys, key);
	queue_fini(&lessee->keys);
}

static void free_lessee(struct crew *crew, struct lessee *lessee)
{
	unlock_keys(crew, lessee);
	dropped_leases_fini(&lessee->awaited);
	memory_free(lessee);
}

static void remove_lessee(struct crew *crew, uint64_t key)
{
	struct lessee *lessee = number_table_remove(&crew->lessees, key);

	if (lessee == NULL)
		return;
	free_lessee(crew, lessee);
	crew_leases_store(crew);
}

void crew_leases_restore(struct crew *crew, msec now)
{
	struct bytes stored = buffer_bytes(&crew->account->lessees);

	for (size_t at = 0; at + sizeof(uint64_t) <= stored.size; at += sizeof(uint64_t)) {
		uint64_t key = bytes_get_be64(stored.data + at);

		if (!crew_is_ordered(crew) && !is_duration(key))
			member_roster_add_lost(&crew->roster, key);
		else if (number_table_get(&crew->lessees, key) == NULL)
			(void)add_lessee(crew, now, key);
	}
}

/* Returns the lessee of L6, or NULL. */
static struct lessee *find_waiter(const struct crew *crew)
{
	for (size_t i = 0; i < crew->lessees.count; i++) {
		struct lessee *lessee = crew->lessees.slot[i].value;

		if (is_duration(crew->lessees.slot[i].key) && lessee->member == NULL)
			return lessee;
	}
	return NULL;
}

/* L6 */
void crew_leases_wait_out(struct crew *crew, msec now, msec until)
{
	if (until <= now)
		return;
	for (size_t i = crew->lessees.count; i-- > 0;) {
		const struct lessee *lessee = crew->lessees.slot[i].value;

		if (is_duration(crew->lessees.slot[i].key) && lessee->member == NULL) {
			until = msec_max(until, lessee->expires_at);
			remove_lessee(crew, crew->lessees.slot[i].key);
		}
	}
	uint64_t key = (uint64_t)msec_max(until - now, STREAM_LEASE_TTL_MIN);

	if (number_table_get(&crew->lessees, key) == NULL)
		(void)add_lessee(crew, now, key);
	crew_leases_store(crew);
}

void crew_leases_wait_for_holders(struct crew *crew, msec now)
{
	bool was_waiting = find_waiter(crew) != NULL;

	crew_leases_wait_out(crew, now, lease_table_last_due(&crew->callers.leases));
	struct lessee *waiter = find_waiter(crew);

	if (waiter != NULL && !was_waiting)
		dropped_leases_init(&waiter->awaited, &crew->callers.leases);
}

void crew_leases_note_results(struct crew *crew, msec now, struct bytes leases)
{
	struct lessee *waiter = find_waiter(crew);

	if (waiter == NULL || waiter->awaited.count == 0)
		return;
	waiter->expires_at = dropped_leases_end(&waiter->awaited, leases);
	if (crew_attendance(crew) > 0)
		stream_timer_set(crew->producer->streams, &crew->timer, now);
}

void crew_leases_note_deletion(const struct crew *crew, msec now)
{
	struct queue *groups = &crew->producer->deleted_groups;
	struct deleted_group *oldest, expired;

	while ((oldest = queue_first(groups, sizeof *oldest)) != NULL && oldest->leases_expire_at <= now)
		(void)queue_take(groups, &expired, sizeof expired);
	if (crew->lessees.count == 0)
		return;
	struct deleted_group *deleted = queue_put(groups, sizeof *deleted);

	*deleted = (struct deleted_group){crew->account->name, now + MEMBER_LEASE_EXPIRY};
	TABLE_EACH (const struct lessee, lessee, &crew->lessees)
		deleted->leases_expire_at = msec_max(deleted->leases_expire_at, lessee->expires_at);
}

/* L5 */
void crew_leases_inherit(struct crew *crew, msec now)
{
	const struct queue *groups = &crew->producer->deleted_groups;
	const struct deleted_group *deleted = groups->item;

	for (size_t i = groups->first; crew_is_ordered(crew) && i < groups->count; i++) {
		if (now >= deleted[i].leases_expire_at || !id_equal(&deleted[i].name, &crew->account->name))
			continue;
		if (number_table_get(&crew->lessees, bytes_get_be64(group_lessees_unknown().data)) == NULL) {
			buffer_append(&crew->account->lessees, group_lessees_unknown());
			crew_leases_restore(crew, now);
		}
		if (deleted[i].leases_expire_at > now + MEMBER_LEASE_EXPIRY)
			crew_leases_wait_out(crew, now, deleted[i].leases_expire_at);
	}
}

void crew_leases_fini(struct crew *crew)
{
	for (size_t i = 0; i < crew->lessees.count; i++)
		free_lessee(crew, crew->lessees.slot[i].value);
	number_table_fini(&crew->lessees);
	member_roster_fini(&crew->roster);
}

size_t crew_leases_memory(const struct crew *crew)
{
	const struct lessee *waiter = find_waiter(crew);

	return (crew->lessees.count + crew->roster.entries.count) * LESSEE_SIZE + crew->commit.hosts.capacity +
		(waiter != NULL ? waiter->awaited.count * sizeof *waiter->awaited.lease : 0);
}

/* L7. A member whose key is reserved or in use gets a random one, under which it can never return. */
static void join_roster(struct subscription *worker)
{
	struct crew *crew = worker->crew;
	uint64_t key = worker->key, serial = ++crew->lessees_added;

	while (key <= STREAM_LEASE_TTL_MAX || (worker->roster_entry = member_roster_join(&crew->roster, key, serial)) == NULL)
		key = rng_next(&crew->producer->streams->keys);
	store_member(worker, key);
}

/* ERROR_REFUSED shows that the member's process has ended, which also ends its commands. */
static void leave_roster(struct subscription *worker, const struct departure *how)
{
	enum roster_departure drop = worker->held_count > 0 ? ROSTER_DROPS_WITH_RECORDS : ROSTER_DROPS_IDLE;
	bool has_ended = how->has_parted || how->reason == ERROR_REFUSED;

	member_roster_leave(&worker->crew->roster, worker->roster_entry, has_ended ? ROSTER_PARTS : drop);
	worker->roster_entry = NULL;
	crew_leases_store(worker->crew);
}

/* A member that has not reported yet counts as idle. */
void crew_leases_forget_lost(struct crew *crew)
{
	member_roster_forget_lost(&crew->roster);
	LIST_EACH_OF (struct subscription, worker, member_place, &crew->members)
		if (worker->roster_entry != NULL && worker->work == WORK_UNSAID)
			member_roster_report(worker->roster_entry, 0);
	crew_leases_store(crew);
}

void crew_lease_join(struct subscription *worker, msec now)
{
	struct crew *crew = worker->crew;
	struct lessee *lessee = number_table_get(&crew->lessees, worker->key);

	if (!crew_is_ordered(crew) && crew->producer->options.is_leader && worker->runs_commands)
		join_roster(worker);
	if (!crew_is_ordered(crew) || (lessee != NULL && lessee->member != NULL))
		return; /* a member with the key of another gets no lease */
	if (lessee == NULL) {
		lessee = add_lessee(crew, now, worker->key);
		lessee->has_reported = true;
		store_member(worker, worker->key);
	}
	lessee->expires_at = now + MEMBER_LEASE_EXPIRY;
	lessee->member = worker;
	worker->lessee = lessee;
}

void crew_lease_leave(struct subscription *worker, const struct departure *how)
{
	struct lessee *lessee = worker->lessee;

	if (worker->roster_entry != NULL)
		leave_roster(worker, how);
	if (lessee == NULL)
		return;
	worker->lessee = NULL;
	lessee->member = NULL;
	lessee->granted_until = 0;
	lessee->answer_at = MSEC_NEVER;
	LIST_EACH (node, &worker->held)
		lock_key(worker->crew, lessee, crew_record_of(node)->key_queue->key); /* L1 */
	if (how->has_parted || (lessee->has_reported && queue_is_empty(&lessee->keys)))
		remove_lessee(worker->crew, worker->key);
}

/*
 * If the record was last assigned to this member, no earlier record of its key has run since. Any other record must be
 * repeated, so that it follows the repeats of its predecessors.
 */
static void finish_carried(const struct subscription *worker, uint64_t offset)
{
	LIST_EACH (node, &worker->account->open) {
		struct open_record *record = open_record_of(node);

		if (record->offset < offset)
			continue;
		if (record->offset == offset && record->holder == worker->key && !record->is_held) {
			worker->crew->finished++;
			account_finish(worker->account, record);
		}
		return;
	}
}

void crew_lease_renew(struct subscription *worker, msec now, const struct stream_message *renew)
{
	struct crew *crew = worker->crew;
	struct lessee *lessee = worker->lessee;
	struct list *const runnable[] = {&crew->ready, &crew->suspects};
	struct bytes rest = renew->carried;
	struct carried_record carried;

	unlock_keys(crew, lessee);
	while (stream_wire_next_carried(&rest, &carried)) {
		if (carried.has_succeeded)
			finish_carried(worker, carried.offset);
		else
			lock_key(crew, lessee, carried.key);
	}
	for (size_t i = 0; i < 2 && !queue_is_empty(&lessee->keys); i++)
		LIST_EACH_SAFE (node, after, runnable[i])
			(void)key_queues_park(&crew->account->keys, crew_record_of(node));
	lessee->has_reported = true;
	lessee->expires_at = now + MEMBER_LEASE_EXPIRY;
	lessee->request = renew->grant.from;
	/* If this process was stopped, `now` may be older than the request. The next reading of the clock cannot be. */
	lessee->answer_at = now + 1;
}

static bool has_said_goodbye(const struct catalog *catalog, uint64_t key)
{
	struct id lowest = {};

	bytes_put_be64(lowest.byte, key);
	size_t at = peer_table_lower(&catalog->peers, &lowest);
	const struct entry *entry = at < catalog->peers.count ? peer_table_at(&catalog->peers, at)->entry : NULL;

	return entry != NULL && entry->is_goodbye && member_roster_key_of(&entry->card.peer) == key;
}

/* L8. A reserved key does not identify a single member. */
static void forget_departed(struct crew *crew)
{
	const struct catalog *catalog = crew->producer->streams->catalog;

	for (size_t i = crew->roster.entries.count; catalog != NULL && i-- > 0;) {
		struct roster_entry *entry = crew->roster.entries.slot[i].value;

		if (entry->state != ROSTER_LOST || entry->key <= STREAM_LEASE_TTL_MAX || !has_said_goodbye(catalog, entry->key))
			continue;
		member_roster_leave(&crew->roster, entry, ROSTER_PARTS);
		crew_leases_store(crew);
	}
}

void crew_leases_expire(struct crew *crew, msec now)
{
	forget_departed(crew);
	for (size_t i = crew->lessees.count; i-- > 0;) {
		const struct lessee *lessee = crew->lessees.slot[i].value;

		if (lessee->member == NULL && now >= lessee->expires_at)
			remove_lessee(crew, crew->lessees.slot[i].key);
	}
}

/* A member is not to blame for its silence while this process was stalled. Waiting longer is always safe. */
static void excuse_stall(struct crew *crew, msec now)
{
	for (size_t i = 0; now - crew->leases_checked_at >= STALL_MIN && i < crew->lessees.count; i++) {
		struct lessee *lessee = crew->lessees.slot[i].value;

		if (lessee->member != NULL)
			lessee->expires_at = now + MEMBER_LEASE_EXPIRY;
	}
	crew->leases_checked_at = now;
}

void crew_leases_close_silent(struct crew *crew, msec now, struct outbox *out)
{
	excuse_stall(crew, now);
	LIST_EACH_OF_SAFE (struct subscription, worker, member_place, &crew->members)
		if (worker->lessee != NULL && !worker->ended && now >= worker->lessee->expires_at)
			subscription_close(worker, now, (struct departure){.reason = ERROR_IDLE}, out);
}

static msec grantable(const struct crew *crew, msec now, const struct lessee *lessee)
{
	if (!crew->producer->options.is_leader)
		return MEMBER_LEASE_VALID;
	if (lessee->serial > crew->commit.lessees)
		return 0; /* L3 */
	return crew->commit.proven_at + MEMBER_LEASE_VALID - now; /* L4 */
}

msec crew_leases_grant(struct crew *crew, msec now, struct outbox *out)
{
	msec due = crew->lessees.count > 0 ? now + MEMBER_LEASE_RENEW_EVERY : MSEC_NEVER;

	excuse_stall(crew, now);
	TABLE_EACH (struct lessee, lessee, &crew->lessees) {
		struct subscription *member = lessee->member;
		msec duration = now >= lessee->answer_at ? grantable(crew, now, lessee) : 0;

		if (member != NULL && member->ended)
			continue;
		if (member != NULL && duration > GRANT_MIN) {
			lessee->granted_until = lessee->answer_at + duration;
			lessee->expires_at = now + MEMBER_LEASE_EXPIRY;
			lessee->answer_at = MSEC_NEVER;
			crew_report_reason(member, now, out);
			subscription_send(member, now,
				stream_wire_lease(&(struct lease_grant){lessee->request, duration, crew_standing(crew)}), out);
		}
		due = msec_min(due, now < lessee->answer_at ? lessee->answer_at : MSEC_NEVER);
		due = msec_min(due, lessee->expires_at);
	}
	return due;
}

/* L2 */
bool crew_leases_are_known(const struct crew *crew)
{
	for (size_t i = 0; crew_is_ordered(crew) && i < crew->lessees.count; i++)
		if (!((const struct lessee *)crew->lessees.slot[i].value)->has_reported)
			return false;
	return true;
}

uint64_t crew_leases_count_running(const struct crew *crew)
{
	uint64_t count = member_roster_count_unknown(&crew->roster);

	TABLE_EACH (const struct lessee, lessee, &crew->lessees)
		count += lessee->has_reported ? lessee->keys.count - lessee->keys.first : 1;
	return count;
}

void crew_leases_list_hosts(const struct crew *crew, char list[HOST_LIST_SIZE])
{
	struct bytes hosts = buffer_bytes(&crew->commit.hosts);

	TABLE_EACH (const struct roster_entry, entry, &crew->roster.entries)
		if (entry->state != ROSTER_PRESENT || entry->carried_links > 0)
			host_list_add(list, member_hosts_find(hosts, entry->key));
	for (size_t i = 0; i < crew->lessees.count; i++) {
		const struct lessee *lessee = crew->lessees.slot[i].value;

		if (!lessee->has_reported || !queue_is_empty(&lessee->keys))
			host_list_add(list, member_hosts_find(hosts, crew->lessees.slot[i].key));
	}
}

bool crew_lease_allows(const struct subscription *worker, msec now)
{
	if (worker->roster_entry != NULL) /* L7 */
		return worker->roster_entry->serial <= worker->crew->commit.lessees;
	return !crew_is_ordered(worker->crew) || (worker->lessee != NULL && now + GRANT_MIN <= worker->lessee->granted_until);
}
