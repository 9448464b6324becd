/* store_host.c - see store_host.h. */
#include "program/kinds/store_host.h"

#include "program/host/job_ages.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"
#include "streams/replica/stream_state.h"

static int attach_stream(void *self, struct group *group, void *files)
{
	struct store_host *host = self;
	const struct store_settings *settings = &host->line.settings;
	const struct stream_member_options options = {settings->keep,
		retry_policy_merge(store_settings_retry_policy(settings), retry_policy_of_groups)};
	int status = stream_member_open(&host->participant, group, files, &options, &host->stream);

	stream_member_set_hold(host->stream, host->line.generation == 0); /* until its options are read */
	return status;
}

static void detach(void *self)
{
	struct store_host *host = self;

	options_file_close(&host->options, &host->participant);
	stream_member_close(host->stream);
	host->stream = NULL;
}

struct participant_options store_host_options(struct store_host *host)
{
	struct participant_options options = store_line_options(&host->line);

	options.annex = host->line.family == FAMILY_STREAM ? &stream_member_files : NULL;
	options.attach = attach_stream;
	options.detach = detach;
	return options;
}

bool store_host_fact(struct store_host *host, msec now, const struct node_fact *fact, struct group_fact *out)
{
	*out = (struct group_fact){.kind = GROUP_ROOM};
	return stream_member_fact(host->stream, now, fact) || participant_fact(&host->participant, now, fact, out);
}

static bool has_caught_up(const struct store_host *host)
{
	const struct group *group = host->participant.group;

	if (host->line.family == FAMILY_STREAM)
		return stream_member_is_ready(host->stream);
	return host->participant.is_online && !group_role_awaits_replay(group) &&
		group_role_readiness(group) != READINESS_BEHIND;
}

static void turn_options(struct store_host *host, msec now)
{
	bool has_settings = host->line.family == FAMILY_COLLECTION || host->line.family == FAMILY_STREAM;

	if (!has_settings || !host->participant.group || host->participant.session->leaving)
		return;
	options_file_turn(&host->options, &host->participant, now, host->line.given | SETTING_BIT(SETTING_KEEP),
		options_file_awaits_store(&host->options) && has_caught_up(host));
	stream_member_set_hold(host->stream, options_file_holds_records(&host->options, &host->participant));
}

void store_host_turn(struct store_host *host, msec now)
{
	turn_options(host, now);
	if (host->line.family == FAMILY_COLLECTION && host->line.shape.kind == COLLECTION_PQUEUE &&
		host->participant.is_online && now >= host->sample_at)
		job_ages_keep(&host->participant, now, &host->sample_at);
	stream_member_turn(host->stream, now);
	participant_turn(&host->participant, now);
	if (host->line.family == FAMILY_LOG && log_retention_turn(&host->line.keep, host->participant.group, now))
		participant_turn(&host->participant, now);
}

msec store_host_deadline(const struct store_host *host)
{
	return msec_min(stream_member_deadline(host->stream), participant_deadline(&host->participant));
}

bool store_host_is_empty(const struct store_host *host)
{
	const struct state *state = group_state(host->participant.group);

	return host->line.family == FAMILY_LOG ? group_role(host->participant.group).position == 0
					       : state->ops->count(state->self) == 0;
}

bool store_host_is_unused(const struct store_host *host)
{
	const struct group *group = host->participant.group;

	if (host->line.family == FAMILY_STREAM) {
		const struct stream_summary *summary = stream_state_summary(group_state(group));

		return summary->extents.first == summary->extents.next && id_is_zero(&summary->backup);
	}
	if (!store_host_is_empty(host))
		return false;
	/* A queue whose workers keep up is usually empty. */
	if (host->line.family == FAMILY_COLLECTION && host->line.shape.kind == COLLECTION_PQUEUE)
		return group_role(group).position == group_settings_logged(group)->edits ||
			pqueue_is_cleared(group_state(group));
	return true;
}

bool store_host_may_be_destroyed(const struct store_host *host)
{
	struct stream_checkpoint checkpoint;

	if (!store_host_is_unused(host))
		return false;
	const struct state *state = group_state(host->participant.group);

	return host->line.family != FAMILY_STREAM ||
		(!stream_state_group_at(state, 0, &checkpoint) && stream_state_mark_count(state) == 0);
}
