/* read_state.c - see read_state.h. */
#include "streams/protocol/read_state.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "streams/protocol/persisted_log.h"

static void link_free(struct read_states *states, struct read_link *link)
{
	number_table_remove(&states->links, link->id);
	list_remove(&link->place);
	(void)dedup_link_fini(&link->dedup);
	memory_free(link);
}

static void forget_records(struct read_states *states, struct read_state *state, bool counts_abandoned)
{
	LIST_EACH_OF_SAFE (struct read_link, link, place, &state->links) {
		link->abandoned += dedup_link_fini(&link->dedup);
		if (!counts_abandoned || link->abandoned == 0)
			link_free(states, link);
	}
	dedup_log_clear(&state->dedup);
}

static void state_free(struct read_states *states, struct read_state *state)
{
	ASSERT(state->source == NULL);
	states->idle_count -= list_is_linked(&state->idle);
	list_remove(&state->idle);
	forget_records(states, state, false);
	id_table_remove(&states->peers, &state->peer);
	memory_free(state);
}

void read_states_init(struct read_states *states)
{
	*states = (struct read_states){.idle_count = 0};
	list_init(&states->idle);
}

void read_states_fini(struct read_states *states)
{
	LIST_EACH_SAFE (node, after, &states->idle)
		state_free(states, LIST_OF(node, struct read_state, idle));
	ASSERT(states->peers.count == 0 && states->links.count == 0);
	id_table_fini(&states->peers);
	number_table_fini(&states->links);
}

struct read_state *read_state_acquire(struct read_states *states, const struct id *peer, struct source *source)
{
	struct read_state *state = id_table_get(&states->peers, peer);

	if (state == NULL) {
		state = memory_new(sizeof *state);
		state->peer = *peer;
		state->limit = UINT64_MAX;
		list_init(&state->idle);
		list_init(&state->links);
		dedup_log_init(&state->dedup);
		id_table_put(&states->peers, peer, state);
	}
	ASSERT(state->source == NULL);
	states->idle_count -= list_is_linked(&state->idle);
	list_remove(&state->idle);
	state->source = source;
	return state;
}

void read_state_release(struct read_states *states, struct read_state *state)
{
	state->source = NULL;
	if (!stream_run_is_persistent(state->run) && !state->is_complete) {
		state_free(states, state);
		return;
	}
	list_append(&states->idle, &state->idle);
	if (++states->idle_count > READ_STATES_IDLE_MAX)
		state_free(states, LIST_OF(states->idle.next, struct read_state, idle));
}

static bool has_records(const struct read_link *link)
{
	return link->abandoned > 0 || !list_is_empty(&link->dedup.open);
}

uint64_t read_state_carried_links(const struct read_state *state)
{
	uint64_t count = 0;

	LIST_EACH_OF (const struct read_link, link, place, &state->links)
		count += &link->place != state->links.prev && has_records(link);
	return count;
}

static struct read_link *add_link(struct read_states *states, struct read_state *state, link_id id)
{
	struct read_link *link = memory_new(sizeof *link);
	size_t kept = 0;

	for (struct list *node = state->links.prev, *before; node != &state->links; node = before) {
		struct read_link *old = LIST_OF(node, struct read_link, place);

		before = node->prev;
		if (!has_records(old) && (old->end <= state->acknowledged || ++kept >= READ_LINKS_MAX))
			link_free(states, old);
	}
	link->id = id;
	link->state = state;
	dedup_link_init(&link->dedup);
	list_append(&state->links, &link->place);
	number_table_put(&states->links, id, link);
	return link;
}

struct read_link *read_state_start(struct read_states *states, struct read_state *state, const struct read_start *start)
{
	if (start->succession == READ_UNRELATED)
		state->marked_end = 0;
	else if (start->succession == READ_RESTORED && state->next > state->marked_end)
		state->marked_end = state->next;
	if (start->succession != READ_CONTINUED || start->epoch != state->epoch)
		forget_records(states, state, start->runs_commands);
	if (start->succession != READ_CONTINUED) {
		state->first = state->acknowledged = state->next = start->first;
		state->exposed = 0;
	}
	if (state->limit == UINT64_MAX)
		state->limit = start->limit;
	state->run = start->run;
	state->epoch = start->epoch;
	return add_link(states, state, start->link);
}

void read_states_check(const struct read_states *states)
{
	size_t idle = 0, links = 0;

	TABLE_EACH (const struct read_state, state, &states->peers) {
		ASSERT(list_is_linked(&state->idle) == (state->source == NULL));
		ASSERT(state->first <= state->acknowledged && state->acknowledged <= state->next);
		idle += state->source == NULL;
		LIST_EACH_OF (const struct read_link, link, place, &state->links) {
			ASSERT(link->state == state && number_table_get(&states->links, link->id) == link);
			links++;
		}
		dedup_log_check(&state->dedup);
	}
	ASSERT(idle == states->idle_count && idle <= READ_STATES_IDLE_MAX && links == states->links.count);
}
