/* pool_moves.c - see pool_moves.h. */
#include "stores/pool/pool_moves.h"

#include <string.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"

#define NO_HOST POOL_HOSTS_MAX

struct host_load {
	size_t replicas, incoming;
};

/* A host of a store, present or possible. Lower numbers are better. */
struct host_rank {
	size_t in_zone; /* other replicas of the store that stay */
	size_t on_host; /* replicas of all stores */
};

static struct pool_view look(const struct registry *registry, const struct pool_spec *spec)
{
	struct pool_view view;

	registry->planner->look(registry->planner->self, spec, FOR_MOVE, &view);
	return view;
}

/* NULL: it is not up. */
static const struct pool_candidate *find_present(const struct pool_view *view, const struct id *peer)
{
	for (const struct pool_candidate *each = view->candidate; each < view->candidate + view->count; each++)
		if (id_equal(&each->peer, peer) && each->obstacle != OBSTACLE_DOWN)
			return each;
	return NULL;
}

static bool has_quorum(const struct pool_view *view, const struct pool_record *record)
{
	size_t members = 0, present = 0;

	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++) {
		members += host->state != POOL_HOST_JOINING;
		present += host->state != POOL_HOST_JOINING && find_present(view, &host->peer);
	}
	return present > members / 2;
}

bool move_has_quorum(const struct registry *registry, const struct pool_record *record)
{
	const struct pool_view view = look(registry, &(struct pool_spec){0});

	return has_quorum(&view, record);
}

/* ---- the pool as a whole ---- */

static struct host_load *load_of(struct move_planner *planner, const struct id *peer)
{
	if (!id_table_get(&planner->loads, peer))
		id_table_put(&planner->loads, peer, memory_new(sizeof(struct host_load)));
	return id_table_get(&planner->loads, peer);
}

/* A copy that waits for the quorum of its store must not block the others. */
void move_planner_init(struct move_planner *planner, const struct registry *registry)
{
	const struct pool_view view = look(registry, &(struct pool_spec){0});
	struct pool_record record;

	*planner = (struct move_planner){.registry = registry};
	for (size_t n = 0; n < registry_count(registry); n++) {
		if (!registry_at(registry, n, &record) || record.phase == POOL_DESTROYING)
			continue;
		for (const struct pool_host *host = record.host; host < record.host + record.hosts; host++) {
			load_of(planner, &host->peer)->replicas += pool_host_stays(host);
			if (host->state == POOL_HOST_JOINING && has_quorum(&view, &record))
				load_of(planner, &host->peer)->incoming++;
		}
	}
}

void move_planner_fini(struct move_planner *planner)
{
	id_table_free_all(&planner->loads);
	id_set_fini(&planner->lost);
	id_set_fini(&planner->replaced);
}

void pool_absences_fini(struct pool_absences *absences)
{
	id_table_free_all(&absences->since);
	*absences = (struct pool_absences){0};
}

static void note_absent(struct pool_absences *absences, struct id_set *absent, const struct id *peer, msec now)
{
	id_set_add(absent, peer);
	if (!id_table_get(&absences->since, peer))
		id_table_put(&absences->since, peer, memory_copy(&now, sizeof now));
}

msec move_planner_time(struct move_planner *planner, struct pool_absences *absences, msec now, msec repair_after)
{
	const struct pool_view view = look(planner->registry, &(struct pool_spec){0});
	struct id_set absent = {0};
	msec due = MSEC_NEVER;
	size_t present = 0;

	for (size_t i = 0; i < planner->loads.count; i++)
		if (!find_present(&view, &planner->loads.slot[i].key))
			note_absent(absences, &absent, &planner->loads.slot[i].key, now);
	for (const struct pool_candidate *each = view.candidate; each < view.candidate + view.count; each++) {
		if (each->obstacle == OBSTACLE_DOWN)
			note_absent(absences, &absent, &each->peer, now);
		else
			present++;
	}
	planner->is_paused = absent.count >= 2 && 3 * absent.count >= present + absent.count;
	for (size_t i = absences->since.count; i-- > 0;) {
		const struct id peer = absences->since.slot[i].key;
		msec lost_at = msec_after(*(const msec *)absences->since.slot[i].value, repair_after);
		bool is_back = find_present(&view, &peer) != NULL, is_needed = id_table_get(&planner->loads, &peer) != NULL;

		if (!is_back && now < lost_at)
			due = msec_min(due, lost_at);
		else if (!is_back && (is_needed || !planner->is_paused))
			id_set_add(is_needed ? &planner->lost : &planner->replaced, &peer);
		if (is_back || (now >= lost_at && !id_set_has(&absent, &peer)))
			memory_free(id_table_remove(&absences->since, &peer));
	}
	id_set_fini(&absent);
	return due;
}

/* ---- targets ---- */

/* A host that is leaving may be chosen again. */
static bool has_name(const struct pool_record *record, const struct pool_candidate *candidate)
{
	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++)
		if (pool_host_stays(host) ? strcmp(host->name, candidate->name) == 0 || id_equal(&host->peer, &candidate->peer)
					  : host->state == POOL_HOST_REMOVED && id_equal(&host->peer, &candidate->peer))
			return true;
	return false;
}

size_t move_count_targets(const struct registry *registry, const struct pool_record *record, struct pool_census *census)
{
	const struct pool_view view = look(registry, &record->spec);

	*census = (struct pool_census){.replicas = record->spec.replicas};
	for (size_t i = 0; i < view.count; i++) {
		const struct pool_candidate *candidate = &view.candidate[i];
		size_t own = pool_record_find(record, &candidate->peer);
		bool is_twin = candidate->obstacle == OBSTACLE_NONE &&
			(has_name(record, candidate) || pool_plan_is_twin(view.candidate, i));

		if (own == record->hosts || !pool_host_stays(&record->host[own]))
			census->daemons[is_twin ? OBSTACLE_NAME : candidate->obstacle]++;
	}
	return census->daemons[OBSTACLE_NONE];
}

bool move_can_spare(const struct registry *registry, const struct pool_record *record, const struct id *peer)
{
	size_t own = pool_record_find(record, peer), others = pool_record_count_staying(record);
	struct pool_record with_host = *record;
	struct pool_census census;

	if (own < record->hosts) {
		others -= pool_host_stays(&record->host[own]);
		with_host.host[own].state = POOL_HOST_REMOVED;
	}
	return others + move_count_targets(registry, &with_host, &census) >= record->spec.replicas;
}

/* source: the index of a host that does not count, or NO_HOST. */
static struct host_rank rank_of(struct move_planner *planner, const struct pool_view *view, const struct pool_record *record,
	size_t source, const struct pool_candidate *candidate)
{
	const struct host_load *load = id_table_get(&planner->loads, &candidate->peer);
	struct host_rank rank = {0, load ? load->replicas : 0};

	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *other = find_present(view, &record->host[i].peer);

		rank.in_zone += i != source && pool_host_stays(&record->host[i]) && other &&
			strcmp(other->zone, candidate->zone) == 0;
	}
	return rank;
}

static int compare_ranks(struct host_rank a, struct host_rank b)
{
	if (a.in_zone != b.in_zone)
		return a.in_zone < b.in_zone ? -1 : 1;
	return a.on_host < b.on_host ? -1 : a.on_host > b.on_host;
}

static const struct pool_candidate *choose_target(struct move_planner *planner, const struct pool_view *view,
	const struct pool_record *record, size_t source)
{
	const struct pool_candidate *best = NULL;
	struct host_rank best_rank = {0};

	for (const struct pool_candidate *each = view->candidate; each < view->candidate + view->count; each++) {
		if (each->obstacle != OBSTACLE_NONE || has_name(record, each))
			continue;
		struct host_rank rank = rank_of(planner, view, record, source, each);
		int order = best ? compare_ranks(rank, best_rank) : -1;

		if (order < 0 || (order == 0 && each->free_disk > best->free_disk)) {
			best = each;
			best_rank = rank;
		}
	}
	return best;
}

static enum move_verdict begin_move(struct move_planner *planner, struct pool_record *record, size_t source,
	const struct pool_candidate *target)
{
	if (target) {
		size_t at = pool_record_find(record, &target->peer);
		struct host_load *load = load_of(planner, &target->peer);

		if (load->incoming >= POOL_INCOMING_MAX || at == POOL_HOSTS_MAX)
			return MOVE_WAITS;
		load->incoming++;
		load->replicas++;
		record->hosts += at == record->hosts;
		record->host[at] = (struct pool_host){.peer = target->peer, .state = POOL_HOST_JOINING};
		memcpy(record->host[at].name, target->name, sizeof target->name);
	}
	if (source != NO_HOST) {
		record->host[source].state = POOL_HOST_LEAVING;
		load_of(planner, &record->host[source].peer)->replicas--;
	}
	return MOVE_PLANNED;
}

/* ---- sources ---- */

static size_t find_lost(const struct move_planner *planner, const struct pool_record *record)
{
	for (size_t i = 0; i < record->hosts; i++)
		if (pool_host_stays(&record->host[i]) && id_set_has(&planner->lost, &record->host[i].peer))
			return i;
	return NO_HOST;
}

static size_t find_drained(const struct pool_view *view, const struct pool_record *record)
{
	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *candidate = find_present(view, &record->host[i].peer);

		if (pool_host_stays(&record->host[i]) && candidate && candidate->obstacle == OBSTACLE_DRAIN)
			return i;
	}
	return NO_HOST;
}

/* Returns an absent host, or else the one with the worst rank. */
static size_t find_surplus(struct move_planner *planner, const struct pool_view *view, const struct pool_record *record)
{
	struct host_rank worst_rank = {0};
	size_t worst = NO_HOST;

	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *candidate = find_present(view, &record->host[i].peer);

		if (!pool_host_stays(&record->host[i]))
			continue;
		if (!candidate)
			return i;
		struct host_rank rank = rank_of(planner, view, record, i, candidate);

		if (worst == NO_HOST || compare_ranks(rank, worst_rank) > 0) {
			worst = i;
			worst_rank = rank;
		}
	}
	return worst;
}

/* A lost or drained target is replaced first, because its move cannot end. */
static size_t choose_source(const struct move_planner *planner, const struct pool_view *view, const struct pool_record *record)
{
	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *candidate = find_present(view, &record->host[i].peer);

		if (record->host[i].state == POOL_HOST_JOINING &&
			(candidate ? candidate->obstacle == OBSTACLE_DRAIN
				   : !planner->is_paused && id_set_has(&planner->lost, &record->host[i].peer)))
			return i;
	}
	size_t lost = planner->is_paused ? NO_HOST : find_lost(planner, record);

	return lost != NO_HOST || pool_record_has_line(record, LINE_IGNORED) ? lost : find_drained(view, record);
}

/* The full host keeps its partial copy until the move has ended, so it is not chosen again. */
static enum move_verdict replace_full_target(struct move_planner *planner, struct pool_record *record)
{
	struct pool_view view;
	size_t full = NO_HOST;

	planner->registry->planner->look(planner->registry->planner->self, &(struct pool_spec){0}, FOR_REQUEST, &view);
	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *candidate = find_present(&view, &record->host[i].peer);

		if (record->host[i].state == POOL_HOST_JOINING && candidate && candidate->obstacle == OBSTACLE_ROOM)
			full = i;
	}
	if (full == NO_HOST)
		return MOVE_WAITS;
	view = look(planner->registry, &record->spec);
	const struct pool_candidate *target = choose_target(planner, &view, record, full);

	return target ? begin_move(planner, record, full, target) : MOVE_LACKS_HOST;
}

enum move_verdict move_plan_repair(struct move_planner *planner, struct pool_record *record)
{
	struct pool_view view = look(planner->registry, &(struct pool_spec){0});
	size_t source = choose_source(planner, &view, record), staying = pool_record_count_staying(record);
	bool cancels = source != NO_HOST && record->host[source].state == POOL_HOST_JOINING;

	if (record->phase != POOL_LIVE || view.is_split)
		return MOVE_NONE;
	if (source == NO_HOST && staying == record->spec.replicas && pool_record_count(record, POOL_HOST_JOINING) == 0)
		return find_lost(planner, record) != NO_HOST ? MOVE_IS_PAUSED : MOVE_NONE;
	if (cancels)
		return begin_move(planner, record, source, NULL);
	if (!has_quorum(&view, record))
		return MOVE_LACKS_QUORUM;
	if (pool_record_count(record, POOL_HOST_JOINING) > 0)
		return replace_full_target(planner, record);
	if (staying > record->spec.replicas && pool_record_count(record, POOL_HOST_LEAVING) > 0)
		return MOVE_WAITS;
	if (staying > record->spec.replicas && source == NO_HOST && pool_record_has_line(record, LINE_IGNORED))
		return MOVE_AWAITS_LINES;
	if (staying > record->spec.replicas)
		return begin_move(planner, record, source != NO_HOST ? source : find_surplus(planner, &view, record), NULL);
	view = look(planner->registry, &record->spec);
	const struct pool_candidate *target = choose_target(planner, &view, record, source);

	if (target)
		return begin_move(planner, record, source, target);
	return source != NO_HOST && id_set_has(&planner->lost, &record->host[source].peer) ? MOVE_NONE : MOVE_LACKS_HOST;
}

static bool improves(struct host_rank source, struct host_rank target)
{
	return target.in_zone < source.in_zone || (target.in_zone == source.in_zone && target.on_host + 1 < source.on_host);
}

enum move_verdict move_plan_balance(struct move_planner *planner, struct pool_record *record)
{
	const struct pool_view view = look(planner->registry, &record->spec);
	const struct pool_candidate *best = NULL;
	struct host_rank worst_rank = {0};
	size_t worst = NO_HOST;

	if (record->phase != POOL_LIVE)
		return MOVE_NONE;
	if (pool_record_has_line(record, LINE_IGNORED))
		return MOVE_AWAITS_LINES;
	for (size_t i = 0; i < record->hosts; i++)
		if (pool_host_stays(&record->host[i]) && !find_present(&view, &record->host[i].peer))
			return MOVE_HOST_IS_DOWN;
	if (pool_record_is_moving(record))
		return MOVE_NONE;
	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *source = find_present(&view, &record->host[i].peer);
		const struct pool_candidate *target = choose_target(planner, &view, record, i);

		if (!source || !target)
			return MOVE_NONE;
		struct host_rank rank = rank_of(planner, &view, record, i, source);

		if (improves(rank, rank_of(planner, &view, record, i, target)) &&
			(!best || compare_ranks(rank, worst_rank) > 0)) {
			worst = i;
			worst_rank = rank;
			best = target;
		}
	}
	return best ? begin_move(planner, record, worst, best) : MOVE_NONE;
}
