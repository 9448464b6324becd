/* repair.c - see repair.h. */
#include "program/kinds/repair.h"

#include <stdlib.h>

#include "program/client/remove.h"
#include "program/client/resolve.h"
#include "program/host/data_drop.h"
#include "program/kinds/placed_line.h"
#include "program/options/rules.h"

struct remote_wanted repair_wanted(const struct repair *repair)
{
	return (struct remote_wanted){.common = repair->common,
		.kind = repair->store.kind,
		.name = repair->store.name,
		.key_path = repair->store.key_path,
		.types = repair->store.types,
		.id = repair->id,
		.history = repair->history};
}

int repair_status(struct repair repair, enum status_shown shown)
{
	const struct status_options options = {repair.common, shown, repair.is_local, repair.follows};
	struct remote_wanted wanted = repair_wanted(&repair);

	status_check(&options);
	wanted.target = TARGET_SEED;
	wanted.is_brief = true;
	wanted.waiting = WAITS_FOR_FAILOVER;
	wanted.access = REMOTE_PREFER_SERVING;
	struct remote *remote = remote_find(&wanted);

	return remote_free(remote, status_show(&options, remote));
}

int repair_resolve(struct repair repair)
{
	struct store_line line = store_line_new(&repair.store);
	msec span = line.lease_span;

	store_line_fini(&line);
	return resolve_discard(repair_wanted(&repair), repair.discard, span > 0 ? span + GROUP_RIVAL_MARGIN : 0);
}

int repair_declare_dead(struct repair repair, const char *peer)
{
	return remove_from_group(repair_wanted(&repair), peer);
}

int repair_recover(struct repair repair)
{
	repair.store.generation = placed_line_stored_generation(repair.data, repair.store.kind, repair.store.name);
	struct store_line line = store_line_new(&repair.store);
	struct participant_options member = store_line_options(&line);

	member.policy = rule_policy(repair.common);
	member.data = repair.data;
	int status = participant_recover(repair.common, &member, repair.new_key, repair.from_survivors);

	store_line_fini(&line);
	return status;
}

static struct id group_of(const struct common *common, const struct store_identity *store)
{
	struct store_line line = store_line_new(store);
	struct participant_options member = store_line_options(&line);
	struct id group = participant_group(common, &member);

	store_line_fini(&line);
	return group;
}

static bool group_of_label(const void *self, const struct store_label *label, struct id *out)
{
	const struct repair *repair = self;
	struct store_identity store = repair->store;
	struct collection_shape shape = {0};

	store.types = label->value[STORE_LABEL_TYPES];
	store_settings_set_number(&store.settings, SETTING_CAPACITY, strtoull(label->value[STORE_LABEL_CAPACITY], NULL, 10));
	store.machine = label->value[STORE_LABEL_SM_ID][0] ? label->value[STORE_LABEL_SM_ID] : NULL;
	store.generation = store_label_generation(label);
	store_settings_set_number(&store.settings, SETTING_TIMING,
		label->value[STORE_LABEL_LAN][0] ? STORE_TIMING_LAN : STORE_TIMING_DEFAULT);
	if (collection_kind_from_name(bytes_of_text(store.kind), &shape.kind) == OK &&
		collection_types_from_text(bytes_of_text(store.types), &shape) != OK)
		return false;
	*out = group_of(repair->common, &store);
	return true;
}

int repair_drop(struct repair repair)
{
	data_drop(&(struct data_drop){.common = repair.common,
		.data = repair.data,
		.kind = repair.store.kind,
		.name = repair.store.name,
		.key_path = repair.store.key_path,
		.types = repair.store.types,
		.id = repair.id,
		.unlabelled = group_of(repair.common, &repair.store),
		.group_of = group_of_label,
		.self = &repair});
	return EXIT_YES;
}
