/* pool_sim_group.c - elections, replication and changes of voters in the stores of pool_sim.h. Every entry commits at once. */
#include <string.h>

#include "consensus/lineage/lineage_id.h"
#include "core/base/memory.h"
#include "tests/sim/pool_sim.h"

#define POOL_SIM_EACH_FOLLOWER(each, host, n) \
	POOL_SIM_EACH_HOST (each, (host)->sim) \
		if (each->replica[n].leader == (host))

bool pool_log_contains(const struct sim_entry *last, const struct sim_entry *entry)
{
	while (entry && last && last->index > entry->index)
		last = last->parent;
	return !entry || last == entry;
}

bool pool_log_has_voter(const struct sim_entry *last, uint64_t incarnation)
{
	for (size_t i = 0; last && i < last->voters; i++)
		if (last->voter[i].incarnation == incarnation)
			return true;
	return false;
}

static struct sim_entry *last_of(const struct sim_pool_host *host, size_t n)
{
	return host->disk.directory[n].last;
}

static bool votes_in(const struct sim_pool_host *host, size_t n, const struct sim_entry *entry)
{
	return last_of(host, n) && pool_log_has_voter(entry, host->disk.directory[n].incarnation);
}

bool pool_group_is_member(const struct sim_pool_host *host, size_t n)
{
	return host->replica[n].is_open;
}

bool pool_group_leads(const struct sim_pool_host *host, size_t n)
{
	return host->replica[n].leader == host;
}

static bool conflicts(const struct sim_pool_host *host, const struct sim_pool_host *other, size_t n)
{
	const struct sim_entry *ours = last_of(host, n), *theirs = last_of(other, n);

	if (!pool_sim_reaches(host, other) || !pool_group_is_member(other, n))
		return false;
	/* An old history that has kept its leader is another one, even without an entry since the recovery. */
	if (ours && theirs && !id_equal(&ours->history, &theirs->history) && host->replica[n].leader &&
		other->replica[n].leader && host->replica[n].leader != other->replica[n].leader)
		return true;
	return !pool_log_contains(ours, theirs) && !pool_log_contains(theirs, ours);
}

bool pool_group_is_split(const struct sim_pool_host *host, size_t n)
{
	POOL_SIM_EACH_HOST (other, host->sim)
		if (conflicts(host, other, n))
			return true;
	return false;
}

static bool is_of_heir(const struct sim_pool_host *host, const struct heir *heir)
{
	for (size_t i = 0; i < heir->hosts; i++)
		if (id_equal(&heir->host[i], &host->disk.key))
			return true;
	return false;
}

bool pool_group_has_heir(const struct sim_pool_host *host, size_t n)
{
	const struct sim_entry *last = last_of(host, n);
	const struct heir *recorded = &host->replica[n].heir;

	if (!last || !host->sim->store[n].recovery)
		return false;
	bool is_claimed = lineage_id_descends_from(&recorded->lineage, &last->history);

	POOL_SIM_EACH_HOST (other, host->sim) {
		if (!pool_sim_reaches(host, other) || !pool_group_is_member(other, n) || !last_of(other, n))
			continue;
		if (lineage_id_descends_from(&last_of(other, n)->history, &last->history))
			return true;
		is_claimed &= !is_of_heir(other, recorded) || !id_equal(&last_of(other, n)->history, &last->history);
	}
	return is_claimed;
}

struct sim_pool_host *pool_group_trunk_leader(struct pool_sim *sim, size_t n)
{
	POOL_SIM_EACH_HOST (host, sim)
		if (pool_group_leads(host, n) && last_of(host, n) == sim->store[n].head && !pool_group_has_heir(host, n))
			return host;
	return NULL;
}

/* ---- the log ---- */

static struct sim_entry next_entry(const struct sim_pool_host *leader, size_t n)
{
	struct sim_entry *last = last_of(leader, n), entry = last ? *last : (struct sim_entry){.store = n};

	entry.parent = last;
	entry.index++;
	entry.is_recovery = false;
	return entry;
}

static void set_last(struct sim_pool_host *host, struct sim_entry *last)
{
	struct sim_directory *directory = &host->disk.directory[last->store];

	if (directory->last != last)
		directory->written_at = host->sim->now;
	directory->last = last;
}

/* A replica stores the entries before it finds that it cannot apply them. */
static void catch_up(struct sim_pool_host *host, struct sim_entry *last)
{
	struct sim_directory *directory = &host->disk.directory[last->store];
	bool has_grown = directory->last && !pool_size_fits(last->size, directory->last->size);

	set_last(host, last);
	if (has_grown && !pool_sim_has_room(host, last->store, last->size))
		pool_daemon_outgrow(host, last->store, last->size);
	directory->is_restored &= last != host->sim->store[last->store].head;
}

static struct sim_entry *add_entry(struct pool_sim *sim, const struct sim_entry *content)
{
	struct sim_store *store = &sim->store[content->store];
	struct sim_entry *entry = memory_copy(content, sizeof *content);

	entry->older = store->newest;
	store->newest = entry;
	return entry;
}

static void append(struct sim_pool_host *leader, const struct sim_entry *content)
{
	size_t n = content->store;
	struct sim_entry *entry = add_entry(leader->sim, content);

	pool_oracle_on_entry(leader, entry);
	POOL_SIM_EACH_FOLLOWER (host, leader, n) {
		if (host == leader || !entry->parent)
			set_last(host, entry);
		else if (last_of(host, n))
			catch_up(host, entry);
	}
}

static void add_voter(struct sim_entry *entry, struct sim_voter voter)
{
	if (entry->voters < POOL_REPLICAS_MAX)
		entry->voter[entry->voters++] = voter;
}

static struct sim_voter voter_of(const struct sim_pool_host *host, size_t n)
{
	return (struct sim_voter){host->disk.directory[n].incarnation, host->disk.key};
}

static void append_voters(struct sim_pool_host *leader, struct sim_entry *entry)
{
	entry->configuration = entry->index;
	entry->digest = ++leader->sim->serial;
	append(leader, entry);
	leader->replica[entry->store].dismissed = 0;
	pool_sim_trace(leader, "changes the voters", entry->store);
	POOL_SIM_EACH_FOLLOWER (host, leader, entry->store)
		pool_agent_wake(&host->agent, host->sim->now);
}

static void append_settings(struct sim_pool_host *leader, size_t n, const struct store_settings *edit)
{
	struct sim_entry entry = next_entry(leader, n);

	store_settings_apply(&entry.settings, edit);
	entry.edited = entry.index;
	append(leader, &entry);
	pool_sim_trace(leader, "changes the settings", n);
	POOL_SIM_EACH_FOLLOWER (host, leader, n)
		pool_agent_wake(&host->agent, host->sim->now);
}

/* ---- elections ---- */

static void set_leader(struct sim_pool_host *host, size_t n, struct sim_pool_host *leader)
{
	if (host->replica[n].leader != leader)
		pool_agent_wake(&host->agent, host->sim->now);
	host->replica[n].leader = leader;
}

static bool may_follow(const struct sim_pool_host *host, const struct sim_pool_host *leader, size_t n)
{
	return pool_group_is_member(host, n) && pool_sim_reaches(leader, host) &&
		(!host->replica[n].leader || host->replica[n].leader == leader) &&
		pool_log_contains(last_of(leader, n), last_of(host, n));
}

static size_t count_votes(const struct sim_pool_host *leader, size_t n, const struct sim_entry *entry)
{
	size_t votes = 0;

	POOL_SIM_EACH_HOST (host, leader->sim)
		votes += votes_in(host, n, entry) && may_follow(host, leader, n);
	return votes;
}

static bool has_majority(const struct sim_pool_host *host, size_t n)
{
	const struct sim_entry *last = last_of(host, n);

	if (!pool_group_is_member(host, n) || !votes_in(host, n, last))
		return false;
	return last->voters == 1 ? host->replica[n].sole_voter == SOLE_VOTER_LEADS
				 : count_votes(host, n, last) > last->voters / 2;
}

static void gather_followers(struct sim_pool_host *leader, size_t n)
{
	POOL_SIM_EACH_HOST (host, leader->sim)
		if (may_follow(host, leader, n))
			set_leader(host, n, leader);
}

static void campaign(struct sim_pool_host *host, size_t n)
{
	if (host->replica[n].leader || !has_majority(host, n))
		return;
	struct sim_entry entry = next_entry(host, n);

	gather_followers(host, n);
	pool_sim_trace(host, "leads", n);
	pool_oracle_on_election(host, n);
	append(host, &entry);
}

static struct id unique_id(struct pool_sim *sim)
{
	struct id id = {{0}};

	bytes_put_be64(id.byte, ++sim->serial);
	return id;
}

static void bootstrap(struct sim_pool_host *host, size_t n)
{
	struct sim_entry entry = next_entry(host, n);
	size_t founders = 0;

	POOL_SIM_EACH_HOST (other, host->sim) {
		if (!pool_sim_reaches(host, other) || !pool_group_is_member(other, n))
			continue;
		if (last_of(other, n))
			return;
		founders += other->replica[n].may_bootstrap;
	}
	if (founders < host->sim->store[n].spec.replicas)
		return;
	POOL_SIM_EACH_HOST (other, host->sim)
		if (pool_sim_reaches(host, other) && other->replica[n].may_bootstrap) {
			add_voter(&entry, voter_of(other, n));
			set_leader(other, n, host);
		}
	const struct id random = unique_id(host->sim);

	entry.history = lineage_id_new(&random, (msec)host->sim->serial);
	pool_oracle_on_election(host, n);
	append_voters(host, &entry);
}

void pool_group_recover(struct sim_pool_host *host, size_t n)
{
	struct sim_entry entry = next_entry(host, n);
	struct sim_directory *directory = &host->disk.directory[n];
	const struct id random = unique_id(host->sim);

	pool_sim_crash(host);
	directory->incarnation = entry.digest = ++host->sim->serial;
	entry.history = lineage_id_fork(&random, &(struct lineage_point){entry.history, entry.writes, {{0}}});
	entry.configuration = entry.index;
	entry.is_recovery = true;
	entry.voters = 0;
	add_voter(&entry, voter_of(host, n));
	set_last(host, add_entry(host->sim, &entry));
	directory->is_restored = false;
	pool_sim_trace(host, "is recovered", n);
	pool_oracle_on_recovery(host, directory->last);
	pool_sim_start(host);
	host->sim->tally.recoveries++;
}

/* A sole voter campaigns before any leader can reach it. */
static void elect(struct pool_sim *sim, size_t n)
{
	POOL_SIM_EACH_HOST (host, sim)
		if (pool_group_leads(host, n) && !has_majority(host, n))
			set_leader(host, n, NULL);
	POOL_SIM_EACH_HOST (host, sim) {
		const struct sim_pool_host *leader = host->replica[n].leader;

		if (leader && (!pool_group_leads(leader, n) || !may_follow(host, leader, n)))
			set_leader(host, n, NULL);
	}
	POOL_SIM_EACH_HOST (host, sim)
		if (last_of(host, n) && last_of(host, n)->voters == 1)
			campaign(host, n);
	POOL_SIM_EACH_HOST (host, sim)
		if (pool_group_leads(host, n))
			gather_followers(host, n);
	POOL_SIM_EACH_HOST (host, sim) {
		if (host->replica[n].may_bootstrap && !last_of(host, n))
			bootstrap(host, n);
		campaign(host, n);
	}
}

/* ---- the leader ---- */

static bool is_eligible(const struct sim_pool_host *host, size_t n)
{
	return last_of(host, n) && pool_group_is_member(host, n) && !host->replica[n].is_observer;
}

static bool is_present(const struct sim_pool_host *leader, size_t n, const struct sim_voter *voter)
{
	POOL_SIM_EACH_FOLLOWER (host, leader, n)
		if (host->disk.directory[n].incarnation == voter->incarnation && last_of(host, n) &&
			pool_group_is_member(host, n))
			return true;
	return false;
}

/* Like the autopilot: the voters that are present, standbys in place of the silent ones, and the largest odd number. */
static void choose_voters(struct sim_pool_host *leader, size_t n)
{
	const struct sim_entry *last = last_of(leader, n);
	struct sim_entry next = next_entry(leader, n);
	size_t kept = 0;

	next.voters = 0;
	for (size_t standbys = 0; standbys < 2; standbys++)
		POOL_SIM_EACH_FOLLOWER (host, leader, n)
			if (is_eligible(host, n) && votes_in(host, n, last) != (standbys == 1))
				add_voter(&next, voter_of(host, n));
	for (size_t i = 0; i < last->voters && next.voters < last->voters; i++)
		if (!is_present(leader, n, &last->voter[i]) && !(leader->replica[n].dismissed & 1U << i))
			add_voter(&next, last->voter[i]);
	if (next.voters == 0)
		return;
	next.voters -= next.voters % 2 == 0;
	if (next.voters < last->voters && next.voters < leader->replica[n].floor)
		return;
	for (size_t i = 0; i < next.voters; i++)
		kept += pool_log_has_voter(last, next.voter[i].incarnation);
	if ((kept != next.voters || next.voters != last->voters) && count_votes(leader, n, &next) > next.voters / 2)
		append_voters(leader, &next);
}

/* Returns NULL if the host's leader has ended, or is out of reach. */
static const struct sim_pool_host *leader_of(const struct sim_pool_host *host, size_t n)
{
	const struct sim_pool_host *leader = host->replica[n].leader;

	return leader && pool_group_leads(leader, n) && may_follow(host, leader, n) && has_majority(leader, n) ? leader : NULL;
}

static size_t count_successors(const struct sim_pool_host *host, const struct sim_pool_host *leader, size_t n)
{
	size_t others = 0;

	POOL_SIM_EACH_FOLLOWER (other, leader, n)
		others += other != host && is_eligible(other, n);
	return others;
}

/* Like group_drain_state. */
enum drain_state pool_group_drain_state(const struct sim_pool_host *host, size_t n, bool is_forced)
{
	const struct sim_pool_host *leader = leader_of(host, n);
	const struct sim_entry *last = last_of(host, n);

	if (!last)
		return DRAIN_DONE;
	if (pool_group_is_split(host, n))
		return DRAIN_CONFLICT;
	if (!leader)
		return DRAIN_NO_LEADER;
	size_t others = count_successors(host, leader, n);

	if (others == 0)
		return leader == host && last->voters == 1 && last->writes == 0 ? DRAIN_DONE : DRAIN_ONLY_COPY;
	if (others < 3 && !is_forced)
		return DRAIN_ONE_VOTER;
	return votes_in(host, n, last) || last != last_of(leader, n) ? DRAIN_MOVING : DRAIN_DONE;
}

/* Like group_handover_turn. */
bool pool_group_hand_over(struct sim_pool_host *host, size_t n, uint8_t voters)
{
	const struct sim_pool_host *leader = leader_of(host, n);
	struct sim_replica *replica = &host->replica[n];
	const struct sim_entry *last = last_of(host, n);

	if (!last || !leader || last != last_of(leader, n))
		return !last;
	bool are_all_up = count_votes(leader, n, last) == last->voters;

	if (replica->is_observer && !votes_in(host, n, last) && are_all_up && last->voters >= voters)
		return true;
	replica->is_observer = count_successors(host, leader, n) >= voters && (!replica->is_observer || are_all_up);
	return false;
}

static void replicate(const struct sim_pool_host *leader, struct sim_pool_host *host, size_t n)
{
	struct sim_entry *last = last_of(leader, n);

	if (!pool_group_is_member(host, n) || (!last_of(host, n) && host->is_disk_full))
		return;
	enum sim_fetch fetch = last_of(host, n) ? FETCH_IS_DONE : pool_sim_fetch(host, n, last->size);

	if (fetch == FETCH_LACKS_ROOM)
		pool_daemon_outgrow(host, n, last->size);
	if (fetch != FETCH_IS_DONE)
		return;
	if (last_of(host, n) != last)
		pool_agent_wake(&host->agent, host->sim->now);
	catch_up(host, last);
}

/* The operator keeps the trunk. The other members archive their logs, and join again. */
static void resolve_conflict(struct sim_pool_host *leader, size_t n)
{
	POOL_SIM_EACH_HOST (host, leader->sim) {
		if (!conflicts(leader, host, n))
			continue;
		pool_sim_trace(host, "is discarded", n);
		catch_up(host, last_of(leader, n));
		host->disk.directory[n].incarnation = ++host->sim->serial;
		set_leader(host, n, NULL);
		pool_agent_wake(&leader->agent, host->sim->now);
	}
}

static void lead(struct sim_pool_host *leader, size_t n)
{
	struct sim_replica *replica = &leader->replica[n];

	POOL_SIM_EACH_FOLLOWER (host, leader, n)
		replicate(leader, host, n);
	if (replica->must_finalize && last_of(leader, n)->writes == 0 && !last_of(leader, n)->is_final) {
		struct sim_entry entry = next_entry(leader, n);

		entry.is_final = true;
		append(leader, &entry);
	}
	replica->must_finalize = false;
	replica->added.named &= ~last_of(leader, n)->settings.named;
	if (replica->added.named != 0)
		append_settings(leader, n, &replica->added);
	choose_voters(leader, n);
	if (last_of(leader, n) == leader->sim->store[n].head && pool_group_is_split(leader, n) &&
		pool_sim_chance(leader->sim, 3))
		resolve_conflict(leader, n);
}

void pool_group_turn(struct pool_sim *sim, size_t n)
{
	size_t open = 0;

	POOL_SIM_EACH_HOST (host, sim)
		open += host->replica[n].is_open;
	if (open > 0)
		elect(sim, n);
	POOL_SIM_EACH_HOST (host, sim)
		if (open > 0 && pool_group_leads(host, n) && has_majority(host, n))
			lead(host, n);
	pool_oracle_on_turn(sim, n);
}

/* ---- clients ---- */

/* Returns the leader that this member follows, or NULL if a command would be refused. */
static struct sim_pool_host *find_leader(struct sim_pool_host *client, size_t n)
{
	pool_group_turn(client->sim, n);
	struct sim_pool_host *leader = client->replica[n].leader;

	if (!leader || !pool_group_leads(leader, n) || !has_majority(leader, n) || last_of(leader, n)->is_final)
		return NULL;
	bool redirects = pool_group_has_heir(leader, n);

	client->sim->tally.redirected += redirects;
	return redirects ? NULL : leader;
}

uint64_t pool_group_edit(struct sim_pool_host *client, size_t n, const struct store_settings *edit)
{
	struct sim_pool_host *leader = find_leader(client, n);

	if (!leader)
		return 0;
	append_settings(leader, n, edit);
	return last_of(leader, n)->index;
}

void pool_group_write(struct sim_pool_host *client, size_t n, enum sim_write kind)
{
	struct sim_pool_host *leader = find_leader(client, n);

	if (!leader)
		return;
	struct sim_entry entry = next_entry(leader, n);

	entry.writes++;
	if (kind == WRITE_LARGE)
		entry.size = pool_size_sum(entry.size, pool_sim_draw_growth(client->sim, entry.parent));
	pool_sim_trace(leader, "confirms a write", n);
	append(leader, &entry);
}
