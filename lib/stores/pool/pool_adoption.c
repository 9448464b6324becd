/* pool_adoption.c - see pool_adoption.h. */
#include "stores/pool/pool_adoption.h"

#include <stdio.h>

/* Each registry derives the same number, so that one directory never gets two records. */
static uint64_t generation_of(const struct registry *registry, const struct pool_served *served)
{
	struct id kind = id_hash(bytes_of_text(served->spec.kind)), hash = id_derive(&kind, bytes_of_text(served->spec.name));
	uint64_t generation;
	uint8_t created[8];

	bytes_put_be64(created, (uint64_t)served->created);
	do { /* a destroyed history may have been restored from a copy of its files */
		hash = id_derive(&hash, bytes_of(created, sizeof created));
		generation = bytes_get_be64(hash.byte) | 1;
	} while (tombstones_have(&registry->tombstones, generation));
	return generation;
}

static bool is_up_in_pool(const struct pool_view *view, const struct id *peer)
{
	for (size_t i = 0; i < view->count; i++)
		if (id_equal(&view->candidate[i].peer, peer))
			return view->candidate[i].obstacle != OBSTACLE_DOWN;
	return false;
}

void pool_adoption_add_host(struct pool_served *served, const struct id *peer, const char *name)
{
	for (size_t i = 0; i < served->hosts && i < POOL_HOSTS_MAX; i++)
		if (id_equal(&served->host[i].peer, peer))
			return;
	if (served->hosts++ >= POOL_HOSTS_MAX)
		return;
	struct pool_host *host = &served->host[served->hosts - 1];

	host->peer = *peer;
	snprintf(host->name, sizeof host->name, "%s", name);
	if (name[0] == '\0')
		id_format_short(peer, host->name);
}

enum pool_verdict pool_adoption_plan(const struct registry *registry, const struct pool_view *view,
	const struct pool_served *served, struct pool_record *out)
{
	if (served->state == SERVED_ELSEWHERE)
		return POOL_ASK_ANOTHER;
	if (served->state == SERVED_WITH_SECRET || served->hosts > POOL_HOSTS_MAX || !pool_spec_is_valid(&served->spec))
		return POOL_NOT_ADOPTABLE;
	if (served->state == SERVED_WITHOUT_LEADER)
		return POOL_AWAITS_LEADER;
	*out = (struct pool_record){.generation = generation_of(registry, served),
		.is_adopted = true,
		.spec = served->spec,
		.phase = POOL_LIVE,
		.changed_at = view->wall};
	out->spec.replicas = served->hosts >= 5 ? 5 : served->hosts >= 2 ? 3 : 1;
	for (size_t i = 0; i < served->hosts; i++)
		if (!is_up_in_pool(view, &served->host[i].peer))
			out->host[out->hosts++] = served->host[i];
	if (out->hosts > 0)
		return POOL_AWAITS_MEMBERS;
	for (; out->hosts < served->hosts; out->hosts++) {
		out->host[out->hosts] = served->host[out->hosts];
		out->host[out->hosts].line = LINE_IN_FORCE;
	}
	return POOL_NEEDS_CHANGE;
}
