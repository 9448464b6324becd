/* replicas.c - the subcommands that a stream shares with the other kinds; see host_loop.h and repair.h. */
#include "cmd/mosaik-stream/replicas.h"

#include "cmd/shared/options/retention_text.h"
#include "cmd/shared/kinds/host_loop.h"
#include "cmd/shared/kinds/placed_line.h"
#include "cmd/shared/kinds/repair.h"

static struct repair repair_of(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;

	return (struct repair){REPAIR_OPTIONS(settings), .store = {STREAM_KIND, invocation->name, .lan = settings->lan}};
}

int replicas_create(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	const struct stream_retention retention = settings->keep.count > 0 ? retention_text_parse(&settings->keep)
									   : STREAM_KEEP_ALL;
	const struct store_identity identity = repair_of(invocation).store;
	struct store_line line = store_line_new(&identity);

	line.stream = (struct stream_member_options){retention, settings->retry};
	line.wan = settings->wan;
	return placed_line_create(&settings->common, line, &settings->placement);
}

static struct pool_spec placed_stream(const struct stream_invocation *invocation)
{
	return placed_line_select(&(struct store_identity){.kind = STREAM_KIND, .name = invocation->name});
}

int replicas_scale(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	const struct pool_spec stream = placed_stream(invocation);

	return placement_scale(&settings->common, &stream, settings->id, settings->placement.replicas);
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

	return placement_destroy(&settings->common, &stream, settings->id, settings->placement.force);
}

int replicas_serve(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	const struct stream_member_options options = {retention_text_parse(&settings->keep), settings->retry};
	const struct store_identity identity = repair_of(invocation).store;
	struct host_loop loop = {.common = &settings->common, .data = settings->data, .vote = settings->vote};

	if (!settings->data)
		usage_error("serve needs --data DIR: a replicated stream is always on disk");
	if (settings->expect > VOTERS_MAX)
		usage_error("--expect: a stream can start with at most %d replicas", VOTERS_MAX);
	struct store_line line = store_line_new(&identity);

	line.stream = options;
	line.wan = settings->wan;
	line.expect = (uint8_t)settings->expect;
	line.join_only = settings->vote.never;
	host_loop_add(&loop, line);
	host_loop_open(&loop);
	return host_loop_run(&loop);
}

int replicas_status(const struct stream_invocation *invocation)
{
	return repair_status(repair_of(invocation), STATUS_WHOLE);
}

int replicas_members(const struct stream_invocation *invocation)
{
	return repair_status(repair_of(invocation), STATUS_MEMBERS);
}

int replicas_declare_dead(const struct stream_invocation *invocation)
{
	return repair_declare_dead(repair_of(invocation), invocation->operand[0]);
}

int replicas_resolve(const struct stream_invocation *invocation)
{
	return repair_resolve(repair_of(invocation));
}

int replicas_recover(const struct stream_invocation *invocation)
{
	return repair_recover(repair_of(invocation));
}

int replicas_drop(const struct stream_invocation *invocation)
{
	return repair_drop(repair_of(invocation));
}
