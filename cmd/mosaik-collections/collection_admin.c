/*
 * collection_admin.c - the subcommands that a store shares with the other kinds; see repair.h.
 */
#include "cmd/mosaik-collections/subcommands.h"

#include "program/kinds/placed_line.h"
#include "program/kinds/store_edit.h"
#include "program/options/setting_options.h"

struct repair collection_repair(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;

	(void)collection_wanted(invocation); /* refuses invalid types before the network is asked */
	return (struct repair){REPAIR_OPTIONS(settings),
		.store = {collection_kind_name(invocation->kind), invocation->store, settings->key_path, settings->types,
			.settings = setting_options_read(&settings->common.store)}};
}

int collection_create_run(const struct collection_invocation *invocation)
{
	const struct store_identity identity = collection_repair(invocation).store;

	return placed_line_create(&invocation->settings->common, &identity, invocation->settings->push.if_absent);
}

static struct pool_spec placed_store(const struct collection_invocation *invocation)
{
	const struct store_identity identity = collection_repair(invocation).store;

	return placed_line_select(&identity);
}

int collection_destroy_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	const struct pool_spec store = placed_store(invocation);

	return placement_destroy(&settings->common, &store, settings->id, settings->force);
}

int collection_edit_run(const struct collection_invocation *invocation)
{
	return store_edit(collection_repair(invocation));
}

int collection_scale_run(const struct collection_invocation *invocation)
{
	return store_edit_scale(collection_repair(invocation));
}

int collection_adopt_run(const struct collection_invocation *invocation)
{
	const struct pool_spec store = placed_store(invocation);

	return placement_adopt(&invocation->settings->common, &store);
}

int collection_status_run(const struct collection_invocation *invocation)
{
	return repair_status(collection_repair(invocation), STATUS_WHOLE);
}

int collection_members_run(const struct collection_invocation *invocation)
{
	return repair_status(collection_repair(invocation), STATUS_MEMBERS);
}

int collection_resolve_run(const struct collection_invocation *invocation)
{
	return repair_resolve(collection_repair(invocation));
}

int collection_declare_dead_run(const struct collection_invocation *invocation)
{
	if (invocation->count != 1)
		usage_error("declare-dead needs the host name or id of one voter; 'members' lists them");
	return repair_declare_dead(collection_repair(invocation), invocation->operand[0]);
}

int collection_recover_run(const struct collection_invocation *invocation)
{
	if (invocation->count > 0)
		usage_error("recover takes exactly one STORE");
	return repair_recover(collection_repair(invocation));
}

int collection_drop_run(const struct collection_invocation *invocation)
{
	return repair_drop(collection_repair(invocation));
}
