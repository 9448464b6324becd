/* pool_moves.c - see pool_moves.h. */
#include "stores/pool/pool_moves.h"

#include <string.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "stores/pool/pool_view.h"

#define NO_HOST POOL_HOSTS_MAX

struct host_load {
	size_t replicas, incoming;
	struct pool_size incoming_size;
};

/* A host of a store, present or possible. Lower numbers are better. */
struct host_rank {
	size_t in_zone; /* other replicas of the store that stay */
	size_t on_host; /* replicas of all stores */
};

bool move_is_led(const struct registry *registry, const struct pool_record *record)
{
	const struct pool_view view = pool_view_look(registry, NULL);

	return pool_view_quorum(&view, record) == QUORUM_IS_LED;
}

bool move_has_quorum(const struct registry *registry, const struct pool_record *record)
{
	const struct pool_view view = pool_view_look(registry, NULL);

	return pool_view_quorum(&view, record) != QUORUM_IS_LOST;
}

/* ---- the pool as a whole ---- */

static struct host_load *load_of(struct move_planner *planner, const struct id *peer)
{
	if (!id_table_get(&planner->loads, peer))
		id_table_put(&planner->loads, peer, memory_new(sizeof(struct host_load)));
	return id_table_get(&planner->loads, peer);
}

static void add_incoming(struct host_load *load, struct pool_size size)
{
	load->incoming++;
	load->incoming_size = pool_size_sum(load->incoming_size, size);
}

/* A copy that waits for the quorum of its store must not block the others. */
void move_planner_init(struct move_planner *planner, const struct registry *registry)
{
	const struct pool_view view = pool_view_look(registry, NULL);
	struct pool_record record;

	*planner = (struct move_planner){.registry = registry, .due = MSEC_NEVER};
	for (size_t n = 0; n < registry_count(registry); n++) {
		if (!registry_at(registry, n, &record) || record.phase == POOL_DESTROYING)
			continue;
		for (const struct pool_host *host = record.host; host < record.host + record.hosts; host++) {
			if (host->state != POOL_HOST_REMOVED)
				load_of(planner, &host->peer)->replicas += pool_host_stays(host);
			if (host->state == POOL_HOST_JOINING && pool_view_quorum(&view, &record) == QUORUM_IS_LED)
				add_incoming(load_of(planner, &host->peer), pool_view_leader(&view, &record).size);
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
	const struct pool_view view = pool_view_look(planner->registry, NULL);
	struct id_set absent = {0};
	msec due = MSEC_NEVER;
	size_t present = 0;

	for (size_t i = 0; i < planner->loads.count; i++)
		if (!pool_view_find(&view, &planner->loads.slot[i].key))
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
		bool is_back = pool_view_find(&view, &peer) != NULL, is_needed = id_table_get(&planner->loads, &peer) != NULL;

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

void move_planner_watch(struct move_planner *planner, struct move_waits *waits, msec now, msec wait)
{
	id_table_free_all(&waits->earlier);
	*waits = (struct move_waits){.earlier = waits->since};
	planner->waits = waits;
	planner->now = now;
	planner->wait = wait;
}

void move_waits_fini(struct move_waits *waits)
{
	id_table_free_all(&waits->since);
	id_table_free_all(&waits->earlier);
	*waits = (struct move_waits){0};
}

/* A wait starts again unless every plan calls this. peer: the host that it is about, or zero for the whole store. */
static bool has_waited(struct move_planner *planner, const struct pool_record *record, const struct id *peer)
{
	struct move_waits *waits = planner->waits;
	struct id key = *peer;

	if (!waits)
		return false;
	bytes_put_be64(key.byte, record->generation);
	msec *since = id_table_get(&waits->since, &key);

	if (!since)
		since = id_table_remove(&waits->earlier, &key);
	if (!since)
		since = memory_copy(&planner->now, sizeof planner->now);
	id_table_put(&waits->since, &key, since);
	msec due = msec_after(*since, planner->wait);

	if (planner->now < due)
		planner->due = msec_min(planner->due, due);
	return planner->now >= due;
}

/* ---- targets ---- */

/* A host that is leaving already has the data, or else gives the copy up. */
static bool needs_room(const struct pool_record *record, const struct pool_candidate *candidate)
{
	return !candidate->reports || pool_record_find(record, &candidate->peer) == record->hosts;
}

static bool has_room_for(const struct pool_candidate *candidate, struct pool_size size)
{
	return !candidate->reports || pool_size_fits(size, candidate->reports->room);
}

/* size: of the store. */
static enum pool_obstacle obstacle_of(const struct pool_candidate *candidate, const struct pool_record *record,
	struct pool_size size)
{
	if (candidate->obstacle != OBSTACLE_NONE && candidate->obstacle != OBSTACLE_ROOM)
		return candidate->obstacle;
	if (pool_view_cannot_serve(candidate, record))
		return OBSTACLE_ROOM;
	if (!needs_room(record, candidate))
		return OBSTACLE_NONE;
	return has_room_for(candidate, size) ? candidate->obstacle : OBSTACLE_ROOM;
}

enum pool_obstacle move_admit(const struct registry *registry, const struct pool_record *record, const struct id *peer,
	struct pool_size *admitted)
{
	const struct pool_view view = pool_view_look(registry, &record->spec);
	const struct pool_candidate *candidate = pool_view_find(&view, peer);
	const struct pool_size size = pool_size_sum(*admitted, pool_view_leader(&view, record).size);
	enum pool_obstacle obstacle = candidate ? obstacle_of(candidate, record, size) : OBSTACLE_DOWN;

	if (obstacle == OBSTACLE_NONE)
		*admitted = size;
	return obstacle;
}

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
	const struct pool_view view = pool_view_look(registry, &record->spec);
	const struct pool_size size = pool_view_leader(&view, record).size;

	*census = (struct pool_census){.replicas = record->spec.replicas};
	for (size_t i = 0; i < view.count; i++) {
		const struct pool_candidate *candidate = &view.candidate[i];
		size_t own = pool_record_find(record, &candidate->peer);
		enum pool_obstacle obstacle = obstacle_of(candidate, record, size);
		bool is_twin = obstacle == OBSTACLE_NONE &&
			(has_name(record, candidate) || pool_plan_is_twin(view.candidate, i));

		if (own == record->hosts || !pool_host_stays(&record->host[own]))
			pool_plan_count(census, candidate, is_twin ? OBSTACLE_NAME : obstacle);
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
		const struct pool_candidate *other = pool_view_find(view, &record->host[i].peer);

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
	const struct pool_size size = pool_view_leader(view, record).size;
	const struct pool_candidate *best = NULL;
	struct host_rank best_rank = {0};

	for (const struct pool_candidate *each = view->candidate; each < view->candidate + view->count; each++) {
		if (obstacle_of(each, record, size) != OBSTACLE_NONE || has_name(record, each))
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

static enum move_verdict release_host(struct move_planner *planner, struct pool_record *record, size_t source)
{
	record->host[source].state = POOL_HOST_LEAVING;
	load_of(planner, &record->host[source].peer)->replicas--;
	return MOVE_PLANNED;
}

/* The room of the target may not yet reflect the copies that it is fetching. source: may be NO_HOST. */
static enum move_verdict begin_move(struct move_planner *planner, const struct pool_view *view, struct pool_record *record,
	size_t source, const struct pool_candidate *target)
{
	const struct pool_size size = needs_room(record, target) ? pool_view_leader(view, record).size : (struct pool_size){0};
	size_t at = pool_record_find(record, &target->peer);
	struct host_load *load = load_of(planner, &target->peer);

	if (pool_view_quorum(view, record) != QUORUM_IS_LED || load->incoming >= POOL_INCOMING_MAX || at == POOL_HOSTS_MAX ||
		!has_room_for(target, pool_size_sum(size, load->incoming_size)))
		return MOVE_WAITS;
	add_incoming(load, size);
	load->replicas++;
	record->hosts += at == record->hosts;
	record->host[at] = (struct pool_host){.peer = target->peer, .state = POOL_HOST_JOINING};
	memcpy(record->host[at].name, target->name, sizeof target->name);
	return source != NO_HOST ? release_host(planner, record, source) : MOVE_PLANNED;
}

/* ---- sources ---- */

/* Returns a host that has been absent, or unable to serve the store, for the repair time. */
static size_t find_lost(struct move_planner *planner, const struct pool_view *view, const struct pool_record *record)
{
	size_t lost = NO_HOST;

	for (size_t i = record->hosts; i-- > 0;) {
		const struct id *peer = &record->host[i].peer;
		bool fails = pool_view_find(view, peer) && !pool_view_find_serving(view, record, i);

		if (pool_host_stays(&record->host[i]) &&
			(fails ? has_waited(planner, record, peer) : id_set_has(&planner->lost, peer)))
			lost = i;
	}
	return lost;
}

static size_t find_with_obstacle(const struct pool_view *view, const struct pool_record *record, enum pool_obstacle obstacle)
{
	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *candidate = pool_view_find(view, &record->host[i].peer);

		if (pool_host_stays(&record->host[i]) && candidate && candidate->obstacle == obstacle)
			return i;
	}
	return NO_HOST;
}

/* Returns an absent host, or else one that lacks the tag, or else the one with the worst rank. */
static size_t find_surplus(struct move_planner *planner, const struct pool_view *view, const struct pool_record *record)
{
	size_t worst = NO_HOST, untagged = find_with_obstacle(view, record, OBSTACLE_TAG);
	struct host_rank worst_rank = {0};

	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *candidate = pool_view_find_serving(view, record, i);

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
	return untagged != NO_HOST ? untagged : worst;
}

/* Returns the target of a move that cannot end. */
static size_t find_failed_target(const struct move_planner *planner, const struct pool_view *view,
	const struct pool_record *record)
{
	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *candidate = pool_view_find(view, &record->host[i].peer);

		if (record->host[i].state == POOL_HOST_JOINING &&
			(candidate ? candidate->obstacle == OBSTACLE_DRAIN || pool_view_cannot_serve(candidate, record)
				   : !planner->is_paused && id_set_has(&planner->lost, &record->host[i].peer)))
			return i;
	}
	return NO_HOST;
}

static bool has_all_hosts(const struct pool_view *view, const struct pool_record *record)
{
	for (size_t i = 0; i < record->hosts; i++)
		if (pool_host_stays(&record->host[i]) && !pool_view_find_serving(view, record, i))
			return false;
	return true;
}

/* Returns a host in a zone that has a quorum of the replicas, if a host fits in a zone that has at least two fewer. */
static size_t find_crowded(struct move_planner *planner, const struct pool_view *view, const struct pool_record *record)
{
	for (size_t i = 0; i < record->hosts && !pool_record_is_moving(record); i++) {
		const struct pool_candidate *source = pool_view_find(view, &record->host[i].peer);
		size_t beside = source ? rank_of(planner, view, record, i, source).in_zone : 0;

		if (beside == 0 || beside < record->spec.replicas / 2U)
			continue;
		const struct pool_candidate *target = choose_target(planner, view, record, i);

		return target && rank_of(planner, view, record, i, target).in_zone < beside ? i : NO_HOST;
	}
	return NO_HOST;
}

static size_t find_misplaced(struct move_planner *planner, const struct pool_view *view, const struct pool_record *record)
{
	size_t untagged = find_with_obstacle(view, record, OBSTACLE_TAG);

	return untagged != NO_HOST || !has_all_hosts(view, record) ? untagged : find_crowded(planner, view, record);
}

/* ---- plans ---- */

/* A daemon without reports keeps its copy until the move has ended, so it is not chosen again. */
static enum move_verdict replace_full_target(struct move_planner *planner, struct pool_record *record)
{
	struct pool_view view;
	size_t full = NO_HOST;

	planner->registry->planner->look(planner->registry->planner->self, &(struct pool_spec){0}, FOR_REQUEST, &view);
	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *candidate = pool_view_find(&view, &record->host[i].peer);

		if (record->host[i].state == POOL_HOST_JOINING && candidate && !candidate->reports &&
			candidate->obstacle == OBSTACLE_ROOM)
			full = i;
	}
	if (full == NO_HOST)
		return MOVE_WAITS;
	view = pool_view_look(planner->registry, &record->spec);
	const struct pool_candidate *target = choose_target(planner, &view, record, full);

	return target ? begin_move(planner, &view, record, full, target) : MOVE_LACKS_HOST;
}

/* source: the host that must go, or NO_HOST. */
static enum move_verdict plan_shrinking(struct move_planner *planner, const struct pool_view *view, struct pool_record *record,
	size_t source)
{
	if (pool_record_count(record, POOL_HOST_LEAVING) > 0 || pool_view_quorum(view, record) != QUORUM_IS_LED)
		return MOVE_WAITS;
	if (source == NO_HOST && pool_record_has_line(record, LINE_IGNORED))
		return MOVE_AWAITS_LINES;
	return release_host(planner, record, source != NO_HOST ? source : find_surplus(planner, view, record));
}

static bool may_grow(const struct move_planner *planner, const struct pool_record *record)
{
	struct pool_census census;

	return record->has_default_replicas && record->spec.replicas < POOL_REPLICAS_DEFAULT &&
		record->hosts + move_count_targets(planner->registry, record, &census) >= POOL_REPLICAS_DEFAULT;
}

/* For a store that has its replicas. misplaced: a host whose wait is over, or NO_HOST. */
static enum move_verdict plan_improvement(struct move_planner *planner, struct pool_record *record, size_t misplaced)
{
	bool grows = may_grow(planner, record);

	if ((!grows && misplaced == NO_HOST) || pool_record_is_moving(record) || pool_record_has_line(record, LINE_IGNORED))
		return MOVE_NONE;
	const struct pool_view view = pool_view_look(planner->registry, &record->spec);

	if (!has_all_hosts(&view, record))
		return MOVE_NONE;
	size_t source = grows ? NO_HOST : misplaced;
	const struct pool_candidate *target = choose_target(planner, &view, record, source);
	enum move_verdict verdict = target ? begin_move(planner, &view, record, source, target) : MOVE_NONE;

	if (verdict == MOVE_PLANNED && grows)
		record->spec.replicas = POOL_REPLICAS_DEFAULT;
	return verdict;
}

enum move_verdict move_plan_repair(struct move_planner *planner, struct pool_record *record)
{
	const struct pool_view view = pool_view_look(planner->registry, &record->spec);

	if (record->phase != POOL_LIVE || view.is_split)
		return MOVE_NONE;
	size_t lost = find_lost(planner, &view, record), misplaced = find_misplaced(planner, &view, record);
	size_t source = planner->is_paused ? NO_HOST : lost, failed = find_failed_target(planner, &view, record);
	size_t staying = pool_record_count_staying(record), joining = pool_record_count(record, POOL_HOST_JOINING);

	if (misplaced != NO_HOST && (!has_waited(planner, record, &(struct id){{0}}) || planner->is_paused))
		misplaced = NO_HOST;
	if (source == NO_HOST && !pool_record_has_line(record, LINE_IGNORED))
		source = find_with_obstacle(&view, record, OBSTACLE_DRAIN);
	if (failed != NO_HOST)
		return release_host(planner, record, failed);
	if (source == NO_HOST && staying == record->spec.replicas && joining == 0)
		return lost != NO_HOST ? MOVE_IS_PAUSED : plan_improvement(planner, record, misplaced);
	if (pool_view_quorum(&view, record) == QUORUM_IS_LOST)
		return MOVE_LACKS_QUORUM;
	if (joining > 0)
		return replace_full_target(planner, record);
	if (staying > record->spec.replicas)
		return plan_shrinking(planner, &view, record, source);
	const struct pool_candidate *target = choose_target(planner, &view, record, source);

	if (target)
		return begin_move(planner, &view, record, source, target);
	return source != NO_HOST && source == lost ? MOVE_NONE : MOVE_LACKS_HOST;
}

static bool improves(struct host_rank source, struct host_rank target)
{
	return target.in_zone < source.in_zone || (target.in_zone == source.in_zone && target.on_host + 1 < source.on_host);
}

/* For a store whose hosts are all up. Returns the host that a move relieves most, or NO_HOST. */
static size_t find_overloaded(struct move_planner *planner, const struct pool_view *view, const struct pool_record *record)
{
	struct host_rank worst_rank = {0};
	size_t worst = NO_HOST;

	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *source = pool_view_find(view, &record->host[i].peer);
		const struct pool_candidate *target = choose_target(planner, view, record, i);

		if (!source || !target)
			return NO_HOST;
		struct host_rank rank = rank_of(planner, view, record, i, source);

		if (improves(rank, rank_of(planner, view, record, i, target)) &&
			(worst == NO_HOST || compare_ranks(rank, worst_rank) > 0)) {
			worst = i;
			worst_rank = rank;
		}
	}
	return worst;
}

enum move_verdict move_plan_balance(struct move_planner *planner, struct pool_record *record)
{
	const struct pool_view view = pool_view_look(planner->registry, &record->spec);

	if (record->phase != POOL_LIVE)
		return MOVE_NONE;
	if (pool_record_has_line(record, LINE_IGNORED))
		return MOVE_AWAITS_LINES;
	if (!has_all_hosts(&view, record))
		return MOVE_HOST_IS_DOWN;
	if (pool_record_is_moving(record))
		return MOVE_NONE;
	size_t source = find_with_obstacle(&view, record, OBSTACLE_TAG);

	if (source == NO_HOST)
		source = find_overloaded(planner, &view, record);
	const struct pool_candidate *target = source != NO_HOST ? choose_target(planner, &view, record, source) : NULL;

	if (target)
		return begin_move(planner, &view, record, source, target);
	return plan_improvement(planner, record, NO_HOST);
}

enum pool_remark move_find_remark(struct move_planner *planner, const struct pool_record *record)
{
	const struct pool_view view = pool_view_look(planner->registry, &record->spec);

	if (record->phase != POOL_LIVE)
		return POOL_REMARKS;
	if (find_with_obstacle(&view, record, OBSTACLE_TAG) != NO_HOST)
		return REMARK_LACKS_TAG;
	if (record->spec.replicas == 1)
		return pool_plan_default_replicas(view.candidate, view.count, 0) > 1 ? REMARK_SINGLE_COPY : POOL_REMARKS;
	return find_misplaced(planner, &view, record) != NO_HOST ? REMARK_ZONE_HAS_QUORUM : POOL_REMARKS;
}
