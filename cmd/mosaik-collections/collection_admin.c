/*
 * collection_admin.c - the subcommands that inspect or repair a store: status, members, resolve, declare-dead, recover, drop.
 */
#include <stdlib.h>
#include <string.h>

#include "cmd/shared/client/remove.h"
#include "cmd/shared/client/resolve.h"
#include "cmd/shared/client/status.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "cmd/shared/host/data_drop.h"
#include "cmd/shared/host/participant_data.h"
#include "cmd/shared/options/rules.h"
#include "stores/collections/lease.h"

/* ---- through a member ---- */

int collection_status_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	const struct status_options wish = {.common = &settings->common,
		.shown = strcmp(invocation->verb, "members") == 0 ? STATUS_MEMBERS : STATUS_WHOLE,
		.is_local = settings->local,
		.follows = settings->follow};
	struct collection_shape shape;
	struct remote *remote;

	status_check(&wish);
	remote = collection_find(invocation,
		(struct remote_wanted){.target = TARGET_SEED,
			.is_brief = true,
			.waiting = WAITS_FOR_FAILOVER,
			.access = REMOTE_PREFER_SERVING},
		&shape);
	return remote_free(remote, status_show(&wish, remote));
}

static struct remote_wanted store_of(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;

	return (struct remote_wanted){.common = &settings->common,
		.kind = collection_kind_name(invocation->kind),
		.name = invocation->store,
		.key_path = settings->key_path,
		.types = settings->types,
		.id = settings->id};
}

int collection_resolve_run(const struct collection_invocation *invocation)
{
	return resolve_discard(store_of(invocation), invocation->settings->discard,
		invocation->kind == COLLECTION_PQUEUE ? LEASE_DURATION + GROUP_RIVAL_MARGIN : 0);
}

int collection_declare_dead_run(const struct collection_invocation *invocation)
{
	if (invocation->count != 1)
		usage_error("declare-dead needs the host name or id of one voter; 'members' lists them");
	return remove_from_group(store_of(invocation), invocation->operand[0]);
}

/* ---- on this host's data directory ---- */

static struct state make_state(void *self)
{
	return collection_new(self);
}

/* The result borrows the shape. */
static struct participant_options member_of(const struct collection_invocation *invocation, struct collection_shape *shape,
	bool lan)
{
	return (struct participant_options){.kind = collection_kind_name(invocation->kind),
		.name = invocation->store,
		.key_path = invocation->settings->key_path,
		.state = make_state,
		.self = shape,
		.lan = lan};
}

int collection_recover_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct collection_shape shape = collection_wanted(invocation);
	struct participant_options member = member_of(invocation, &shape, settings->lan);
	struct buffer listed = {0};
	int status;

	if (invocation->count > 0)
		usage_error("recover takes exactly one STORE");
	values_listed(&shape, bytes_of_text(invocation->store), &listed);
	buffer_append(&listed, bytes_of("\0", 1));
	member.listed = (const char *)listed.data;
	member.policy = rule_policy(&settings->common);
	member.data = settings->data;
	member.lease_span = shape.kind == COLLECTION_PQUEUE ? LEASE_DURATION : 0;
	status = participant_recover(&settings->common, &member, settings->new_key, settings->from_survivors);
	buffer_fini(&listed);
	return status;
}

static struct id group_of(const struct collection_invocation *invocation, struct collection_shape shape, bool lan)
{
	struct participant_options member = member_of(invocation, &shape, lan);

	return participant_group(&invocation->settings->common, &member);
}

static bool group_of_label(const void *self, const struct store_label *label, struct id *out)
{
	const struct collection_invocation *invocation = self;
	struct collection_shape shape = collection_shape_of(invocation->kind, NULL,
		strtoull(label->value[STORE_LABEL_CAPACITY], NULL, 10));

	if (collection_types_from_text(bytes_of_text(label->value[STORE_LABEL_TYPES]), &shape) != OK)
		return false;
	*out = group_of(invocation, shape, label->value[STORE_LABEL_LAN][0]);
	return true;
}

int collection_drop_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;

	data_drop(&(struct data_drop){.common = &settings->common,
		.data = settings->data,
		.kind = collection_kind_name(invocation->kind),
		.name = invocation->store,
		.key_path = settings->key_path,
		.types = settings->types,
		.id = settings->id,
		.unlabelled = group_of(invocation, collection_wanted(invocation), settings->lan),
		.group_of = group_of_label,
		.self = invocation});
	return EXIT_YES;
}
