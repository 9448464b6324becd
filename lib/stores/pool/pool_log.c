/* pool_log.c - see pool_log.h. */
#include "stores/pool/pool_log.h"

#include "consensus/lineage/lineage_id.h"
#include "core/base/minmax.h"
#include "stores/pool/pool_settings.h"

struct store_settings pool_log_missing(const struct pool_log *log, const struct pool_record *record,
	const struct pool_record *stored)
{
	/* The state has these two from its start. */
	uint32_t wanted = store_settings_with(SETTING_IS_EDITABLE) &
		~(SETTING_BIT(SETTING_CAPACITY) | SETTING_BIT(SETTING_KEEP));
	struct store_settings settings = pool_settings_from_spec(&record->spec);

	settings = store_settings_portable(&settings);
	settings.replicas = u64_max(settings.replicas, stored->spec.replicas);
	if (record->has_default_replicas)
		wanted &= ~SETTING_BIT(SETTING_REPLICAS);
	/* The store would reject the entry, and its leader would repeat it forever. */
	wanted &= ~store_settings_invalid(&settings, record->spec.kind);
	return store_settings_select(&settings, wanted & ~log->settings.named);
}

static bool is_current(const struct pool_log *log, const struct pool_record *record)
{
	const struct store_settings copied = pool_settings_from_record(record);

	return record->index >= log->changed_index && store_settings_differences(&log->settings, &copied) == 0;
}

static bool lacks_heir(const struct step_input *input, const struct pool_record *record)
{
	return lineage_id_is_recovered(&input->status.history) && !id_equal(&record->heir_leader, &input->self->peer);
}

static bool inherits(const struct replica_status *status, const struct pool_record *record)
{
	return id_is_zero(&record->history) ? lineage_id_is_recovered(&status->history)
					    : lineage_id_descends_from(&status->history, &record->history);
}

static bool may_replace(const struct step_input *input, const struct pool_record *record)
{
	const struct replica_status *status = &input->status;

	if (!id_equal(&record->history, &status->history))
		return status->rival == RIVAL_NONE || inherits(status, record);
	if (record->index > status->log.index)
		return input->has_outlasted_record;
	return !is_current(&status->log, record) || lacks_heir(input, record);
}

static void copy_settings(const struct replica_status *status, struct pool_record *record)
{
	struct store_settings settings = pool_settings_from_record(record);
	const struct pool_spec founded = record->spec;

	store_settings_apply(&settings, &status->log.settings);
	record->spec = pool_settings_to_spec(founded.kind, founded.name, &settings);
	record->spec.capacity = founded.capacity;
	record->capacity = settings.capacity;
	record->has_default_replicas &= !store_settings_has(&status->log.settings, SETTING_REPLICAS);
	record->history = status->history;
	record->index = status->log.index;
}

static void name_heir(const struct step_input *input, struct pool_record *record)
{
	bool is_heir = lineage_id_is_recovered(&input->status.history);

	record->heir = is_heir ? input->status.history : (struct id){{0}};
	record->heir_leader = is_heir ? input->self->peer : (struct id){{0}};
}

bool pool_log_is_behind_record(const struct step_input *input)
{
	const struct replica_status *status = &input->status;

	return input->record && status->leads && status->rival == RIVAL_NONE && !status->is_sole_voter &&
		id_equal(&input->record->history, &status->history) && input->record->index > status->log.index;
}

enum pool_action pool_log_step(const struct step_input *input, struct pool_record *record)
{
	if (!input->has_registry || !input->status.log.is_editable)
		return ACTION_KEEP;
	if (pool_log_missing(&input->status.log, record, input->stored).named != 0)
		return ACTION_ADD_SETTINGS;
	if (!may_replace(input, record))
		return ACTION_KEEP;
	copy_settings(&input->status, record);
	name_heir(input, record);
	return ACTION_WRITE;
}

uint8_t pool_log_replicas(const struct step_input *input)
{
	const struct store_settings *logged = &input->status.log.settings;
	uint8_t recorded = (input->record ? input->record : input->stored)->spec.replicas;

	if (store_settings_has(logged, SETTING_REPLICAS))
		return (uint8_t)u64_max(recorded, logged->replicas);
	return (uint8_t)u64_max(recorded, input->has_registry && input->stored ? input->stored->spec.replicas : 0);
}
