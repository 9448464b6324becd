/* replicas.c - the subcommands that a stream shares with the other kinds; see host_loop.h and repair.h. */
#include "cmd/mosaik-stream/replicas.h"

#include <string.h>

#include "program/options/retention_text.h"
#include "program/kinds/host_loop.h"
#include "program/kinds/placed_line.h"
#include "program/kinds/store_edit.h"
#include "program/options/setting_options.h"

struct repair replicas_repair(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;

	return (struct repair){REPAIR_OPTIONS(settings),
		.store = {STREAM_KIND, invocation->name, .settings = setting_options_read(&settings->common.store)}};
}

/* For a producer, --keep none retains nothing, so only `edit` reads it as "no limit". */
static struct store_identity new_stream(const struct stream_invocation *invocation)
{
	const struct texts *keep = &invocation->settings->common.store.texts[SETTING_KEEP];

	if (keep->count == 1 && strcmp(keep->text[0], "none") == 0)
		usage_error("a new stream needs a retention; to retain every record, write '--keep all'");
	return replicas_repair(invocation).store;
}

int replicas_create(const struct stream_invocation *invocation)
{
	const struct store_identity identity = new_stream(invocation);

	return placed_line_create(&invocation->settings->common, &identity, invocation->settings->if_absent);
}

static struct pool_spec placed_stream(const struct stream_invocation *invocation)
{
	return placed_line_select(&(struct store_identity){.kind = STREAM_KIND, .name = invocation->name});
}

int replicas_scale(const struct stream_invocation *invocation)
{
	return store_edit_scale(replicas_repair(invocation));
}

int replicas_adopt(const struct stream_invocation *invocation)
{
	const struct pool_spec stream = placed_stream(invocation);

	return placement_adopt(&invocation->settings->common, &stream);
}

int replicas_destroy(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	const struct pool_spec stream = placed_stream(invocation);

	return placement_destroy(&settings->common, &stream, settings->id, settings->force);
}

int replicas_serve(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	const struct store_identity identity = new_stream(invocation);
	struct host_loop loop = {.common = &settings->common, .data = settings->data, .vote = settings->vote};

	if (!store_settings_has(&identity.settings, SETTING_KEEP))
		usage_error(RETENTION_IS_MISSING);
	if (!settings->data)
		usage_error("serve needs --data DIR: a replicated stream is always on disk");
	if (settings->expect > VOTERS_MAX)
		usage_error("--expect: a stream can start with at most %d replicas", VOTERS_MAX);
	struct store_line line = store_line_new(&identity);

	line.expect = (uint8_t)settings->expect;
	line.join_only = settings->vote.never;
	host_loop_add(&loop, line);
	host_loop_open(&loop);
	return host_loop_run(&loop);
}

int replicas_status(const struct stream_invocation *invocation)
{
	return repair_status(replicas_repair(invocation), STATUS_WHOLE);
}

int replicas_members(const struct stream_invocation *invocation)
{
	return repair_status(replicas_repair(invocation), STATUS_MEMBERS);
}

int replicas_declare_dead(const struct stream_invocation *invocation)
{
	return repair_declare_dead(replicas_repair(invocation), invocation->operand[0]);
}

int replicas_resolve(const struct stream_invocation *invocation)
{
	return repair_resolve(replicas_repair(invocation));
}

int replicas_recover(const struct stream_invocation *invocation)
{
	return repair_recover(replicas_repair(invocation));
}

int replicas_drop(const struct stream_invocation *invocation)
{
	return repair_drop(replicas_repair(invocation));
}
