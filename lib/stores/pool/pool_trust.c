/* pool_trust.c - see pool_trust.h. */
#include "stores/pool/pool_trust.h"

#include "consensus/lineage/lineage_id.h"

static_assert(POOL_HOSTS_MAX <= HEIR_HOSTS_MAX, "an heir must hold the hosts of a record");

void pool_trust_note_commit(struct pool_commit *known, const struct pool_record *record)
{
	if (!record || id_is_zero(&record->history))
		return;
	if (!id_equal(&record->history, &known->history) || record->index > known->index)
		*known = (struct pool_commit){record->history, record->index};
}

bool pool_trust_is_outdated(const struct pool_commit *known, const struct replica_status *status)
{
	return status->is_sole_voter && id_equal(&known->history, &status->history) && known->index > status->last;
}

/* The record still lists the hosts of the ancestor. Version 0.8 names an heir only after they are removed. */
struct heir pool_trust_heir(const struct pool_record *record)
{
	if (!record || id_is_zero(&record->heir))
		return (struct heir){0};
	if (!id_is_zero(&record->heir_leader))
		return (struct heir){record->heir, 1, {record->heir_leader}};
	struct heir heir = {.lineage = record->heir};

	for (size_t i = 0; i < record->hosts; i++)
		if (record->host[i].state != POOL_HOST_REMOVED)
			heir.host[heir.hosts++] = record->host[i].peer;
	return heir;
}

bool pool_trust_is_of_record(const struct step_input *input)
{
	const struct id *recorded = &input->record->history;

	return input->status.rival == RIVAL_NONE && (id_is_zero(recorded) || id_equal(recorded, &input->status.history));
}

bool pool_trust_may_finalize(const struct step_input *input)
{
	const struct pool_record *record = input->record;
	size_t own = pool_record_find(record, &input->self->peer);

	return own < record->hosts && record->host[own].state != POOL_HOST_REMOVED && pool_trust_is_of_record(input) &&
		record->index <= input->status.last;
}

struct id pool_trust_own_history(const struct pool_record *record, const struct id *peer)
{
	size_t own = pool_record_find(record, peer);

	return own < record->hosts && record->host[own].state != POOL_HOST_JOINING ? record->history : (struct id){{0}};
}

/* A daemon that was frozen appends old entries for a moment, so growth counts for the earlier time. */
void pool_trust_watch_log(struct pool_last_seen *copy, msec wall, uint64_t last)
{
	if (copy->last == 0) {
		copy->earlier = copy->later = wall;
	} else if (wall - copy->later >= POOL_CLOSED_WITHIN || wall < copy->later) {
		copy->earlier = copy->later;
		copy->later = wall;
	}
	if (copy->last != 0 && last != copy->last)
		copy->written_at = msec_max(copy->written_at, copy->earlier);
	copy->last = last;
}

enum pool_destruction pool_trust_destruction(const struct pool_record *record, const struct tombstone *tombstone,
	const struct pool_last_seen *copy)
{
	bool is_destroying = record && record->phase == POOL_DESTROYING;

	/* The record does not show that the destruction is still under way, because our registry may be catching up. */
	if (copy->written_at > (is_destroying ? record->changed_at : tombstone->time) + POOL_CLOSED_WITHIN)
		return DESTRUCTION_OF_UNUSED;
	if (is_destroying) {
		bool is_other = !id_is_zero(&record->history) && !id_is_zero(&copy->history) &&
			!id_equal(&record->history, &copy->history);

		return is_other ? DESTRUCTION_OF_UNUSED : record->destruction;
	}
	/* A host that has only missed the destruction finds no quorum, so it cannot lead. */
	bool has_continued = record && (copy->leads || !id_is_zero(&record->heir));

	return has_continued || lineage_id_is_recovered(&copy->history) ? DESTRUCTION_OF_UNUSED : tombstone->destruction;
}

bool pool_trust_must_keep(enum pool_destruction destruction, enum replica_content content)
{
	return destruction == DESTRUCTION_OF_UNUSED && content == CONTENT_MAY_BE_DATA;
}
