/* pool_view.c - see pool_view.h. */
#include "stores/pool/pool_view.h"

struct pool_view pool_view_look(const struct registry *registry, const struct pool_spec *spec)
{
	struct pool_view view;

	registry->planner->look(registry->planner->self, spec ? spec : &(struct pool_spec){0}, FOR_MOVE, &view);
	return view;
}

const struct pool_candidate *pool_view_find(const struct pool_view *view, const struct id *peer)
{
	for (const struct pool_candidate *each = view->candidate; each < view->candidate + view->count; each++)
		if (id_equal(&each->peer, peer) && each->obstacle != OBSTACLE_DOWN)
			return each;
	return NULL;
}

bool pool_view_cannot_serve(const struct pool_candidate *candidate, const struct pool_record *record)
{
	return pool_reports_get(candidate->reports, record->generation).role == ROLE_CANNOT_SERVE;
}

const struct pool_candidate *pool_view_find_serving(const struct pool_view *view, const struct pool_record *record, size_t at)
{
	const struct pool_candidate *candidate = pool_view_find(view, &record->host[at].peer);

	return candidate && !pool_view_cannot_serve(candidate, record) ? candidate : NULL;
}

struct pool_report pool_view_leader(const struct pool_view *view, const struct pool_record *record)
{
	for (const struct pool_candidate *each = view->candidate; each < view->candidate + view->count; each++) {
		const struct pool_report report = pool_reports_get(each->reports, record->generation);

		if (report.role == ROLE_LEADS && each->obstacle != OBSTACLE_DOWN)
			return report;
	}
	return (struct pool_report){0};
}

bool pool_view_has_survivor(const struct pool_view *view, const struct pool_record *record)
{
	for (const struct pool_candidate *each = view->candidate; each < view->candidate + view->count; each++) {
		size_t at = pool_record_find(record, &each->peer);

		if (each->obstacle != OBSTACLE_DOWN && pool_reports_get(each->reports, record->generation).role == ROLE_LEADS &&
			(at == record->hosts || record->host[at].state != POOL_HOST_DELETED))
			return true;
	}
	return false;
}

enum store_quorum pool_view_quorum(const struct pool_view *view, const struct pool_record *record)
{
	size_t members = 0, present = 0, reporting = 0;

	if (pool_view_leader(view, record).role == ROLE_LEADS)
		return QUORUM_IS_LED;
	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_candidate *candidate = pool_view_find_serving(view, record, i);

		if (record->host[i].state == POOL_HOST_JOINING)
			continue;
		members++;
		present += candidate != NULL;
		reporting += candidate && candidate->reports;
	}
	if (present <= members / 2)
		return QUORUM_IS_LOST;
	return reporting == present ? QUORUM_IS_EXPECTED : QUORUM_IS_LED;
}
