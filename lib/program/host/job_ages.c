/* job_ages.c - see job_ages.h. */
#include "program/host/job_ages.h"

#include "consensus/member/group_role.h"
#include "node/known_stores.h"
#include "stores/collections/pqueue_waits.h"

#define SAMPLE_SOON 1000 /* msec, while no job has waited */
#define SAMPLE_EVERY 30000 /* msec */

void job_ages_keep(const struct participant *participant, msec now, msec *due)
{
	struct node *node = runtime_node(participant->session->runtime);
	struct seen_store *own = id_table_get(&node_known_stores(node)->stores, &participant->id);
	msec wall_ahead = node_catalog(node)->wall_ahead;
	struct buffer sample = {0};

	if (!own || !participant->store || !participant->group || group_role_awaits_replay(participant->group))
		return;
	if (*due == 0)
		pqueue_waits_restore(group_state(participant->group), wall_ahead, bytes_of(own->waits, own->waits_size));
	pqueue_waits_sample(group_state(participant->group), wall_ahead, sizeof own->waits, &sample);
	known_stores_set_waits(node_known_stores(node), own, buffer_bytes(&sample));
	*due = now + (sample.size > 0 ? SAMPLE_EVERY : SAMPLE_SOON);
	buffer_fini(&sample);
}
