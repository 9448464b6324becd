/* pool_edit.c - see pool_edit.h. */
#include "stores/pool/pool_edit.h"

#include <string.h>

#include "stores/pool/pool_moves.h"
#include "stores/pool/pool_view.h"

struct pool_request pool_edit_request(const struct pool_spec *store, const struct store_settings *edit)
{
	struct pool_request request = {.verb = POOL_SCALE, .spec = *store};

	request.spec.replicas = (uint8_t)edit->replicas;
	memcpy(request.spec.tag, edit->tag, sizeof request.spec.tag);
	if (edit->named != SETTING_BIT(SETTING_REPLICAS))
		request.edited = edit->named;
	return request;
}

/* Adds the hosts of the record that lack its tag to the census, and returns their number. */
static size_t count_untagged(const struct registry *registry, const struct pool_record *record, struct pool_census *census)
{
	const struct pool_view view = pool_view_look(registry, &record->spec);
	size_t count = 0;

	for (const struct pool_candidate *each = view.candidate; each < view.candidate + view.count; each++) {
		size_t at = pool_record_find(record, &each->peer);

		if (each->obstacle != OBSTACLE_TAG || at == record->hosts || !pool_host_stays(&record->host[at]))
			continue;
		pool_plan_count(census, each, OBSTACLE_TAG);
		count++;
	}
	return count;
}

bool pool_edit_has_hosts(const struct registry *registry, const struct pool_record *edited, const char *old_tag,
	struct pool_census *census)
{
	(void)move_count_targets(registry, edited, census);
	size_t untagged = strcmp(edited->spec.tag, old_tag) != 0 ? count_untagged(registry, edited, census) : 0;

	census->daemons[OBSTACLE_NONE] += pool_record_count_staying(edited) - untagged;
	return census->daemons[OBSTACLE_NONE] >= edited->spec.replicas;
}

enum pool_verdict pool_edit_decide(const struct registry *registry, const struct pool_request *request,
	struct pool_answer *answer)
{
	const struct pool_record *record = &answer->record[0];
	struct pool_record edited = *record;

	if (request->edit_index != 0)
		return record->index < request->edit_index || (request->spec.replicas != 0 && pool_record_is_moving(record))
			? POOL_AWAITS_MOVES
			: POOL_DONE;
	if (request->spec.replicas != 0)
		edited.spec.replicas = request->spec.replicas;
	if (request->edited & SETTING_BIT(SETTING_ON))
		memcpy(edited.spec.tag, request->spec.tag, sizeof edited.spec.tag);
	if (edited.spec.replicas == record->spec.replicas && strcmp(edited.spec.tag, record->spec.tag) == 0)
		return POOL_NEEDS_EDIT;
	return pool_edit_has_hosts(registry, &edited, record->spec.tag, &answer->census) ? POOL_NEEDS_EDIT : POOL_LACKS_HOSTS;
}
