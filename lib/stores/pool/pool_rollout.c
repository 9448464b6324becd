/* pool_rollout.c - see pool_rollout.h. */
#include "stores/pool/pool_rollout.h"

#include <stdio.h>

#include "core/base/minmax.h"
#include "stores/pool/pool_view.h"
#include "stores/pool/pool_votes.h"

/* The hosts of one record. */
struct rollout_hosts {
	size_t copies; /* complete ones, on hosts that are up */
	size_t staying; /* hosts that are up */
	const struct pool_host *absent; /* NULL: none */
	const struct pool_host *awaited; /* an absent one that only a timed repair replaces; NULL: none */
};

static struct rollout_hosts count_hosts(const struct registry *registry, const struct pool_record *record)
{
	const struct pool_view view = pool_view_look(registry, NULL);
	struct rollout_hosts hosts = {0};

	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++) {
		if (pool_view_find(&view, &host->peer)) {
			hosts.copies += host->state != POOL_HOST_JOINING;
			hosts.staying += pool_host_stays(host);
		} else {
			hosts.absent = host;
			hosts.awaited = pool_host_stays(host) ? host : hosts.awaited;
		}
	}
	return hosts;
}

/* The planner has nothing left to do while the store's leader takes the vote from the absent host. */
static bool can_end(struct move_planner *planner, struct pool_record record, const struct rollout_hosts *hosts)
{
	if (!move_has_quorum(planner->registry, &record))
		return false;
	record.phase = POOL_LIVE;
	enum move_verdict verdict = move_plan_repair(planner, &record);

	return verdict == MOVE_PLANNED || verdict == MOVE_WAITS ||
		(verdict == MOVE_NONE && hosts->staying >= record.spec.replicas);
}

static bool could_use(const struct rollout_input *input, const struct pool_record *record)
{
	return move_admit(input->registry, record, input->self, &(struct pool_size){0}) == OBSTACLE_NONE;
}

/* timed: the verdict for a repair that has yet to be planned. */
static void judge_store(struct pool_rollout *rollout, const struct rollout_input *input, struct move_planner *planner,
	const struct pool_record *record, enum rollout_verdict timed)
{
	const struct rollout_hosts hosts = count_hosts(input->registry, record);
	const struct pool_host *host = hosts.awaited ? hosts.awaited : hosts.absent;
	enum rollout_verdict verdict = hosts.awaited ? timed : ROLLOUT_AWAITS_REPAIR;

	if (!hosts.absent && hosts.copies >= record->spec.replicas)
		return;
	if (!can_end(planner, *record, &hosts) || (verdict != ROLLOUT_AWAITS_REPAIR && !could_use(input, record)))
		verdict = ROLLOUT_PROBING;
	if (verdict <= rollout->verdict)
		return;
	rollout->verdict = verdict;
	rollout->store = record->spec;
	snprintf(rollout->host, sizeof rollout->host, "%s", host ? host->name : "");
}

static void judge_stores(struct pool_rollout *rollout, const struct rollout_input *input, struct move_planner *planner)
{
	enum rollout_verdict timed = planner->is_paused ? ROLLOUT_IS_PAUSED : ROLLOUT_AWAITS_REPAIR;
	struct pool_record record;

	if (input->repair_after == MSEC_NEVER)
		timed = ROLLOUT_NEVER_REPAIRS;
	planner->is_paused = false; /* to learn what `node remove` would achieve */
	for (size_t n = 0; n < registry_count(input->registry); n++)
		if (registry_at(input->registry, n, &record) && (record.phase == POOL_LIVE || record.phase == POOL_CHECKING))
			judge_store(rollout, input, planner, &record, timed);
}

static void update_replaced(struct pool_rollout *rollout, const struct rollout_input *input, const struct move_planner *planner)
{
	const struct pool_view view = pool_view_look(input->registry, NULL);

	for (size_t i = 0; i < planner->replaced.count && input->repair_after != MSEC_NEVER; i++)
		(void)id_set_add(&rollout->replaced, &planner->replaced.id[i]);
	for (const struct pool_candidate *each = view.candidate; each < view.candidate + view.count; each++)
		if (each->obstacle != OBSTACLE_DOWN)
			(void)id_set_remove(&rollout->replaced, &each->peer);
}

static bool awaits_departure(const struct pool_rollout *rollout, const struct rollout_input *input)
{
	for (const struct rollout_group *group = input->group; group < input->group + ROLLOUT_GROUPS; group++)
		for (size_t i = 0; i < group->silent_voters.count; i++)
			if (group->up >= POOL_VOTERS_KEPT && id_set_has(&rollout->replaced, &group->silent_voters.id[i]))
				return true;
	return false;
}

void pool_rollout_init(struct pool_rollout *rollout)
{
	*rollout = (struct pool_rollout){.verdict = ROLLOUT_JOINING, .probing_since = MSEC_NEVER};
}

void pool_rollout_fini(struct pool_rollout *rollout)
{
	id_set_fini(&rollout->replaced);
	pool_absences_fini(&rollout->absences);
}

void pool_rollout_judge(struct pool_rollout *rollout, msec now, const struct rollout_input *input)
{
	struct move_planner planner;

	move_planner_init(&planner, input->registry);
	(void)move_planner_time(&planner, &rollout->absences, now, ROLLOUT_REPAIR_AFTER);
	update_replaced(rollout, input, &planner);
	rollout->verdict = input->is_joining ? ROLLOUT_JOINING : ROLLOUT_CLEAR;
	if (rollout->absences.since.count > 0)
		rollout->verdict = ROLLOUT_PROBING;
	if (awaits_departure(rollout, input))
		rollout->verdict = ROLLOUT_AWAITS_DEPARTURE;
	judge_stores(rollout, input, &planner);
	move_planner_fini(&planner);
	bool is_probing = rollout->verdict == ROLLOUT_PROBING && !input->is_joining;

	rollout->probing_since = is_probing ? msec_min(rollout->probing_since, now) : MSEC_NEVER;
	if (now >= msec_after(rollout->probing_since, ROLLOUT_PROBE_FOR))
		rollout->verdict = ROLLOUT_CLEAR;
}

bool pool_rollout_requests_repair(const struct pool_rollout *rollout)
{
	return rollout->verdict >= ROLLOUT_AWAITS_DEPARTURE;
}

msec pool_rollout_repair_after(const struct registry *registry, msec configured)
{
	const struct pool_view view = pool_view_look(registry, NULL);

	for (size_t i = 0; i < view.count && configured != MSEC_NEVER; i++)
		if (view.candidate[i].requests_repair && view.candidate[i].obstacle != OBSTACLE_DOWN)
			return msec_min(configured, ROLLOUT_REPAIR_AFTER);
	return configured;
}
