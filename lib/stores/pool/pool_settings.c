/* pool_settings.c - see pool_settings.h. */
#include "stores/pool/pool_settings.h"

#include <stdio.h>
#include <string.h>

#include "stores/collections/collection.h"

struct pool_spec pool_settings_to_spec(const char *kind, const char *name, const struct store_settings *settings)
{
	const struct store_settings defaults = store_settings_defaults(kind);
	struct store_settings all = defaults;

	(void)pool_settings_set_types(&all, kind, NULL);
	store_settings_apply(&all, settings);
	struct pool_spec spec = {.capacity = all.capacity,
		.quota = all.quota,
		.keep_done = all.keep_done,
		.dedup = all.dedup != defaults.dedup ? all.dedup : 0,
		.timing = (enum store_timing)all.timing,
		.keep_bytes = all.keep.bytes,
		.keep_age = all.keep.age,
		.deletes_finished = all.keep.deletes_finished,
		.replicas = (uint8_t)all.replicas};

	if (strcmp(kind, "stream") == 0)
		spec.attempts = all.attempts;
	else if (all.attempts != defaults.attempts)
		spec.retry.attempts = all.attempts;
	if (!backoff_range_equal(all.backoff, defaults.backoff))
		spec.retry.backoff = all.backoff;
	snprintf(spec.kind, sizeof spec.kind, "%s", kind);
	snprintf(spec.name, sizeof spec.name, "%s", name);
	snprintf(spec.types, sizeof spec.types, "%s", all.types);
	snprintf(spec.tag, sizeof spec.tag, "%s", all.tag);
	return spec;
}

struct store_settings pool_settings_from_spec(const struct pool_spec *spec)
{
	struct store_settings all = store_settings_defaults(spec->kind);

	all.timing = spec->timing;
	all.replicas = spec->replicas;
	if (spec->quota > 0)
		store_settings_set_number(&all, SETTING_QUOTA, spec->quota);
	all.capacity = spec->capacity;
	all.keep_done = spec->keep_done;
	if (spec->dedup > 0)
		all.dedup = spec->dedup;
	all.keep = (struct stream_retention){spec->keep_bytes, spec->keep_age, spec->deletes_finished};
	if (spec->attempts > 0)
		all.attempts = spec->attempts;
	if (spec->retry.attempts > 0)
		all.attempts = spec->retry.attempts;
	if (backoff_range_is_valid(spec->retry.backoff))
		all.backoff = spec->retry.backoff;
	snprintf(all.types, sizeof all.types, "%s", spec->types);
	snprintf(all.tag, sizeof all.tag, "%s", spec->tag);
	return store_settings_select(&all, spec->replicas > 0 ? all.named : ~SETTING_BIT(SETTING_REPLICAS));
}

struct store_settings pool_settings_from_record(const struct pool_record *record)
{
	struct store_settings settings = pool_settings_from_spec(&record->spec);

	if (record->index != 0)
		settings.capacity = record->capacity;
	return settings;
}

bool pool_settings_set_types(struct store_settings *settings, const char *kind, const char *types)
{
	struct collection_shape shape = {0};
	struct buffer text = {0};

	shape.type[PART_PRIORITY] = TYPE_U64;
	shape.type[PART_KEY] = shape.type[PART_VALUE] = TYPE_BYTES;
	if (collection_kind_from_name(bytes_of_text(kind), &shape.kind) != OK ||
		(types && collection_types_from_text(bytes_of_text(types), &shape) != OK))
		return false;
	collection_types_print(&shape, &text);
	store_settings_set_text(settings, SETTING_TYPES, buffer_bytes(&text));
	buffer_fini(&text);
	return true;
}
