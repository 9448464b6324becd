/*
 * collection_retire.c - declare-dead removes a dead voter from a store, and drop deletes this host's copy of a store.
 */
#include <stdlib.h>

#include "cmd/client/remove.h"
#include "cmd/collections/collection_command.h"
#include "cmd/member/data_drop.h"

int collection_declare_dead_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;

	if (invocation->count != 1)
		usage_error("declare-dead needs the host name or id of one voter; 'members' lists them");
	return remove_from_group((struct remote_wanted){.common = &settings->common,
					 .kind = collection_kind_name(invocation->kind),
					 .name = invocation->store,
					 .key_path = settings->key_path,
					 .types = settings->types,
					 .id = settings->id},
		invocation->operand[0]);
}

static struct state make_state(void *self)
{
	return collection_new(self);
}

static struct id group_of(const struct collection_invocation *invocation, struct collection_shape shape, bool lan)
{
	return participant_group(&invocation->settings->common,
		&(struct participant_options){.kind = collection_kind_name(invocation->kind),
			.name = invocation->store,
			.key_path = invocation->settings->key_path,
			.state = make_state,
			.self = &shape,
			.lan = lan});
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
