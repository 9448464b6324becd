/* replica_life_leave.c - the three reasons for which a replica leaves its group: a removal, a handover and a drain. */
#include "stores/hosting/replica_life_internal.h"

static void leave(struct replica_life *life, msec now)
{
	life->phase = LIFE_LEAVING;
	life->host->ops->leave(life, now);
}

/* A replica that is being opened, or waits for its first attempt, leaves afterwards. */
void replica_life_advance_removal(struct replica_life *life, msec now)
{
	const struct life_ops *ops = life->host->ops;
	const enum removal_phase before = life->removal.phase;

	if (replica_life_is_queued(life))
		return;
	if (life->phase == LIFE_CLOSED || life->phase == LIFE_TAKEN_OVER || life->phase == LIFE_TOO_LARGE) {
		ops->report(life, NEWS_REMOVED);
		life->phase = LIFE_OVER;
	}
	if (!replica_life_is_served(life))
		return;
	ops->advance_removal(life, now);
	const enum removal_phase phase = life->removal.phase;

	if (phase == before)
		return;
	ops->report(life, phase == REMOVAL_BLOCKED ? NEWS_BLOCKED : phase == REMOVAL_NO_QUORUM ? NEWS_NO_QUORUM : NEWS_CHANGED);
	if (phase == REMOVAL_DONE || phase == REMOVAL_NO_QUORUM) {
		ops->report(life, NEWS_REMOVED);
		leave(life, now);
	}
}

/* ---- handovers and drains ---- */

/* A forced drain leaves a placed store by itself only if the pool cannot move it. */
static bool is_left_to_pool(const struct replica_life *life, bool is_forced)
{
	return replica_life_is_placed(life) && (!is_forced || life->host->ops->prospect(life) == PROSPECT_MOVES);
}

static bool is_awaited(const struct replica_life *life)
{
	return life->source >= SOURCE_FOUNDING && life->host->ops->is_awaited(life);
}

/* A placed store leaves when the pool moves it. The registry must stay until then, or until it has recorded the release. */
static bool awaits_moves(const struct replica_life *life, bool is_forced)
{
	if (life->source != SOURCE_REGISTRY)
		return is_left_to_pool(life, is_forced);
	LIST_EACH_OF (const struct replica_life, other, place, &life->host->lives)
		if ((!other->is_drained && (other->source == SOURCE_FOUNDING || is_left_to_pool(other, is_forced))) ||
			is_awaited(other))
			return true;
	return false;
}

/* After a restart, the registry may be open before the stores that it must move. */
static bool must_stay(const struct replica_life *life, bool is_forced)
{
	return awaits_moves(life, is_forced) || (life->source == SOURCE_REGISTRY && life->host->ops->expects_copies(life));
}

bool replica_life_hands_over(const struct replica_life *life, bool is_forced)
{
	return life->handover.voters > 0 && (!is_forced || is_left_to_pool(life, is_forced));
}

void replica_life_advance_drain(struct replica_life *life, msec now)
{
	const struct life_ops *ops = life->host->ops;
	const bool is_forced = life->host->drain == DRAIN_FORCED;

	if (replica_life_hands_over(life, is_forced)) {
		ops->advance_handover(life, now);
		if (life->handover.is_done)
			leave(life, now);
		return;
	}
	if (life->host->drain == DRAIN_OFF || must_stay(life, is_forced)) {
		ops->yield(life, now, false);
		return;
	}
	const enum drain_state state = ops->drain_state(life, now, is_forced);

	if (state != DRAIN_DONE) {
		ops->yield(life, now, group_drain_preference(state, PREFER_NORMAL) == PREFER_OBSERVER);
		return;
	}
	life->is_drained = true;
	life->must_join |= !ops->is_empty(life);
	leave(life, now);
}

/* ---- the survey ---- */

/* Returns NULL if the store can move. */
static const char *obstacle_to_move(const struct replica_life *life, const struct life_label *label)
{
	switch (life->host->ops->prospect(life)) {
	case PROSPECT_MOVES:
	case PROSPECT_AWAITS_HOST:
		break;
	case PROSPECT_NO_RECORD:
		return "has no record in the pool's registry; try again, or use --force";
	case PROSPECT_HAS_LINES:
		return "cannot move while a host has a serve line for it; remove those lines, and reload the daemons";
	case PROSPECT_NO_TARGET:
		return label->no_target;
	}
	return nullptr;
}

static void survey_served(const struct replica_life *life, msec now, const struct life_label *label,
	struct drain_survey *survey)
{
	const struct life_ops *ops = life->host->ops;
	const enum drain_state state = ops->drain_state(life, now, survey->is_forced);

	if (state != DRAIN_DONE && state != DRAIN_CONFLICT && label->lacks_ticket)
		drain_survey_add_no_ticket(survey, label->kind, label->name);
	else if (is_left_to_pool(life, survey->is_forced) && state != DRAIN_NO_LEADER && state != DRAIN_CONFLICT)
		drain_survey_add_move(survey, label->kind, label->name, obstacle_to_move(life, label));
	else if (state == DRAIN_ONLY_COPY && replica_life_is_placed(life) && ops->prospect(life) == PROSPECT_NO_TARGET)
		drain_survey_add_move(survey, label->kind, label->name, label->no_target);
	else if (state != DRAIN_MOVING || !awaits_moves(life, survey->is_forced)) /* the registry leaves after the stores */
		drain_survey_add(survey, label->kind, label->name, state);
}

void replica_life_survey(struct replica_life *life, msec now, const struct life_label *label, struct drain_survey *survey)
{
	if (replica_life_is_served(life)) {
		if (life->is_configured && !replica_life_hands_over(life, survey->is_forced)) /* others probe themselves */
			life->host->ops->probe(life, now, survey->began_at);
		survey_served(life, now, label, survey);
	} else if (!life->handover.is_done && !life->is_drained) {
		drain_survey_add_closed(survey, label->kind, label->name);
	} else if (life->handover.is_done || life->phase != LIFE_CLOSED || is_awaited(life)) {
		drain_survey_add(survey, label->kind, label->name, DRAIN_DONE);
	}
}
