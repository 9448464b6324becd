/* pool_step.c - see pool_step.h. */
#include "stores/pool/pool_step.h"

static enum pool_action set_phase(const struct step_input *input, enum pool_phase phase, struct pool_record *next)
{
	next->phase = phase;
	next->changed_at = input->time;
	return ACTION_WRITE;
}

static enum pool_action step_destroyed(const struct step_input *input, struct pool_record *next)
{
	if (input->copy == STEP_HAS_COPY)
		return ACTION_DELETE;
	if (!input->record)
		return ACTION_KEEP;
	if (next->phase != POOL_DESTROYING) /* the registry was rolled back */
		return set_phase(input, POOL_DESTROYING, next);
	size_t own = pool_record_find(next, &input->self->peer);
	enum pool_action action = ACTION_KEEP;

	if (own < next->hosts && next->host[own].state != POOL_HOST_DELETED) {
		if (input->copy == STEP_NO_COPY) /* there may be a directory whose record is damaged */
			return ACTION_DELETE;
		next->host[own].state = POOL_HOST_DELETED;
		next->host[own].voters = input->voters;
		action = ACTION_WRITE;
	} else if (input->predecessor < next->hosts && next->host[input->predecessor].state == POOL_HOST_LISTED) {
		next->host[input->predecessor].state = POOL_HOST_REMOVED;
		action = ACTION_WRITE;
	}
	return pool_record_is_destroyed(next) ? ACTION_BURY : action;
}

static enum pool_action step_unregistered(const struct step_input *input, struct pool_record *next)
{
	if (input->copy != STEP_HAS_COPY)
		return ACTION_KEEP;
	if (!input->status.leads)
		return ACTION_REPORT;
	*next = *input->stored;
	return set_phase(input, POOL_LIVE, next);
}

static enum pool_action step_unlisted(const struct step_input *input, struct pool_record *next)
{
	if (input->predecessor >= next->hosts)
		return input->copy == STEP_HAS_COPY ? ACTION_REPORT : ACTION_KEEP;
	struct pool_host *host = &next->host[input->predecessor];

	host->peer = input->self->peer;
	host->run = 0;
	host->state = POOL_HOST_LISTED;
	return ACTION_WRITE;
}

enum pool_action pool_step(const struct step_input *input, struct pool_record *next)
{
	if (input->record)
		*next = *input->record;
	if (input->has_tombstone || (input->record && next->phase == POOL_DESTROYING))
		return step_destroyed(input, next);
	if (!input->record)
		return step_unregistered(input, next);
	if (input->status.is_final)
		return set_phase(input, POOL_DESTROYING, next);
	if (input->status.leads && next->phase == POOL_CHECKING && input->status.is_unused)
		return ACTION_FINALIZE;
	if (input->status.leads && next->phase != POOL_LIVE)
		return set_phase(input, POOL_LIVE, next);
	size_t own = pool_record_find(next, &input->self->peer);

	if (own == next->hosts)
		return step_unlisted(input, next);
	if (next->host[own].state != POOL_HOST_LISTED) { /* this host was removed, and has returned */
		next->host[own].state = POOL_HOST_LISTED;
		return ACTION_WRITE;
	}
	if (input->copy != STEP_NO_COPY)
		return ACTION_KEEP;
	return next->phase == POOL_FOUNDING && next->host[own].run == input->self->run ? ACTION_FOUND : ACTION_JOIN;
}
