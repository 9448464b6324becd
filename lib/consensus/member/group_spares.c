/*
 * group_spares.c - the sessions that a member opens in advance for its clients; see client_sessions.h.
 */
#include "core/base/minmax.h"
#include "consensus/member/client_sessions.h"
#include "consensus/member/group_internal.h"
#include "consensus/state/log_origins.h"

#define SPARES_LOW 2                /* more are opened when only this many are left */
#define OPEN_MIN 8                  /* sessions that are opened together, and share a disk sync */
#define OPEN_MAX 256
#define RESERVE_MAX 64
#define TRIM_EVERY 64               /* opened sessions between two checks of RESULTS_MAX */
#define TRIM_IDLE 512               /* entries since the last use of a session that may be trimmed */
#define RESULTS_MAX (16u << 20)     /* bytes of results in idle sessions, */
#define RESULTS_SMALL 1024          /* not counting sessions with at most this many */
#define RESULTS_SHARE 8             /* near a memory limit, RESULTS_MAX falls to this fraction of the log's share, */
#define TRIM_IDLE_MIN 64            /* and TRIM_IDLE falls in proportion, but not below this */
#define TRIM_PERIOD 2000            /* msec; near a memory limit, a session is also idle after a whole period without use */

/* A new incarnation applies the log again, and must not grant the sessions of the previous one. */
static struct blob *opening(const struct group *group)
{
	struct buffer payload = {0};

	log_origins_encode_nonce((group->spares.nonce + group->life) ^ LOG_NONCE_FOR_CLIENTS, &payload);
	return blob_from_buffer(&payload);
}

/* A client does not close its session, so the large results of many short commands would accumulate. */
static void trim(struct group *group, uint64_t idle_until)
{
	const struct sessions *sessions = &group->replica.sessions;
	uint64_t most = u64_min(RESULTS_MAX, u64_min(group->memory.share.log_max, group->memory.peers_log_max) / RESULTS_SHARE);
	uint64_t idle = u64_max(TRIM_IDLE * most / RESULTS_MAX, TRIM_IDLE_MIN);
	size_t total = 0;

	idle_until = u64_max(most < RESULTS_MAX ? idle_until : 0, u64_less(group->replica.index, idle));
	group->spares.results_size = 0;
	for (size_t i = sessions->by_id.count; i-- > 0;) {
		uint64_t session = sessions->by_id.slot[i].key;
		size_t size = sessions_size_at(sessions, i);

		group->spares.results_size += size > RESULTS_SMALL ? size : 0;
		if (size <= RESULTS_SMALL || sessions_used(sessions, session) > idle_until)
			continue;
		total += size;
		if (total > most && group_is_operational(group))
			group_expire_session(group, session, sessions_used(sessions, session));
	}
}

void group_spares_opened(struct group *group, const struct log_entry *entry)
{
	struct spare_sessions *spares = &group->spares;
	struct blob *ours = opening(group);

	if (entry->head.index > spares->newest && bytes_equal(blob_bytes(ours), blob_bytes(entry->payload))) {
		spares->newest = entry->head.index;
		*(uint64_t *)queue_put(&spares->ready, sizeof spares->newest) = spares->newest;
		spares->opening -= spares->opening > 0;
	}
	blob_drop(ours);
	if (++spares->seen % TRIM_EVERY == 0)
		trim(group, 0);
}

void group_spares_tick(struct group *group)
{
	struct spare_sessions *spares = &group->spares;

	if (group->now < spares->trim_at || (spares->trimmed_index == group->replica.index && spares->results_size == 0))
		return;
	trim(group, spares->trimmed_index);
	spares->trimmed_index = group->replica.index;
	spares->trim_at = group->now + TRIM_PERIOD;
}

bool group_spares_send(struct group *group, bool follows_entry)
{
	struct spare_sessions *spares = &group->spares;
	size_t ready = spares->ready.count - spares->ready.first;

	if (spares->opening > 0 || (spares->demand <= ready && !(follows_entry && ready <= SPARES_LOW + spares->reserve)))
		return false;
	/* At a follower, each batch costs a sync of its own, so batches grow under steady use. */
	if (spares->demand == 0)
		spares->reserve = (size_t)u64_min(spares->reserve + OPEN_MIN, RESERVE_MAX);
	spares->opening = (size_t)u64_min(spares->demand + OPEN_MIN + spares->reserve, OPEN_MAX);
	for (size_t i = 0; i < spares->opening; i++)
		if (!group_submit(group, &(struct sending){ENTRY_SESSION_OPEN, 0, opening(group)}))
			break;
	return true;
}

void group_spares_clear(struct group *group)
{
	queue_fini(&group->spares.ready);
	group->spares.newest = group->spares.trimmed_index = 0;
}

bool client_sessions_take(struct group *group, struct session_grant *out)
{
	uint64_t session;

	while (queue_take(&group->spares.ready, &session, sizeof session)) {
		if (sessions_used(&group->replica.sessions, session) == session) {
			*out = (struct session_grant){*raft_lineage(group->raft), session};
			return true;
		}
	}
	return false;
}

bool client_sessions_set_demand(struct group *group, msec now, size_t clients, msec since)
{
	bool needs_turn = clients > 0 && group->spares.opening == 0 && group_may_propose(group);

	/* A single client also finds no session after a start or an idle period, which is no reason to keep more. */
	if (clients > 1 && clients > group->spares.demand)
		group->spares.reserve = (size_t)u64_min(group->spares.reserve + clients, RESERVE_MAX);
	group->spares.demand = clients;
	group->spares.demand_since = since;
	if (needs_turn) {
		group->now = now;
		group->dirty = true;
	}
	return needs_turn;
}
