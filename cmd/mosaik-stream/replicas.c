/* replicas.c - the subcommands that a stream shares with the stores. replicas_serve.c has `serve`. */
#include "cmd/mosaik-stream/replicas.h"

#include "cmd/shared/client/remove.h"
#include "cmd/shared/client/resolve.h"
#include "cmd/shared/client/status.h"
#include "cmd/shared/host/data_drop.h"
#include "cmd/shared/options/rules.h"
#include "cmd/shared/host/recover_records.h"
#include "cmd/shared/host/stream_member.h"

static struct remote_wanted stream_of(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;

	return (struct remote_wanted){.common = &settings->common,
		.kind = STREAM_KIND,
		.name = invocation->name,
		.id = settings->id};
}

int replicas_status(const struct stream_invocation *invocation)
{
	const struct status_options options = {.common = &invocation->settings->common,
		.shown = strcmp(invocation->verb, "members") == 0 ? STATUS_MEMBERS : STATUS_WHOLE,
		.is_local = invocation->settings->local,
		.follows = invocation->settings->follow};
	struct remote_wanted wanted = stream_of(invocation);

	status_check(&options);
	wanted.target = TARGET_SEED;
	wanted.is_brief = true;
	wanted.waiting = WAITS_FOR_FAILOVER;
	wanted.access = REMOTE_PREFER_SERVING;
	struct remote *remote = remote_find(&wanted);

	return remote_free(remote, status_show(&options, remote));
}

int replicas_declare_dead(const struct stream_invocation *invocation)
{
	return remove_from_group(stream_of(invocation), invocation->operand[0]);
}

int replicas_resolve(const struct stream_invocation *invocation)
{
	return resolve_discard(stream_of(invocation), invocation->settings->discard, 0);
}

static struct participant_options member_of(const struct stream_invocation *invocation, bool lan)
{
	struct participant_options member = {.name = invocation->name, .data = invocation->settings->data, .lan = lan};

	stream_member_configure(&member);
	return member;
}

int replicas_recover(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	struct participant_options member = member_of(invocation, settings->lan);
	char *listed = stream_member_listed(invocation->name);

	member.listed = listed;
	member.check_survivor = recover_records_check;
	member.policy = rule_policy(&settings->common);
	int status = participant_recover(&settings->common, &member, settings->new_key, settings->from_survivors);

	memory_free(listed);
	return status;
}

static bool group_of_label(const void *self, const struct store_label *label, struct id *out)
{
	const struct stream_invocation *invocation = self;
	struct participant_options member = member_of(invocation, label->value[STORE_LABEL_LAN][0]);

	*out = participant_group(&invocation->settings->common, &member);
	return true;
}

int replicas_drop(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	struct participant_options member = member_of(invocation, settings->lan);

	data_drop(&(struct data_drop){.common = &settings->common,
		.data = settings->data,
		.kind = STREAM_KIND,
		.name = invocation->name,
		.id = settings->id,
		.unlabelled = participant_group(&settings->common, &member),
		.group_of = group_of_label,
		.self = invocation});
	return EXIT_YES;
}
