/* placed_line.c - see placed_line.h. */
#include "program/kinds/placed_line.h"

#include "program/client/catalog_client.h"
#include "program/client/placement.h"
#include "core/wire/placed_id.h"
#include "disk/raftlog/store_survey.h"
#include "mesh/discovery/group_name.h"
#include "mesh/discovery/pool_note.h"
#include "node/known_stores.h"
#include "stores/pool/pool_call.h"
#include "stores/pool/pool_settings.h"

#define CATALOG_WAIT 2000 /* msec */

struct store_line placed_line_new(const struct pool_record *record)
{
	const struct pool_spec *spec = &record->spec;
	struct store_line line = store_line_new(&(struct store_identity){.kind = spec->kind,
		.name = spec->name,
		.types = spec->types,
		.settings = pool_settings_from_spec(spec),
		.generation = record->is_adopted ? 0 : record->generation});

	line.adoption = record->is_adopted ? record->generation : 0;
	line.expect = spec->replicas;
	if (record->has_default_replicas)
		line.settings = store_settings_select(&line.settings, ~SETTING_BIT(SETTING_REPLICAS));
	line.join_only = true;
	return line;
}

struct pool_spec placed_line_spec(const struct store_line *line)
{
	return pool_settings_to_spec(line->kind, line->name, &line->settings);
}

struct pool_spec placed_line_select(const struct store_identity *identity)
{
	if (identity->key_path)
		usage_error("a placed store has no key file (-k, MOSAIK_GROUP_KEY), so this one cannot be meant");
	struct store_line line = store_line_new(identity);
	struct pool_spec spec = placed_line_spec(&line);

	if (!identity->types)
		spec.types[0] = '\0';
	store_line_fini(&line);
	return spec;
}

int placed_line_create(const struct common *common, const struct store_identity *identity, bool if_absent)
{
	struct store_line line = store_line_new(identity);
	const struct pool_spec spec = placed_line_spec(&line);
	const uint32_t named = identity->settings.named | (identity->types ? SETTING_BIT(SETTING_TYPES) : 0);
	const struct store_settings given = store_settings_select(&line.settings, named);
	const struct store_settings compared = pool_call_compared(&given, if_absent);

	if (line.key_path || common->rules.count > 0)
		usage_error("a placed store cannot have a key file (-k, MOSAIK_GROUP_KEY) or ticket rules; use a serve line");
	store_line_fini(&line);
	return placement_ensure(common, &spec, &compared);
}

static void take_generation(void *generation, const struct id *group, const struct store_label *label)
{
	(void)group;
	if (store_label_generation(label) != 0)
		*(uint64_t *)generation = store_label_generation(label);
}

uint64_t placed_line_stored_generation(const char *data, const char *kind, const char *name)
{
	struct store_label label = {0};
	uint64_t generation = 0;

	store_label_set(&label, STORE_LABEL_KIND, bytes_of_text(kind));
	store_label_set(&label, STORE_LABEL_NAME, bytes_of_text(name));
	if (data)
		(void)store_survey_find(data, &label, take_generation, &generation);
	return generation;
}

/* The id of an adopted store does not contain its generation. */
static uint64_t generation_in_id(const struct card *card, const struct id *group)
{
	uint64_t generation = known_origin_of(card, group).generation;

	return generation == placed_id_generation(group) ? generation : 0;
}

static uint64_t listed_generation(const struct catalog *catalog, const struct store_line *line)
{
	struct pool_note note;
	const char *types;

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		for (size_t i = 0; i < card->name_count; i++)
			if (group_name_matches(card->name[i].text, line->kind, line->name, &types) &&
				pool_note_read(card, &note) && !pool_note_is_destroyed(catalog, &card->name[i].id))
				return generation_in_id(card, &card->name[i].id);
	}
	return 0;
}

void placed_line_follow(const struct common *common, const char *data, struct store_line *line)
{
	struct catalog_client guest = {.common = *common, .is_silent = true};

	catalog_client_open(&guest);
	if (catalog_client_fetch_until(&guest, catalog_client_now(&guest) + CATALOG_WAIT))
		line->generation = listed_generation(catalog_client_catalog(&guest), line);
	(void)catalog_client_close(&guest, EXIT_YES);
	if (line->generation == 0)
		line->generation = placed_line_stored_generation(data, line->kind, line->name);
}
