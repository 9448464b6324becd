/* store_host.c - see store_host.h. */
#include "cmd/shared/kinds/store_host.h"

#include "consensus/member/group_role.h"
#include "node/known_stores.h"
#include "stores/collections/pqueue_waits.h"

#define SAMPLE_SOON 1000 /* msec, while no job has waited */
#define SAMPLE_EVERY 30000 /* msec */

static int attach_stream(void *self, struct group *group)
{
	struct store_host *host = self;

	return stream_member_open(&host->participant, group, &host->line.stream, &host->stream);
}

static void detach_stream(void *self)
{
	struct store_host *host = self;

	stream_member_close(host->stream);
	host->stream = NULL;
}

struct participant_options store_host_options(struct store_host *host)
{
	struct participant_options options = store_line_options(&host->line);

	options.attach = host->line.family == FAMILY_STREAM ? attach_stream : NULL;
	options.detach = detach_stream;
	return options;
}

bool store_host_fact(struct store_host *host, msec now, const struct node_fact *fact, struct group_fact *out)
{
	*out = (struct group_fact){.kind = GROUP_ROOM};
	return stream_member_fact(host->stream, now, fact) || participant_fact(&host->participant, now, fact, out);
}

static void keep_job_ages(struct store_host *host, msec now)
{
	const struct participant *participant = &host->participant;
	struct node *node = runtime_node(participant->session->runtime);
	struct seen_store *own = id_table_get(&node_known_stores(node)->stores, &participant->id);
	msec wall_ahead = node_catalog(node)->wall_ahead;
	struct buffer sample = {0};

	if (!own || !participant->store || !participant->group || group_role_awaits_replay(participant->group))
		return;
	if (host->sample_at == 0)
		pqueue_waits_restore(group_state(participant->group), wall_ahead, bytes_of(own->waits, own->waits_size));
	pqueue_waits_sample(group_state(participant->group), wall_ahead, sizeof own->waits, &sample);
	known_stores_set_waits(node_known_stores(node), own, buffer_bytes(&sample));
	host->sample_at = now + (sample.size > 0 ? SAMPLE_EVERY : SAMPLE_SOON);
	buffer_fini(&sample);
}

void store_host_turn(struct store_host *host, msec now)
{
	if (host->line.family == FAMILY_COLLECTION && host->line.shape.kind == COLLECTION_PQUEUE &&
		host->participant.is_online && now >= host->sample_at)
		keep_job_ages(host, now);
	stream_member_turn(host->stream, now);
	participant_turn(&host->participant, now);
	if (host->line.family == FAMILY_LOG && log_retention_turn(&host->line.keep, host->participant.group, now))
		participant_turn(&host->participant, now);
}

msec store_host_deadline(const struct store_host *host)
{
	return msec_min(stream_member_deadline(host->stream), participant_deadline(&host->participant));
}
