/* pool_agent_store.c - one store in a turn: finds the input of pool_step, and carries out its action. */
#include "stores/pool/pool_agent_internal.h"

#include <string.h>

#include "core/base/memory.h"
#include "stores/pool/pool_log.h"
#include "stores/pool/pool_view.h"

/* ---- successors ---- */

static bool is_twin(const struct pool_agent *agent, const struct id *peer)
{
	for (size_t i = 0; i < POOL_TWINS_MAX; i++)
		if (id_equal(&agent->memory.twin[i], peer))
			return true;
	return false;
}

static void add_twin(struct pool_agent *agent, const struct id *peer)
{
	struct id *twin = agent->memory.twin;

	memmove(twin + 1, twin, (POOL_TWINS_MAX - 1) * sizeof *twin);
	twin[0] = *peer;
	agent->memory_disk.is_due = true;
}

/* A daemon takes at most one place in a live store, but confirms a destruction for all earlier keys of its host. */
static bool may_succeed(const struct pool_agent *agent, const struct pool_record *record, const struct pool_host *host)
{
	if (strcmp(host->name, agent->self.name) != 0 || id_equal(&host->peer, &agent->self.peer))
		return false;
	if (record->phase == POOL_DESTROYING)
		return host->state != POOL_HOST_REMOVED && host->state != POOL_HOST_DELETED;
	return host->state != POOL_HOST_LEAVING && pool_record_find(record, &agent->self.peer) == record->hosts;
}

/* A successor that needs a copy is a target like any other. */
static enum pool_obstacle obstacle_to_succeed(struct agent_pass *pass, const struct pool_record *record)
{
	if (record->phase == POOL_DESTROYING || number_table_get(&pass->agent->copies, record->generation))
		return OBSTACLE_NONE;
	return move_admit(pass->view->registry, record, &pass->agent->self.peer, &pass->inherited);
}

/* A key that has ever answered beside ours belongs to another daemon of this host, which may only be restarting. */
static size_t find_predecessor(struct agent_pass *pass, const struct pool_record *record)
{
	struct pool_agent *agent = pass->agent;
	size_t at = 0;

	while (at < record->hosts && !may_succeed(agent, record, &record->host[at]))
		at++;
	if (at == record->hosts)
		return POOL_HOSTS_MAX;
	const struct pool_host *host = &record->host[at];
	enum pool_presence presence = agent->ops->presence(agent->driver, &host->peer);

	if (presence == PEER_CONNECTED && !is_twin(agent, &host->peer))
		add_twin(agent, &host->peer);
	if (presence == PEER_CONNECTED || (is_twin(agent, &host->peer) && host->state != POOL_HOST_REMOVED))
		return POOL_HOSTS_MAX;
	enum pool_obstacle obstacle = obstacle_to_succeed(pass, record);

	if (obstacle != OBSTACLE_NONE && obstacle != OBSTACLE_DOWN) /* DOWN: the catalog has yet to list our own note */
		return POOL_HOSTS_MAX;
	agent->unsettled += record->phase == POOL_LIVE || record->phase == POOL_CHECKING;
	if (obstacle == OBSTACLE_NONE && presence == PEER_ABSENT &&
		pass->now >= msec_after(agent->first_read_at, POOL_SUCCESSOR_WAIT)) {
		agent->ops->announce_replaced(agent->driver, &host->peer);
		return at;
	}
	wake_at(agent, pass->now + RETRY_AFTER / 4);
	return POOL_HOSTS_MAX;
}

/* ---- one store ---- */

static void act(struct agent_pass *pass, enum pool_action action, struct pool_copy *copy, const struct pool_record *next)
{
	struct pool_agent *agent = pass->agent;

	if (action == ACTION_DISMISS && copy) {
		for (const struct pool_host *host = next->host; host < next->host + next->hosts; host++)
			if (!pool_host_stays(host) &&
				agent->ops->membership(agent->driver, copy->replica, &host->peer) == MEMBER_IS_SILENT_VOTER)
				agent->ops->dismiss(agent->driver, copy->replica, &host->peer);
		agent->read_at = pass->now + MOVE_POLL_EVERY;
	} else if (action == ACTION_FOUND || action == ACTION_JOIN) {
		struct pool_placement placement = {*next, action == ACTION_FOUND};

		pool_agent_new_copy(agent, &placement, COPY_CREATING)->disk.is_due = true;
	} else if (action == ACTION_FINALIZE && copy) {
		agent->ops->finalize(agent->driver, copy->replica);
		wake_at(agent, pass->now + POLL_EVERY);
	} else if (action == ACTION_ADD_SETTINGS && copy) {
		const struct pool_log log = agent->ops->inspect(agent->driver, copy->replica).log;
		const struct store_settings missing = pool_log_missing(&log, next, &copy->placement.record);

		agent->ops->add_settings(agent->driver, copy->replica, &missing);
		agent->read_at = pass->now + POLL_EVERY;
		wake_at(agent, agent->read_at);
	} else if (action == ACTION_WRITE) {
		registry_put(&pass->changes, pass->view->registry, next, IF_UNCHANGED);
	} else if (action == ACTION_BURY) {
		registry_bury(&pass->changes, tombstone_of(next));
	}
}

static void note_stray(struct agent_pass *pass, struct pool_copy *copy, bool is_stray)
{
	copy->stray_since = is_stray ? msec_min(copy->stray_since, pass->now) : MSEC_NEVER;
	if (is_stray && pass->now >= copy->stray_since + POOL_STRAY_AFTER)
		note_fault(pass->agent, POOL_FAULT_STRAY, &copy->placement.record.spec);
	else if (is_stray)
		wake_at(pass->agent, copy->stray_since + POOL_STRAY_AFTER);
}

/* No event tells that a copy is complete, or that a member has gone. */
static void watch_move(struct agent_pass *pass, const struct pool_copy *copy, struct step_input *input)
{
	struct pool_agent *agent = pass->agent;
	const struct pool_record *record = input->record;

	if (!record || (!pool_record_is_moving(record) && pool_record_find(record, &agent->self.peer) < record->hosts))
		return;
	for (size_t i = 0; i < record->hosts; i++)
		input->member[i] = agent->ops->membership(agent->driver, copy->replica, &record->host[i].peer);
	if (pool_record_count(record, POOL_HOST_LISTED) < record->hosts ||
		pool_record_find(record, &agent->self.peer) == record->hosts)
		wake_at(agent, pass->now + MOVE_POLL_EVERY);
}

/* No event tells that the report of a leader has ended. */
static bool watch_survivors(struct agent_pass *pass, const struct pool_record *record)
{
	const struct pool_view view = pool_view_look(pass->view->registry, NULL);
	bool has_survivor = pool_view_has_survivor(&view, record);

	if (has_survivor)
		wake_at(pass->agent, pass->now + POLL_EVERY);
	return has_survivor;
}

static void move_copy(struct pool_agent *agent, struct pool_copy *copy, enum pool_action action, const struct step_input *input)
{
	/* A handover changes the voters, which the leader must record. That must not cancel the handover. */
	bool continues = copy->handover != 0 && input->status.leads && action == ACTION_WRITE;
	uint8_t handover = action == ACTION_HAND_OVER || continues ? pool_log_replicas(input) : 0;

	agent->ops->set_floor(agent->driver, copy->replica, pool_step_floor(input));
	if (action == ACTION_DELETE_MOVED || action == ACTION_GIVE_UP) {
		copy->phase = COPY_CLOSING;
		copy->erasure = ERASE_MOVED;
		number_table_put(&agent->moved, input->stored->generation, agent);
	} else if (handover != copy->handover) {
		copy->handover = handover;
		agent->ops->hand_over(agent->driver, copy->replica, handover);
	}
}

/* One of `record` and `copy` may be NULL. */
static struct step_input find_input(struct agent_pass *pass, const struct pool_record *record, const struct pool_copy *copy)
{
	struct pool_agent *agent = pass->agent;
	const struct pool_record *any = record ? record : &copy->placement.record;
	const struct tombstone tombstone = pool_agent_find_tombstone(agent, any->generation);
	struct step_input input = {.self = &agent->self,
		.record = record,
		.has_tombstone = tombstone.generation != 0,
		.destruction = pool_agent_destruction_to_record(pass,
			tombstone.generation != 0 ? tombstone.destruction : DESTRUCTION_OF_UNUSED),
		.copy = number_table_get(&agent->moved, any->generation) ? STEP_MOVED_COPY : STEP_NO_COPY,
		.predecessor = record ? find_predecessor(pass, record) : POOL_HOSTS_MAX,
		.lacks_room = pass->view->lacks_room,
		.has_registry = pass->view->registry != NULL,
		.time = tombstones_next_time(&agent->memory.tombstones, pass->view->wall)};

	if (number_table_get(&agent->refused, any->generation))
		input.copy = STEP_REFUSED_COPY;
	if (copy) {
		input.copy = copy->phase == COPY_ERASED ? STEP_DELETED_COPY : STEP_HAS_COPY;
		input.stored = &copy->placement.record;
		input.voters = copy->voters;
		input.is_announced = copy->phase == COPY_HIDDEN &&
			!number_table_get(&agent->memory.unconfirmed, any->generation);
	}
	if (copy && copy->phase == COPY_OPEN) {
		const struct heir heir = pool_trust_heir(record);

		agent->ops->set_heir(agent->driver, copy->replica, &heir);
		input.status = agent->ops->inspect(agent->driver, copy->replica);
		input.maturity = pool_step_maturity(copy->maturity, &input);
		input.has_outlasted_record = pool_log_is_behind_record(&input) &&
			pass->now >= msec_after(copy->behind_since, POOL_DEPOSED_WITHIN);
		watch_move(pass, copy, &input);
	}
	/* A leader that still runs from its serve line publishes no report. */
	if (pass->view->registry && (input.maturity == COPY_IS_NEW || (record && is_move_target(agent, record))))
		input.is_led = input.status.progress != REPLICA_IS_OFFLINE || move_is_led(pass->view->registry, any);
	input.has_survivor = record && record->phase == POOL_DESTROYING && watch_survivors(pass, record);
	return input;
}

static void refuse_store(struct agent_pass *pass, uint64_t generation)
{
	const msec until = pass->now + POOL_REFUSED_FOR;

	memory_free(number_table_remove(&pass->agent->refused, generation));
	number_table_put(&pass->agent->refused, generation, memory_copy(&until, sizeof until));
}

/* No event tells that an outdated copy has caught up. */
static void review_trust(struct agent_pass *pass, struct pool_copy *copy, const struct step_input *input)
{
	struct pool_agent *agent = pass->agent;

	copy->was_recovered |= input->status.is_just_recovered;
	bool awaits_read = agent->first_read_at == MSEC_NEVER && !copy->was_recovered;

	if (input->status.progress == REPLICA_IS_COMPLETE && !input->status.is_sole_voter)
		copy->commit = (struct pool_commit){0}; /* it is current, so a higher index was that of a fork */
	pool_trust_note_commit(&copy->commit, input->record);
	bool is_outdated = pool_trust_is_outdated(&copy->commit, &input->status);

	agent->ops->set_sole_voter(agent->driver, copy->replica,
		awaits_read || is_outdated ? SOLE_VOTER_WAITS : SOLE_VOTER_LEADS);
	if (awaits_read && input->status.is_sole_voter && !is_outdated)
		pool_agent_note_unchecked(pass, copy);
	if (is_outdated || input->status.rival == RIVAL_IS_HEIR) {
		pool_agent_note_suspect(pass, copy, is_outdated ? POOL_FAULT_OUTDATED : POOL_FAULT_RECOVERED,
			POOL_OUTDATED_AFTER);
		wake_at(agent, pass->now + RETRY_AFTER);
	} else {
		copy->suspect_since = MSEC_NEVER;
	}
}

static void watch_record(struct agent_pass *pass, struct pool_copy *copy, const struct step_input *input)
{
	copy->behind_since = pool_log_is_behind_record(input) ? msec_min(copy->behind_since, pass->now) : MSEC_NEVER;
	if (!input->has_outlasted_record)
		wake_at(pass->agent, msec_after(copy->behind_since, POOL_DEPOSED_WITHIN));
}

/* No event tells that a new copy is complete, or that its store has a leader again, so that it may go for lack of room. */
static void watch_maturity(struct agent_pass *pass, struct pool_copy *copy, enum pool_maturity maturity)
{
	copy->maturity = maturity;
	if (maturity != COPY_IS_NEW)
		return;
	pass->agent->new_copies++;
	wake_at(pass->agent, pass->now + (pass->view->lacks_room ? POLL_EVERY : MOVE_POLL_EVERY));
}

/* The part of an action that needs no read of the registry. copy: NULL only if the input has a record. */
static void act_on_copy(struct agent_pass *pass, enum pool_action action, struct pool_copy *copy,
	const struct step_input *input)
{
	struct pool_agent *agent = pass->agent;
	const struct pool_record *any = input->record ? input->record : input->stored;

	if (copy && copy->phase == COPY_OPEN) {
		copy->last_seen.history = input->status.history;
		copy->last_seen.leads = input->status.leads;
		pool_agent_watch_log(agent, pass->now, copy, &input->status);
		watch_maturity(pass, copy, input->maturity);
	}
	if (action == ACTION_GIVE_UP)
		refuse_store(pass, any->generation);
	if (action == ACTION_DELETE)
		pool_agent_delete_copy(agent, copy, input);
	else if (copy && copy->phase <= COPY_OPEN)
		pool_agent_refresh_placement(agent, copy, input);
	if (copy && copy->phase == COPY_OPEN) {
		review_trust(pass, copy, input);
		watch_record(pass, copy, input);
		move_copy(agent, copy, action, input);
	}
	if (copy)
		note_stray(pass, copy,
			action == ACTION_REPORT && copy->phase <= COPY_OPEN && copy->suspect_since == MSEC_NEVER &&
				agent->first_read_at != MSEC_NEVER && pass->view->registry);
}

void pool_agent_step_store(struct agent_pass *pass, const struct pool_record *record, struct pool_copy *copy)
{
	struct pool_agent *agent = pass->agent;
	const struct step_input input = find_input(pass, record, copy);
	struct pool_record next;
	enum pool_action action = pool_step(&input, &next);

	act_on_copy(pass, action, copy, &input);
	if (action > ACTION_DELETE && agent->access == REGISTRY_FRESH)
		act(pass, action, copy, &next);
	else if (action > ACTION_DELETE)
		pass->needs_read = true;
	agent->refusals += record && is_move_target(agent, record) && number_table_get(&agent->refused, record->generation);
	agent->unsettled += action == ACTION_JOIN && is_needed_here(agent, &next);
}
