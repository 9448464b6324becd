/*
 * collection_recover.c - if all but a few replicas of a store are lost for ever, the store goes on with what one of
 * them has on its disk.
 */
#include "cmd/collections/collection_command.h"
#include "cmd/values/values.h"
#include "cmd/member/participant_data.h"
#include "cmd/options/rules.h"
#include "collections/lease.h"

static struct state make_state(void *self)
{
	return collection_new(self);
}

int collection_recover_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct collection_shape shape = collection_wanted(invocation);
	struct buffer listed = {0};
	int status;

	if (invocation->count > 0)
		usage_error("recover takes exactly one STORE");
	values_listed(&shape, bytes_of_text(invocation->store), &listed);
	buffer_append(&listed, bytes_of("\0", 1));
	status = participant_recover(&settings->common, &(struct participant_options){.kind = collection_kind_name(shape.kind),
		.name = invocation->store, .listed = (const char *)listed.data, .key_path = settings->key_path,
		.policy = rule_policy(&settings->common), .data = settings->data,
		.state = make_state, .self = &shape, .lan = settings->lan,
		.lease_span = shape.kind == COLLECTION_PQUEUE ? LEASE_DURATION : 0}, settings->new_key, settings->from_survivors);
	buffer_fini(&listed);
	return status;
}
