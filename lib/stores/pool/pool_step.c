/* pool_step.c - see pool_step.h. */
#include "stores/pool/pool_step.h"

#include <string.h>

#include "stores/pool/pool_log.h"
#include "stores/pool/pool_trust.h"

static enum pool_action set_phase(const struct step_input *input, enum pool_phase phase, struct pool_record *next)
{
	next->phase = phase;
	next->changed_at = input->time;
	next->destruction = phase == POOL_DESTROYING ? input->destruction : DESTRUCTION_FORCED;
	return ACTION_WRITE;
}

static enum pool_action step_destroyed(const struct step_input *input, struct pool_record *next)
{
	if (input->copy == STEP_HAS_COPY)
		return ACTION_DELETE;
	if (!input->record)
		return ACTION_KEEP;
	if (next->phase != POOL_DESTROYING) { /* the registry was rolled back, so the store may have continued */
		(void)set_phase(input, POOL_DESTROYING, next);
		next->destruction = DESTRUCTION_OF_UNUSED;
		return ACTION_WRITE;
	}
	size_t own = pool_record_find(next, &input->self->peer);
	enum pool_action action = ACTION_KEEP;

	if (own < next->hosts && next->host[own].state != POOL_HOST_DELETED) {
		/* There may be a directory whose record is damaged. That of an adopted store may hold a later, served one. */
		if (input->copy != STEP_DELETED_COPY && !next->is_adopted)
			return ACTION_DELETE;
		next->host[own].state = POOL_HOST_DELETED;
		next->host[own].voters = input->voters;
		action = ACTION_WRITE;
	} else if (input->predecessor < next->hosts && next->host[input->predecessor].state != POOL_HOST_DELETED &&
		next->host[input->predecessor].state != POOL_HOST_REMOVED) {
		next->host[input->predecessor].state = POOL_HOST_REMOVED;
		action = ACTION_WRITE;
	}
	return pool_record_is_destroyed(next) && !input->has_survivor ? ACTION_BURY : action;
}

/* A destruction that has lost its record can only continue with a new one, and a closed store has no leader to write it. */
static enum pool_action step_unregistered(const struct step_input *input, struct pool_record *next)
{
	if (input->copy != STEP_HAS_COPY)
		return ACTION_KEEP;
	if (!input->status.leads && !input->is_announced)
		return ACTION_REPORT;
	*next = *input->stored;
	next->heir = next->heir_leader = (struct id){{0}}; /* that history may have been discarded since */
	(void)pool_log_step(input, next); /* the placement may have older ones than the log */
	return set_phase(input, POOL_LIVE, next);
}

/* The group's own check does not know which members stay, so two that leave at once would rely on each other. */
static bool has_successors(const struct step_input *input)
{
	size_t sound = 0;

	for (size_t i = 0; i < input->record->hosts; i++)
		sound += input->record->host[i].state == POOL_HOST_LISTED && input->member[i] == MEMBER_IS_SOUND;
	return sound >= pool_log_replicas(input);
}

/* Two replicas that leave at once would pass a vote to each other forever, so they take turns. */
static bool awaits_turn(const struct step_input *input)
{
	const struct pool_record *record = input->record;

	for (size_t i = 0; i < pool_record_find(record, &input->self->peer); i++)
		if (record->host[i].state == POOL_HOST_LEAVING && record->host[i].line == LINE_NONE &&
			input->member[i] >= MEMBER_IS_IMPAIRED)
			return true;
	return false;
}

/* waiting: the action while the other hosts are not ready. */
static enum pool_action step_departing(const struct step_input *input, enum pool_action waiting)
{
	if (input->copy != STEP_HAS_COPY)
		return ACTION_KEEP;
	if (input->status.departure >= DEPARTURE_UNDER_WAY)
		return input->status.departure == DEPARTURE_DONE ? ACTION_DELETE_MOVED : ACTION_HAND_OVER;
	if (input->status.has_line) /* it would serve the store again */
		return ACTION_REPORT;
	if (awaits_turn(input))
		return ACTION_KEEP;
	return has_successors(input) ? ACTION_HAND_OVER : waiting;
}

/* For the store's leader: updates the copy of its settings, or removes a departed host from the record. */
static enum pool_action step_leader(const struct step_input *input, struct pool_record *next)
{
	enum pool_action action = pool_log_step(input, next);

	if (action != ACTION_KEEP)
		return action;
	for (size_t i = 0; i < next->hosts; i++) {
		struct pool_host *host = &next->host[i];

		if (pool_host_stays(host))
			continue;
		if (input->member[i] == MEMBER_IS_SILENT_VOTER && has_successors(input))
			return ACTION_DISMISS;
		if (input->member[i] == MEMBER_IS_GONE) {
			memmove(host, host + 1, (--next->hosts - i) * sizeof *host);
			return ACTION_WRITE;
		}
	}
	return ACTION_KEEP;
}

static bool is_too_large(const struct replica_status *status)
{
	return status->fitness == REPLICA_LACKS_ROOM && status->has_no_vote;
}

/* A copy that has already got a vote is a replica like the others, so it stays. */
static bool must_go(const struct step_input *input)
{
	return is_too_large(&input->status) || (input->lacks_room && input->status.has_no_vote);
}

static enum pool_action step_joining(const struct step_input *input, struct pool_host *own)
{
	if (input->copy != STEP_HAS_COPY && input->copy != STEP_DELETED_COPY)
		return input->lacks_room ? ACTION_GIVE_UP : ACTION_JOIN;
	if (must_go(input))
		return input->is_led ? ACTION_GIVE_UP : ACTION_KEEP;
	if (input->status.progress != REPLICA_IS_COMPLETE)
		return ACTION_KEEP;
	own->state = POOL_HOST_LISTED;
	return ACTION_WRITE;
}

static enum pool_action step_unlisted(const struct step_input *input, struct pool_record *next)
{
	if (input->predecessor >= next->hosts && input->status.progress == REPLICA_IS_COMPLETE &&
		next->hosts < POOL_HOSTS_MAX &&
		pool_record_count_staying(next) < next->spec.replicas) { /* the store needs this copy */
		next->host[next->hosts] = (struct pool_host){.peer = input->self->peer};
		memcpy(next->host[next->hosts++].name, input->self->name, sizeof input->self->name);
		return ACTION_WRITE;
	}
	if (input->predecessor >= next->hosts && is_too_large(&input->status) && !pool_record_is_moving(next))
		return ACTION_DELETE_MOVED;
	if (input->predecessor >= next->hosts)
		return step_departing(input, ACTION_REPORT);
	struct pool_host *host = &next->host[input->predecessor];

	host->peer = input->self->peer;
	host->run = 0;
	if (host->state == POOL_HOST_REMOVED)
		host->state = POOL_HOST_LISTED;
	return ACTION_WRITE;
}

/* Updates one fact that only the host itself knows. Returns false if all are current. */
static bool update_own_host(const struct step_input *input, struct pool_host *own)
{
	enum pool_line line = input->status.has_line ? LINE_IGNORED : LINE_NONE;
	bool is_released = input->status.departure == DEPARTURE_RELEASED;

	if (strcmp(own->name, input->self->name) != 0) {
		memcpy(own->name, input->self->name, sizeof own->name);
		return true;
	}
	/* An open copy without a history counts too, or the line of a lost disk would block `destroy` forever. */
	if ((input->status.has_history || input->status.has_no_vote) && own->line != line) {
		own->line = line;
		return true;
	}
	if (!input->has_registry || own->is_released == is_released)
		return false;
	own->is_released = is_released;
	return true;
}

enum pool_maturity pool_step_maturity(enum pool_maturity before, const struct step_input *input)
{
	const struct replica_status *status = &input->status;

	if (before == COPY_IS_UNINSPECTED && status->has_history)
		return COPY_IS_ESTABLISHED;
	if (before == COPY_IS_UNINSPECTED)
		return status->has_no_vote && !status->has_line && status->fitness == REPLICA_IS_FIT ? COPY_IS_NEW : before;
	if (status->has_history && (!status->has_no_vote || (status->progress == REPLICA_IS_COMPLETE && !must_go(input))))
		return COPY_IS_ESTABLISHED;
	return before;
}

uint8_t pool_step_floor(const struct step_input *input)
{
	const struct pool_record *record = input->record;

	if (!record || pool_record_count(record, POOL_HOST_LEAVING) == 0 ||
		pool_record_count(record, POOL_HOST_LISTED) < record->spec.replicas)
		return 0;
	return record->spec.replicas;
}

enum pool_action pool_step(const struct step_input *input, struct pool_record *next)
{
	if (input->record)
		*next = *input->record;
	if (input->has_tombstone || (input->record && next->phase == POOL_DESTROYING))
		return step_destroyed(input, next);
	if (input->status.rival == RIVAL_IS_HEIR)
		return ACTION_KEEP;
	if (input->maturity == COPY_IS_NEW && must_go(input) && input->is_led)
		return ACTION_GIVE_UP;
	if (!input->record)
		return step_unregistered(input, next);
	if (input->status.is_final && pool_trust_is_of_record(input))
		return set_phase(input, POOL_DESTROYING, next);
	bool seems_unused = input->status.leads && next->phase == POOL_CHECKING && input->status.is_unused;

	if (seems_unused && pool_trust_may_finalize(input))
		return ACTION_FINALIZE;
	if (input->status.leads && next->phase != POOL_LIVE && !seems_unused)
		return set_phase(input, POOL_LIVE, next);
	enum pool_action action = input->status.leads ? step_leader(input, next) : ACTION_KEEP;
	size_t own = pool_record_find(next, &input->self->peer);

	if (action != ACTION_KEEP)
		return action;
	if (own == next->hosts)
		return step_unlisted(input, next);
	if (update_own_host(input, &next->host[own]))
		return ACTION_WRITE;
	/* Its serve line may make it the leader, which only a copy with a placement reports to the registry. */
	if (next->host[own].state == POOL_HOST_LEAVING && next->host[own].line == LINE_IN_FORCE && input->copy == STEP_NO_COPY)
		return ACTION_JOIN;
	if (next->host[own].state == POOL_HOST_LEAVING)
		return step_departing(input, ACTION_KEEP);
	if (input->copy == STEP_REFUSED_COPY)
		return ACTION_KEEP;
	if (next->host[own].state == POOL_HOST_JOINING)
		return step_joining(input, &next->host[own]);
	if (next->host[own].state != POOL_HOST_LISTED) { /* it has returned */
		next->host[own].state = POOL_HOST_LISTED;
		return ACTION_WRITE;
	}
	if (input->copy == STEP_HAS_COPY || input->copy == STEP_DELETED_COPY)
		return ACTION_KEEP;
	bool is_founder = next->phase == POOL_FOUNDING && next->host[own].run == input->self->run &&
		input->copy == STEP_NO_COPY;

	return is_founder ? ACTION_FOUND : ACTION_JOIN;
}
